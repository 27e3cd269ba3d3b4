"""Tests the possible interleavings of user actions and cross-shard messages, and reports those that fail."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from random import Random
from typing import Literal

from primitives.errors import UserError
from shardnet.testing.orders.activity import describe_trees
from shardnet.testing.orders.cautions import failing_messages, unreported
from shardnet.testing.orders.count import describe_estimate, estimate_orders
from shardnet.testing.orders.progress import Show, progress_line
from shardnet.testing.orders.run import Check, Order, OrderRun, Step, StepId
from shardnet.testing.orders.shrink import Shrinker
from shardnet.testing.orders.tree import OrderTree
from shardnet.testing.shards import Shard

ORDERS_MAX = 100
"""Default budget of a search."""
FAILURES_MAX = 4
"""Maximum number of distinct failures that a report names."""
Ending = Literal["complete", "sample", "failure", "replay"]
_NONE_PASSED = "No order passed, so no step was left out. The bug may not depend on the order."
_NOT_REPEATED = "The order did not fail when it ran again, so it has no call trees: keep no state outside the chains in steps and checks."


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
    """Raised when `Network.explore` finds a failing order of events. `__cause__` is the error from the shortest one found.

    `left_out` names the steps that this order omits because they do not matter. `replay` omits them too.
    """

    def __init__(
        self, exploration: Exploration, order: Order, users: Mapping[str, Sequence[Step]], notes: Sequence[str], others: Sequence[str] = ()
    ) -> None:
        skipped = _skipped(order, users)
        self.exploration = exploration
        self.lines = order.lines
        self.left_out = tuple(f"{user} {users[user][index].name}" for user, index in skipped)
        self.replay = _replay(order, users)
        heading = "Shortest failing order:" if exploration.is_complete else "Shortest failing order found:"
        labels = [f"  [{delivery.label}]" if delivery and delivery.label else "" for delivery in order.deliveries]
        labels = [
            "  [sent no transaction]" if activity.is_idle else label for activity, label in zip(order.activities, labels, strict=True)
        ]
        numbered = [f"  {at + 1}. {line}{labels[at]}" for at, line in enumerate(order.lines)]
        outcome = f"Then: {_error_line(order)}"
        total = sum(map(len, users.values()))
        omission = [f"Left out {len(skipped)} of {total} steps: {', '.join(self.left_out)}."] if skipped else []
        repeat = f"Repeat it with replay={self.replay!r}"
        super().__init__("\n".join([exploration.summary, heading, *numbered, outcome, *omission, *notes, repeat, *others]))


def _skipped(order: Order, users: Mapping[str, Sequence[Step]]) -> list[StepId]:
    return [(user, index) for user, own in users.items() for index in range(len(own)) if (user, index) in order.left_out]


def _replay(order: Order, users: Mapping[str, Sequence[Step]]) -> str:
    return ",".join([*(move.name for move in order.moves), *(f"skip>{user}:{index + 1}" for user, index in _skipped(order, users))])


def _error_line(order: Order) -> str:
    error = order.failure.error if order.failure else None
    return f"{type(error).__name__}: {error}".splitlines()[0].removesuffix(": ")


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
    retries: bool,
    keep: bool,
    trace: Callable[[str], str],
    explorer: str | None,
) -> Exploration:
    """Implement `Network.explore`. `trace` returns the call tree of a hash as text, and `explorer` is a URL for the report."""
    __tracebackhide__ = True
    _validate(len(shards), users, orders_max)
    # A search would bury its report under thousands of transactions, so only a replay prints them.
    with _holding(shards[0], is_quiet=replay is None) as keep_state, progress_line() as show:
        run = OrderRun(shards, users, invariant, always, retries=retries)
        if replay is None:
            orders, ending = _search(run, orders_max, seed, fail_fast, show)
        else:
            orders = [run.follow(*_parse_replay(users, replay))]
            ending = "replay"
        exploration = _summarize(orders, ending, seed, [*run.reverts.values(), *run.idle.values()])
        groups = _by_assertion(orders)
        shrinker = Shrinker(run, users, show)
        shrunk = [shrinker.shrink(group[0], orders) if shrink and replay is None else group[0] for group in groups[:FAILURES_MAX]]
        found = sorted(((order or groups[at][0], len(groups[at])) for at, order in enumerate(shrunk)), key=lambda each: len(each[0].moves))
        if found and (failure := (first := found[0][0]).failure):
            others = _other_failures(found[1:], len(groups) - len(found), users)
            show("explore: tracing the failing order")
            again = _run_again(run, first) if replay is None else first
            others += describe_trees(shards, again.lines, again.activities, trace) if again else [_NOT_REPEATED]
            if keep and again:
                keep_state()
                others.append(_kept(explorer))
            raise OrderFailed(exploration, first, users, [] if shrunk[0] else [_NONE_PASSED], others) from failure.error
    print(exploration.summary)
    if not exploration.is_complete or "\n" in exploration.summary:
        unreported.append(exploration.summary)
    return exploration


def _run_again(run: OrderRun, order: Order) -> Order | None:
    """Run a failing order, and leave the chains in its state. Return None unless it fails again after the same moves."""
    try:
        again = run.follow([move.name for move in order.moves], order.left_out)
    except UserError:
        return None
    return again if again.failure and again.moves == order.moves else None


def _kept(explorer: str | None) -> str:
    kept = "The chains stay in this state, and messages stay held."
    remedy = f"The explorer is at {explorer} while the network runs" if explorer else "Look at them in the explorer"
    return f"{kept} {remedy}. pytest undoes a test's changes when it ends: run it with --pdb to pause before that."


def _by_assertion(orders: Sequence[Order]) -> list[list[Order]]:
    """Group the failing orders by the assertion that failed. Shorter orders come first, within a group and among the groups."""
    groups: dict[object, list[Order]] = {}
    for order in sorted(orders, key=lambda order: len(order.moves)):
        if order.failure:
            groups.setdefault(order.failure.assertion, []).append(order)
    return list(groups.values())


def _other_failures(found: Sequence[tuple[Order, int]], unnamed: int, users: Mapping[str, Sequence[Step]]) -> list[str]:
    """Return the lines about further failures. `found` has an example of each, and the number of orders that failed like it."""
    lines = ["Other failures:"] if found else []
    for order, count in found:
        location = f" at {order.failure.location}" if order.failure and order.failure.location else ""
        lines += [f"  {_counted(count, 'order')}{location}: {_error_line(order)}", f"    replay={_replay(order, users)!r}"]
    return [*lines, f"  And {unnamed} more."] if unnamed else lines


def _summarize(orders: Sequence[Order], ending: Ending, seed: int, futile_steps: Iterable[str | None]) -> Exploration:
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
    if ending != "replay":
        lines += failing_messages(orders)
    lines += [f"In every order, {line}" for line in dict.fromkeys(futile_steps) if line]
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
def _holding(shard: Shard, *, is_quiet: bool) -> Iterator[Callable[[], object]]:
    """Hold back cross-shard messages during the `with` block, then revert the network. Yield a function that cancels the revert.

    `is_quiet` turns off transaction logging.
    """
    if not shard.rpc("dev_getAutomine") or shard.rpc("dev_getIntervalMining"):
        raise UserError("explore() cannot run with manual or interval mining: use shardnet dev with automine and without --block-time")
    snapshot = shard.rpc("evm_snapshot")
    with ExitStack() as logging, ExitStack() as reverting:
        logging.callback(shard.rpc, "anvil_setLoggingEnabled", True)
        reverting.callback(shard.rpc, "evm_revert", snapshot)
        shard.rpc("dev_holdMessages", True)
        shard.rpc("anvil_setLoggingEnabled", not is_quiet)
        yield reverting.pop_all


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
        job = re.fullmatch(r"([^>]*)>\d+(\.\d+)+", move)
        if move not in users and not re.fullmatch(r"\d+>\d+", move) and not (job and job[1] in ("", *users)):
            unknown = f"step {move.removeprefix('skip>')!r}" if move.startswith("skip>") else f"user {job[1] if job else move!r}"
            raise ValueError(f"`replay` names the unknown {unknown}: copy `replay` from a failed explore() with the same `users`")
    return moves, frozenset(skips[word] for word in words if word in skips)
