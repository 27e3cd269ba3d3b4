"""Turns the faults of peers into disconnections and bans."""

from __future__ import annotations

from typing import TYPE_CHECKING

import trio

from p2p.network import Observe, PeerId
from p2p.scoring import DROP_POINTS, PeerScores, Verdict, points_of
from primitives.errors import Fault, Reason

if TYPE_CHECKING:
    from p2p.adapter.host import Network


class Penalties:
    """The scores of a node's peers."""

    def __init__(self, network: Network, observe: Observe) -> None:
        self._network = network
        self._observe = observe
        self._scores = PeerScores()
        self._dropped: set[str] = set()
        """Peers that were just disconnected. Their gossip is discarded until the loop reaches their disconnect event in the queue."""

    def penalize(self, peer: str, reason: Reason) -> None:
        """Lower a peer's score, and disconnect or ban the peer if the score calls for it."""
        self._observe("penalties", {"reason": reason.code, "fault": reason.fault.value}, 1)
        peer_id = PeerId(peer)
        now = trio.current_time()
        verdict = self._scores.on_fault(peer_id, reason.fault, points_of(reason), now)
        if verdict is Verdict.DROP and self._network.disconnect(peer_id, reason.code):
            self._observe("peers_dropped", {"reason": reason.code}, 1)
            self._dropped.add(peer)
            verdict = self._scores.on_fault(peer_id, Fault.PEER, DROP_POINTS, now)
        if verdict is Verdict.BAN and self._network.ban(peer_id, self._scores.parameters.ban_seconds, reason.code):
            self._observe("peers_banned", {"reason": reason.code}, 1)

    def discards_gossip(self, peer: str) -> bool:
        """Return whether to discard a message of `peer`, because the peer was dropped or banned. Count the message if so."""
        if peer in self._dropped or self._network.is_banned(PeerId(peer)):
            self._observe("limit_hits", {"limit": "events_of_banned_authors"}, 1)
            return True
        return False

    def on_connection_event(self, peer: str) -> None:
        """Stop discarding a dropped peer's gossip, because the loop has passed all messages of the dropped connection."""
        self._dropped.discard(peer)
