"""How long a transfer may take, and when it counts as slow (docs/contributing/decisions/slow-links.md).

The adapter, the core, the driver and the simulator share these rules.
"""

from __future__ import annotations

from typing import Final

from p2p.messages import Finality, Peers, Request, Status

REQUEST_TIMEOUT_SECONDS: Final = 6.0
"""Timeout of a request that makes no progress. One that is still running after this time is *overdue*, and another peer is asked too."""
BYTES_PER_SECOND_MIN: Final = 4 * 1024
"""The rate that a peer's responses must keep up together. Six peers that share 1 Mbit/s get five times as much."""
TRANSFER_SECONDS_MAX: Final = 300.0
"""Longest time that a request can run. The largest response crosses 1 Mbit/s in under a quarter of it."""
BULK_BYTES_MIN: Final = 8 * 1024
"""Size from which a message is *bulk*. Smaller ones, such as votes, overtake it."""
SLOW_TRANSFER_SECONDS: Final = 0.125
"""A bulk message that has been on its way for this long is a sign of a slow link."""


def may_be_bulk(kind: type[Request] | None) -> bool:
    """Return whether a request of this type, or its response, can be large. Only then does progress extend its deadline."""
    return kind not in (None, Status, Peers, Finality)


def duplicate_wait(first_wait: float, in_flight: int) -> float:
    """Return how long the newest of `in_flight` requests for the same data runs before another peer is asked, in the unit of `first_wait`.

    A peer may be dripping bytes, or this node's own link may be slow. The two look alike, and in the second case each further request
    only divides the link. So the wait doubles with each request, which also limits their number.
    """
    return first_wait * (1 << (in_flight - 1))


class Deadline:
    """The monotonic time at which a request fails. Progress moves it, but never beyond one timeout from now."""

    def __init__(self, now_seconds: float, timeout_seconds: float) -> None:
        self._timeout_seconds = timeout_seconds
        self._last_seconds = now_seconds + max(timeout_seconds, TRANSFER_SECONDS_MAX)
        self.at_seconds = now_seconds + timeout_seconds

    def on_progress(self, size_bytes: int, now_seconds: float) -> None:
        """Count bytes of any request to the same peer, or of its response. They share a connection, so each waits for the others."""
        earned_seconds = self.at_seconds + size_bytes / BYTES_PER_SECOND_MIN
        self.at_seconds = min(earned_seconds, now_seconds + self._timeout_seconds, self._last_seconds)
