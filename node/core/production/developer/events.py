"""The events with which a developer controls the production of blocks."""

from __future__ import annotations

from dataclasses import dataclass

from consensus.simplex.pacing import Pace, Rhythm
from node.core.effects import Control


@dataclass(frozen=True, slots=True)
class SetTimestamp(Control):
    """Event: a developer sets the timestamp of a shard's next block, which must be later than its parent's."""

    shard: int
    timestamp: int


@dataclass(frozen=True, slots=True)
class SetSpacing(Control):
    """Event: a developer sets the minimum or exact difference between the timestamps of consecutive shard blocks."""

    least_s: int = 0
    """Minimum seconds between a block and its parent."""
    fixed_s: int | None = None
    """Exact number of seconds between a block and its parent. If None, timestamps follow the clock."""


@dataclass(frozen=True, slots=True)
class Mine(Control):
    """Event: a developer asks a chain to mine until it reaches a height (docs/contributing/decisions/development-controls.md)."""

    chain: int
    until: int
    interval_s: int
    """Seconds between the timestamps of the mined shard blocks."""
    is_operation: bool = False
    """True if the blocks are mined only to apply a developer's state change, such as setting a balance.

    These blocks do not use up a timestamp that the developer has set. Under manual or fixed-interval mining, they include no pending user
    transactions.
    """
    spaces_first: bool = False
    """True if `interval_s` also separates the first mined block from its parent. Otherwise that block gets the current time."""


@dataclass(frozen=True, slots=True)
class SetMining(Control):
    """Event: a developer changes when blocks are produced."""

    automine: bool
    """True to build a block on any chain as soon as there is something to include, without waiting for the block time."""
    pace: Pace = Rhythm.BLOCK_TIME
    """The pace of shard blocks. `Rhythm.ON_REQUEST` is manual mining."""


@dataclass(frozen=True, slots=True)
class AwaitWork(Control):
    """Event: a developer asks a shard to build no blocks until a transaction or cross-shard receipt arrives."""

    shard: int


@dataclass(frozen=True, slots=True)
class DropTransaction(Control):
    """Event: a developer removes a transaction from a shard's pool."""

    shard: int
    hash: bytes


DeveloperControl = DropTransaction | Mine | SetMining | AwaitWork | SetTimestamp | SetSpacing
