"""The summary of a search, and the report of a failing order. Mirrors shardnet-kit's order-report.js."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from shardnet.testing.orders.cautions import every_order, failing_messages
from shardnet.testing.orders.count import describe_estimate, estimate_orders
from shardnet.testing.orders.records import Order, Step
from shardnet.testing.orders.replays import replay_of, skipped_steps
from shardnet.testing.orders.run import OrderRun

Ending = Literal["complete", "sample", "failure", "replay"]
_RECOMMENDATION = 'A random sample can miss even the serial order: use search="states", which covers every order.'
_COVERAGE = (
    "Covered the serial order. Orders with delayed messages or other turns were at most sampled.",
    "Covered every order with at most 1 delayed message and the steps in their listed sequence. Others were at most sampled.",
    "Covered every order with at most 2 delayed messages and the steps in their listed sequence. Others were at most sampled.",
)
"""The claim for each bound."""
_SCOPES = ("the serial order", "every order with at most 1 delayed message", "every order with at most 2 delayed messages")
_NONE_COULD_FAIL = "No message could fail, so no failure was tested: only calls, callbacks and jobs can."


@dataclass(frozen=True, slots=True)
class Exploration:
    """The outcome of `Network.explore`, which runs user actions and messages in different orders."""

    orders: int
    """Number of orders that ran on the real chains."""
    is_complete: bool
    """Whether these were all distinct orders, or `search="states"` has visited all states."""
    summary: str
    orders_estimate: int | None = None
    """If `orders_max` ended a random search after ten orders or more, a rough estimate of the number of distinct orders."""
    delay_bound: int | None = None
    """After an incomplete `search="delays"`: every order ran that has the steps as listed, and at most this many delayed messages.
    That leaves out orders with forced failures, whose coverage is in the summary."""
    states: int | None = None
    """After `search="states"`: the number of distinct states that the orders pass through.
    Like `outcomes` and `is_complete`, it describes the first search, in which blocks have equal timestamps.
    If you pass `advance_clock`, all three describe the second search instead, unless a failure has ended the test before that search."""
    outcomes: int | None = None
    """After `search="states"`: the number of distinct states in which they end."""


class OrderFailed(AssertionError):
    """Raised when `Network.explore` finds a failing order of events. `__cause__` is the error from the shortest one found.

    `left_out` names the steps that this order omits because they do not matter. `replay` omits them too.
    """

    def __init__(
        self, exploration: Exploration, order: Order, users: Mapping[str, Sequence[Step]], notes: Sequence[str], others: Sequence[str] = ()
    ) -> None:
        skipped = skipped_steps(order, users)
        self.exploration = exploration
        self.lines = order.lines
        self.left_out = tuple(f"{user} {users[user][index].name}" for user, index in skipped)
        self.replay = replay_of(order, users)
        forced = f", with {_counted(len(order.forced), 'forced failure')}" if order.forced else ""
        heading = f"Shortest failing order{'' if exploration.is_complete else ' found'}{forced}:"
        outcome = f"Then: {_error_line(order)}"
        total = sum(map(len, users.values()))
        omission = [f"Left out {len(skipped)} of {total} steps: {', '.join(self.left_out)}."] if skipped else []
        repeat = f"Repeat it with replay={self.replay!r}"
        super().__init__("\n".join([exploration.summary, heading, *numbered(order), outcome, *omission, *notes, repeat, *others]))


def numbered(order: Order) -> list[str]:
    """Return an order's lines as a report shows them."""
    labels = [f"  [{delivery.label}]" if delivery and delivery.label else "" for delivery in order.deliveries]
    labels = ["  [sent no transaction]" if activity.is_idle else label for activity, label in zip(order.activities, labels, strict=True)]
    return [f"  {at + 1}. {line}{labels[at]}" for at, line in enumerate(order.lines)]


def describe_interruption(run: OrderRun, users: Mapping[str, Sequence[Step]], orders: Sequence[Order]) -> str:
    """Return the order during which an error has ended the search, and the first failure among the earlier `orders`. It may be empty."""
    lines = numbered(run.order)
    further = []
    if run.running:
        name, line = run.running
        if run.order.recovery is None:
            further.append(name)
        lines.append(f"  {len(lines) + 1}. {line}")
    if lines:
        lines = ["explore() stopped in this order:", *lines, f"Repeat it with replay={replay_of(run.order, users, *further)!r}"]
    if failed := next((order for order in orders if order.failure), None):
        lines += [f"An earlier order failed: {_error_line(failed)}", f"  replay={replay_of(failed, users)!r}"]
    return "\n".join(lines)


def _error_line(order: Order) -> str:
    return error_line(order.failure.error if order.failure else None)


def error_line(error: Exception | None) -> str:
    """Return the type of an error and the first line of its message."""
    return f"{type(error).__name__}: {error}".splitlines()[0].removesuffix(": ")


def other_failures(found: Sequence[tuple[Order, int]], unnamed: int, users: Mapping[str, Sequence[Step]]) -> list[str]:
    """Return the lines about further failures. `found` has an example of each, and the number of orders that failed like it."""
    lines = ["Other failures:"] if found else []
    for order, count in found:
        location = f" at {order.failure.location}" if order.failure and order.failure.location else ""
        lines += [f"  {_counted(count, 'order')}{location}: {_error_line(order)}", f"    replay={replay_of(order, users)!r}"]
    return [*lines, f"  And {unnamed} more."] if unnamed else lines


def summarize(
    run: OrderRun,
    orders: Sequence[Order],
    ending: Ending,
    seed: int,
    bound: int | None,
    cautions: Sequence[str],
    failure_bounds: Sequence[int] = (),
) -> Exploration:
    """Return the outcome of a search. `bound` is its `delay_bound`, and `failure_bounds` is that of a `DelaySearch`."""
    count = len(orders)
    scopes = {
        "complete": "all that are distinct",
        "sample": f"not all: raise orders_max or change seed={seed}" if bound is None else "limited by orders_max",
        "failure": "stopped at the first failure",
        "replay": f"a replay that skips {_counted(len(orders[0].left_out), 'step')}" if orders[0].left_out else "a replay",
    }
    failed = sum(order.failure is not None for order in orders)
    lines = [f"Ran {_counted(count, 'order')} ({scopes[ending]}), and {failed or 'none'} failed."]
    tries_failures = run.failures_max > 0 and ending != "replay"
    if tries_failures and run.could_fail:
        lines[0] += f" {_forced_count(orders)}"
    estimate = estimate_orders([order.choices for order in orders]) if ending == "sample" and bound is None else None
    if estimate is not None:
        lines.append(describe_estimate(estimate, count))
    if ending == "sample" and bound is not None and tries_failures and run.could_fail:
        lines += _coverage_with_failures(bound, failure_bounds)
    elif ending == "sample":
        lines.append(_RECOMMENDATION if bound is None else _COVERAGE[bound])
    if ending != "replay":
        lines += failing_messages(orders)
    if tries_failures and not run.could_fail:
        lines.append(_NONE_COULD_FAIL)
    blocked = run.blocked_jobs([order for order in orders if not order.forced])
    lines += [f"{every_order(orders)}, {line}" for line in dict.fromkeys(blocked)]
    futile = [*run.reverts.values(), *run.idle.values()]
    lines += [f"In every order, {line}" for line in dict.fromkeys(futile) if line]
    lines += [run.gas_hint] if run.gas_hint else []
    lines += [*cautions, *run.mistakes]
    return Exploration(
        orders=count, is_complete=ending == "complete", summary="\n".join(lines), orders_estimate=estimate, delay_bound=bound
    )


def _forced_count(orders: Sequence[Order]) -> str:
    counts = [len(order.forced) for order in orders if order.forced]
    most = max(counts, default=1)
    return f"{len(counts) or 'None'} had {'a forced failure' if most == 1 else f'up to {most} forced failures'}."


def _coverage_with_failures(bound: int, failure_bounds: Sequence[int]) -> list[str]:
    """Return a claim for each number of delays that has covered more forced failures than the next higher one."""
    lines = []
    for delays in range(bound + 1):
        failures = failure_bounds[delays]
        if delays == bound or failures > failure_bounds[delays + 1]:
            budget = f"With at most {_counted(failures, 'forced failure')}" if failures else "Without forced failures"
            lines.append(f"{budget}, covered {_SCOPES[delays]}{' and the steps in their listed sequence' if delays else ''}.")
    return [*lines, "Other orders were at most sampled."]


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"
