"""Limits how often peers make this node rebuild an old state of a compact database, which takes up to a second of processor time."""

from __future__ import annotations

PEER_INTERVAL_SECONDS = 30.0
"""Minimum time between two rebuilds for one peer on one shard."""
SHARD_INTERVAL_SECONDS = 10.0
"""Minimum time between two rebuilds on one shard, because a peer can take new identities. It exceeds the timeout of a rebuild."""


class RebuildLimit:
    """Remembers the recent rebuilds of one shard."""

    def __init__(self) -> None:
        self._began: dict[str, float] = {}
        """For each peer, the monotonic time in seconds at which its rebuild began."""

    def take(self, peer: str, now: float) -> bool:
        """Return whether `peer` may have a state rebuilt now. If so, count that rebuild."""
        self._began = {each: began for each, began in self._began.items() if now - began < PEER_INTERVAL_SECONDS}
        if peer in self._began or any(now - began < SHARD_INTERVAL_SECONDS for began in self._began.values()):
            return False
        self._began[peer] = now
        return True
