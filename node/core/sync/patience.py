"""Decides when a slow download of a range or a checkpoint is also requested from another peer (docs/contributing/decisions/catching-up.md).

The first wait follows the duration of recent transfers. `p2p.transfers.duplicate_wait` gives the later ones.
"""

from __future__ import annotations

from p2p.transfers import REQUEST_TIMEOUT_SECONDS, TRANSFER_SECONDS_MAX, duplicate_wait

TIMEOUT_MS = round(1000 * REQUEST_TIMEOUT_SECONDS)
TRANSFER_MS_MAX = round(1000 * TRANSFER_SECONDS_MAX)
FIRST_WAIT_MS_MAX = 60_000
"""Longest time for which one peer alone holds a download."""
USEFUL_BYTES_PER_SECOND_MIN = 16 * 1024
"""On slow links, blocks that arrive at this rate are worth waiting for, however few they are. It is an eighth of 1 Mbit/s."""


def earned_ms(size_bytes: int) -> int:
    """Return the time that a download of this size may take without counting as too slow."""
    return 1000 * size_bytes // USEFUL_BYTES_PER_SECOND_MIN


class Patience:
    """The wait before another peer is asked for one download. It follows the duration of recent transfers."""

    def __init__(self) -> None:
        self._wait_ms = TIMEOUT_MS

    def on_transfer(self, took_ms: int) -> None:
        """Record the duration of a request that has delivered data, or was cut off while it did."""
        self._wait_ms = min(max(TIMEOUT_MS + 2 * took_ms, self._wait_ms * 3 // 4), FIRST_WAIT_MS_MAX)

    def is_over(self, waited_ms: int, in_flight: int) -> bool:
        """Return whether another peer may be asked, after a wait of `waited_ms` for `in_flight` requests for the same data."""
        return in_flight == 0 or waited_ms >= duplicate_wait(self._wait_ms, in_flight)
