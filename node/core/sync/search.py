"""Times how long peers have failed to serve the next blocks, so that a node knows when to skip to a state or a checkpoint."""

from __future__ import annotations

from node.core.sync.patience import TRANSFER_MS_MAX, earned_ms

SEARCH_MS_MIN = 5_000
"""Range sync gives up after all peers have refused the next block range for this many ms. The wait lets more peers connect."""
SEARCH_MS_MAX = 60_000
"""Range sync gives up after this many ms if only some peers refuse the next block range, and the rest are silent or too slow."""


class Search:
    """A timer that runs while a peer refuses the next range. Deliveries set it back."""

    def __init__(self, credit_ms_per_block: int) -> None:
        self._credit_ms = credit_ms_per_block
        self._elapsed_ms = 0
        self._updated_ms = 0
        self._is_over = False
        self.is_running = False

    def credit(self, blocks: int, size_bytes: int = 0) -> None:
        self._elapsed_ms = max(0, self._elapsed_ms - blocks * self._credit_ms - earned_ms(size_bytes))

    def is_ending(self, now_ms: int, *, refusing: int, candidates: int) -> bool:
        """Return whether the timeout has passed, not counting the extension for a busy peer. The arguments are those of `update`."""
        return self.is_running and refusing > 0 and self._elapsed_ms + now_ms - self._updated_ms >= _timeout_ms(refusing, candidates)

    def update(self, now_ms: int, *, refusing: int, candidates: int, is_paused: bool, is_busy: bool = False) -> bool:
        """Update the timer, and return whether peers have refused to serve the next block range for too long.

        `candidates` is the number of peers that should have the range, and `refusing` is how many of them refuse. The timeout is shorter
        if all refuse. It is longer while a download or a scan is in progress (`is_busy`), unless it has passed before. The timer stops
        while `is_paused` is true.
        """
        timeout_ms = TRANSFER_MS_MAX if is_busy and not self._is_over else _timeout_ms(refusing, candidates)
        if not refusing:
            self._elapsed_ms = 0
        elif self.is_running and not is_paused:
            # With the cap, a peer that serves the blocks at last ends the search at once, however long it has run.
            self._elapsed_ms = min(max(SEARCH_MS_MAX, timeout_ms), self._elapsed_ms + now_ms - self._updated_ms)
        self.is_running = refusing > 0
        self._updated_ms = now_ms
        self._is_over = self._elapsed_ms >= timeout_ms
        return not is_paused and self._is_over


def _timeout_ms(refusing: int, candidates: int) -> int:
    return SEARCH_MS_MIN if refusing == candidates else SEARCH_MS_MAX
