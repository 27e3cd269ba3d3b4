"""The events with which a developer controls the production of blocks."""

from __future__ import annotations

from dataclasses import dataclass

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


DeveloperControl = SetTimestamp | SetSpacing
