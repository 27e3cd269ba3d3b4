"""Finds out whether any peer still has the blocks that this node needs next (docs/reference/protocol/beacon.md#sync-and-restart)."""

from __future__ import annotations

from node.core.effects import Peer
from node.core.sync.fetch import Fetcher

ATTEMPTS_PER_PEER_MAX = 3
"""Number of times that the node requests blocks, which another peer has pruned, from a peer that neither sends them nor says so."""
SEARCH_MS_MIN = 5_000
"""Minimum duration of a search. A node that has just started may not be connected yet to the peers that have the blocks."""
SEARCH_MS_MAX = 120_000
"""Maximum duration of a search. Without it, a silent peer could prolong the search for ever by reconnecting."""


class PrunedPeers:
    """The search for a peer that has one chain's next blocks. It starts when a peer responds that it has pruned them."""

    def __init__(self, fetcher: Fetcher, chain: int) -> None:
        self._fetcher, self._chain = fetcher, chain
        self._attempts: dict[Peer, int] = {}
        self._began_ms: int | None = None
        self._pruned: list[Peer] = []
        """The peers that have responded that they pruned the blocks."""
        self.is_everyone = False
        """True if the search has failed. The node must then skip the blocks, and continue from a recent state."""

    @property
    def is_searching(self) -> bool:
        return self._began_ms is not None

    def next_after(self, peer: Peer, first: int, now_ms: int) -> Peer | None:
        """Note that `peer` has pruned the blocks from height `first` on. Return another peer to try, or None if none is left."""
        followers = self._fetcher.followers(self._chain)
        self._began_ms = now_ms if self._began_ms is None else self._began_ms
        self._pruned = [other for other in dict.fromkeys((*self._pruned, peer)) if other in followers]
        self._attempts = {other: self._attempts.get(other, 0) for other in followers if other not in self._pruned}
        left = [other for other, count in self._attempts.items() if count < ATTEMPTS_PER_PEER_MAX and self._may_have(other, first)]
        self.is_everyone = now_ms - self._began_ms >= (SEARCH_MS_MAX if left else SEARCH_MS_MIN)
        if not left:
            return None
        other = min(left, key=self._attempts.__getitem__)
        self._attempts[other] += 1
        return other

    def _may_have(self, peer: Peer, first: int) -> bool:
        height = self._fetcher.height_of(peer, self._chain)
        return height is None or height >= first

    def next_pruned(self) -> Peer | None:
        """Return each connected peer that has pruned the blocks in turn, or None if there is none. Only such peers offer checkpoints."""
        connected = [peer for peer in self._pruned if peer in self._fetcher.peers]
        self._pruned = connected[1:] + connected[:1]
        return connected[0] if connected else None

    def clear(self) -> None:
        """End the search, because the node has the blocks or does not need them."""
        self._attempts, self._pruned, self._began_ms, self.is_everyone = {}, [], None, False
