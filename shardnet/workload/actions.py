"""The record of one user action, with every transaction and delivery that it has caused."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from shardnet.workload.file import Step

TRANSACTION = "transaction"
JOB = "job"
REFUND = "refund"


class Cause(NamedTuple):
    """Why a receipt belongs to an action."""

    kind: str
    """`transaction` for the user's own, `job` for one that runs an adapter's job, or else the kind of the delivered message."""
    source: int
    to: str | None
    data: bytes
    since: float
    """When it was sent. All times are seconds on the engine's clock."""

    @property
    def is_delivery(self) -> bool:
        return self.kind not in (TRANSACTION, JOB)


class Part(NamedTuple):
    """A mined transaction or delivery of an action."""

    cause: Cause
    hash: str
    shard: int
    time: float
    gas: int
    fee_wei: int
    messages: int
    """The number of messages that it has sent."""


@dataclass(slots=True, eq=False)
class Action:
    """One call of an `action_` function. As in a test, each step is sent once the one before it and all its messages are mined."""

    name: str
    should_cross: bool
    """Whether the function was given another shard than the user's."""
    steps: list[Step]
    start: float
    steps_sent: int = 0
    awaited: int = 0
    """The number of receipts that are still expected."""
    parts: list[Part] = field(default_factory=list)
    failure: Callable[[], str] | None = None
    """Returns the reason of the first failure. That takes requests, so it is called only for the failures that are shown."""
    has_ended: bool = False

    @property
    def step(self) -> Step:
        """The step that was sent last."""
        return self.steps[self.steps_sent - 1]

    @property
    def gas(self) -> int:
        return sum(part.gas for part in self.parts)

    @property
    def has_crossed(self) -> bool:
        return any(part.cause.is_delivery for part in self.parts)

    @property
    def wait(self) -> float:
        """Seconds until the user has the answer. Nobody waits for a refund."""
        return max(part.time for part in self.parts if part.cause.kind != REFUND) - self.start
