"""The search runs each distinct order exactly once. A model without a network gives the expected orders by brute force."""

from collections.abc import Iterator
from random import Random

import pytest

from primitives.errors import UserError
from shardnet.testing.order_tree import Moves, OrderTree

SHARDS = 3


class Model:
    """Users whose steps are routes: a step runs on the first shard, and its message visits the others. None stands for the clock."""

    def __init__(self, users: dict[str, list[list[int | None]]]) -> None:
        # The state is the queue of each user and channel, and the events that each shard has seen.
        self.queues = {user: tuple((f"{user}{at}", *route) for at, route in enumerate(routes)) for user, routes in users.items()}
        self.seen: tuple[tuple[str, ...], ...] = ((),) * SHARDS

    def ready(self) -> Moves:
        return {move: queue[0][1] for move, queue in self.queues.items() if queue}

    def run(self, move: str) -> None:
        name, shard, *rest = self.queues[move][0]
        self.queues = self.queues | {move: self.queues[move][1:]}
        self.seen = tuple((*seen, name) if shard in (None, at) else seen for at, seen in enumerate(self.seen))
        if rest:
            channel = f"{shard}>{rest[0]}"
            self.queues[channel] = (*self.queues.get(channel, ()), (name + "'", *rest))

    def save(self) -> object:
        return self.queues, self.seen

    def restore(self, saved) -> None:
        self.queues, self.seen = saved

    def every_outcome(self) -> Iterator[object]:
        if not (ready := self.ready()):
            yield self.seen
        for move in ready:
            saved = self.save()
            self.run(move)
            yield from self.every_outcome()
            self.restore(saved)

    def search(self, seed: int) -> Iterator[object]:
        tree, random, start = OrderTree(), Random(seed), self.save()
        while not tree.is_done:
            if tree.run_next(self, random):
                yield self.seen
            self.restore(start)


@pytest.mark.parametrize("seed", range(20))
def test_exploration_runs_each_distinct_message_order_once(seed: int) -> None:
    draw = Random(seed)

    def route() -> list[int | None]:
        return [None] if draw.random() < 0.15 else [*draw.sample(range(SHARDS), draw.randint(1, 3))]

    model = Model({"a": [route(), route()], "b": [route()], "c": [route()[:2]]})
    assert sorted(model.search(seed)) == sorted(set(model.every_outcome()))


def test_exploration_of_message_orders_is_deterministic_for_a_seed() -> None:
    model = Model({"a": [[0, 1, 0]], "b": [[2, 1, 2]], "c": [[0, 2]]})
    assert list(model.search(1)) == list(model.search(1)) != list(model.search(2))


def test_exploration_of_message_orders_refuses_nondeterministic_steps() -> None:
    tree = OrderTree()
    tree.run_next(Model({"a": [[0]], "b": [[0]]}), Random(0))
    with pytest.raises(UserError, match="the steps sent different messages"):
        tree.run_next(Model({"a": [[0]]}), Random(0))
