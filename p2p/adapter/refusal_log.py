"""Logs why this node refuses or drops peers, at a bounded rate (docs/contributing/decisions/peer-network.md).

A line holds no text that a peer has chosen: only its id in base58, its socket's IP address, and our own words.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, nullcontext
from functools import partial
from typing import Any, Final

import trio
from libp2p.peer.id import ID

from p2p.ip_addresses import group_of
from p2p.network import Observe
from p2p.refusals import Refusal
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

REFUSAL_INTERVAL_SECONDS: Final = 60.0
"""Minimum interval between two log lines with the same peer and reason."""
REFUSAL_LINES_MAX: Final = 8
"""Maximum number of log lines per reason and interval. Configured peers have a second allowance, which others cannot use up."""
_UNKNOWN: Final = "-"
_REFUSED: Final = "peer_refused peer={peer} address={address} reason={reason} cause={cause} ({detail})"
_DROPPED: Final = "peer_dropped peer={peer} address={address} reason={reason} cause={cause} ({detail})"

_Method = Callable[..., Awaitable[Any]]


class RefusalLog:
    """The log of the connections that this node ends. Each `cause` is a code that refines the reason."""

    def __init__(self, observe: Observe, is_configured: Callable[[ID], bool], address_of: Callable[[ID], str | None]) -> None:
        self._observe = observe
        self._is_configured = is_configured
        self._address_of = address_of
        self._logged_at: dict[tuple[Refusal, bool], dict[str, float]] = {}

    def refused(self, peer: ID | None, address: str, reason: Refusal, cause: str = "") -> None:
        """Log that a new connection is refused. Before the handshake, the peer is unknown."""
        name = _UNKNOWN if peer is None else peer.to_base58()
        address = address or _UNKNOWN
        if self._may_log(peer, address, reason):
            cause = cause or _UNKNOWN
            log.info(LogEvent("peer_refused", _REFUSED, peer=name, address=address, reason=reason.code, cause=cause, detail=reason.value))

    def dropped(self, peer: ID, reason: Refusal, cause: str = "") -> None:
        """Log that a peer is disconnected or banned."""
        name = peer.to_base58()
        address = self._address_of(peer) or _UNKNOWN
        if self._may_log(peer, address, reason):
            cause = cause or _UNKNOWN
            log.info(LogEvent("peer_dropped", _DROPPED, peer=name, address=address, reason=reason.code, cause=cause, detail=reason.value))

    def _may_log(self, peer: ID | None, address: str, reason: Refusal) -> bool:
        now = trio.current_time()
        allowance = (reason, peer is not None and self._is_configured(peer))
        subject = group_of(address) if peer is None else peer.to_base58()
        recent = {other: at for other, at in self._logged_at.get(allowance, {}).items() if now < at + REFUSAL_INTERVAL_SECONDS}
        if subject in recent:
            return False
        if len(recent) >= REFUSAL_LINES_MAX:
            self._observe("p2p_limit_hits", {"limit": "refusal_lines_max"}, 1)
            return False
        self._logged_at[allowance] = recent | {subject: now}
        return True


class SwarmRefusals:
    """Logs the connections that libp2p ends by itself, of which it notifies nobody. `p2p.adapter.dialing` logs failed dials."""

    def __init__(self, swarm: Any, refusals: RefusalLog) -> None:
        self._swarm = swarm
        self._refusals = refusals

    def install(self) -> None:
        """Wrap the methods in which the swarm ends connections. Their results stay the same."""
        swarm = self._swarm
        swarm._handle_inbound_connection = partial(self._accept, swarm._handle_inbound_connection)
        swarm.upgrader.upgrade_security = partial(self._secure, swarm.upgrader.upgrade_security)
        swarm.upgrader.upgrade_connection = partial(self._multiplex, swarm.upgrader.upgrade_connection)
        swarm.dial_peer = partial(self._dial, swarm.dial_peer)
        swarm.add_conn = partial(self._add, swarm.add_conn)
        swarm._close_connection_async = partial(self._trim, swarm._close_connection_async)

    def _is_full(self) -> bool:
        return bool(len(self._swarm.get_connections()) >= self._swarm.connection_config.max_connections)

    async def _accept(self, accept: _Method, stream: Any, listening: Any) -> None:
        if self._is_full() or not self._swarm._inbound_limiter.available_tokens:
            self._refusals.refused(None, _address_of(stream), Refusal.FULL)
        await accept(stream, listening)

    async def _dial(self, dial: _Method, peer_id: ID) -> Any:
        if self._is_full() and not self._swarm.get_connections(peer_id):
            self._refusals.refused(peer_id, "", Refusal.FULL)
        return await dial(peer_id)

    async def _secure(self, secure: _Method, connection: Any, is_initiator: bool, peer_id: ID | None = None) -> Any:
        with nullcontext() if is_initiator else self._logging_failure(None, _address_of(connection), Refusal.HANDSHAKE):
            return await secure(connection, is_initiator, peer_id)

    async def _multiplex(self, multiplex: _Method, connection: Any, peer_id: ID) -> Any:
        with self._logging_failure(peer_id, _address_of(connection), Refusal.MULTIPLEXER):
            return await multiplex(connection, peer_id)

    async def _add(self, add: _Method, connection: Any, direction: str = "unknown") -> Any:
        """Register a connection. Another may have taken the last place during its handshake."""
        address = _address_of(connection)
        try:
            return await add(connection, direction)
        except BaseException:  # Closing an inbound socket cancels its task, which can replace libp2p's exception.
            if self._is_full():
                self._refusals.refused(connection.peer_id, address, Refusal.FULL)
            raise

    async def _trim(self, close: _Method, connection: Any) -> None:
        self._refusals.dropped(connection.muxed_conn.peer_id, Refusal.SURPLUS_CONNECTION)
        await close(connection)

    @contextmanager
    def _logging_failure(self, peer: ID | None, address: str, reason: Refusal) -> Iterator[None]:
        """Log if the block fails or times out, but not if the node stops. libp2p's exceptions quote the peer, so they are left out."""
        deadline = trio.current_effective_deadline()
        began = trio.current_time()
        try:
            yield
        except Exception:
            self._refusals.refused(peer, address, reason)
            raise
        except trio.Cancelled:
            if began <= deadline <= trio.current_time():
                self._refusals.refused(peer, address, reason, "timeout")
            raise


def _address_of(connection: Any) -> str:
    endpoint = connection.get_remote_address()
    return str(endpoint[0]) if endpoint else ""
