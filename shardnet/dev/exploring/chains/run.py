"""Runs steps, deliveries and jobs on the real chains in one particular order, and records that order in words."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import replace
from typing import Any, Literal, NamedTuple

from primitives.errors import UserError
from shardnet.client.adapters.pending import NO_REASON, function_of
from shardnet.client.adapters.relayer_gas import needs_hint, relayer_gas_hint
from shardnet.client.api.explore import ClosureTask, Mistake, NameTask
from shardnet.client.api.held import HeldMessage
from shardnet.client.calls import explain_delivery
from shardnet.client.deliveries import read_delivered
from shardnet.client.rpc import ShardClient
from shardnet.dev.exploring.asserts import FAILED_ASSERT
from shardnet.dev.exploring.chains.activity import Activity, StepWatch, read_reverts
from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP, failure_of, plain, weighted
from shardnet.dev.exploring.chains.forcing import lacking_gas, possible_failures
from shardnet.dev.exploring.chains.jobs import Backlog, Origin, Scheduler
from shardnet.dev.exploring.chains.mistakes import broken_promise, own_delivery
from shardnet.dev.exploring.chains.records import Conditions, Delivery, Failure, Move, Order, StepId
from shardnet.dev.exploring.kit import RECOVERY, Kit, Performed
from shardnet.dev.exploring.searches.count import Choice
from shardnet.dev.exploring.searches.tree import Moves
from shardnet.dev.exploring.states.tally import Target, target_of_job
from shardnet.dev.exploring.states.walk import MOVES_MAX

_SUCCESS_BYTE = 67
"""Position of the flag in a call of `onCrossShardResult(id, success, returnData)`."""
_FORCED = {SKIP: "which is skipped (forced failure)", OUT_OF_GAS: "which runs out of gas (forced failure)"}


class _Ran(NamedTuple):
    """A move that has just run."""

    move: Move
    line: str
    origin: Origin
    activity: Activity
    delivery: Delivery | None = None
    failure: Failure | None = None


class OrderRun:
    """The real chains, as the `World` of a search. The network must hold its messages. Run each order inside `trial` or `under`."""

    def __init__(
        self,
        shards: Sequence[ShardClient],
        kit: Kit,
        equal_times: Callable[[], AbstractContextManager[object]],
        *,
        retries: bool = True,
        failures_max: int = 0,
        allows_skips: bool = False,
    ) -> None:
        """`equal_times` returns a context in which only steps move the clock."""
        self._shards = shards
        self._equal_times = equal_times
        self._allows_skips = allows_skips
        self._has_always = kit.scenario.has_always
        self.kit = kit
        self.users = kit.users
        self.steps = kit.steps
        self.failures_max = failures_max
        self.could_fail = False
        """Whether any message or job could have been forced to fail."""
        self.trusts_shards = True
        """Whether a step's `shard` spares equivalent orders. Not every broken promise is noticed."""
        self.has_changed_chains = False
        """Whether any step has sent a successful transaction, mined an empty block, moved the clock or edited an account."""
        self.mistakes: dict[str, None] = {}
        """A sentence for each way in which the test checks less than it seems to, in the order of discovery."""
        self.gas_hint: str | None = None
        """The sentence about `relayer_gas`, once a job has run out of gas in a mailbox without it."""
        self.running: tuple[str, str] | None = None
        """The name and report line of a move that has begun, but is not yet part of `order`."""
        self.reverts: dict[StepId, str | None] = {}
        """Maps (user, step index) to the step's report line if it has reverted in every run so far, and otherwise to None."""
        self.idle: dict[StepId, str | None] = {}
        """Like `reverts`, for the steps that have sent nothing in every run so far."""
        self._scheduler = Scheduler(shards, self._note, retries=retries)
        # Adapters' messages from before the search stay held here, because some orders delay their arrival.
        backlog = self._scheduler.start(self._scheduler.hold_adapters(), delays_arrivals=True)
        self.order = self._with_forcible(Order(backlog=backlog))

    @contextmanager
    def under(self, conditions: Conditions) -> Iterator[None]:
        """Begin an order, which runs during the `with` block."""
        with self._equal_times() if conditions.has_equal_times else nullcontext():
            backlog = replace(self.order.backlog, delays_arrivals=conditions.delays_arrivals)
            self.order = replace(self.order, backlog=backlog, conditions=conditions)
            if backlog.has_met_arrival and not conditions.delays_arrivals:
                arrived = self._scheduler.start(backlog.adapters, delays_arrivals=False)
                self.order = self._with_forcible(replace(self.order, backlog=arrived))
            yield

    @contextmanager
    def trial(self, conditions: Conditions) -> Iterator[None]:
        """Like `under`, but restore the network afterwards. After an error, `order` stays as it was, for the report."""
        start = self.save()
        with self.under(conditions):
            yield
        self.restore(start)

    def ready(self) -> Moves:
        if self.order.failure is not None:
            return {}
        backlog = self.order.backlog
        actors = list(self.users) if self.order.recovery is None else [] if backlog.held or backlog.jobs else [RECOVERY]
        moves: Moves = {}
        for user in actors:
            index = self._next_index(user)
            if index < len(self.steps[user]):
                moves[user] = self._shard_of(user, index)
        moves |= {f"{message.source}>{message.destination}": message.destination for message in backlog.held}
        # Plain moves come first, so whoever takes the first ready move forces no failure.
        moves |= {name: job.shard for name, job in backlog.jobs.items()} | self.order.forcible
        # `always` sees the state between two moves, so with it even the order of moves on different shards matters.
        return dict.fromkeys(moves) if self._has_always else moves

    def origin_of(self, move: str) -> str:
        if move in self.steps:
            return f"{move}>{self._next_index(move) + 1}"
        backlog = self.order.backlog
        return move if move in backlog.jobs else backlog.origins[_head_of(move, backlog).id].name

    def waiting_users(self) -> set[str]:
        backlog = self.order.backlog
        names = [*backlog.jobs, *(backlog.origins[held.id].name for held in backlog.held if held.id in backlog.origins)]
        return {name.partition(">")[0] for name in names}

    def has_blocked_jobs(self) -> bool:
        return bool(self.order.backlog.blocked)

    def blocked_jobs(self, orders: Sequence[Order]) -> list[str]:
        """Return a line for each job that was still blocked at the end of all `orders`."""
        lines = []
        for name, job in orders[0].backlog.blocked.items() if orders else ():
            if all(name in order.backlog.blocked and not order.failure for order in orders):
                origin = self._describe(orders[0].all_moves[job.origin.line - 1].cause if job.origin.line else None, job.record.source)
                lines.append(f"the job of {function_of(job.record)} from {origin} never runs, because an earlier message blocks it")
        return lines

    def run(self, move: str) -> frozenset[str]:
        """Run a move. Return the users with a step on a shard to which it has sent a job. Such a step could notice the arrival."""
        before = self.order
        if len(before.lines) == MOVES_MAX:
            raise UserError(f"a run of explore() exceeded {MOVES_MAX} steps and message deliveries: check the contracts for a message loop")
        ready = self.ready()
        line = self._line_of(plain(move))
        self.running = (move, line)
        if move in self.steps:
            ran = self._step(move, line)
        elif plain(move) in before.backlog.jobs:
            ran = self._run_job(move, line)
        else:
            ran = self._deliver(move, line)
        backlog = self._scheduler.collect(before.backlog, Origin(ran.origin.name, len(before.lines) + 1), ready[move])
        if before.recovery is None:
            draws = weighted(list(ready))
            choice = Choice(options=len(draws) / draws.count(move), shard=ready[move], after=ran.origin.line)
            order = replace(before, moves=(*before.moves, ran.move), choices=(*before.choices, choice))
        else:
            order = replace(before, recovery=(*before.recovery, ran.move))
        order = replace(
            order,
            lines=(*before.lines, ran.line),
            deliveries=(*before.deliveries, ran.delivery),
            activities=(*before.activities, ran.activity),
            backlog=backlog,
        )
        self.order = self._with_forcible(order)
        self.running = None
        self.order = replace(self.order, failure=ran.failure or self._check("always", ran.move.cause))
        return frozenset(user for user, own in self.users.items() if any(step.shard in backlog.reached for step in own))

    def leave_out(self, steps: frozenset[StepId]) -> None:
        self.order = replace(self.order, left_out=steps)

    def follow(self, moves: Iterable[str], left_out: frozenset[StepId]) -> Order:
        """Run those of `moves` that can run, then all remaining ones, but never the steps in `left_out`. Return the finished order."""
        self.leave_out(left_out)
        for move in moves:
            if move in self.ready():
                self.run(move)
        while ready := self.ready():
            self.run(next(iter(ready)))
        return self.finish()

    def serially(self, users: Iterable[str]) -> Order:
        """Run one user after another, and deliver all messages before each step, as an ordinary test does. Return the finished order."""
        turns = list(users)
        while ready := self.ready():
            deliveries = [move for move in ready if move not in self.users]
            self.run(next(move for move in deliveries + turns if move in ready))
        return self.finish()

    def finish(self) -> Order:
        """End the run: recover and check the invariant, unless the order has already failed. Return the order."""
        self.order = replace(self.order, recovery=())
        while ready := self.ready():
            self.run(next(iter(ready)))
        return replace(self.order, failure=self.order.failure or self._check("invariant", None))

    def save(self) -> object:
        return self._shards[0].call("evm_snapshot"), self.order

    def restore(self, saved: Any) -> None:
        snapshot, order = saved
        if not self._shards[0].call("evm_revert", snapshot):
            raise UserError("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps")
        self.order = order
        self.running = None

    def note_mistake(self, task: ClosureTask, mistake: Mistake | None) -> None:
        """Note a mistake that the kit has found in a step or check."""
        if mistake:
            self._note(self.kit.subject(task), self.kit.spelling.mistake(mistake))

    def _note(self, subject: str, mistake: str | None) -> None:
        if mistake:
            self.mistakes[f"{subject} {mistake}."] = None

    def _with_forcible(self, order: Order) -> Order:
        has_budget = order.recovery is None and len(order.forced) < self.failures_max
        forcible = possible_failures(self._shards, order.backlog, allows_skips=self._allows_skips) if has_budget else {}
        self.could_fail |= bool(forcible)
        return replace(order, forcible=forcible)

    def _check(self, kind: Literal["always", "invariant"], cause: StepId | None) -> Failure | None:
        """Run a check if the test has it, and return its failure."""
        if not (self._has_always if kind == "always" else self.kit.scenario.has_invariant):
            return None
        task = ClosureTask(kind)
        performed = self.kit.run(task)
        self.note_mistake(task, performed.answer.mistake)
        if kind == "always":
            self._note(self.kit.subject(task), own_delivery(performed.requests))
        return _failure_of(performed, cause)

    def _line_of(self, move: str) -> str:
        """Return the report line of a ready move, without an outcome."""
        backlog = self.order.backlog
        if move in self.steps:
            return self.kit.words(move, self._next_index(move))
        if job := backlog.jobs.get(move):
            verb = "retries" if job.record.failures else "runs"
            return f"shard {job.shard} {verb} the job from {_place(job.origin, job.record.source)}"
        held = _head_of(move, backlog)
        kind = "adapter's message" if backlog.is_arrival(held) else held.kind
        return f"shard {held.destination} receives the {kind} from {_place(backlog.origins[held.id], held.source)}"

    def _next_index(self, user: str) -> int:
        """Return the index of the user's next step, or the number of the user's steps if none is left."""
        past = self.order.left_out | {move.cause for move in self.order.all_moves}
        count = len(self.steps[user])
        return next((index for index in range(count) if (user, index) not in past), count)

    def _shard_of(self, user: str, index: int) -> int | None:
        shard = self.steps[user][index].shard
        return int(shard) if isinstance(shard, int | float) and self.trusts_shards else None

    def _step(self, user: str, line: str) -> _Ran:
        step = (user, self._next_index(user))
        shard = self._shard_of(*step)
        after = max((number for number, earlier in enumerate(self.order.all_moves, 1) if earlier.name == user), default=0)
        origin = Origin(self.origin_of(user), after)
        # There may be nothing to recover, so such a step gets no cautions.
        reverts, idle = ({}, {}) if user == RECOVERY else (self.reverts, self.idle)
        task = ClosureTask("step", list(self.steps).index(user), step[1])
        watch = StepWatch(self._shards, may_move_clock=shard is None)
        performed = self.kit.run(task)
        answer = performed.answer
        failure = _failure_of(performed, step)
        move = Move(user, step, success=failure is None and answer.revert is None)
        activity = watch.finish(success=move.success)
        if failure is not None:
            idle[step] = None
            return _Ran(move, line, origin, activity, failure=failure)
        mined = read_reverts(self._shards, activity)
        if mined.shows_assert or any(request.shows_assert for request in performed.requests):
            failure = self._failed_assert(step, self.steps[user][step[1]].name, None if move.success else performed.number)
        if move.success:
            reverts[step] = None
        else:
            line += f", which reverts: {answer.revert}"
            reverts.setdefault(step, line)
        self.note_mistake(task, answer.mistake)
        self._note(self.kit.subject(task), own_delivery(performed.requests))
        # With `always`, no order is skipped.
        if shard is not None and not self._has_always:
            self._note(self.kit.subject(task), broken_promise(performed.requests, shard, self.order.backlog.adapters))
        # A step that did not wait for its transaction may still see it mined, or the one that it sent in an earlier order.
        if not answer.has_waited and (answer.mistake == "not_awaited" or idle.get(step)):
            activity = replace(activity, is_idle=True)
        has_edited = any("_set" in request.method for request in performed.requests)
        self.has_changed_chains |= has_edited or (move.success and not activity.is_idle and not mined.are_all)
        if activity.is_idle:
            idle.setdefault(step, f"{line}, which sends no transaction: {self.kit.spelling.sending}")
            return _Ran(move, line, origin, activity, failure=failure)
        idle[step] = None
        if any(each.start != each.stop and shard not in (None, number) for number, each in enumerate(activity.blocks)):
            raise UserError(f'the step "{self.kit.words(*step)}" changed a shard other than {shard}: correct or omit its shard argument')
        return _Ran(move, line, origin, activity, failure=failure)

    def _deliver(self, name: str, line: str) -> _Ran:
        held = _head_of(plain(name), self.order.backlog)
        destination = self._shards[held.destination]
        origin = self.order.backlog.origins[held.id]
        activity = Activity(id=None if origin.line else held.id)
        cause = self._cause(origin)
        if forced := failure_of(name):
            destination.call("dev_failMessage", held.source, held.destination, forced)
            return _Ran(
                Move(name, cause, success=False), f"{line}, {_FORCED[forced]}", origin, activity, self._details(held, cause, forced)
            )
        destination.call("dev_deliverMessage", held.source, held.destination)
        if destination.call("eth_getTransactionReceipt", held.id)["status"] == "0x1":
            return _Ran(Move(name, cause, success=True), line, origin, activity, self._details(held, cause, None))
        delivery = read_delivered(destination, held.id).delivery
        explain_delivery(destination, delivery)
        output = bytes.fromhex((delivery.revert_data or "0x")[2:])
        reason = self._reason(held.destination, held.to, output) or delivery.error or "failed"
        failure = self._failed_assert(cause, (held.destination, held.to, held.data[:4])) if output == FAILED_ASSERT else None
        move = Move(name, cause, success=False)
        return _Ran(move, f"{line}, which fails: {reason}", origin, activity, self._details(held, cause, reason), failure)

    def _run_job(self, name: str, line: str) -> _Ran:
        """Run or retry a job."""
        job = self.order.backlog.jobs[plain(name)]
        shard = self._shards[job.shard]
        with lacking_gas(shard, job.record) if failure_of(name) else nullcontext():
            output = self._scheduler.run(job)
        move = Move(name, self._cause(job.origin), success=output is None)
        activity = Activity(id=None if job.origin.line else job.record.id)
        function = function_of(job.record)
        siblings = self.order.backlog.jobs_from(job.origin.line)
        label = f"{function}, job {siblings.index(plain(name)) + 1} of {len(siblings)}" if len(siblings) > 1 else function
        if output is None:
            return _Ran(move, line, job.origin, activity, Delivery(name, label, None))
        reason = self._reason(job.shard, job.record.app, output) or NO_REASON
        # The adapter may end a job before it calls the application, for example if a security module rejects it.
        is_forced = failure_of(name) and reason.startswith("JobOutOfGas(")
        if not self.gas_hint and not is_forced and needs_hint(shard, job.record.adapter, reason):
            self.gas_hint = f"A job ran out of gas. {relayer_gas_hint(self.kit.spelling.relayer_gas)}."
        caution = f"the job of {function} from {self._describe(move.cause, job.record.source)} fails on shard {job.shard}: {reason}"
        line = f"{line}, {_FORCED[OUT_OF_GAS]}" if is_forced else f"{line}, which fails: {reason}"
        failure = self._failed_assert(move.cause, (job.shard, job.record.app, function)) if output == FAILED_ASSERT else None
        delivery = Delivery(name, label, caution, target_of_job(job.shard, job.record), reason)
        return _Ran(move, line, job.origin, activity, delivery, failure)

    def _failed_assert(self, cause: StepId | None, place: object, error_number: int | None = None) -> Failure:
        """Return the failure of the running move, in which a Solidity `assert` has failed. `place` is its step's name or its target."""
        assertion = ("assert", place)
        message = f"a Solidity assert fails in line {len(self.order.lines) + 1} of the order"
        return Failure(message, error_number, (cause, assertion), assertion)

    def _reason(self, shard: int, address: str, output: bytes) -> str | None:
        return self.kit.name(NameTask("error", shard, address, "0x" + output.hex())) if output else None

    def _cause(self, origin: Origin) -> StepId | None:
        return self.order.all_moves[origin.line - 1].cause if origin.line else None

    def _describe(self, cause: StepId | None, source: int) -> str:
        return f'"{self.kit.words(*cause)}"' if cause else f"shard {source}"

    def _details(self, held: HeldMessage, cause: StepId | None, reason: str | None) -> Delivery:
        function = None
        if held.kind == "call" and not self.order.backlog.is_arrival(held):
            function = self.kit.name(NameTask("function", held.destination, held.to, "0x" + held.data.hex()))
        has_call_failed = held.kind == "result" and held.data[_SUCCESS_BYTE : _SUCCESS_BYTE + 1] == b"\0"
        key = (cause, held.kind, held.destination, held.to, held.data[:4], has_call_failed)
        label = "the call failed" if has_call_failed else function
        if reason is None:
            return Delivery(key, label, None)
        message = f"{held.kind} of {function}" if function else held.kind
        caution = f"the {message} from {self._describe(cause, held.source)} fails on shard {held.destination}: {reason}"
        target = Target(held.kind, held.destination, bytes.fromhex(held.to[2:]), held.data[:4] if held.kind == "call" else b"")
        return Delivery(key, label, caution, target, reason)


def _failure_of(performed: Performed, cause: StepId | None) -> Failure | None:
    raised = performed.answer.raised
    if raised is None:
        return None
    return Failure(raised.message, performed.number, (cause, raised.assertion), raised.assertion, raised.location)


def _head_of(channel: str, backlog: Backlog) -> HeldMessage:
    return next(held for held in backlog.held if f"{held.source}>{held.destination}" == channel)


def _place(origin: Origin, source: int) -> str:
    return f"line {origin.line}" if origin.line else f"shard {source}"
