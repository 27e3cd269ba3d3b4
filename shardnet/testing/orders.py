"""Tests the possible interleavings of user actions and cross-shard messages, and reports the shortest one that fails."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from random import Random
from typing import Literal

from primitives.errors import UserError
from shardnet.testing.order_count import describe_estimate, estimate_orders
from shardnet.testing.order_progress import Show, progress_line
from shardnet.testing.order_run import Check, Order, OrderRun, Step, StepId
from shardnet.testing.order_shrink import Shrinker
from shardnet.testing.order_tree import OrderTree
from shardnet.testing.shards import Shard

ORDERS_MAX = 100
"""Default budget of a search."""
Ending = Literal["complete", "sample", "failure", "replay"]
_NONE_PASSED = "No order passed, so no step was left out. The bug may not depend on the order."


@dataclass(frozen=True, slots=True)
class Exploration:
    """The outcome of `Network.explore`, which runs user actions and messages in different orders."""

    orders: int
    """Number of orders that ran."""
    is_complete: bool
    """Whether these were all distinct orders."""
    summary: str
    orders_estimate: int | None = None
    """If `orders_max` ended the search after ten orders or more, a rough estimate of the number of distinct orders."""


class OrderFailed(AssertionError):
    """Raised when `Network.explore` finds a failing order of events. `__cause__` is the error from the shortest one.

    `left_out` names the steps that this order omits because they do not matter. `replay` omits them too.
    """

    def __init__(self, exploration: Exploration, order: Order, users: Mapping[str, Sequence[Step]], notes: Sequence[str]) -> None:
        skipped = [(user, index) for user, own in users.items() for index in range(len(own)) if (user, index) in order.left_out]
        self.exploration = exploration
        self.lines = order.lines
        self.left_out = tuple(f"{user} {users[user][index].name}" for user, index in skipped)
        self.replay = ",".join([*(move.name for move in order.moves), *(f"skip>{user}:{index + 1}" for user, index in skipped)])
        error = order.failure.error if order.failure else None
        numbered = [f"  {number}. {line}" for number, line in enumerate(order.lines, 1)]
        outcome = f"Then: {type(error).__name__}: {error}".splitlines()[0].removesuffix(": ")
        total = sum(map(len, users.values()))
        omission = [f"Left out {len(skipped)} of {total} steps: {', '.join(self.left_out)}."] if skipped else []
        repeat = f"Repeat it with replay={self.replay!r}"
        super().__init__("\n".join([exploration.summary, "Shortest failing order:", *numbered, outcome, *omission, *notes, repeat]))


def explore(
    shards: Sequence[Shard],
    users: Mapping[str, Sequence[Step]],
    invariant: Check,
    *,
    always: Check | None,
    orders_max: int,
    seed: int,
    replay: str | None,
    fail_fast: bool,
    shrink: bool,
) -> Exploration:
    """Implement `Network.explore`."""
    __tracebackhide__ = True
    _validate(len(shards), users, orders_max)
    # A search would bury its report under thousands of transactions, so only a replay prints them.
    with _holding(shards[0], is_quiet=replay is None), progress_line() as show:
        run = OrderRun(shards, users, invariant, always)
        if replay is None:
            orders, ending = _search(run, orders_max, seed, fail_fast, show)
        else:
            orders = [run.follow(*_parse_replay(users, replay))]
            ending = "replay"
        exploration = _summarize(orders, ending, seed, run.reverts.values())
        shortest = min((order for order in orders if order.failure), key=lambda order: len(order.moves), default=None)
        shrunk = Shrinker(run, users, show).shrink(shortest, orders) if shortest and shrink and replay is None else shortest
    if (reported := shrunk or shortest) and reported.failure:
        raise OrderFailed(exploration, reported, users, [] if shrunk else [_NONE_PASSED]) from reported.failure.error
    print(exploration.summary)
    return exploration


def _summarize(orders: Sequence[Order], ending: Ending, seed: int, reverts: Iterable[str | None]) -> Exploration:
    count = len(orders)
    scopes = {
        "complete": "all that are distinct",
        "sample": f"not all: raise orders_max or change seed={seed}",
        "failure": "stopped at the first failure",
        "replay": f"a replay that skips {_counted(len(orders[0].left_out), 'step')}" if orders[0].left_out else "a replay",
    }
    failed = sum(order.failure is not None for order in orders)
    lines = [f"Ran {_counted(count, 'order')} ({scopes[ending]}), and {failed or 'none'} failed."]
    estimate = estimate_orders([order.choices for order in orders]) if ending == "sample" else None
    if estimate is not None:
        lines.append(describe_estimate(estimate, count))
    lines += [f"In every order, {line}" for line in reverts if line]
    return Exploration(orders=count, is_complete=ending == "complete", summary="\n".join(lines), orders_estimate=estimate)


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"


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


def _search(run: OrderRun, orders_max: int, seed: int, fail_fast: bool, show: Show) -> tuple[list[Order], Ending]:
    """Try up to `orders_max` distinct orders, and restore the network after each. Return those tried, and why the search ended."""
    tree = OrderTree()
    random = Random(seed)
    orders = list[Order]()
    failed = 0
    while not tree.is_done:
        if fail_fast and failed:
            return orders, "failure"
        show(f"explore: ran {len(orders)} of at most {orders_max} orders, {failed} failed")
        start = run.save()
        is_found = tree.run_next(run, random)
        # Only finding one more order proves that the budget was too small.
        is_surplus = is_found and len(orders) >= orders_max
        if is_found and not is_surplus:
            orders.append(run.finish())
            failed += orders[-1].failure is not None
        run.restore(start)
        if is_surplus:
            return orders, "sample"
    return orders, "complete"


def _parse_replay(users: Mapping[str, Sequence[Step]], replay: str) -> tuple[list[str], frozenset[StepId]]:
    """Return the moves in `replay`, and the steps that it leaves out as `skip>USER:NUMBER`."""
    skips = {f"skip>{user}:{index + 1}": (user, index) for user, own in users.items() for index in range(len(own))}
    words = list(filter(None, replay.split(",")))
    moves = [word for word in words if word not in skips]
    for move in moves:
        if move not in users and not re.fullmatch(r"\d+>\d+", move):
            unknown = f"step {move.removeprefix('skip>')!r}" if move.startswith("skip>") else f"user {move!r}"
            raise ValueError(f"`replay` names the unknown {unknown}: copy `replay` from a failed explore() with the same `users`")
    return moves, frozenset(skips[word] for word in words if word in skips)
