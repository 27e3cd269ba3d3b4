"""Tests the possible interleavings of user actions and cross-shard messages, and reports the shortest one that fails."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from random import Random

from primitives.errors import UserError
from shardnet.testing.order_run import Check, Order, OrderRun, Step
from shardnet.testing.order_tree import OrderTree
from shardnet.testing.shards import Shard

ORDERS_MAX = 100
"""Default budget of a search."""


@dataclass(frozen=True, slots=True)
class Exploration:
    """The outcome of `Network.explore`, which runs user actions and messages in different orders."""

    orders: int
    """Number of orders that ran."""
    is_complete: bool
    """Whether these were all distinct orders."""
    summary: str


class OrderFailed(AssertionError):
    """Raised when `Network.explore` finds a failing order of events. `__cause__` is the error from the shortest one."""

    def __init__(self, exploration: Exploration, order: Order) -> None:
        self.exploration = exploration
        self.lines = order.lines
        self.replay = ",".join(order.moves)
        numbered = [f"  {number}. {line}" for number, line in enumerate(order.lines, 1)]
        outcome = f"Then: {type(order.failure).__name__}: {order.failure}".splitlines()[0].removesuffix(": ")
        repeat = f"Repeat it with replay={self.replay!r}"
        super().__init__("\n".join([exploration.summary, "Shortest failing order:", *numbered, outcome, repeat]))


def explore(
    shards: Sequence[Shard],
    users: Mapping[str, Sequence[Step]],
    invariant: Check,
    always: Check | None,
    orders_max: int,
    seed: int,
    replay: str | None,
) -> Exploration:
    """Implement `Network.explore`."""
    __tracebackhide__ = True
    _validate(len(shards), users, orders_max)
    # A search would bury its report under thousands of transactions, so only a replay prints them.
    with _holding(shards[0], is_quiet=replay is None):
        run = OrderRun(shards, users, invariant, always)
        orders, is_complete = _search(run, orders_max, seed) if replay is None else ([_replay(run, users, replay)], False)
    failed = [order for order in orders if order.failure is not None]
    scope = f"not all: raise orders_max or change seed={seed}" if replay is None else "a replay"
    count = f"{len(orders)} order{'s' * (len(orders) != 1)} ({'all that are distinct' if is_complete else scope})"
    reverts = [f"In every order, {line}" for line in run.reverts.values() if line]
    exploration = Exploration(len(orders), is_complete, "\n".join([f"Ran {count}, and {len(failed) or 'none'} failed.", *reverts]))
    if failed:
        shortest = min(failed, key=lambda order: len(order.moves))
        raise OrderFailed(exploration, shortest) from shortest.failure
    print(exploration.summary)
    return exploration


def _validate(shard_count: int, users: Mapping[str, Sequence[Step]], orders_max: int) -> None:
    if orders_max < 1:
        raise ValueError(f"orders_max is {orders_max}, but must be at least 1")
    if not isinstance(users, Mapping) or not all(isinstance(own, Sequence) and all(type(s) is Step for s in own) for own in users.values()):
        raise TypeError('`users` has the wrong type: give a list of steps for each user, as in {"alice": [Step("pays", pay)]}')
    for user, own in users.items():
        if not user or "," in user or ">" in user:
            raise ValueError(f"the user name {user!r} is empty or contains ',' or '>': choose another name")
        if wrong := next((step for step in own if step.shard not in (None, *range(shard_count))), None):
            raise ValueError(f'the step "{wrong.name}" of {user} names the unknown shard {wrong.shard!r}: use 0 to {shard_count - 1}')


@contextmanager
def _holding(shard: Shard, *, is_quiet: bool) -> Iterator[None]:
    """Hold back cross-shard messages during the `with` block, then revert the network. `is_quiet` turns off transaction logging."""
    if not shard.rpc("dev_getAutomine") or shard.rpc("dev_getIntervalMining"):
        raise UserError("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time")
    snapshot = shard.rpc("evm_snapshot")
    try:
        shard.rpc("dev_holdMessages", True)
        shard.rpc("anvil_setLoggingEnabled", not is_quiet)
        yield
    finally:
        shard.rpc("evm_revert", snapshot)
        shard.rpc("anvil_setLoggingEnabled", True)


def _search(run: OrderRun, orders_max: int, seed: int) -> tuple[list[Order], bool]:
    """Try up to `orders_max` different orders of message delivery. Return those tried, and whether no others exist."""
    tree = OrderTree()
    random = Random(seed)
    orders = list[Order]()
    while not tree.is_done:
        start = run.save()
        if tree.run_next(run, random):
            if len(orders) >= orders_max:
                return orders, False
            orders.append(run.finish())
        run.restore(start)
    return orders, True


def _replay(run: OrderRun, users: Mapping[str, Sequence[Step]], replay: str) -> Order:
    """Run the comma-separated steps and deliveries in `replay`, skipping any that cannot run now. Then run all remaining ones."""
    for move in filter(None, replay.split(",")):
        if move not in users and not re.fullmatch(r"\d+>\d+", move):
            raise ValueError(f"`replay` names the unknown user {move!r}: copy `replay` from a failed explore() with the same `users`")
        if move in run.ready():
            run.run(move)
    while ready := run.ready():
        run.run(next(iter(ready)))
    return run.finish()
