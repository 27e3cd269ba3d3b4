"""Times how long shards postpone a state sync, while the node fetches the beacon blocks that a checkpoint has skipped."""

from __future__ import annotations

from node.core.sync.patience import TRANSFER_MS_MAX, earned_ms

PATIENCE_MS = 10_000
"""Maximum time for which shards postpone a state sync without new skipped blocks. Each block earns back half a block time."""


class Postponement:
    """A deadline that replayed blocks move. It also moves during slow transfers, within a budget that their bytes refill."""

    def __init__(self, block_time_ms: int) -> None:
        self._ms_per_block = block_time_ms // 2
        self._until_ms = 0
        self._budget_ms = 0
        self._updated_ms = 0
        self._is_busy = False

    def start(self, now_ms: int) -> None:
        self._until_ms = now_ms + PATIENCE_MS
        self._budget_ms = TRANSFER_MS_MAX
        self._is_busy = False

    def is_over(self, now_ms: int) -> bool:
        return now_ms >= self._until_ms + self._paused_ms(now_ms)

    def update(self, now_ms: int, *, is_busy: bool) -> None:
        """Note whether a slow transfer or a scan is in progress from now on."""
        paused_ms = self._paused_ms(now_ms)
        self._until_ms += paused_ms
        self._budget_ms -= paused_ms
        self._updated_ms = now_ms
        self._is_busy = is_busy and now_ms < self._until_ms

    def on_block(self, size_bytes: int, now_ms: int) -> None:
        self.update(now_ms, is_busy=self._is_busy)
        self._until_ms = min(max(self._until_ms, now_ms) + self._ms_per_block, now_ms + PATIENCE_MS)
        self._budget_ms = min(self._budget_ms + self._ms_per_block + earned_ms(size_bytes), TRANSFER_MS_MAX)

    def _paused_ms(self, now_ms: int) -> int:
        return min(now_ms - self._updated_ms, self._budget_ms) if self._is_busy else 0
