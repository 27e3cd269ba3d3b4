"""Peer exchange rules: which addresses to share, and which received ones to dial (docs/reference/protocol/beacon.md#sync-and-restart).

A node announces only its port, and its peers take the IP address from the connection. So a node cannot announce a third party's address as
its own, and does not need to know its own public address.

Peers penalize a node that shares invalid addresses, so it validates them before sharing. A peer on a public address cannot make this node
dial private addresses, and only a peer on the same machine can make it dial loopback.
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable
from enum import IntEnum
from typing import Protocol

from p2p.ip_addresses import IpAddress, ip_or_none, parse_ip
from p2p.messages import PEERS_PER_RESPONSE_MAX, KnownPeer, KnownPeers
from p2p.network import PeerAddress, PeerId
from primitives.errors import EncodingReason, InvalidEncoding

PORT_MAX = 65_535
LEARNED_PEER_TIMEOUT_SECONDS = 120.0
"""Maximum time that a discovered peer may stay unreachable. It is then forgotten, which makes room for another."""


class Reach(IntEnum):
    """The scope from which an IP address is reachable, from narrowest to widest."""

    MACHINE = 0
    """Reachable only from the same machine (loopback)."""
    SITE = 1
    """Reachable only within a private network."""
    WORLD = 2


class Connections(Protocol):
    """The network operations that the address book needs. `p2p.adapter.host.Network` implements them."""

    def peers(self) -> list[PeerId]: ...

    def address_of(self, peer: PeerId) -> str | None:
        """Return a peer's IP address, or None if it is not connected."""
        ...

    def learn(self, address: PeerAddress) -> bool:
        """Start dialling a discovered peer. Return False if it is already known or there is no free slot."""
        ...

    def unlearn(self, peer: PeerId) -> None:
        """Stop dialling a discovered peer."""
        ...


class AddressBook:
    """The known listening addresses of peers: configured, announced and discovered."""

    def __init__(self, network: Connections, kept: Iterable[PeerAddress], check_peer_id: Callable[[str], PeerId]) -> None:
        """Create the address book. `kept` lists the configured peers. `check_peer_id` validates the peer ids that other nodes send."""
        self._network = network
        self._check_peer_id = check_peer_id
        self._kept = {address.peer_id: address for address in kept}
        self._announced: dict[PeerId, int] = {}
        self._learned: dict[PeerId, tuple[PeerAddress, float]] = {}
        """Maps each discovered peer to (address, time last connected). For a peer that never connected, the time is its discovery."""
        self._turn = 0

    def announce(self, peer: PeerId, port: int) -> None:
        """Record the listening port that a connected peer announced. Raise InvalidEncoding if the port is out of range."""
        if port > PORT_MAX:
            raise InvalidEncoding(EncodingReason.MALFORMED, f"port {port}")
        connected = set(self._network.peers())
        self._announced = {other: known for other, known in self._announced.items() if other in connected}
        if port and peer in connected:
            self._announced[peer] = port

    def known(self, requester: PeerId) -> KnownPeers:
        """Return the addresses of connected peers that `requester` can reach. The order rotates with each call.

        Addresses of the requester's own IP version come first. It may lack the other one, and dials only a limited number of peers.
        """
        origin = self._network.address_of(requester)
        reach = _reach_of(origin)
        peers = self._network.peers()
        self._turn += 1
        start = self._turn % len(peers) if peers else 0
        ordered = sorted(peers[start:] + peers[:start], key=lambda peer: _versions_differ(self._network.address_of(peer), origin))
        rows = (self._row(peer) for peer in ordered if peer != requester)
        usable = (row for row in rows if row is not None and _reach_of(row.host.decode()) >= reach)
        return KnownPeers(tuple(itertools.islice(usable, PEERS_PER_RESPONSE_MAX)))

    def _row(self, peer: PeerId) -> KnownPeer | None:
        """Return a connected peer's listening address, or None if it is unknown or other nodes would reject it."""
        host = self._network.address_of(peer)
        kept = self._kept.get(peer)
        port = self._announced.get(peer) if kept is None or _versions_differ(kept.host, host) else kept.port
        if port is None or host is None:
            return None
        try:
            return _row_of(self._check(KnownPeer(host.encode(), port, peer.encode())))
        except InvalidEncoding:
            return None

    def learn(self, source: PeerId, answer: KnownPeers, now_seconds: float) -> bool:
        """Dial the new addresses that the peer `source` shared, up to the limit on discovered peers. Return whether any was added.

        Skip private addresses if `source` itself has a public address. Raise InvalidEncoding if all the addresses are invalid.
        """
        addresses = self._usable(answer)
        if answer.peers and not addresses:
            raise InvalidEncoding(EncodingReason.MALFORMED, "the peer sent a list of peer addresses, and all of them are invalid")
        reach = _reach_of(self._network.address_of(source))
        return self._dial([address for address in addresses if _reach_of(address.host) >= reach], now_seconds)

    def _usable(self, told: KnownPeers) -> list[PeerAddress]:
        addresses = []
        for known in told.peers:
            try:
                addresses.append(self._check(known))
            except InvalidEncoding:
                continue
        return addresses

    def _dial(self, addresses: Iterable[PeerAddress], now_seconds: float) -> bool:
        taken = {address.peer_id: (address, now_seconds) for address in addresses if self._network.learn(address)}
        self._learned |= taken
        return bool(taken)

    def expire(self, now_seconds: float) -> None:
        """Forget discovered peers that have been unreachable for too long."""
        connected = set(self._network.peers())
        for peer, (address, since) in list(self._learned.items()):
            if peer in connected:
                self._learned[peer] = address, now_seconds
            elif now_seconds - since > LEARNED_PEER_TIMEOUT_SECONDS:
                del self._learned[peer]
                self._network.unlearn(peer)

    def encode(self) -> bytes:
        """Encode the discovered addresses, to store them for the next start."""
        return KnownPeers(tuple(_row_of(address) for address, _ in self._learned.values())).encode()

    def restore(self, stored: bytes, now_seconds: float) -> None:
        """Dial the addresses that `encode` stored before a restart."""
        self._dial(self._usable(KnownPeers.decode(stored)), now_seconds)

    def _check(self, known: KnownPeer) -> PeerAddress:
        try:
            host = known.host.decode("ascii")
            peer_id = known.peer_id.decode("ascii")
            address = parse_ip(host)
        except ValueError as error:
            raise InvalidEncoding(EncodingReason.MALFORMED, "a peer list entry has a malformed IP address or peer id") from error
        if _is_unusable(address) or "%" in host or not 1 <= known.port <= PORT_MAX:
            raise InvalidEncoding(EncodingReason.MALFORMED, "a peer list entry has an IP address or port that cannot be dialed")
        return PeerAddress(str(address), known.port, self._check_peer_id(peer_id))


def _row_of(address: PeerAddress) -> KnownPeer:
    return KnownPeer(address.host.encode(), address.port, address.peer_id.encode())


def _is_unusable(address: IpAddress) -> bool:
    is_reserved = address.is_reserved and not address.is_loopback  # The library counts ::1 as reserved.
    return address.is_unspecified or address.is_multicast or address.is_link_local or is_reserved


def _reach_of(host: str | None) -> Reach:
    """Classify a host's IP address as loopback, private or public. An unknown host counts as public."""
    address = None if host is None else parse_ip(host)
    if address is None or address.is_global:
        return Reach.WORLD
    return Reach.MACHINE if address.is_loopback else Reach.SITE


def _versions_differ(host: str | None, other: str | None) -> bool:
    """Return whether one host is an IPv4 address and the other an IPv6 address."""
    return {address.version for address in (ip_or_none(host or ""), ip_or_none(other or "")) if address is not None} == {4, 6}


def announced_port(listen_addresses: Iterable[str], port: int, peer_host: str | None) -> int:
    """Return the listening port to announce to a peer, which combines it with the address that it sees.

    Return 0 if this node does not listen there: it listens only on loopback and the peer is remote, or only on the other IP version.
    """
    for address in listen_addresses:
        is_hidden = _reach_of(address) is Reach.MACHINE and _reach_of(peer_host) is not Reach.MACHINE
        if address == "::" or not (is_hidden or _versions_differ(address, peer_host)):
            return port
    return 0
