"""Runs the searches over states of one test, and decides its result. Mirrors shardnet-kit's order-confirming.js.

The first search gives all blocks equal timestamps. If a contract reads the time, a second search takes one second per block. Unless the
test has asked for that search, it is limited to a fixed number of states, and fails the test only with an order that really fails.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from primitives.errors import UserError
from shardnet.testing.orders.findings import Findings, find
from shardnet.testing.orders.progress import Show
from shardnet.testing.orders.records import Order
from shardnet.testing.orders.report import Exploration, numbered
from shardnet.testing.orders.run import OrderRun
from shardnet.testing.orders.states import ClosureRunner, StateOptions
from shardnet.testing.shards import Shard

_FAILED_FIRST = "One of the first orders on the real chains failed, and the search over states did not finish:"
_REAL_ONLY = "An order on the real chains failed all the same, so its failure depends on time, on fees, or on state outside the chains."
_REAL_ONLY_WITH_TIME = (
    "An order on the real chains failed all the same. The likely cause is that a contract reads the time, which advances there. "
    "Otherwise, the failure depends on fees or on state outside the chains."
)
_MODEL_ONLY = (
    "This order fails in the search, but passes on the real chains, where time and base fees change: "
    'make the checks independent of those, or use search="delays".'
)
_NEEDS_EQUAL_TIMES = "Caution: this order fails only if blocks have equal timestamps, as when transactions share a block on a real network:"
_REAL_RISK = (
    "This is a real risk, but it does not fail the test, because the order cannot be replayed with equal timestamps on shardnet dev."
)
_NEEDS_EXACT_SECONDS = "Caution: this order fails with exactly one second per block, but passes on the real chains:"
_CLOCK_UNCOVERED = (
    "Caution: not every order was searched with an advancing clock, so a bug that needs time to pass may remain. "
    "To search them all, pass advance_clock=True."
)
_CLOCK_UNDECIDED = (
    "This order fails in the search, but passes on the real chains, so it may need equal timestamps. "
    "To find out, pass advance_clock=True, which completes the search with one second per block."
)
_LIMITS = {"time": "seconds_max", "memory": "megabytes_max"}


def search_states(
    shards: Sequence[Shard], session: int, run: OrderRun, orders: list[Order], options: StateOptions, show: Show
) -> Exploration:
    """Search, and append the replays that fail to `orders`. Raise UserError if there is neither a complete pass nor a real failure."""
    __tracebackhide__ = True

    def search(*, advances_clock: bool) -> Findings | UserError:
        __tracebackhide__ = True
        found = find(ClosureRunner(shards, run, advances_clock=advances_clock), session, run, options, show)
        if isinstance(found, Findings) and _has_stopped_too_early(found, options):
            return find(ClosureRunner(shards, run, advances_clock=advances_clock), session, run, replace(options, fail_fast=False), show)
        return found

    has_failed = any(order.failure for order in orders)
    first = search(advances_clock=False)
    if isinstance(first, UserError):
        if not has_failed:
            raise first
        return Exploration(len(orders), is_complete=False, summary=f"{_FAILED_FIRST}\n{first}.")
    searches = [first]
    if has_failed or first.confirmed:
        cause = _REAL_ONLY_WITH_TIME if first.report.get("readsTime") else _REAL_ONLY
        lines = [*first.lines, cause] if first.is_complete and not first.replays else first.lines
    elif first.report["ending"] not in _LIMITS and (options.advance_clock or first.report.get("readsTime")):
        second = search(advances_clock=True)
        lines = _judge_both(first, second, is_requested=options.advance_clock)
        searches += [second] if isinstance(second, Findings) else []
    else:
        _require_pass(first, first.lines)
        lines = first.lines
    count = len(orders) + sum(len(each.replays + each.asserts) for each in searches)
    orders += searches[-1].confirmed
    summary = "\n".join([*lines, *filter(None, [run.gas_hint]), *run.mistakes])
    counted = searches[-1] if options.advance_clock else first
    return Exploration(count, counted.is_complete, summary, states=counted.report["states"], outcomes=counted.report["outcomes"])


def _has_stopped_too_early(found: Findings, options: StateOptions) -> bool:
    """Return whether `fail_fast` has stopped at a failure that may become a mere caution. A real failure could lie behind it."""
    involves_time = options.advance_clock or bool(found.report.get("readsTime"))
    return found.report["ending"] == "failure" and not found.confirmed and involves_time


def _judge_both(first: Findings, second: Findings | UserError, *, is_requested: bool) -> list[str]:
    """Return the summary of both searches, of which the first has no real failure. Raise UserError if they prove too little."""
    __tracebackhide__ = True
    if isinstance(second, UserError):
        if is_requested:
            raise second
        _require_pass(first, first.lines)
        return [*first.lines, f"Caution: the search with one second per block did not finish. {second}."]
    lines = [*first.lines, *(line for line in second.lines if line not in first.lines)]
    if second.confirmed:
        return lines
    if is_requested:
        _require_pass(second, lines)
    if second.is_complete and not second.replays:
        return [*lines, _NEEDS_EQUAL_TIMES, *_model_failure(first), _REAL_RISK] if first.replays else lines
    if first.replays and not second.replays:
        raise UserError("\n".join([*lines, _CLOCK_UNDECIDED, *_model_failure(first)]))
    _require_pass(first, lines)
    lines += [_NEEDS_EXACT_SECONDS, *_model_failure(second)] if second.replays else []
    return lines if second.is_complete else [*lines, _CLOCK_UNCOVERED]


def _model_failure(found: Findings) -> list[str]:
    """Return the lines of the smallest order that fails in the model, and its error."""
    return [*numbered(found.replays[0]), f"Then, in this or a similar order: {found.model_error}"]


def _require_pass(found: Findings, lines: list[str]) -> None:
    """Raise UserError if a search without a real failure has a failure in its model, or has reached a limit."""
    __tracebackhide__ = True
    if found.replays:
        raise UserError("\n".join([*lines, _MODEL_ONLY, *numbered(found.replays[0])]))
    if option := _LIMITS.get(found.report["ending"]):
        remedy = f'use fewer users, steps or forced failures, raise {option}, or sample it with search="delays"'
        raise UserError("\n".join([found.lines[0], f"The scenario is too large, so nothing is proven: {remedy}.", *found.merging_advice]))
