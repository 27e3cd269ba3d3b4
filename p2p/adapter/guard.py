"""Admission control for peers: rate limits, bans, and shared limits for the peers of one IPv4 address or IPv6 /64."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable

import trio
from libp2p.peer.id import ID

from p2p.adapter.identity import is_node_id, peer_id_from
from p2p.adapter.refusal_log import RefusalLog
from p2p.ip_addresses import group_of
from p2p.limits import (
    ADDRESS_FACTOR,
    AUTHOR_LIMIT,
    AUTHORS_MAX,
    CONNECTION_LIMIT,
    OWN_FACTOR,
    RELAY_FACTOR,
    REQUEST_FACTOR,
    STRANGERS_RELAY_FACTOR,
    MessageLimit,
    RateLimiter,
)
from p2p.network import BANNED_PEERS_MAX, STRANGERS_PER_ADDRESS_MAX, Observe, Report
from p2p.refusals import Refusal
from primitives.errors import PeerReason, Reason


class Bans:
    """The banned peers, each with the time at which its ban ends. A full list evicts the ban that ends first."""

    def __init__(self, observe: Observe) -> None:
        self._observe = observe
        self._until: dict[ID, float] = {}

    def __contains__(self, peer: ID) -> bool:
        return self._until.get(peer, 0.0) > trio.current_time()

    def add(self, peer: ID, seconds: float) -> bool:
        """Ban the peer for `seconds`. Return False if it was already banned."""
        is_new = peer not in self
        self._until.pop(peer, None)
        if len(self._until) >= BANNED_PEERS_MAX:
            self._observe("p2p_limit_hits", {"limit": "banned_peers"}, 1)
            del self._until[min(self._until, key=self._until.__getitem__)]
        self._until[peer] = trio.current_time() + seconds
        return is_new

    def lift(self, peer: ID) -> None:
        self._until.pop(peer, None)

    def expire(self) -> None:
        now = trio.current_time()
        self._until = {peer: until for peer, until in self._until.items() if until > now}


class Guard:
    """Checks every connection, stream, frame and message against the rate limits and bans, before any costly work."""

    def __init__(self, observe: Observe, report: Report, is_configured: Callable[[ID], bool], bans: Bans) -> None:
        self._observe = observe
        self._report = report
        self._is_configured = is_configured
        self.bans = bans
        self.refusals = RefusalLog(observe, is_configured, self.address_of)
        self._limiter = RateLimiter()
        self._sent = RateLimiter()
        self._addresses: dict[ID, str] = {}
        self._groups: dict[ID, str] = {}
        """The name under which each connected peer's address is limited."""
        self._leaving: set[ID] = set()
        self._authors: OrderedDict[ID, None] = OrderedDict()

    # Connections

    def accepts(self, address: str) -> bool:
        """Return whether to start a handshake on a new connection. Return False if the remote IP address is connecting too often."""
        if self._limiter.take(group_of(address), CONNECTION_LIMIT.name, CONNECTION_LIMIT, 0, trio.current_time()):
            return True
        self._observe("p2p_limit_hits", {"limit": CONNECTION_LIMIT.name}, 1)
        self.refusals.refused(None, address, Refusal.CONNECTION_RATE)
        return False

    def admits(self, peer: ID, address: str) -> bool:
        """Record the address of a peer that is not blocked. Return False if that address has too many unconfigured peers."""
        group = group_of(address)
        if not self._is_configured(peer):
            neighbours = [other for other, at in self._groups.items() if at == group and other != peer and not self._is_configured(other)]
            if len(neighbours) >= STRANGERS_PER_ADDRESS_MAX:
                self._observe("p2p_limit_hits", {"limit": "strangers_per_address"}, 1)
                return False
        self._addresses[peer] = address
        self._groups[peer] = group
        return True

    def address_of(self, peer: ID) -> str | None:
        return self._addresses.get(peer) or None

    def is_stranger(self, peer: ID) -> bool:
        """Return whether the peer is absent from this node's configured peers."""
        return not self._is_configured(peer)

    def forget(self, peer: ID) -> None:
        """Drop the peer's state after its last connection has closed."""
        self._addresses.pop(peer, None)
        self._groups.pop(peer, None)
        self._leaving.discard(peer)

    def dismiss(self, peer: ID) -> bool:
        """Ignore a connected peer's traffic until it reconnects. Return False if it is not connected or already ignored."""
        if peer in self._leaving or peer not in self._addresses:
            return False
        self._leaving.add(peer)
        return True

    def is_blocked(self, peer: ID) -> bool:
        """Return whether to ignore a peer: it is banned, is being disconnected, or does not use a secp256k1 key."""
        return self.why_blocked(peer) is not None

    def why_blocked(self, peer: ID) -> Refusal | None:
        """Return the reason to ignore a peer, if there is one.

        Only secp256k1 keys are valid in peer lists, so this node would be penalised if it passed any other peer on to other nodes.
        """
        if peer in self.bans:
            return Refusal.BANNED
        if peer in self._leaving:
            return Refusal.CLOSING
        return None if is_node_id(peer) else Refusal.KEY_TYPE

    # Messages

    def allows(self, peer: ID, limit: MessageLimit, size_bytes: int, scope: str = "") -> bool:
        """Count an inbound message against the rate limits of the peer and of its IP address. Return False if either is exceeded.

        Exceeding the address's limit is never penalised, because several peers may share one address.
        """
        now = trio.current_time()
        scope = scope or limit.name
        if not self._limiter.take(peer.to_base58(), scope, limit, size_bytes, now):
            self._observe("p2p_limit_hits", {"limit": f"{limit.name}_rate"}, 1)
            if limit.is_blamed:
                self.blame(peer, PeerReason.OVER_RATE)
            return False
        return self._address_allows(peer, limit, size_bytes, scope)

    def accepts_author(self, deliverer: ID, author: ID) -> bool:
        """Return whether to process a gossip message signed by `author` and forwarded by `deliverer`. Reject banned authors.

        An attacker could dodge bans by signing each message with a new key, so each peer may introduce new authors only at a limited rate.
        Messages beyond that rate are dropped. The forwarding peer is not penalised, because honest peers relay whatever they receive.
        """
        if author in self.bans:
            return False
        if author == deliverer or author in self._addresses or self._is_configured(author):
            return True
        if author not in self._authors:
            scope = AUTHOR_LIMIT.name
            taken = self._limiter.take(deliverer.to_base58(), scope, AUTHOR_LIMIT, 0, trio.current_time())
            if not taken:
                self._observe("p2p_limit_hits", {"limit": scope}, 1)
            if not taken or not self._address_allows(deliverer, AUTHOR_LIMIT, 0, scope):
                return False
            if len(self._authors) >= AUTHORS_MAX:
                self._authors.popitem(last=False)
        self._authors[author] = None
        self._authors.move_to_end(author)
        return True

    def may_relay(self, deliverer: ID, limit: MessageLimit, size_bytes: int, topic: str) -> bool:
        """Return whether we may relay another message from the peer `deliverer`. We limit our relay rate so that peers do not penalise us.

        Messages from configured peers have their own budget, so that messages from other peers cannot crowd them out.
        """
        share, factor = ("kept", RELAY_FACTOR) if self._is_configured(deliverer) else ("strangers", STRANGERS_RELAY_FACTOR)
        if _may_send(self._limiter, f"relay/{share}", topic, limit, size_bytes, factor):
            return True
        self._observe("p2p_limit_hits", {"limit": f"{limit.name}_relay_rate"}, 1)
        return False

    def _address_allows(self, peer: ID, limit: MessageLimit, size_bytes: int, scope: str) -> bool:
        group = None if self._is_configured(peer) else self._groups.get(peer)
        if group is None or self._limiter.take(group, scope, limit, size_bytes, trio.current_time(), ADDRESS_FACTOR):
            return True
        self._observe("p2p_limit_hits", {"limit": f"{limit.name}_address_rate"}, 1)
        return False

    def charge(self, peer: ID, limit: MessageLimit, size_bytes: int) -> None:
        """Charge the bytes of our response to the rate limit of the peer that requested it."""
        now = trio.current_time()
        self._limiter.charge(peer.to_base58(), limit.name, limit, size_bytes, now)
        group = None if self._is_configured(peer) else self._groups.get(peer)
        if group is not None:
            self._limiter.charge(group, limit.name, limit, size_bytes, now, ADDRESS_FACTOR)

    def may_publish(self, limit: MessageLimit, size_bytes: int, topic: str) -> bool:
        """Return whether we may publish another message now. We pace ourselves, so that a burst does not exceed our peers' rate limits."""
        return not limit.is_paced or _may_send(self._sent, "", topic, limit, size_bytes, OWN_FACTOR)

    def may_request(self, peer: ID, limit: MessageLimit, size_bytes: int) -> bool:
        """Return whether we can send a peer another request without being penalized for exceeding its rate limit."""
        if not limit.is_blamed or self._sent.take(peer.to_base58(), limit.name, limit, size_bytes, trio.current_time(), REQUEST_FACTOR):
            return True
        self._observe("p2p_limit_hits", {"limit": f"{limit.name}_ask_rate"}, 1)
        return False

    def charge_response(self, peer: ID, limit: MessageLimit, size_bytes: int) -> None:
        """Record the size of a peer's response, so that our later requests stay within that peer's rate limit."""
        if limit.is_blamed:
            self._sent.charge(peer.to_base58(), limit.name, limit, size_bytes, trio.current_time(), REQUEST_FACTOR)

    def blame(self, peer: ID, reason: Reason) -> None:
        """Report a peer's violation for scoring."""
        self._report(peer_id_from(peer), reason)


def _may_send(limiter: RateLimiter, owner: str, topic: str, limit: MessageLimit, size_bytes: int, factor: float) -> bool:
    """Count outgoing gossip against its topic's budget, and that of all topics of its kind. Return False if either is used up."""
    now = trio.current_time()
    if limit.busy_topics_max is None:
        return limiter.take(owner, topic, limit, size_bytes, now, factor)
    together = factor * limit.busy_topics_max
    if not limiter.has_bytes(owner, limit.name, limit, now, together) or not limiter.take(owner, topic, limit, size_bytes, now, factor):
        return False
    limiter.charge(owner, limit.name, limit, size_bytes, now, together)
    return True
