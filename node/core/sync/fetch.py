"""Requests to peers. At most one request per missing item is in flight. Peers are used round-robin, and total requests are limited."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from node.core.effects import Effect, Observe, Peer, SendRequest
from p2p.messages import (
    AncestryOf,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    CertificatesByView,
    CheckpointAfter,
    Finality,
    Peers,
    Pooled,
    Request,
    RpcCall,
    StateOf,
    Status,
)

IN_FLIGHT_MAX = 64
NEEDS_REMEMBERED_MAX = 4096
PEERS_MAX = 256
GREETING = "greeting"
"""Request kind of the initial status request, which is sent to each peer when it connects."""


@dataclass(frozen=True, slots=True)
class PendingRequest:
    """A request in flight. The `need` field identifies the requested data, and is used to avoid duplicate requests."""

    need: tuple[object, ...]
    peer: Peer
    request: Request
    sent_ms: int


def chain_of(request: Request) -> int | None:
    """Return the chain that a peer must follow to serve this request, or None if any peer can."""
    match request:
        case BlocksByRange(chain) | BlocksByRoot(chain):
            return chain
        case CertificatesByView(instance):
            return instance.chain
        case BundleByNonce(source):
            return source
        case Status() | Peers() | RpcCall() | Finality() | AncestryOf() | StateOf() | Pooled() | CheckpointAfter():
            return None


class Fetcher:
    """Deduplicates and throttles requests to peers. It never retries by itself: callers repeat a request until they have the data."""

    def __init__(self) -> None:
        self.peers: list[Peer] = []
        self.foreign_peers: set[Peer] = set()
        """Connected peers with a different genesis. They receive no requests."""
        self._follows: dict[Peer, Mapping[int, int]] = {}
        """Maps each peer to the chains that it follows and its final height on each, according to its last status message."""
        self._in_flight: dict[int, PendingRequest] = {}
        self._needs: dict[tuple[object, ...], PendingRequest] = {}
        self._last_ms: dict[tuple[object, ...], int] = {}
        self._serial = 0

    def connect(self, peer: Peer) -> None:
        if peer not in self.peers and len(self.peers) < PEERS_MAX:
            self.peers.append(peer)

    def disconnect(self, peer: Peer) -> None:
        self.foreign_peers.discard(peer)
        if peer in self.peers:
            self.peers.remove(peer)
            self._follows.pop(peer, None)

    def mark_foreign(self, peer: Peer) -> bool:
        """Stop sending requests to a peer that has a different genesis. Return False if it is already marked or has disconnected."""
        if peer not in self.peers:
            return False
        self.disconnect(peer)
        self.foreign_peers.add(peer)
        return True

    def set_heights(self, peer: Peer, heights: Mapping[int, int]) -> None:
        if peer in self.peers:
            self._follows[peer] = heights

    def followers(self, chain: int | None) -> list[Peer]:
        """Return the peers that follow `chain` or have not yet reported their chains. The oldest connection comes first."""
        if chain is None:
            return self.peers
        return [peer for peer in self.peers if peer not in self._follows or chain in self._follows[peer]]

    def height_of(self, peer: Peer, chain: int) -> int | None:
        """Return the final height that a peer has reported for a chain, or None if it has reported none."""
        return self._follows.get(peer, {}).get(chain)

    def heights(self, chain: int) -> dict[Peer, int]:
        """Return the finalized height that each peer has reported for a chain. The longest-connected peer comes first."""
        return {peer: height for peer in self.peers if (height := self.height_of(peer, chain)) is not None}

    @property
    def is_greeting(self) -> bool:
        """True while the first status request to a new peer is in flight."""
        return any((GREETING, peer) in self._needs for peer in self.peers if peer not in self._follows)

    @property
    def is_half_full(self) -> bool:
        """True if half of the allowed requests are in flight. The other half is reserved for requests that cannot wait."""
        return 2 * len(self._in_flight) >= IN_FLIGHT_MAX

    def sent_ms(self, need: tuple[object, ...]) -> int | None:
        """Return the send time of the pending request with this key, or None if there is no such request."""
        pending = self._needs.get(need)
        return None if pending is None else pending.sent_ms

    def blocks_in_flight(self, chain: int) -> int:
        """Return the number of pending requests for single blocks of a chain."""
        return sum(isinstance(each.request, BlocksByRoot) and each.request.chain == chain for each in self._in_flight.values())

    def request(
        self, need: tuple[object, ...], request: Request, now_ms: int, interval_ms: int, prefer: Peer | None = None
    ) -> list[Effect]:
        """Return effects that send `request` to a peer, or [] if one with the key `need` is pending or was sent within `interval_ms`."""
        if not self.peers or not self.is_due(need, now_ms, interval_ms):
            return []
        peers = self.followers(chain_of(request))
        if not peers:
            return []
        peer = prefer if prefer in peers and need not in self._last_ms else peers[(self._serial + 1) % len(peers)]
        return self.request_from(peer, need, request, now_ms)

    def request_from(self, peer: Peer, need: tuple[object, ...], request: Request, now_ms: int) -> list[Effect]:
        """Return the effects that send a request to a peer, or [] if a request for the same `need` is already in flight."""
        if need in self._needs or peer not in self.peers:
            return []
        if len(self._in_flight) >= IN_FLIGHT_MAX:
            return [Observe("limit_hits", {"limit": "requests_in_flight_max"})]
        if len(self._last_ms) >= NEEDS_REMEMBERED_MAX:
            self._last_ms = {need: ms for need, ms in self._last_ms.items() if now_ms - ms < 60_000}
        self._serial += 1
        self._last_ms[need] = now_ms
        pending = PendingRequest(need, peer, request, now_ms)
        self._needs[need] = pending
        self._in_flight[self._serial] = pending
        return [SendRequest(self._serial, peer, request)]

    def finish(self, request_id: int) -> PendingRequest | None:
        """Remove and return the in-flight request with this ID, or None if there is none."""
        pending = self._in_flight.pop(request_id, None)
        if pending is not None:
            del self._needs[pending.need]
        return pending

    def is_due(self, need: tuple[object, ...], now_ms: int, interval_ms: int) -> bool:
        """Return whether a request with this key may be sent: none is pending, and none was sent in the last `interval_ms`."""
        last = self._last_ms.get(need)
        return need not in self._needs and (last is None or now_ms - last >= interval_ms)
