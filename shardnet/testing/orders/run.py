"""Runs user actions and cross-shard message deliveries in one particular order, and records a readable report of the run."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from traceback import walk_tb
from typing import Any

from primitives.errors import UserError
from shardnet.client.adapters.pending import function_of
from shardnet.testing.messages import HeldMessage, deliver_message
from shardnet.testing.orders.activity import Activity, StepWatch
from shardnet.testing.orders.count import Choice
from shardnet.testing.orders.jobs import Backlog, Origin, Scheduler
from shardnet.testing.orders.tree import Moves
from shardnet.testing.shards import Reverted, Shard

MOVES_MAX = 200
"""Maximum number of steps and deliveries in one order. Contracts can send each other messages without end."""
Check = Callable[[], object]
"""A function that raises an exception or returns False if the state is wrong."""
StepId = tuple[str, int]
"""A user, and the index of one of that user's steps."""
_SUCCESS_BYTE = 67
"""Position of the flag in a call of `onCrossShardResult(id, success, returnData)`."""


@dataclass(frozen=True, slots=True)
class Step:
    """One action of a user, usually a transaction, which may revert. It is run many times, so it must not keep state outside the chains."""

    name: str
    """Words that follow the user's name in a report, such as "withdraws"."""
    run: Callable[[], object]
    shard: int | None = None
    """The only shard that the step reads or changes, which spares equivalent orders. Leave it out if the step moves the clock."""


@dataclass(frozen=True, slots=True)
class Move:
    """A step, delivery or job that has run."""

    name: str
    """For a step, the user's name. For a delivery, `SOURCE>DESTINATION`. For a job, the name in its `Origin`."""
    cause: StepId | None
    """The step itself, or the step that the message stems from. None if it stems from before the order."""
    success: bool


@dataclass(frozen=True, slots=True)
class Delivery:
    """Details of a delivered message that its report line lacks."""

    key: object
    """Equal for messages that stem from one step and call the same function of the same contract."""
    label: str | None
    """The function of a call, if it is known. For a result, whether its call failed."""
    caution: str | None
    """Words that name the message and its failure without line numbers. None if it succeeded."""


@dataclass(frozen=True, slots=True)
class Failure:
    """An error that ended an order."""

    error: Exception
    kind: object
    """Equal for errors of one type, from the same line of the same check or step. The values in their texts may differ."""
    assertion: object
    """Like `kind`, but the same whichever step ran last."""
    location: str | None
    """The file name and line in the test."""


@dataclass(frozen=True, slots=True)
class Order:
    """The record of one test run so far: the user actions and message deliveries in the order they ran, and any failure."""

    moves: tuple[Move, ...] = ()
    choices: tuple[Choice, ...] = ()
    lines: tuple[str, ...] = ()
    deliveries: tuple[Delivery | None, ...] = ()
    """One entry for each line, which is None for a step."""
    activities: tuple[Activity, ...] = ()
    """One entry for each line."""
    backlog: Backlog = field(default_factory=Backlog)
    failure: Failure | None = None
    left_out: frozenset[StepId] = frozenset()


class OrderRun:
    """Runs user actions and message deliveries one by one, so that `Network.explore` can test different orders."""

    def __init__(
        self, shards: Sequence[Shard], users: Mapping[str, Sequence[Step]], invariant: Check, always: Check | None, *, retries: bool = True
    ) -> None:
        self._shards = shards
        self._users = users
        self._invariant = invariant
        self._always = always
        self._functions: dict[tuple[int, str, bytes], str | None] = {}
        self._scheduler = Scheduler(shards, retries=retries)
        self.order = Order(backlog=self._scheduler.start())
        self.reverts: dict[StepId, str | None] = {}
        """Maps (user, step index) to the step's report line if it has reverted in every run so far, and otherwise to None."""
        self.idle: dict[StepId, str | None] = {}
        """Like `reverts`, for the steps that have sent nothing in every run so far."""

    def ready(self) -> Moves:
        if self.order.failure is not None:
            return {}
        steps = {user: own[index].shard for user, own in self._users.items() if (index := self._next_index(user)) < len(own)}
        backlog = self.order.backlog
        moves = steps | {f"{message.source}>{message.destination}": message.destination for message in backlog.held}
        moves |= {name: job.shard for name, job in backlog.jobs.items()}
        # `always` sees the state between two moves, so with it even the order of moves on different shards matters.
        return moves if self._always is None else dict.fromkeys(moves)

    def run(self, move: str) -> frozenset[str]:
        """Run a move. Return the users with a step on a shard to which it has sent a job. Such a step could notice the arrival."""
        before = self.order
        if len(before.moves) == MOVES_MAX:
            raise UserError(f"a run of explore() exceeded {MOVES_MAX} steps and message deliveries: check the contracts for a message loop")
        ready = self.ready()
        if move in self._users:
            after = max((number for number, earlier in enumerate(before.moves, 1) if earlier.name == move), default=0)
            origin = Origin(f"{move}>{self._next_index(move) + 1}", after)
            done, line, activity, failure = self._step(move)
            delivery = None
        else:
            done, line, origin, delivery = self._run_job(move) if move in before.backlog.jobs else self._deliver(move)
            activity = Activity(id=None if origin.line else _id_of(move, before.backlog))
            failure = None
        backlog = self._scheduler.collect(before.backlog, Origin(origin.name, len(before.lines) + 1))
        self.order = replace(
            before,
            moves=(*before.moves, done),
            choices=(*before.choices, Choice(options=len(ready), shard=ready[move], after=origin.line)),
            lines=(*before.lines, line),
            deliveries=(*before.deliveries, delivery),
            activities=(*before.activities, activity),
            backlog=backlog,
            failure=failure or _failure_of(self._always, "always", done.cause),
        )
        return frozenset(user for user, own in self._users.items() if any(step.shard in backlog.reached for step in own))

    def follow(self, moves: Iterable[str], left_out: frozenset[StepId]) -> Order:
        """Run those of `moves` that can run, then all remaining ones, but never the steps in `left_out`. Return the finished order."""
        self.order = replace(self.order, left_out=left_out)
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
        """End the run: check the invariant, unless a step has already failed. Return the steps that ran and the failure, if any."""
        return replace(self.order, failure=self.order.failure or _failure_of(self._invariant, "invariant"))

    def save(self) -> object:
        return self._shards[0].rpc("evm_snapshot"), self.order

    def restore(self, saved: Any) -> None:
        snapshot, self.order = saved
        if not self._shards[0].rpc("evm_revert", snapshot):
            raise UserError("explore() cannot restore its snapshot: remove any evm_revert or network reset from the steps")

    def _next_index(self, user: str) -> int:
        """Return the index of the user's next step, or the number of the user's steps if none is left."""
        past = self.order.left_out | {move.cause for move in self.order.moves}
        count = len(self._users[user])
        return next((index for index in range(count) if (user, index) not in past), count)

    def _step(self, user: str) -> tuple[Move, str, Activity, Failure | None]:
        position = self._next_index(user)
        move = Move(user, (user, position), success=False)
        step = self._users[user][position]
        line = f"{user} {step.name}"
        watch = StepWatch(self._shards, may_move_clock=step.shard is None)
        try:
            step.run()
        except Reverted as error:
            line += f", which reverts: {error.reason}"
            self.reverts.setdefault((user, position), line)
        except Exception as error:
            self.idle[user, position] = None
            return move, line, watch.finish(success=False), _failure(error, "step", move.cause)
        else:
            move = replace(move, success=True)
            self.reverts[user, position] = None
        activity = watch.finish(success=move.success)
        if any(each.start != each.stop and step.shard not in (None, shard) for shard, each in enumerate(activity.blocks)):
            raise UserError(f'the step "{user} {step.name}" changed a shard other than {step.shard}: correct or omit its shard argument')
        if activity.is_idle:
            self.idle.setdefault((user, position), f"{line}, which sends no transaction: check that the step calls its function")
        else:
            self.idle[user, position] = None
        return move, line, activity, None

    def _deliver(self, name: str) -> tuple[Move, str, Origin, Delivery]:
        """Deliver a message. Return the move, its line, the message's origin, and further details."""
        source, destination = map(int, name.split(">"))
        message = deliver_message(self._shards, source, destination)
        held = next(held for held in self.order.backlog.held if held.id == message.id)
        origin = self.order.backlog.origins[message.id]
        move = Move(name, self._cause(origin), message.success)
        line = f"shard {destination} receives the {message.kind} from {_place(origin, source)}"
        return move, _with_reason(line, message.reason), origin, self._details(held, move, message.reason)

    def _run_job(self, name: str) -> tuple[Move, str, Origin, Delivery]:
        """Run or retry a job. Return the same as `_deliver`."""
        job = self.order.backlog.jobs[name]
        reason = self._scheduler.run(job)
        move = Move(name, self._cause(job.origin), reason is None)
        function = function_of(job.record)
        line = f"shard {job.shard} {'retries' if job.record.failures else 'runs'} the job from {_place(job.origin, job.record.source)}"
        caution = f"the job of {function} from {self._describe(move.cause, job.record.source)} fails on shard {job.shard}: {reason}"
        return move, _with_reason(line, reason), job.origin, Delivery(name, function, None if move.success else caution)

    def _cause(self, origin: Origin) -> StepId | None:
        return self.order.moves[origin.line - 1].cause if origin.line else None

    def _describe(self, cause: StepId | None, source: int) -> str:
        return f'"{cause[0]} {self._users[cause[0]][cause[1]].name}"' if cause else f"shard {source}"

    def _details(self, held: HeldMessage, move: Move, reason: str | None) -> Delivery:
        target = (held.destination, held.to, held.data[:4])
        if held.kind == "call" and target not in self._functions:
            self._functions[target] = self._shards[held.destination].function_name(held.to, held.data)
        function = self._functions[target] if held.kind == "call" else None
        has_call_failed = held.kind == "result" and held.data[_SUCCESS_BYTE : _SUCCESS_BYTE + 1] == b"\0"
        origin = self._describe(move.cause, held.source)
        caution = f"the {held.kind}{f' of {function}' if function else ''} from {origin} fails on shard {held.destination}: {reason}"
        label = "the call failed" if has_call_failed else function
        return Delivery((move.cause, held.kind, target, has_call_failed), label, None if move.success else caution)


def _id_of(move: str, backlog: Backlog) -> str:
    """Return the id of the job or message that `move` runs next."""
    if move in backlog.jobs:
        return backlog.jobs[move].record.id
    return next(held.id for held in backlog.held if f"{held.source}>{held.destination}" == move)


def _place(origin: Origin, source: int) -> str:
    return f"line {origin.line}" if origin.line else f"shard {source}"


def _with_reason(line: str, reason: str | None) -> str:
    return line if reason is None else f"{line}, which fails: {reason}"


def _failure_of(check: Check | None, place: str, cause: StepId | None = None) -> Failure | None:
    try:
        is_false = check is not None and check() is False
    except Exception as error:
        return _failure(error, place, cause)
    return _failure(AssertionError("the check returned False after this order of steps"), place, cause) if is_false else None


def _failure(error: Exception, place: str, cause: StepId | None) -> Failure:
    lines = tuple((frame.f_code.co_filename, number) for frame, number in walk_tb(error.__traceback__))
    # The first frame is in this file, and the second is the check or step.
    own = [f"{Path(file).name}:{number}" for file, number in lines[1:] if file == lines[1][0]]
    assertion = (place, type(error), lines)
    return Failure(error, (cause, assertion), assertion, own[-1] if own else None)
