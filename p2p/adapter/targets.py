"""The peers that a node dials: those of its configuration, and those that it has discovered."""

from __future__ import annotations

from collections.abc import Iterable

import trio

from p2p.network import KEPT_PEERS_MAX, LEARNED_PEERS_MAX, Observe, PeerAddress, PeerId


class DialTargets:
    """The bounded lists of peers to stay connected to. They never include this node."""

    def __init__(self, own_id: PeerId, observe: Observe) -> None:
        self._own_id = own_id
        self._observe = observe
        self.kept: dict[PeerId, PeerAddress] = {}
        """The configured peers."""
        self._learned: dict[PeerId, trio.CancelScope] = {}

    def keep(self, addresses: Iterable[PeerAddress]) -> list[PeerAddress]:
        """Add configured peers, up to `KEPT_PEERS_MAX`. Return the new ones."""
        added = []
        for address in addresses:
            if address.peer_id == self._own_id or address.peer_id in self.kept:
                continue
            if len(self.kept) >= KEPT_PEERS_MAX:
                self._observe("p2p_limit_hits", {"limit": "kept_peers"}, 1)
                break
            self.kept[address.peer_id] = address
            added.append(address)
        return added

    def learn(self, peer: PeerId) -> trio.CancelScope | None:
        """Add a discovered peer, and return the scope in which to dial it. Return None if it is known already, or the list is full."""
        if peer == self._own_id or peer in self.kept or peer in self._learned:
            return None
        if len(self._learned) >= LEARNED_PEERS_MAX:
            self._observe("p2p_limit_hits", {"limit": "learned_peers"}, 1)
            return None
        self._learned[peer] = trio.CancelScope()
        return self._learned[peer]

    def unlearn(self, peer: PeerId) -> None:
        """Remove a discovered peer, and cancel its scope."""
        scope = self._learned.pop(peer, None)
        if scope is not None:
            scope.cancel()
