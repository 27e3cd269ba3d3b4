"""Learns how many calls a provider accepts in one batch. No standard error says that a batch is too large."""

from __future__ import annotations

from shardnet.dev.fork.causes import BATCH_TOO_LARGE, TOO_LARGE, Cause, Fallback

BATCH_CALLS_MAX = 50
FAILURES_BEFORE_SHRINKING = 2
"""A batch that fails where a smaller one succeeds may have met a brief fault. After this many, its size counts as the cause."""
FAILURES_BEFORE_SINGLE_CALLS = 8
"""Giving up batches takes more evidence, because a single call cannot show which blocks the responding node has."""


class BatchSize:
    """The batch size for one provider. Threads share it without a lock, because a lost update costs only a request."""

    def __init__(self) -> None:
        self.calls_max = BATCH_CALLS_MAX
        self._largest_served = 1
        self._failures = 0

    def served(self, count: int) -> None:
        """Record that the provider has served `count` calls in one batch."""
        if count > self._largest_served:
            self._largest_served = count
            self._failures = 0

    def smaller(self, count: int, cause: Cause) -> int | None:
        """Return the size to try after all `count` calls of a batch have failed, or None if its size cannot be the cause."""
        size = 1 if cause in (BATCH_TOO_LARGE, TOO_LARGE) else self._largest_served
        return size if size < count and Fallback.SMALLER_BATCH in cause.fallbacks else None

    def blame(self, count: int, cause: Cause) -> None:
        """Record that a batch of `count` calls failed, and that the smaller one after it succeeded."""
        self._failures += 1
        if cause in (BATCH_TOO_LARGE, TOO_LARGE):
            self._largest_served = min(self._largest_served, count // 2)
        elif self._failures < (FAILURES_BEFORE_SHRINKING if count // 2 > 1 else FAILURES_BEFORE_SINGLE_CALLS):
            return
        self.calls_max = min(self.calls_max, max(self._largest_served, count // 2))
