"""The record of an order that has run on the real chains."""

from __future__ import annotations

from dataclasses import dataclass, field

from shardnet.dev.exploring.chains.activity import Activity
from shardnet.dev.exploring.chains.forced import failure_of
from shardnet.dev.exploring.chains.jobs import Backlog
from shardnet.dev.exploring.searches.count import Choice
from shardnet.dev.exploring.searches.tree import Moves
from shardnet.dev.exploring.states.tally import Target

StepId = tuple[str, int]
"""A user, and the index of one of that user's steps."""


@dataclass(frozen=True, slots=True)
class Conditions:
    """The way in which the network behaves during an order."""

    delays_arrivals: bool = False
    """Whether the arrival of an adapter's message is a move of its own."""
    has_equal_times: bool = False
    """Whether only steps move the clock, as if the transactions between them shared a block."""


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
    target: Target | None = None
    reason: str | None = None
    """Why the call of `target` has failed. Both are None if it succeeded."""


@dataclass(frozen=True, slots=True)
class Failure:
    """An error that ended an order."""

    message: str
    cause: int | None
    """The number under which the kit keeps the error. None if a Solidity `assert` has failed, and no step has raised an error."""
    kind: object
    """Equal for errors of one type, from the same line of the same check or step. The values in their texts may differ."""
    assertion: object
    """Like `kind`, but the same whichever step ran last."""
    location: str | None = None
    """The file name and line in the test."""

    @property
    def headline(self) -> str:
        return self.message.partition("\n")[0]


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
    conditions: Conditions = Conditions()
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
