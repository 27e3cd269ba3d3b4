"""Requests to peers. Peers are used round-robin, and total requests are limited.

A missing item normally has one request in flight. Once that is overdue, another peer is asked too, because the first may be dripping
bytes. `p2p.transfers.duplicate_wait` says when.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, replace

from node.core.effects import CancelRequest, Effect, Observe, Peer, SendRequest
from node.core.sync.needs import GreetingNeed, Need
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
from p2p.transfers import REQUEST_TIMEOUT_SECONDS, duplicate_wait

IN_FLIGHT_MAX = 64
OVERDUE_MAX = 24
"""Maximum number of overdue requests. Beyond it, the peer with the most loses its newest, so that dripping peers cannot hold all slots."""
NEEDS_REMEMBERED_MAX = 4096
PEERS_MAX = 256


@dataclass(frozen=True, slots=True)
class PendingRequest:
    """A request in flight. The `need` field identifies the requested data, and is used to avoid duplicate requests."""

    need: Need
    peer: Peer
    request: Request
    sent_ms: int
    is_overdue: bool = False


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
        self._needs: dict[Need, list[int]] = {}
        """The ids of the requests in flight for each item, oldest first."""
        self.overdue: dict[int, PendingRequest] = {}
        """The overdue requests that are not cancelled, by id."""
        self._last_ms: dict[Need, int] = {}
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
        return any(GreetingNeed(peer) in self._needs for peer in self.peers if peer not in self._follows)

    @property
    def is_half_full(self) -> bool:
        """True if half of the allowed requests are in flight. The other half is reserved for requests that cannot wait."""
        return 2 * len(self._in_flight) >= IN_FLIGHT_MAX

    def sent_ms(self, need: Need) -> int | None:
        """Return the send time of the newest pending request with this key, or None if there is no such request."""
        return self._in_flight[self._needs[need][-1]].sent_ms if need in self._needs else None

    def pending(self, *kinds: type[Need]) -> list[PendingRequest]:
        """Return the requests in flight whose key has one of these types, oldest first."""
        return [sent for sent in self._in_flight.values() if isinstance(sent.need, kinds)]

    def is_superseded(self, sent: PendingRequest) -> bool:
        """Return whether a request with the same key was sent later, and has ended."""
        return self._last_ms.get(sent.need, 0) > (self.sent_ms(sent.need) or 0)

    def is_overdue(self, need: Need) -> bool:
        """Return whether an item has an overdue request."""
        return any(sent.need == need for sent in self.overdue.values())

    def unasked(self, need: Need, peers: list[Peer]) -> list[Peer]:
        """Return those of `peers` that have no pending request with this key."""
        asked = [self._in_flight[request_id].peer for request_id in self._needs.get(need, ())]
        return [peer for peer in peers if peer not in asked]

    def blocks_in_flight(self, chain: int) -> int:
        """Return the number of pending requests for single blocks of a chain."""
        return sum(isinstance(each.request, BlocksByRoot) and each.request.chain == chain for each in self._in_flight.values())

    def request(self, need: Need, request: Request, now_ms: int, interval_ms: int, prefer: Peer | None = None) -> list[Effect]:
        """Return effects that send `request` to a peer, or [] if one with the key `need` is awaited or was sent within `interval_ms`."""
        if not self.peers or not self.is_due(need, now_ms, interval_ms):
            return []
        peers = self.unasked(need, self.followers(chain_of(request)))
        if not peers:
            return []
        peer = prefer if prefer in peers and need not in self._last_ms else peers[(self._serial + 1) % len(peers)]
        return self.request_from(peer, need, request, now_ms)

    def request_from(self, peer: Peer, need: Need, request: Request, now_ms: int) -> list[Effect]:
        """Return the effects that send a request to a peer, or [] if a request for the same `need` is still awaited."""
        if self._is_awaited(need, now_ms) or peer not in self.unasked(need, self.peers):
            return []
        if len(self._in_flight) >= IN_FLIGHT_MAX:
            return [Observe("limit_hits", {"limit": "requests_in_flight_max"})]
        if len(self._last_ms) >= NEEDS_REMEMBERED_MAX:
            self._last_ms = {need: ms for need, ms in self._last_ms.items() if now_ms - ms < 60_000}
        self._serial += 1
        self._last_ms[need] = now_ms
        pending = PendingRequest(need, peer, request, now_ms)
        self._needs.setdefault(need, []).append(self._serial)
        self._in_flight[self._serial] = pending
        return [SendRequest(self._serial, peer, request)]

    def finish(self, request_id: int) -> PendingRequest | None:
        """Remove and return the in-flight request with this ID, or None if there is none."""
        pending = self._in_flight.pop(request_id, None)
        if pending is not None:
            self.overdue.pop(request_id, None)
            self._needs[pending.need].remove(request_id)
            if not self._needs[pending.need]:
                del self._needs[pending.need]
        return pending

    def on_overdue(self, request_id: int) -> list[Effect]:
        """Note that a request has outlasted the usual timeout. Return the effects that keep the number of those within its limit."""
        if request_id in self._in_flight:
            self._in_flight[request_id] = replace(self._in_flight[request_id], is_overdue=True)
            self.overdue[request_id] = self._in_flight[request_id]
        if len(self.overdue) <= OVERDUE_MAX:
            return []
        counts = Counter(pending.peer for pending in self.overdue.values())
        newest = max(self.overdue, key=lambda each: (counts[self.overdue[each].peer], each))
        return [self.cancel(newest), Observe("limit_hits", {"limit": "overdue_requests_max"})]

    def cancel(self, request_id: int) -> CancelRequest:
        """Return the effect that cancels an overdue request. The request stays in flight until its failure is reported."""
        del self.overdue[request_id]
        return CancelRequest(request_id)

    def abandon(self, need: Need) -> list[CancelRequest]:
        """Return the effects that cancel an item's requests before they are overdue."""
        return [CancelRequest(request_id) for request_id in self._needs.get(need, ()) if request_id not in self.overdue]

    def _is_awaited(self, need: Need, now_ms: int) -> bool:
        """Return whether an item has a request in flight, and it is too early to ask another peer."""
        ids = self._needs.get(need)
        if ids is None:
            return False
        wait_ms = duplicate_wait(1000 * REQUEST_TIMEOUT_SECONDS, len(ids))
        return ids[-1] not in self.overdue or now_ms - self.overdue[ids[-1]].sent_ms < wait_ms

    def is_due(self, need: Need, now_ms: int, interval_ms: int) -> bool:
        """Return whether a request with this key may be sent: none is awaited, and none was sent in the last `interval_ms`."""
        last = self._last_ms.get(need)
        return not self._is_awaited(need, now_ms) and (last is None or now_ms - last >= interval_ms)
