"""The search runs each distinct order exactly once. A model without a network gives the expected orders by brute force."""

from collections.abc import Iterator
from itertools import islice
from math import factorial
from random import Random

import pytest

from primitives.errors import UserError
from shardnet.dev.exploring.searches.count import Choice, describe_estimate, estimate_orders
from shardnet.dev.exploring.searches.tree import Moves, OrderTree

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


class Recorded(Model):
    """A model that records the choices of an order, as `OrderRun` does."""

    def __init__(self, users: dict[str, list[list[int | None]]]) -> None:
        super().__init__(users)
        self.choices: tuple[Choice, ...] = ()
        self.numbers: dict[str, int] = {}

    def run(self, move: str) -> None:
        name, shard, *_ = self.queues[move][0]
        previous = name[:-1] if ">" in move else move
        self.choices += (Choice(options=len(self.ready()), shard=shard, after=self.numbers.get(previous, 0)),)
        self.numbers = self.numbers | dict.fromkeys((name, move), len(self.choices))
        super().run(move)

    def save(self) -> object:
        return super().save(), self.choices, self.numbers

    def restore(self, saved) -> None:
        state, self.choices, self.numbers = saved
        super().restore(state)


CALLBACK = [0, 1, 0]


@pytest.mark.parametrize(
    ("users", "exact"),
    [
        ({user: [CALLBACK] for user in "abcd"}, None),
        ({"a": [CALLBACK, CALLBACK], "b": [CALLBACK, [1]], "c": [[1, 0]]}, None),
        ({"a": [CALLBACK, [2]], "b": [[2, 1, 2]], "c": [[0, 2], [None]]}, None),
        # The users' order on each of two shards. All 369,600 interleavings would be far more.
        ({"a": [[0]] * 3, "b": [[1]] * 3, "c": [[0]] * 3, "d": [[1]] * 3}, 20 * 20),
        # The users' order, times the Catalan number of ways to place the callbacks.
        ({user: [CALLBACK] for user in "abcde"}, factorial(5) * 42),
    ],
)
def test_estimate_of_distinct_orders_is_near_the_exact_count(users: dict[str, list[list[int | None]]], exact: int | None) -> None:
    exact = exact or len(list(Model(users).search(0)))
    ratios = []
    for seed in range(5):
        model = Recorded(users)
        ratios.append(estimate_orders([model.choices for _ in islice(model.search(seed), 100)]) / exact)
    assert 1 / 3 < sorted(ratios)[2] < 3
    assert all(1 / 10 < ratio < 10 for ratio in ratios), ratios


def test_estimate_needs_ten_orders_exceeds_the_sample_and_shows_one_digit() -> None:
    def estimate(options: int, size: int) -> int | None:
        return estimate_orders([[Choice(options=options, shard=0, after=0)]] * size)

    assert [estimate(3456, 9), estimate(3456, 10), estimate(50, 100), estimate(96, 25)] == [None, 3000, 200, 100]
    shown = {200: "100 to 600", 5000: "2,000 to 20,000", 2 * 10**7: "10^7", 7 * 10**7: "10^8"}
    assert [describe_estimate(number, 100) for number in shown] == [f"There are roughly {text} distinct orders." for text in shown.values()]
