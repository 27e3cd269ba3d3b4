"""Runs the searches over states of one test, and replays their failures on the real chains.

The first search gives all blocks equal timestamps. If the time matters to a contract, a second search takes one second per block.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import assert_never

from primitives.support.texts import printable
from shardnet.client.api.explore import Answer, ClosureTask, NameTask
from shardnet.dev.exploring.chains.records import Conditions, Order, StepId
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.errors import Stopped, Unsupported
from shardnet.dev.exploring.host import Host
from shardnet.dev.exploring.options import Options
from shardnet.dev.exploring.report.failure import numbered
from shardnet.dev.exploring.report.summary import NONE_COULD_FAIL, Summary, counted, describe_incomplete
from shardnet.dev.exploring.states.closures import NotRepeatable
from shardnet.dev.exploring.states.records import STOP, DeliveryMove, JobMove, Move, Plan, StepMove, Verdict
from shardnet.dev.exploring.states.summary import Report

REASONS_MAX = 3
"""Maximum number of reasons that are named for a step that always reverts."""
_SCOPES = {
    "complete": "every order",
    "failure": "stopped at the first failure",
    "time": "stopped at the time limit",
    "memory": "stopped at the memory limit",
    "states": "stopped at the limit of states",
}
_LIMITS = {"states": "states_max", "time": "seconds_max", "memory": "megabytes_max"}


class StateSearches:
    """Appends the failing orders that it finds to `orders`, which has the first orders on the real chains."""

    def __init__(self, host: Host, run: OrderRun, options: Options, orders: list[Order]) -> None:
        self._host = host
        self._run = run
        self._kit = run.kit
        self._options = options
        self._orders = orders
        self._summary = Summary(len(orders), is_complete=True, counts=[])
        self._reasons: dict[StepId, dict[str, None]] = {}
        """The first distinct reasons for which each step has reverted in the model."""
        self._stop: Stopped | None = None

    def run(self) -> Summary:
        """Search once or twice, and return the summary. Raise Unsupported or NotRepeatable."""
        summary = self._summary
        has_failed = self._has_failure()
        first = self._search(advances_clock=False)
        reports = [first]
        is_clock_needed = bool(self._options.advance_clock) or first.depends_on_time
        if has_failed and first.ending == "complete" and not first.failures:
            summary.cautions.append(self._real_only(first))
        if self._has_failure() or summary.unproven:
            summary.is_complete &= not is_clock_needed
        elif is_clock_needed and self._options.advance_clock is False:
            summary.is_complete = False
            readers = self._with_names(first.time_readers)
            summary.limits.append(f"Assumption: only steps move the clock. The time is read by {readers}.")
        elif is_clock_needed:
            reports.append(self._search(advances_clock=True))
        if all(report.ending == "complete" for report in reports):
            summary.cautions += self._futile_work(reports)
        described = reports[-1] if self._options.advance_clock else first
        summary.states = described.states
        summary.outcomes = described.outcomes
        return summary

    def _has_failure(self) -> bool:
        return any(order.failure for order in self._orders)

    def _search(self, *, advances_clock: bool) -> Report:
        """Run one search, replay its failures, and add it to the summary."""
        try:
            with self._run.trial(Conditions(delays_arrivals=True)):  # A step that outlasts the time limit reaches the real chains.
                report = self._host.search_states(self._plan(advances_clock=advances_clock), self._judge)
        except (Unsupported, NotRepeatable):
            if self._stop is not None:
                raise self._stop from None
            raise
        self._host.show("explore: replaying on the real chains")
        replays = [self._confirm(moves, report, advances_clock=advances_clock) for moves in report.failures]
        if self._stop is not None:
            raise self._stop
        self._orders += [order for order in replays if order.failure]
        summary = self._summary
        summary.is_complete &= report.ending == "complete"
        opening = "With one second per block, searched" if advances_clock else "Searched"
        size = f"{counted(report.states, 'state')} ({_SCOPES[report.ending]}) with {counted(report.outcomes, 'outcome')}"
        failed = f"{report.failed_outcomes:,}" if report.failed_outcomes else "none"
        summary.counts.append(f"{opening} {size}, and {failed} failed.")
        summary.limits += [f"Assumption: {self._with_names(each)}" for each in report.assumptions]
        if replays:
            summary.unproven = self._model_only(replays[0])
        elif report.ending in _LIMITS:
            summary.unproven = self._too_large(report, advances_clock=advances_clock)
        return report

    def _plan(self, *, advances_clock: bool) -> Plan:
        options = self._options
        scenario = self._kit.scenario
        return Plan(
            steps=tuple(len(user.steps) for user in scenario.users),
            recovery_steps=len(scenario.recover),
            has_always=scenario.has_always,
            has_invariant=scenario.has_invariant,
            adapters=self._run.order.backlog.adapters,
            failures_max=options.failures_max,
            retries=options.retries,
            delay_arrivals=options.delay_arrivals is not False,
            fail_fast=options.fail_fast,
            seconds_max=options.seconds_max,
            megabytes_max=options.megabytes_max,
            advance_clock=advances_clock,
            states_max=options.states_max,
            merge_adapter_states=options.merge_adapter_states is not False,
        )

    def _judge(self, task: ClosureTask, number: int, answer: Answer) -> Verdict:
        self._run.note_mistake(task, answer.mistake)
        if answer.raised is not None and answer.raised.stops:
            self._stop = Stopped(number)
            return Verdict(failure=STOP)
        if self._stop is not None:  # A timeout strikes only once, and the search may have started again since.
            raise self._stop
        if answer.raised is not None:
            return Verdict(failure=answer.raised.assertion)
        if answer.revert is None:
            return Verdict()
        reasons = self._reasons.setdefault(self._step_id(task.user, task.step), {})
        if len(reasons) < REASONS_MAX:
            reasons[answer.revert] = None
        return Verdict(reverted=True)

    def _confirm(self, moves: Sequence[Move], report: Report, *, advances_clock: bool) -> Order:
        """Replay an order that fails in the model. If it passes, try it with the model's equal timestamps too."""
        delays_arrivals = report.delayed_because is not None
        order = self._replay(moves, Conditions(delays_arrivals))
        if order.failure or advances_clock:
            return order
        return self._replay(moves, Conditions(delays_arrivals, has_equal_times=True))

    def _replay(self, moves: Sequence[Move], conditions: Conditions) -> Order:
        self._summary.orders += 1
        run = self._run
        with run.trial(conditions):
            for move in moves:
                name = self._name_of(move)
                if name in run.ready():
                    run.run(name)
            return run.follow((), frozenset())

    def _name_of(self, move: Move) -> str:
        """Return the name that a move of the model has at the present point of the order."""
        match move:
            case StepMove():
                return list(self._kit.steps)[move.user]
            case DeliveryMove():
                name = f"{move.source}>{move.destination}"
            case JobMove():
                names = {(job.shard, job.record.adapter, job.record.number): name for name, job in self._run.order.backlog.jobs.items()}
                name = names.get((move.shard, move.adapter, move.number), "")
            case _:
                assert_never(move)
        return f"{name}>{move.failure}" if move.failure else name

    def _real_only(self, report: Report) -> str:
        opening = "An order on the real chains failed all the same"
        if report.time_readers:
            return f"{opening}, probably because time passes there. The time is read by {self._with_names(report.time_readers)}."
        return f"{opening}, so its failure depends on time, on fees, or on state outside the chains."

    def _model_only(self, order: Order) -> list[str]:
        delays = self._kit.spelling.option("search", "delays")
        problem = "This order fails in the search, but passes on the real chains, where time and base fees change"
        return [f"{problem}: make the checks independent of those, or use {delays}.", *numbered(order)]

    def _too_large(self, report: Report, *, advances_clock: bool) -> list[str]:
        spelling = self._kit.spelling
        ways = ["use fewer users, steps or forced failures", f"raise {spelling.name(_LIMITS[report.ending])}"]
        if advances_clock:
            ways.append(f"search only with equal timestamps by passing {spelling.option('advance_clock', False)}")
        lines = [describe_incomplete(ways, spelling)]
        if report.unmerged_because:
            lines.append(f"States with adapters could not merge fully, because {printable(report.unmerged_because)}.")
        elif report.delayed_because:
            reason = printable(report.delayed_because)
            lines.append(
                f"Arrivals multiply the states, because {reason}. {spelling.option('delay_arrivals', False)} leaves them untested."
            )
        return lines

    def _futile_work(self, reports: Sequence[Report]) -> Iterator[str]:
        """Yield a line for each message, job and step that has never worked in any of the searches."""
        # Only the real chains decode why a message fails.
        deliveries = [each for order in self._orders if not order.forced for each in order.deliveries if each and each.target]
        endings = {each.target: f": {each.reason}" for each in reversed(deliveries)}
        for target, line in reports[0].futile_work.items():
            if all(target in report.futile_work for report in reports):
                yield self._with_names(line) + endings.get(target, ".")
        if self._options.failures_max and not any(report.could_fail for report in reports):
            yield NONE_COULD_FAIL
        succeeded = {self._step_id(*step) for report in reports for step in report.succeeded_steps}
        busy = {self._step_id(*step) for report in reports for step in report.busy_steps}
        only_here = "In every order of this search, but not on the real chains"
        steps = [(user, index) for user, own in self._kit.users.items() for index in range(len(own))]
        for step in steps:
            if step in self._reasons and step not in succeeded:
                scope = only_here if self._run.reverts.get(step, "") is None else "In every order"
                yield f"{scope}, {self._kit.words(*step)}, which reverts: {', or '.join(self._reasons[step])}"
        for step in steps:
            if step in succeeded and step not in busy:
                idle = self._run.idle.get(step)
                yield f"In every order, {idle}" if idle else f"{only_here}, {self._kit.words(*step)}, which sends no transaction"

    def _step_id(self, user: int, step: int) -> StepId:
        return list(self._kit.steps)[user], step

    def _with_names(self, line: str) -> str:
        """Return a line with the names of the contracts whose artifacts only the test knows."""

        def named(site: re.Match[str]) -> str:
            return self._kit.name(NameTask("contract", int(site[2]), site[1])) or site[0]

        return re.sub(r"the contract(?= at (0x\w{40}) on shard (\d+))", named, line)
