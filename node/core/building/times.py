"""Timestamps of new shard blocks: the clock's time, unless a developer overrides it (docs/decisions/0015-developer-controls.md)."""

from __future__ import annotations

from dataclasses import dataclass

MANUAL_MINING_INTERVAL_MS = 2**40
"""Block interval (about 35 years) that in effect stops a shard from producing blocks until a developer mines one."""


@dataclass(slots=True)
class BlockTimes:
    """A developer's timestamp and mining settings for one shard. Unused on networks without development controls."""

    next: int | None = None
    """Unix timestamp that a developer has set for the next block. It is kept for a block that has content or is mined on request."""
    is_operation: bool = False
    """True if the latest request to mine was made to apply a developer's state change, such as setting a balance."""
    _mined_from: int = 0
    """Chain height, counting any block under construction, when a developer last asked to mine. The requested blocks follow it."""
    _interval_s: int = 1

    def set_spacing(self, started_height: int, interval_s: int) -> None:
        """Set the seconds between the timestamps of the blocks that a developer has asked to mine above `started_height`."""
        self._mined_from, self._interval_s = started_height, interval_s

    def earliest_timestamp(self, timestamp: int, clock: int) -> int:
        """Return the timestamp of a block with transactions that is built now on a block with `timestamp`. Times are Unix seconds."""
        return self.next if self.next is not None and timestamp < self.next else max(clock, timestamp)

    def child_timestamp(self, height: int, timestamp: int, clock: int, *, is_mined: bool, has_work: bool) -> int:
        """Return the timestamp for a child of the block with this `height` and `timestamp`. All times, including `clock`, are Unix seconds.

        A block mined on request (`is_mined`) is later than its parent. A timestamp that a developer has set goes to the first block
        that is mined on request or has content. Empty blocks before that one get earlier timestamps.
        """
        if self.next is not None and timestamp < self.next:
            return self.next if is_mined or has_work else min(clock, self.next - 1)
        if not is_mined:
            return clock
        if height > self._mined_from:
            return timestamp + self._interval_s
        return max(clock, timestamp + 1)
