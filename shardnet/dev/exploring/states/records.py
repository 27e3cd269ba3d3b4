"""The plan of a search, its states, and the moves between them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, NamedTuple

import msgspec

from primitives.receipts import CrossShardReceipt
from shardnet.dev.exploring.merging.jobs import JobChange
from shardnet.dev.exploring.model.shard import Version

STOP = -1


class Plan(msgspec.Struct, frozen=True, kw_only=True):
    """A scenario and the options of its search."""

    steps: tuple[int, ...]
    """The number of steps of each user."""
    recovery_steps: int
    has_always: bool
    has_invariant: bool
    adapters: frozenset[str]
    """The adapters whose jobs are held."""
    failures_max: int
    retries: bool
    delay_arrivals: bool
    fail_fast: bool
    seconds_max: float
    megabytes_max: float
    advance_clock: bool
    """Whether each block takes one second. Otherwise only steps move the clock."""
    states_max: int
    merge_adapter_states: bool


class Closure(NamedTuple):
    """A step or check of the test. The recovery counts as a further user."""

    kind: Literal["step", "always", "invariant"]
    user: int = 0
    step: int = 0


class Verdict(msgspec.Struct, frozen=True):
    """The result of a closure."""

    failure: int | None = None
    """A number that is equal for failures of one assertion, or None for a pass. `STOP` ends the search."""
    reverted: bool = False
    asserted: bool = False
    """Whether a Solidity `assert` has failed in it."""


@dataclass(frozen=True, slots=True, eq=False)
class Message:
    """A message that waits for its delivery. Equal receipts share one object. The other fields make it a `scheduling.Waiting`."""

    receipt: CrossShardReceipt
    channel: tuple[int, int]
    id: str
    kind: str
    sender: str
    to: str
    data: bytes


class World(NamedTuple):
    """Everything that a step, a delivery or a check can read or change."""

    shards: tuple[Version, ...]
    clock: int
    messages: tuple[Message, ...]
    """Sorted by source, then destination, then age."""

    def without(self, message: Message) -> World:
        return World(self.shards, self.clock, tuple([each for each in self.messages if each is not message]))

    def after(self, effect: Effect) -> World:
        shards = list(self.shards)
        for number, version in effect.shards:
            shards[number] = version
        messages = tuple(sorted(self.messages + effect.sent, key=lambda each: each.channel)) if effect.sent else self.messages
        return World(tuple(shards), effect.clock, messages)

    def oldest_messages(self) -> list[Message]:
        """Return the oldest message of each channel."""
        return [each for at, each in enumerate(self.messages) if at == 0 or self.messages[at - 1].channel != each.channel]


class State(NamedTuple):
    """A point in an order. All orders that reach it have the same continuations."""

    world: World
    positions: tuple[int, ...]
    """The number of finished steps of each user, and then of the recovery."""
    forced_failures: int


class Effect(NamedTuple):
    """The changes that a closure, a delivery or a job makes."""

    shards: tuple[tuple[int, Version], ...]
    """The new version of each changed shard."""
    clock: int
    sent: tuple[Message, ...]
    verdict: Verdict
    """A delivery or job that fails counts as reverted."""
    jobs: tuple[JobChange, ...] = ()
    """The changes of jobs, if states with adapters merge."""


class StepMove(msgspec.Struct, frozen=True):
    """A user's next step."""

    user: int
    failure: None = None


class DeliveryMove(msgspec.Struct, frozen=True):
    """The delivery of a channel's oldest message."""

    source: int
    destination: int
    failure: str | None = None


class JobMove(msgspec.Struct, frozen=True):
    """An attempt of a job. `number` is its position in the adapter's order of arrival."""

    shard: int
    adapter: str
    number: int
    failure: str | None = None


Move = StepMove | DeliveryMove | JobMove
