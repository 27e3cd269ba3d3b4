"""Tracks the peers that are downloading a shard's state, so that pruning spares that state and the blocks after it."""

from __future__ import annotations

from typing import NamedTuple

from node.core.context import Context
from node.core.effects import Peer

IDLE_MS_MAX = 30_000
"""A download counts as ended when its peer has sent no request for this long."""
DOWNLOAD_MS_MAX = 3_600_000
"""Maximum time in ms that a peer's state download may delay pruning. After that, the peer may have to restart with a newer state."""
DOWNLOADS_MAX = 1024
"""Maximum number of tracked state downloads. Further downloads are still served, but do not delay pruning."""


class _Download(NamedTuple):
    height: int
    """The shard's crosslinked height when the download began. The peer is downloading a state near this height."""
    began_ms: int
    asked_ms: int


class Joiners:
    """Tracks which peers are currently downloading the state of which shard from this node."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._downloads: dict[tuple[Peer, int], _Download] = {}

    def on_request(self, peer: Peer, shard: int, height: int) -> None:
        """Record that a peer is downloading a shard's state, so that pruning spares that state."""
        self._expire()
        now_ms = self._context.now.monotonic_ms
        known = self._downloads.get((peer, shard))
        if known is not None:
            self._downloads[peer, shard] = _Download(known.height, known.began_ms, now_ms)
        elif len(self._downloads) < DOWNLOADS_MAX:
            self._downloads[peer, shard] = _Download(height, now_ms, now_ms)
        else:
            self._context.observe("limit_hits", limit="state_downloads_max")

    def fetched(self, shard: int) -> int | None:
        """Return the height of this shard's oldest state that a peer is downloading from us, or None if there is no download."""
        self._expire()
        return min((download.height for (_, chain), download in self._downloads.items() if chain == shard), default=None)

    def _expire(self) -> None:
        now_ms = self._context.now.monotonic_ms
        for key, download in list(self._downloads.items()):
            if now_ms - download.asked_ms > IDLE_MS_MAX:
                del self._downloads[key]
            elif now_ms - download.began_ms > DOWNLOAD_MS_MAX:
                del self._downloads[key]
                self._context.observe("limit_hits", limit="state_download_ms_max")
