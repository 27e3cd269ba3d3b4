"""Timestamps of new shard blocks: the clock's time, unless a developer overrides it.

See docs/contributing/decisions/development-controls.md.
"""

from __future__ import annotations

from dataclasses import dataclass

from node.core.context import Context
from node.core.production.developer.events import Mine, SetSpacing
from node.core.records import next_timestamp_key


@dataclass(slots=True)
class BlockTimes:
    """A developer's timestamp and mining settings for one shard."""

    next: int | None = None
    """Unix timestamp that a developer has set for the next block. Empty blocks do not use it up, unless the developer mines them."""
    is_operation: bool = False
    """True if the latest mining request exists only to apply a developer's state change, such as setting a balance."""
    _mined_from: int = 0
    """Chain height at the time of a developer's latest mining request. A block that was still being built then is included."""
    _interval_s: int = 1

    @classmethod
    def load(cls, context: Context, shard: int) -> BlockTimes:
        """Load from disk the timestamp that a developer has set for a shard's next block, if any."""
        stored = context.read(next_timestamp_key(shard))
        return cls(None if stored is None else int.from_bytes(stored, "big"))

    def reserve(self, context: Context, shard: int, timestamp: int) -> None:
        """Set the timestamp of a shard's next block, and store it so that snapshots include it."""
        self.next = timestamp
        context.persist(next_timestamp_key(shard), timestamp.to_bytes(8, "big"))

    def on_mine(self, request: Mine, started_height: int) -> None:
        """Remember the timestamp interval that a developer requested for the blocks about to be mined."""
        self.is_operation = request.is_operation
        self._mined_from = started_height - request.spaces_first
        self._interval_s = request.interval_s

    def earliest_timestamp(self, timestamp: int, clock: int, spacing: SetSpacing) -> int:
        """Predict the next block's timestamp, assuming it has transactions. `timestamp` is the parent's, and `clock` the Unix time."""
        return self.child_timestamp(0, timestamp, clock, spacing, is_mined=False, has_work=True)

    def is_reserved(self, timestamp: int) -> bool:
        """Return whether a developer has set the next block's timestamp to a time after `timestamp`."""
        return self.next is not None and timestamp < self.next

    def child_timestamp(self, height: int, timestamp: int, clock: int, spacing: SetSpacing, *, is_mined: bool, has_work: bool) -> int:
        """Choose a new block's timestamp from the parent's `height` and `timestamp`, the Unix time `clock`, and the gap `spacing`.

        A timestamp that a developer has set goes to the next block that has content (`has_work`) or was explicitly mined (`is_mined`).
        Empty blocks before that one get earlier timestamps if possible.
        """
        earliest = timestamp + spacing.least_s
        if self.next is not None and timestamp < self.next:
            return self.next if is_mined or has_work else max(earliest, min(clock, self.next - 1))
        if spacing.fixed_s is not None:
            return timestamp + spacing.fixed_s
        if not is_mined:
            return max(clock, earliest)
        if height > self._mined_from:
            return timestamp + self._interval_s
        return max(clock, timestamp + 1)
