"""Admits, lists and closes the connections of a running libp2p host."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final

import trio
from libp2p.peer.id import ID

from p2p.adapter.closing import cut
from p2p.adapter.dialing import Connectivity, DialLog, keep_connected
from p2p.adapter.events import EventQueue
from p2p.adapter.guard import Guard
from p2p.adapter.identity import peer_id_from
from p2p.network import STRANGERS_CONNECTIONS_MIN, NetworkSettings, Observe, PeerAddress, PeerConnected, PeerDisconnected, PeerId
from p2p.refusals import Refusal

_CONNECTIONS_PER_KEPT_PEER: Final = 2
"""Number of connection slots reserved for each configured peer. One is not enough, because both ends may dial at the same time."""


class Connections:
    """The admitted peers of one host. Each change becomes an event for the node."""

    def __init__(
        self, host: Any, guard: Guard, kept: Collection[PeerId], queue: EventQueue, settings: NetworkSettings, observe: Observe
    ) -> None:
        """Start without peers. `kept` is a live view of the configured peers."""
        self._host = host
        self._own_id: ID = host.get_id()
        self._guard = guard
        self._kept = kept
        self._queue = queue
        self._settings = settings
        self._observe = observe
        self._connectivity = Connectivity()

    def peers(self) -> list[ID]:
        return self._connectivity.peers()

    def is_connected(self, peer: ID) -> bool:
        return self._connectivity.is_connected(peer)

    def is_blocked(self, peer: ID) -> bool:
        """Return whether the guard blocks the peer, or the peer uses this node's own key."""
        return peer == self._own_id or self._guard.is_blocked(peer)

    def has_known_peers(self) -> bool:
        """Return whether any peer is connected or configured."""
        return bool(self._kept or self.peers())

    def admit(self, peer: ID, address: str) -> bool:
        """Record a new connection from an IP address. Return False if it is refused, and the caller must cut it."""
        reason = Refusal.OWN_KEY if peer == self._own_id else self._guard.why_blocked(peer)
        if reason is None and not self._has_room(peer):
            reason = Refusal.STRANGERS
        if reason is None and not self._guard.admits(peer, address):
            reason = Refusal.STRANGERS_PER_ADDRESS
        if reason is not None:
            self._guard.refusals.refused(peer, address, reason)
            self._observe("p2p_peers_refused", {}, 1)
            return False
        if self._connectivity.set_connected(peer, connected=True):
            self._queue.put(PeerConnected(peer_id_from(peer)))
            self._observe("p2p_peers", {}, len(self.peers()))
        return True

    def _has_room(self, peer: ID) -> bool:
        """Return whether there is a free connection slot for a new peer. Some slots are reserved for the peers in our configuration."""
        if not self._guard.is_stranger(peer):
            return True
        connections = self._host.get_network().get_connections()
        strangers = sum(self._guard.is_stranger(connection.muxed_conn.peer_id) for connection in connections)
        if strangers <= max(STRANGERS_CONNECTIONS_MIN, self._settings.connections_max - _CONNECTIONS_PER_KEPT_PEER * len(self._kept)):
            return True
        self._observe("p2p_limit_hits", {"limit": "strangers"}, 1)
        return False

    def remove(self, peer: ID) -> bool:
        """Record that a peer's last connection has closed. Return False if it was never admitted."""
        if not self._connectivity.set_connected(peer, connected=False):
            return False
        self._guard.forget(peer)
        self._queue.put(PeerDisconnected(peer_id_from(peer)))
        self._observe("p2p_peers", {}, len(self.peers()))
        return True

    async def redial(self, address: PeerAddress, *, is_configured: bool) -> None:
        """Stay connected to a peer, until cancelled."""
        dial_log = DialLog(address, is_configured=is_configured)
        await keep_connected(self._host, address, self._connectivity, self._settings, self._observe, dial_log)

    async def cut_peer(self, peer: ID) -> None:
        for connection in list(self._host.get_network().get_connections(peer)):
            await cut(connection)

    async def cut_all(self) -> None:
        async with trio.open_nursery() as nursery:
            for connection in list(self._host.get_network().get_connections()):
                nursery.start_soon(cut, connection)

    async def close_sockets(self) -> None:
        """Close the sockets that libp2p leaves open when it is cancelled during its own shutdown."""
        for listener in list(self._host.get_network().listeners.values()):
            await listener.close()
        await self.cut_all()
