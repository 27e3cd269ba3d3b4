"""Timestamps of new shard blocks: the clock's time, unless a developer overrides it (docs/decisions/0015-developer-controls.md)."""

from __future__ import annotations

from dataclasses import dataclass

MANUAL_MINING_INTERVAL_MS = 2**40
"""Block interval (about 35 years) that in effect stops a shard from producing blocks until a developer mines one."""


@dataclass(slots=True)
class BlockTimes:
    """A developer's timestamp and mining settings for one shard. Unused on networks without development controls."""

    next: int | None = None
    """Unix timestamp that a developer has set for the next block. Empty blocks do not use it up, unless the developer mines them."""
    is_operation: bool = False
    """True if the latest mining request exists only to apply a developer's state change, such as setting a balance."""
    _mined_from: int = 0
    """Chain height at the time of a developer's latest mining request. A block that was still being built then is included."""
    _interval_s: int = 1

    def set_spacing(self, started_height: int, interval_s: int) -> None:
        """Space the timestamps of manually mined blocks `interval_s` seconds apart. This applies to blocks above `started_height`."""
        self._mined_from, self._interval_s = started_height, interval_s

    def earliest_timestamp(self, timestamp: int, clock: int) -> int:
        """Return the timestamp for a new block with transactions, given its parent's `timestamp` and the current time (Unix seconds)."""
        return self.next if self.next is not None and timestamp < self.next else max(clock, timestamp)

    def is_reserved(self, timestamp: int) -> bool:
        """Return whether a developer has set a timestamp that a child of a block with this `timestamp` can still have."""
        return self.next is not None and timestamp < self.next

    def child_timestamp(self, height: int, timestamp: int, clock: int, *, is_mined: bool, has_work: bool) -> int:
        """Return a new block's timestamp, given its parent's `height` and `timestamp` and the current time `clock` (Unix seconds).

        A manually mined block (`is_mined`) is always later than its parent. If a developer has set the next timestamp, it is reserved for
        the first block that is mined manually or has a user's transaction or a receipt (`has_work`). Until then, blocks get
        earlier timestamps.
        """
        if self.next is not None and timestamp < self.next:
            return self.next if is_mined or has_work else min(clock, self.next - 1)
        if not is_mined:
            return clock
        if height > self._mined_from:
            return timestamp + self._interval_s
        return max(clock, timestamp + 1)
