"""Dials peers whose addresses are known, and redials them when the connection drops."""

from __future__ import annotations

import logging
import random
from collections.abc import Iterator
from enum import Enum
from typing import Any, Final

import trio
from libp2p.abc import IHost
from libp2p.network.exceptions import SwarmException
from libp2p.security.noise.exceptions import PeerIDMismatchesPubkey
from libp2p.transport.exceptions import OpenConnectionError
from multiaddr import Multiaddr

from p2p.adapter.identity import identity_of
from p2p.network import NetworkSettings, Observe, PeerAddress
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

ADDRESSES_TRIED_MAX: Final = 4
"""Maximum number of IP addresses that one dial tries, if the peer's host name resolves to several."""
LOG_INTERVAL_SECONDS: Final = 60.0
"""Minimum interval between log lines about the same dial failure of the same peer."""
LOG_DELAY_SECONDS: Final = 5.0
"""Time that dials must keep failing before the failure is logged. A peer that is still starting is not worth a warning."""
CAUSES_FOLLOWED_MAX: Final = 32
"""Largest number of chained exceptions to inspect when classifying a failed dial."""
_ADDRESS_LIFE_SECONDS: Final = 60


class DialFailure(Enum):
    """Reasons why a dial failed, in order of connection stage: from name lookup to the check of the peer id."""

    UNRESOLVED = "unresolved"
    """The host name did not resolve."""
    REFUSED = "refused"
    """Nothing listens on the port."""
    UNREACHABLE = "unreachable"
    TIMEOUT = "timeout"
    HANDSHAKE = "handshake"
    """TCP connected, but the handshake failed: the other side is not a shardnet node, or it rejected this node."""
    OTHER_PEER_ID = "other_peer_id"
    """A different node listens at the address, or the configured peer id is wrong."""


class DialLog:
    """Logs failed dials of one peer: as warnings for a configured peer, and at debug level for a discovered one."""

    def __init__(self, address: PeerAddress, *, is_configured: bool) -> None:
        self._address = address
        self._level = logging.WARNING if is_configured else logging.DEBUG
        self._failing_since: float | None = None
        self._logged_at: dict[DialFailure, float] = {}

    def reached(self) -> None:
        self._failing_since = None

    def failed(self, reason: DialFailure) -> None:
        """Log a failed dial, at a limited rate. Log nothing in the first `LOG_DELAY_SECONDS` of failures, except a wrong peer id."""
        now = trio.current_time()
        if self._failing_since is None:
            self._failing_since = now
        if now - self._failing_since < LOG_DELAY_SECONDS and reason is not DialFailure.OTHER_PEER_ID:
            return
        if reason in self._logged_at and now - self._logged_at[reason] < LOG_INTERVAL_SECONDS:
            return
        self._logged_at[reason] = now
        log.log(
            self._level,
            LogEvent("dial_failed", peer=self._address.peer_id, host=self._address.host, port=self._address.port, reason=reason.value),
        )


def failure_of(error: BaseException) -> DialFailure:
    """Classify the exception of a failed libp2p dial."""
    causes = list(_causes(error))
    for kind, failure in (
        (PeerIDMismatchesPubkey, DialFailure.OTHER_PEER_ID),
        (trio.TooSlowError, DialFailure.TIMEOUT),
        (TimeoutError, DialFailure.TIMEOUT),
        (ConnectionRefusedError, DialFailure.REFUSED),
        (OpenConnectionError, DialFailure.UNREACHABLE),
    ):
        if any(isinstance(cause, kind) for cause in causes):
            return failure
    return DialFailure.HANDSHAKE


def _causes(error: BaseException) -> Iterator[BaseException]:
    """Yield an exception and its causes, including the members of exception groups."""
    waiting = [error]
    seen = set[int]()
    while waiting and len(seen) < CAUSES_FOLLOWED_MAX:
        one = waiting.pop()
        if id(one) in seen:
            continue
        seen.add(id(one))
        yield one
        waiting += [cause for cause in (one.__cause__, one.__context__) if cause is not None]
        waiting += [*getattr(one, "exceptions", ()), *getattr(one, "errors", ())]


class Connectivity:
    """The set of connected peers. Tasks can wait for it to change."""

    def __init__(self) -> None:
        self._peers: set[Any] = set()
        self._changed = trio.Event()

    def set_connected(self, peer: Any, *, connected: bool) -> bool:
        """Record whether a peer is connected. Return False if nothing changed."""
        if (peer in self._peers) == connected:
            return False
        (self._peers.add if connected else self._peers.discard)(peer)
        self._changed.set()
        self._changed = trio.Event()
        return True

    def is_connected(self, peer: Any) -> bool:
        return peer in self._peers

    def peers(self) -> list[Any]:
        return list(self._peers)

    async def wait_until(self, peer: Any, *, connected: bool) -> None:
        while self.is_connected(peer) != connected:
            await self._changed.wait()


async def keep_connected(
    host: IHost, address: PeerAddress, connectivity: Connectivity, settings: NetworkSettings, observe: Observe, dial_log: DialLog
) -> None:
    """Redial one peer forever, with exponential back-off while it is unreachable."""
    peer = identity_of(address.peer_id)
    pause = settings.redial_seconds
    if host.get_id().to_bytes() > peer.to_bytes():
        # Both ends redial each other. The lower peer id dials first, so that they open one connection and not two.
        await _wait_at_most(connectivity, peer, pause)
    while True:
        if connectivity.is_connected(peer):
            pause = settings.redial_seconds
            dial_log.reached()
            await connectivity.wait_until(peer, connected=False)
            await trio.sleep(_jittered(pause))
            continue
        failure: DialFailure | None = DialFailure.TIMEOUT
        with trio.move_on_after(ADDRESSES_TRIED_MAX * settings.dial_timeout_seconds + settings.handshake_timeout_seconds):
            failure = await dial(host, address, observe)
        if failure is not None and not connectivity.is_connected(peer):
            dial_log.failed(failure)
        await _wait_at_most(connectivity, peer, _jittered(pause))
        pause = min(2 * pause, settings.redial_seconds_max)


async def dial(host: IHost, address: PeerAddress, observe: Observe) -> DialFailure | None:
    """Dial a peer once. Return None on success, or else the reason for the failure.

    Host names are looked up with the system resolver, because it knows the hosts file and the names of containers.
    """
    peer = identity_of(address.peer_id)
    network: Any = host.get_network()
    try:
        found = await trio.socket.getaddrinfo(address.host, address.port, type=trio.socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        log.debug(LogEvent("resolve_failed", host=address.host, error=error))
        observe("p2p_dials", {"result": "unresolved"}, 1)
        return DialFailure.UNRESOLVED
    failures: list[DialFailure] = []
    for family, _, _, _, endpoint in found[:ADDRESSES_TRIED_MAX]:
        kind = "ip6" if family == trio.socket.AF_INET6 else "ip4"
        # libp2p would dial stale addresses first and expire them silently, and a failed dial would block the next for a minute.
        host.get_peerstore().clear_addrs(peer)
        host.get_peerstore().add_addrs(peer, [Multiaddr(f"/{kind}/{endpoint[0]}/tcp/{endpoint[1]}")], _ADDRESS_LIFE_SECONDS)
        network._negative_peer_cache.evict(str(peer))
        try:
            await network.dial_peer(peer)
        except SwarmException as error:
            failures.append(failure_of(error))
            log.debug(LogEvent("dial_attempt_failed", peer=peer, address=endpoint, reason=failures[-1].value, error=error))
            continue
        observe("p2p_dials", {"result": "ok"}, 1)
        return None
    observe("p2p_dials", {"result": "failed"}, 1)
    return max(failures, key=list(DialFailure).index)


async def _wait_at_most(connectivity: Connectivity, peer: Any, seconds: float) -> None:
    with trio.move_on_after(seconds):
        await connectivity.wait_until(peer, connected=True)


def _jittered(seconds: float) -> float:
    return seconds * random.uniform(0.75, 1.25)
