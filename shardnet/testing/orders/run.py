"""Runs user actions and cross-shard message deliveries in one particular order, and records a readable report of the run."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from typing import Any

from primitives.errors import UserError
from shardnet.client.adapters.carriers import carried_id
from shardnet.client.adapters.pending import function_of
from shardnet.client.adapters.relayer_gas import needs_hint, relayer_gas_hint
from shardnet.testing.messages import HeldMessage, delivered_message
from shardnet.testing.orders.activity import Activity, StepWatch
from shardnet.testing.orders.count import Choice
from shardnet.testing.orders.forced import OUT_OF_GAS, SKIP, failure_of, plain, weighted
from shardnet.testing.orders.forcing import lacking_gas, possible_failures
from shardnet.testing.orders.jobs import Backlog, Origin, Scheduler
from shardnet.testing.orders.mistakes import broken_promise, ignored_verdict, own_delivery, removed_asserts, unfinished_work
from shardnet.testing.orders.records import Check, Delivery, Failure, Move, Order, Step, StepId, as_failure
from shardnet.testing.orders.tree import Moves
from shardnet.testing.shards import Reverted, Shard, client_of, recorded_requests

MOVES_MAX = 200
"""Maximum number of steps and deliveries in one order. Contracts can send each other messages without end."""
_SUCCESS_BYTE = 67
"""Position of the flag in a call of `onCrossShardResult(id, success, returnData)`."""
_RECOVERY = ",recovery"
"""Takes the place of a user's name for the steps of `recover`. No user has it."""
_FORCED = {SKIP: "which is skipped (forced failure)", OUT_OF_GAS: "which runs out of gas (forced failure)"}


class OrderRun:
    """Runs user actions and message deliveries one by one, so that `Network.explore` can test different orders."""

    def __init__(
        self,
        shards: Sequence[Shard],
        users: Mapping[str, Sequence[Step]],
        invariant: Check | None,
        always: Check | None,
        *,
        retries: bool = True,
        failures_max: int = 0,
        allows_skips: bool = False,
        recover: Sequence[Step] = (),
        delay_arrivals: bool = False,
    ) -> None:
        self._shards = shards
        self._users = users
        # The recovery has only one order, so its steps need not promise a shard.
        self.steps = {**users, _RECOVERY: [replace(step, shard=None) for step in recover]}
        self.failures_max = failures_max
        self._allows_skips = allows_skips
        self.could_fail = False
        """Whether any message or job could have been forced to fail."""
        self.invariant = invariant
        self.always = always
        self._functions: dict[tuple[int, str, bytes], str | None] = {}
        self.mistakes: dict[str, None] = {}
        """A sentence for each way in which the test checks less than it seems to, in the order of discovery."""
        self.gas_hint: str | None = None
        """The sentence about `relayer_gas`, once a job has run out of gas in a mailbox without it."""
        self.running: tuple[str, str] | None = None
        """The name and report line of a move that has begun, but is not yet part of `order`."""
        self._scheduler = Scheduler(shards, self.note, retries=retries, delay_arrivals=delay_arrivals)
        self.order = self._with_forcible(Order(backlog=self._scheduler.start()))
        self.reverts: dict[StepId, str | None] = {}
        """Maps (user, step index) to the step's report line if it has reverted in every run so far, and otherwise to None."""
        self.idle: dict[StepId, str | None] = {}
        """Like `reverts`, for the steps that have sent nothing in every run so far."""

    def ready(self) -> Moves:
        if self.order.failure is not None:
            return {}
        backlog = self.order.backlog
        actors = list(self._users) if self.order.recovery is None else [] if backlog.held or backlog.jobs else [_RECOVERY]
        steps = {user: self.steps[user][at].shard for user in actors if (at := self._next_index(user)) < len(self.steps[user])}
        moves = steps | {f"{message.source}>{message.destination}": message.destination for message in backlog.held}
        # Plain moves come first, so whoever takes the first ready move forces no failure.
        moves |= {name: job.shard for name, job in backlog.jobs.items()} | self.order.forcible
        # `always` sees the state between two moves, so with it even the order of moves on different shards matters.
        return moves if self.always is None else dict.fromkeys(moves)

    def origin_of(self, move: str) -> str:
        if move in self.steps:
            return f"{move}>{self._next_index(move) + 1}"
        backlog = self.order.backlog
        return move if move in backlog.jobs else backlog.origins[_id_of(move, backlog)].name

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
            after = max((number for number, earlier in enumerate(before.all_moves, 1) if earlier.name == move), default=0)
            origin = Origin(self.origin_of(move), after)
            done, line, activity, failure = self._step(move, line)
            delivery = None
        else:
            done, line, origin, delivery = self._run_job(move, line) if plain(move) in before.backlog.jobs else self._deliver(move, line)
            activity = Activity(id=None if origin.line else _id_of(plain(move), before.backlog))
            failure = None
        backlog = self._scheduler.collect(before.backlog, Origin(origin.name, len(before.lines) + 1), ready[move])
        if before.recovery is None:
            draws = weighted(list(ready))
            choice = Choice(options=len(draws) / draws.count(move), shard=ready[move], after=origin.line)
            order = replace(before, moves=(*before.moves, done), choices=(*before.choices, choice))
        else:
            order = replace(before, recovery=(*before.recovery, done))
        order = replace(
            order,
            lines=(*before.lines, line),
            deliveries=(*before.deliveries, delivery),
            activities=(*before.activities, activity),
            backlog=backlog,
        )
        self.order = self._with_forcible(order)
        self.running = None
        self.order = replace(self.order, failure=failure or self.check("always", done.cause))
        return frozenset(user for user, own in self._users.items() if any(step.shard in backlog.reached for step in own))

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
            deliveries = [move for move in ready if move not in self._users]
            self.run(next(move for move in deliveries + turns if move in ready))
        return self.finish()

    def finish(self) -> Order:
        """End the run: recover and check the invariant, unless the order has already failed. Return the order."""
        self.order = replace(self.order, recovery=())
        while ready := self.ready():
            self.run(next(iter(ready)))
        return replace(self.order, failure=self.order.failure or self.check("invariant"))

    def save(self) -> object:
        return self._shards[0].rpc("evm_snapshot"), self.order

    def restore(self, saved: Any) -> None:
        snapshot, order = saved
        if not self._shards[0].rpc("evm_revert", snapshot):
            raise UserError("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps")
        self.order = order
        self.running = None

    def _with_forcible(self, order: Order) -> Order:
        has_budget = order.recovery is None and len(order.forced) < self.failures_max
        forcible = possible_failures(self._shards, order.backlog, allows_skips=self._allows_skips) if has_budget else {}
        self.could_fail |= bool(forcible)
        return replace(order, forcible=forcible)

    def note(self, subject: str, mistake: str | None) -> None:
        if mistake:
            self.mistakes[f"{subject} {mistake}."] = None

    def check(self, place: str, cause: StepId | None = None) -> Failure | None:
        """Run `always` or the `invariant`, and return its failure."""
        check = self.always if place == "always" else self.invariant
        if check is None:
            return None
        with recorded_requests(self._shards) as requests:
            try:
                result = check()
            except Exception as error:
                return as_failure(error, place, cause)
        subject = "The check `always`" if place == "always" else "The invariant"
        self.note(subject, unfinished_work(result) or ignored_verdict(result) or removed_asserts(check, result))
        if place == "always":
            self.note(subject, own_delivery(requests))
        return as_failure(AssertionError("the check returned False after this order of steps"), place, cause) if result is False else None

    def _line_of(self, move: str) -> str:
        """Return the report line of a ready move, without an outcome."""
        backlog = self.order.backlog
        if move in self.steps:
            return self.words((move, self._next_index(move)))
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

    def _step(self, user: str, line: str) -> tuple[Move, str, Activity, Failure | None]:
        position = self._next_index(user)
        move = Move(user, (user, position), success=False)
        step = self.steps[user][position]
        # There may be nothing to recover, so such a step gets no cautions.
        reverts, idle = ({}, {}) if user == _RECOVERY else (self.reverts, self.idle)
        subject = f'The step "{line}"'
        watch = StepWatch(self._shards, may_move_clock=step.shard is None)
        try:
            with recorded_requests(self._shards) as requests:
                result = step.run()
        except Reverted as error:
            line += f", which reverts: {error.reason}"
            reverts.setdefault((user, position), line)
        except Exception as error:
            idle[user, position] = None
            return move, line, watch.finish(success=False), as_failure(error, "step", move.cause)
        else:
            move = replace(move, success=True)
            reverts[user, position] = None
            self.note(subject, unfinished_work(result))
        self.note(subject, own_delivery(requests))
        # With `always`, no order is skipped.
        if step.shard is not None and self.always is None:
            self.note(subject, broken_promise(requests, step.shard, self.order.backlog.adapters))
        activity = watch.finish(success=move.success)
        if any(each.start != each.stop and step.shard not in (None, shard) for shard, each in enumerate(activity.blocks)):
            raise UserError(f'the step "{user} {step.name}" changed a shard other than {step.shard}: correct or omit its shard argument')
        if activity.is_idle:
            idle.setdefault((user, position), f"{line}, which sends no transaction: check that the step calls its function")
        else:
            idle[user, position] = None
        return move, line, activity, None

    def _deliver(self, name: str, line: str) -> tuple[Move, str, Origin, Delivery]:
        """Deliver a message. Return the move, its line, the message's origin, and further details."""
        held = _head_of(plain(name), self.order.backlog)
        destination = self._shards[held.destination]
        origin = self.order.backlog.origins[held.id]
        if failure := failure_of(name):
            destination.rpc("dev_failMessage", held.source, held.destination, failure)
            move = Move(name, self._cause(origin), success=False)
            return move, f"{line}, {_FORCED[failure]}", origin, self._details(held, move, failure)
        id = destination.rpc("dev_deliverMessage", held.source, held.destination)["id"]
        receipt = destination.rpc("eth_getTransactionReceipt", id)
        reason = None
        if receipt["status"] != "0x1" or carried_id(held.sender, held.to, held.data):
            reason = delivered_message(id, self._shards[held.source], destination, receipt).reason
        move = Move(name, self._cause(origin), reason is None)
        return move, _with_reason(line, reason), origin, self._details(held, move, reason)

    def _run_job(self, name: str, line: str) -> tuple[Move, str, Origin, Delivery]:
        """Run or retry a job. Return the same as `_deliver`."""
        job = self.order.backlog.jobs[plain(name)]
        shard = self._shards[job.shard]
        with lacking_gas(shard, job.record) if failure_of(name) else nullcontext():
            reason = self._scheduler.run(job)
        # The adapter may end a job before it calls the application, for example if a security module rejects it.
        is_forced = failure_of(name) and (reason or "").startswith("JobOutOfGas(")
        if not self.gas_hint and not is_forced and needs_hint(client_of(shard), job.record.adapter, reason):
            self.gas_hint = "A job ran out of gas. " + relayer_gas_hint('adapter("hyperlane", strict=True, relayer_gas=True).')
        move = Move(name, self._cause(job.origin), reason is None)
        function = function_of(job.record)
        siblings = self.order.backlog.jobs_from(job.origin.line)
        label = f"{function}, job {siblings.index(plain(name)) + 1} of {len(siblings)}" if len(siblings) > 1 else function
        caution = f"the job of {function} from {self._describe(move.cause, job.record.source)} fails on shard {job.shard}: {reason}"
        line = f"{line}, {_FORCED[OUT_OF_GAS]}" if is_forced else _with_reason(line, reason)
        return move, line, job.origin, Delivery(name, label, None if move.success else caution)

    def _cause(self, origin: Origin) -> StepId | None:
        return self.order.all_moves[origin.line - 1].cause if origin.line else None

    def _describe(self, cause: StepId | None, source: int) -> str:
        return f'"{self.words(cause)}"' if cause else f"shard {source}"

    def words(self, step: StepId) -> str:
        user, index = step
        return f"{'recovery:' if user == _RECOVERY else user} {self.steps[user][index].name}"

    def _details(self, held: HeldMessage, move: Move, reason: str | None) -> Delivery:
        target = (held.destination, held.to, held.data[:4])
        if held.kind == "call" and target not in self._functions:
            self._functions[target] = self._shards[held.destination].function_name(held.to, held.data)
        function = self._functions[target] if held.kind == "call" else None
        has_call_failed = held.kind == "result" and held.data[_SUCCESS_BYTE : _SUCCESS_BYTE + 1] == b"\0"
        origin = self._describe(move.cause, held.source)
        caution = f"the {held.kind}{f' of {function}' if function else ''} from {origin} fails on shard {held.destination}: {reason}"
        label = "the call failed" if has_call_failed else None if self.order.backlog.is_arrival(held) else function
        return Delivery((move.cause, held.kind, target, has_call_failed), label, None if move.success else caution)


def _id_of(move: str, backlog: Backlog) -> str:
    """Return the id of the job or message that `move` runs next."""
    return backlog.jobs[move].record.id if move in backlog.jobs else _head_of(move, backlog).id


def _head_of(channel: str, backlog: Backlog) -> HeldMessage:
    return next(held for held in backlog.held if f"{held.source}>{held.destination}" == channel)


def _place(origin: Origin, source: int) -> str:
    return f"line {origin.line}" if origin.line else f"shard {source}"


def _with_reason(line: str, reason: str | None) -> str:
    return line if reason is None else f"{line}, which fails: {reason}"
