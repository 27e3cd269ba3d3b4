"""Finds out whether any peer still has the blocks that this node needs next (docs/reference/protocol/beacon.md#sync-and-restart)."""

from __future__ import annotations

from node.core.effects import Peer
from node.core.sync.fetch import Fetcher

ATTEMPTS_PER_PEER_MAX = 3
"""Number of times that the node requests blocks, which another peer has pruned, from a peer that neither sends them nor says so."""


class PrunedPeers:
    """The search for a peer that has one chain's next blocks. It starts when a peer responds that it has pruned them."""

    def __init__(self, fetcher: Fetcher, chain: int) -> None:
        self._fetcher, self._chain = fetcher, chain
        self._attempts: dict[Peer, int] = {}
        self.is_everyone = False
        """True if the search has failed. The node must then skip the blocks, and continue from a recent state."""

    def next_after(self, peer: Peer, first: int) -> Peer | None:
        """Note that `peer` has pruned the blocks from height `first` on. Return another peer to try, or None if none is left."""
        fetcher = self._fetcher
        followers = fetcher.followers(self._chain)
        self._attempts = {other: self._attempts.get(other, 0) for other in followers} | {peer: ATTEMPTS_PER_PEER_MAX}
        for other in sorted(followers, key=lambda other: self._attempts[other]):
            height = fetcher.height_of(other, self._chain)
            if self._attempts[other] < ATTEMPTS_PER_PEER_MAX and (height is None or height >= first):
                self._attempts[other] += 1
                return other
        self.is_everyone = True
        return None

    def clear(self) -> None:
        """End the search, because the node has advanced."""
        self._attempts, self.is_everyone = {}, False
