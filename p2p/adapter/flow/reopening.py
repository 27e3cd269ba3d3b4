"""Keeps a gossip stream open to each connected peer, at a bounded cost.

One task serves a peer for as long as it has a connection, however often streams and connections are replaced. The task opens at most one
stream per `STREAM_INTERVAL_SECONDS` on a connection. A new connection gets its stream immediately, because connections have a rate limit.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from typing import Any, Final

import trio
from libp2p.abc import INetStream, INetwork
from libp2p.io.exceptions import IOException
from libp2p.peer.id import ID
from libp2p.pubsub.gossipsub import PROTOCOL_ID_V12

from p2p.adapter.closing import end_stream
from p2p.adapter.flow.lanes import propose_protocol
from p2p.network import Observe
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

STREAM_INTERVAL_SECONDS: Final = 1.0
"""Shortest time between the openings of two gossip streams on one connection."""
NEGOTIATION_TIMEOUT_SECONDS: Final = 10.0
"""Time that a peer has to accept a new gossip stream."""
FAILURES_BEFORE_LOGGING: Final = 5
"""Number of streams in a row that a peer must reject, or end within the interval, before that is logged."""


class GossipStreams:
    """The tasks that open this node's gossip streams. `write` sends a peer's gossip on a stream, and returns when that has ended."""

    def __init__(
        self, swarm: INetwork, write: Callable[[ID, INetStream], Awaitable[None]], is_stranger: Callable[[ID], bool], observe: Observe
    ) -> None:
        self._swarm = swarm
        self._write = write
        self._is_stranger = is_stranger
        self._observe = observe
        self._served: set[ID] = set()

    async def keep_open(self, peer: ID) -> None:
        """Send gossip to a peer until its last connection has closed. Return immediately if another task does that already."""
        if peer in self._served:
            return
        self._served.add(peer)
        try:
            while (connection := self._newest_connection(peer)) is not None:
                async with trio.open_nursery() as nursery:
                    nursery.start_soon(_cancel_once_closed, connection, nursery.cancel_scope)
                    await self._use_connection(peer, connection)
                    nursery.cancel_scope.cancel()
        finally:
            self._served.remove(peer)

    def _newest_connection(self, peer: ID) -> Any:
        """Return the peer's newest open connection, or None. An older one may lead to an address that the peer has left."""
        return next((each for each in reversed(self._swarm.get_connections(peer)) if not each.is_closed), None)

    async def _use_connection(self, peer: ID, connection: Any) -> None:
        """Open one stream after another, until a stream ends and the peer has a newer connection."""
        failures = 0
        while self._newest_connection(peer) is connection:
            next_seconds = trio.current_time() + STREAM_INTERVAL_SECONDS
            is_accepted = await self._use_stream(peer, connection)
            has_lasted = is_accepted and trio.current_time() >= next_seconds
            failures = 0 if has_lasted else failures + 1
            if failures == FAILURES_BEFORE_LOGGING:
                level = logging.DEBUG if self._is_stranger(peer) else logging.WARNING
                log.log(level, LogEvent("gossip_stream_failing", peer=peer))
            await trio.sleep_until(next_seconds)

    async def _use_stream(self, peer: ID, connection: Any) -> bool:
        """Open a stream, and write to it until it ends. Return whether the peer accepted it."""
        stream = None
        is_accepted = False
        try:
            with trio.fail_after(NEGOTIATION_TIMEOUT_SECONDS):
                stream = await connection.new_stream()
                is_accepted = await propose_protocol(stream, PROTOCOL_ID_V12)
            if not is_accepted:
                raise IOException("the peer does not accept gossip")
            await self._write(peer, stream)
        except Exception as error:
            # A connection that is closing raises many kinds. None may stop the node, or the peer's gossip.
            log.debug(LogEvent("stream_failed", peer=peer, error=repr(error)))
            self._observe("p2p_streams_failed", {}, 1)
        finally:
            if stream is not None:
                await end_stream(stream, gracefully=False)
        return is_accepted


async def _cancel_once_closed(connection: Any, scope: trio.CancelScope) -> None:
    await connection.event_closed.wait()
    scope.cancel()
