"""Runs one search over states, and replays its failures on the real chains. Mirrors shardnet-kit's order-findings.js."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from primitives.errors import UserError
from primitives.support.texts import printable
from shardnet.testing.orders.progress import Show
from shardnet.testing.orders.records import Order
from shardnet.testing.orders.replays import replay_of
from shardnet.testing.orders.report import numbered
from shardnet.testing.orders.run import OrderRun
from shardnet.testing.orders.session import refusal
from shardnet.testing.orders.states import FAILED_ASSERT, ClosureRunner, StateOptions

_ASSERT_WITH_EQUAL_TIMES = (
    "Caution: a Solidity assert fails in this order of the search, but not on the real chains. It may need equal timestamps:"
)


class Findings(NamedTuple):
    """The result of one search over states."""

    report: dict[str, Any]
    lines: list[str]
    """The summary. Its first line has the counts."""
    replays: list[Order]
    """The orders that fail in the model, as they have run on the real chains."""
    asserts: list[Order]
    """The same for the orders in which a Solidity `assert` fails."""
    merging_advice: list[str]
    """A sentence for the error at a limit, if states with adapters could merge more."""
    model_error: str | None
    """The error of the assertion that fails in the first of `replays`. It may stem from another order that fails the same assertion."""

    @property
    def is_complete(self) -> bool:
        return bool(self.report["ending"] == "complete")

    @property
    def confirmed(self) -> list[Order]:
        """The orders that also fail on the real chains."""
        return [order for order in self.replays + self.asserts if order.failure]


def find(closures: ClosureRunner, session: int, run: OrderRun, options: StateOptions, show: Show) -> Findings | UserError:
    """Run a search. Return its findings, or the error that says why it could not run."""
    __tracebackhide__ = True
    start = run.save()
    reply = closures.search(session, options, show)
    run.restore(start)  # A step that outlasts the time limit reaches the real chains.
    report = reply.get("report")
    show("explore: replaying on the real chains")
    replays = [_replay(run, moves) for moves in report["failures"]] if report else []
    if closures.interruption is not None:
        raise closures.interruption
    if report is None:
        return refusal(reply["refusal"]) if "refusal" in reply else _unrepeatable(closures.describe(reply["unrepeatable"]))
    lines = [printable(closures.with_names(line)) for line in report["summary"]]
    if report["ending"] == "complete":
        lines += _futile_steps(run, closures, report)
    asserts = []
    may_need_equal_times = bool(report.get("readsTime")) and not closures.advances_clock
    for moves in report["asserts"]:
        asserts.append(_replay(run, moves))
        lines.append(_assert_caution(run, asserts[-1], len(moves), may_need_equal_times=may_need_equal_times))
    model_error = closures.errors.get(report.get("firstAssertion"))
    return Findings(report, list(dict.fromkeys(lines)), replays, asserts, _merging_advice(run, options, report), model_error)


def _merging_advice(run: OrderRun, options: StateOptions, report: dict[str, Any]) -> list[str]:
    if reason := report.get("unmergedBecause"):
        return [f"States with adapters could not merge fully, because {printable(reason)}."]
    if run.order.backlog.adapters and not options.merge_adapter_states:
        return ["If the scenario uses an adapter, first pass merge_adapter_states=True, which leaves far fewer states."]
    return []


def _assert_caution(run: OrderRun, order: Order, move_count: int, *, may_need_equal_times: bool) -> str:
    """Return the caution for an order in which a Solidity `assert` has failed in the model, in move `move_count` or later."""
    replay = f"replay={replay_of(order, run.steps)!r}"
    for number, line in enumerate(order.lines, 1):
        if number >= move_count and line.endswith(f": {FAILED_ASSERT}"):
            return f"Caution: a Solidity assert fails in line {number} of {replay}: {line.rpartition(', which ')[0]}."
    if may_need_equal_times:
        return "\n".join([_ASSERT_WITH_EQUAL_TIMES, *numbered(order)])
    return f"Caution: a Solidity assert fails in the search, but not on the real chains, with {replay}."


def _replay(run: OrderRun, moves: Sequence[dict[str, Any]]) -> Order:
    start = run.save()
    for move in moves:
        if (name := _name_of(run, move)) in run.ready():
            run.run(name)
    order = run.follow((), frozenset())
    run.restore(start)
    return order


def _name_of(run: OrderRun, move: dict[str, Any]) -> str:
    """Return the name that a move of `dev` has at the present point of the order."""
    if move["kind"] == "step":
        return list(run.steps)[int(move["user"])]
    if move["kind"] == "delivery":
        name = f"{move['source']}>{move['destination']}"
    else:
        names = {(job.shard, job.record.adapter, job.record.number): name for name, job in run.order.backlog.jobs.items()}
        name = names.get((move["shard"], move["adapter"], move["number"]), "")
    return f"{name}>{move['failure']}" if move["failure"] else name


def _futile_steps(run: OrderRun, closures: ClosureRunner, report: dict[str, Any]) -> Iterator[str]:
    """Yield a line for each step that always reverts in the model, and then for each that never does anything there."""
    succeeded = {closures.step_id(*step) for step in report["succeededSteps"]}
    busy = {closures.step_id(*step) for step in report["busySteps"]}
    only_here = "In every order of this search, but not on the real chains"
    for step in closures.user_steps():
        if step in closures.reasons and step not in succeeded:
            scope = only_here if run.reverts.get(step, "") is None else "In every order"
            yield f"{scope}, {run.words(step)}, which reverts: {', or '.join(closures.reasons[step])}"
    for step in closures.user_steps():
        if step in succeeded and step not in busy:
            line = run.idle.get(step)
            yield f"In every order, {line}" if line else f"{only_here}, {run.words(step)}, which sends no transaction"


def _unrepeatable(subject: str) -> UserError:
    return UserError(f"{subject} had two different results in the same state: let it use no variable, cache, clock or random value")
