"""Says what a search has covered, and what has stayed untested."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

from shardnet.client.api.explore import Coverage
from shardnet.dev.exploring.chains.records import Order
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.report.cautions import every_order, failing_messages
from shardnet.dev.exploring.searches.count import describe_estimate, estimate_orders
from shardnet.dev.exploring.searches.sampling import DelaySearch, RandomSearch
from shardnet.dev.exploring.spelling import Spelling

Ending = Literal["complete", "sample", "failure"]
NONE_COULD_FAIL = "No message could fail, so no failure was tested: only calls, callbacks and jobs can."
_COVERAGE = (
    "Covered the serial order. Orders with delayed messages or other turns were at most sampled.",
    "Covered every order with at most 1 delayed message and the steps in their listed sequence. Others were at most sampled.",
    "Covered every order with at most 2 delayed messages and the steps in their listed sequence. Others were at most sampled.",
)
"""The claim for each bound."""
_SCOPES = ("the serial order", "every order with at most 1 delayed message", "every order with at most 2 delayed messages")


@dataclass(slots=True)
class Summary:
    """The outcome of all searches of a test. The fields without a description are those of `Coverage`."""

    orders: int
    is_complete: bool
    counts: list[str]
    """A line for each search."""
    limits: list[str] = field(default_factory=list)
    """The limits of what a pass proves. A failure proves its bug all the same, so its report omits them."""
    cautions: list[str] = field(default_factory=list)
    """The steps and messages that never worked, and similar hints."""
    unproven: list[str] = field(default_factory=list)
    """Why the test fails even if no order does, and the ways out."""
    orders_estimate: int | None = None
    delay_bound: int | None = None
    states: int | None = None
    outcomes: int | None = None

    def coverage(self) -> Coverage:
        text = "\n".join(dict.fromkeys([*self.counts, *self.limits, *self.cautions]))
        return Coverage(self.orders, self.is_complete, text, self.orders_estimate, self.delay_bound, self.states, self.outcomes)


def counted(count: int, noun: str) -> str:
    """Return a number with its noun, such as "1,200 states"."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def describe_incomplete(ways: Sequence[str], spelling: Spelling) -> str:
    """Return the error of a search that has reached a limit, given the `ways` to complete it."""
    sample = f'accept a sample with {spelling.option("search", "delays")} or "random"'
    return f"The search is incomplete, so nothing is proven: {', '.join(ways)}, or {sample}."


def summarize_replay(run: OrderRun, order: Order, cautions: Sequence[str]) -> Summary:
    """Return the summary of a replay."""
    scope = f"a replay that skips {counted(len(order.left_out), 'step')}" if order.left_out else "a replay"
    return Summary(1, is_complete=False, counts=[_counts([order], scope)], cautions=[*_futile_work(run, [order]), *cautions])


def summarize_sample(run: OrderRun, orders: Sequence[Order], search: DelaySearch | RandomSearch, ending: Ending, seed: object) -> Summary:
    """Return the summary of a search on the real chains."""
    spelling = run.kit.spelling
    orders_max = spelling.name("orders_max")
    sampled = f"not all: raise {orders_max} or change {spelling.option('seed', seed)}"
    scopes = {
        "complete": "all that are distinct",
        "sample": sampled if isinstance(search, RandomSearch) else f"limited by {orders_max}",
        "failure": "stopped at the first failure",
    }
    counts = _counts(orders, scopes[ending])
    has_failures = run.failures_max > 0 and run.could_fail
    if has_failures:
        counts += f" {_forced_count(orders)}"
    summary = Summary(len(orders), ending == "complete", [counts], cautions=failing_messages(orders))
    if run.failures_max and not run.could_fail:
        summary.cautions.append(NONE_COULD_FAIL)
    summary.cautions += _futile_work(run, orders)
    if isinstance(search, DelaySearch) and not search.is_done:
        summary.delay_bound = search.bound
    if ending != "sample":
        return summary
    if isinstance(search, DelaySearch):
        summary.limits = _coverage_with_failures(search, run.failures_max) if has_failures else [_COVERAGE[search.bound]]
        return summary
    summary.orders_estimate = estimate_orders([order.choices for order in orders])
    if summary.orders_estimate is not None:
        summary.limits.append(describe_estimate(summary.orders_estimate, len(orders)))
    summary.limits.append("A random sample can miss even the serial order: omit `search` to cover every order.")
    return summary


def _counts(orders: Sequence[Order], scope: str) -> str:
    failed = sum(order.failure is not None for order in orders)
    return f"Ran {counted(len(orders), 'order')} ({scope}), and {failed or 'none'} failed."


def _futile_work(run: OrderRun, orders: Sequence[Order]) -> list[str]:
    """Return a line for each job that never ran, and for each step that always reverted or never sent anything."""
    blocked = run.blocked_jobs([order for order in orders if not order.forced])
    lines = [f"{every_order(orders)}, {line}" for line in blocked]
    lines += [f"In every order, {line}" for line in (*run.reverts.values(), *run.idle.values()) if line]
    return lines


def _forced_count(orders: Sequence[Order]) -> str:
    counts = [len(order.forced) for order in orders if order.forced]
    most = max(counts, default=1)
    return f"{len(counts) or 'None'} had {'a forced failure' if most == 1 else f'up to {most} forced failures'}."


def _coverage_with_failures(search: DelaySearch, failures_max: int) -> list[str]:
    """Return a claim for each number of delays that has covered more forced failures than the next higher one."""
    failure_bounds = search.failure_bounds(failures_max)
    lines = []
    for delays in range(search.bound + 1):
        failures = failure_bounds[delays]
        if delays == search.bound or failures > failure_bounds[delays + 1]:
            budget = f"With at most {counted(failures, 'forced failure')}" if failures else "Without forced failures"
            lines.append(f"{budget}, covered {_SCOPES[delays]}{' and the steps in their listed sequence' if delays else ''}.")
    return [*lines, "Other orders were at most sampled."]
