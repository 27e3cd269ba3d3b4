"""The steps of a test, and the record of an order in which they have run."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from traceback import walk_tb

from shardnet.testing.orders.activity import Activity
from shardnet.testing.orders.count import Choice
from shardnet.testing.orders.forced import failure_of
from shardnet.testing.orders.jobs import Backlog
from shardnet.testing.orders.tree import Moves

Check = Callable[[], object]
"""A function that raises an exception or returns False if the state is wrong."""
StepId = tuple[str, int]
"""A user, and the index of one of that user's steps."""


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
    """For a step, the user's name. For a delivery, `SOURCE>DESTINATION`. For a job, the name in its `Origin`. See also `forced`."""
    cause: StepId | None
    """The step itself, or the step that the message stems from. None if it stems from before the order."""
    success: bool


@dataclass(frozen=True, slots=True)
class Delivery:
    """Details of a delivered message that its report line lacks."""

    key: object
    """Equal for messages that stem from one step and call the same function of the same contract."""
    label: str | None
    """The function of a call, if it is known. For a result, whether its call failed. For one of several jobs, also its number."""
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
    forcible: Moves = field(default_factory=dict)
    """The moves that can force a failure next."""
    recovery: tuple[Move, ...] | None = None
    """Once the recovery has begun, its steps and deliveries. They have lines too, but are not among `moves`: no search chooses them."""

    @property
    def forced(self) -> list[Move]:
        """The moves that have forced a failure."""
        return [move for move in self.moves if failure_of(move.name)]

    @property
    def size(self) -> tuple[int, int]:
        """A report prefers the order of the lowest size."""
        return len(self.forced), len(self.moves)

    @property
    def all_moves(self) -> tuple[Move, ...]:
        """One entry for each line."""
        return self.moves + (self.recovery or ())


def as_failure(error: Exception, place: str, cause: StepId | None) -> Failure:
    """Return the failure for an error that the direct caller of a check or step has caught."""
    lines = tuple((frame.f_code.co_filename, number) for frame, number in walk_tb(error.__traceback__))
    # The first frame is that caller, and the second is the check or step.
    own = [f"{Path(file).name}:{number}" for file, number in lines[1:] if file == lines[1][0]]
    assertion = (place, type(error), lines)
    return Failure(error, (cause, assertion), assertion, own[-1] if own else None)
