"""The request and greeting protocols. Each request uses its own stream, which is always closed or reset afterwards.

A stream carries one request frame and then one response frame. An empty request is a liveness ping, and gets an empty response without
involving the node.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from typing import Final

import trio
from libp2p.abc import IHost, INetConn, INetStream
from libp2p.custom_types import TProtocol
from libp2p.io.exceptions import IOException
from libp2p.network.exceptions import SwarmException
from libp2p.peer.id import ID

from p2p.adapter.closing import end_stream
from p2p.adapter.frames import FrameReader, MalformedFrameError, StreamEndedError, frame_of
from p2p.adapter.guard import Guard
from p2p.adapter.identity import peer_id_from
from p2p.limits import MessageLimit
from p2p.network import REQUEST_BYTES_MAX, REQUESTS_PER_PEER_MAX, RESPONSE_BYTES_MAX, Observe, RequestFailed, RequestFailure, RequestHandler
from primitives.errors import EncodingReason, PeerReason, Rejection
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

SYNC_PROTOCOL: Final = TProtocol("/shardnet/sync/1")
GREETING_PROTOCOL: Final = TProtocol("/shardnet/greeting/1")
_OPEN_TIMEOUT_SECONDS: Final = 5.0


class Requests:
    """Sends requests to peers and serves theirs."""

    def __init__(
        self,
        host: IHost,
        handler: RequestHandler,
        guard: Guard,
        limit_of: Callable[[bytes], MessageLimit],
        observe: Observe,
        on_activity: Callable[[ID], None],
        response_timeout_seconds: float,
        protocol: TProtocol = SYNC_PROTOCOL,
    ) -> None:
        self._protocol = protocol
        self._negotiation = (b"/multistream/1.0.0\n", protocol.encode() + b"\n")
        """The frames that select the protocol, which the peer echoes."""
        self._host = host
        self._guard = guard
        self._limit_of = limit_of
        self._handler = handler
        self._observe = observe
        self._on_activity = on_activity
        self._response_timeout_seconds = response_timeout_seconds
        self._outgoing: dict[ID, trio.CapacityLimiter] = {}
        self._serving: dict[ID, int] = {}
        host.set_stream_handler(protocol, self.serve)

    def forget(self, peer: ID) -> None:
        """Drop the counter of our in-flight requests to a peer that has disconnected."""
        self._outgoing.pop(peer, None)

    async def send(self, peer: ID, payload: bytes, timeout_seconds: float, connection: INetConn | None = None) -> bytes:
        """Send a request and return the response. Waiting in the queue and the exchange may each take `timeout_seconds`.

        The request uses `connection`, or else any connection to the peer.

        Raises:
            RequestFailed: see `RequestFailure`.
        """
        try:
            response = await self._send(peer, payload, timeout_seconds, connection)
        except RequestFailed as error:
            self._observe("p2p_requests", {"side": "asked", "result": error.reason.value}, 1)
            raise
        self._observe("p2p_requests", {"side": "asked", "result": "ok"}, 1)
        return response

    async def send_on_each(self, peer: ID, payload: bytes, timeout_seconds: float) -> list[bytes | RequestFailure]:
        """Send a request on all connections to a peer at once. Return each one's response, or the reason why it gave none."""
        results: list[bytes | RequestFailure] = []

        async def send_on(connection: INetConn) -> None:
            try:
                results.append(await self.send(peer, payload, timeout_seconds, connection))
            except RequestFailed as error:
                results.append(error.reason)

        async with trio.open_nursery() as nursery:
            for connection in list(self._host.get_network().get_connections(peer)):
                nursery.start_soon(send_on, connection)
        return results or [RequestFailure.NOT_CONNECTED]

    async def _send(self, peer: ID, payload: bytes, timeout_seconds: float, connection: INetConn | None) -> bytes:
        if len(payload) > REQUEST_BYTES_MAX:
            raise RequestFailed(RequestFailure.TOO_LARGE, f"the request is too large: {len(payload)} bytes, limit {REQUEST_BYTES_MAX}")
        limit = self._limit_of(payload)
        if not self._guard.may_request(peer, limit, len(payload)):
            raise RequestFailed(RequestFailure.OVER_RATE, f"the {limit.name} request was not sent: it would exceed the peer's rate limit")
        slots = self._outgoing.setdefault(peer, trio.CapacityLimiter(REQUESTS_PER_PEER_MAX))
        with trio.move_on_after(timeout_seconds) as timeout:
            async with slots:
                if payload:  # a ping keeps its deadline, so that a frozen peer is noticed in time
                    # With one deadline for both, every request of a long queue would start too late to finish.
                    timeout.deadline = trio.current_time() + timeout_seconds
                response = await self._exchange(peer, payload, connection)
            self._guard.charge_response(peer, limit, len(response))
            return response
        raise RequestFailed(RequestFailure.TIMEOUT, f"the peer request did not complete within {timeout_seconds} s")

    async def _exchange(self, peer: ID, payload: bytes, connection: INetConn | None) -> bytes:
        stream = None
        finished = False
        # Sending the request with the negotiation saves a round trip. But a peer that lacks the protocol would then reset the stream.
        is_expected = self._protocol == SYNC_PROTOCOL
        try:
            stream = await self._open(peer, connection)
            await stream.write(b"".join(map(frame_of, (*self._negotiation, payload) if is_expected else self._negotiation)))
            frames = FrameReader(stream, RESPONSE_BYTES_MAX)
            for expected in self._negotiation:
                if await frames.read_frame() != expected:
                    failure = RequestFailure.REFUSED if is_expected else RequestFailure.UNSUPPORTED
                    raise RequestFailed(failure, f"the peer does not speak {self._protocol}")
            if not is_expected:
                await stream.write(frame_of(payload))
            response = await frames.read_frame()
            finished = True
        except MalformedFrameError as error:
            raise RequestFailed(RequestFailure.TOO_LARGE, str(error)) from error
        except (StreamEndedError, SwarmException, IOException, ValueError) as error:
            raise RequestFailed(RequestFailure.REFUSED, repr(error)) from error
        finally:
            if stream is not None:
                await end_stream(stream, gracefully=finished)
        self._on_activity(peer)
        return response

    async def _open(self, peer: ID, connection: INetConn | None) -> INetStream:
        """Open a stream to a peer, shielded from cancellation. A cancelled open could leave the stream open at the peer."""
        with trio.CancelScope(deadline=trio.current_time() + _OPEN_TIMEOUT_SECONDS, shield=True):
            if connection is None:
                return await self._host.get_network().new_stream(peer)
            try:
                return await connection.new_stream()
            except Exception as error:
                # A connection that is closing raises many kinds. The swarm wraps them all in the same way.
                raise SwarmException(repr(error)) from error
        raise RequestFailed(RequestFailure.TIMEOUT, f"opening a stream to the peer took over {_OPEN_TIMEOUT_SECONDS} s")

    async def serve(self, stream: INetStream) -> None:
        """Serve one request from a peer. Always close the stream, and let no exception escape, because it would stop the node."""
        peer = stream.muxed_conn.peer_id
        busy = self._serving.get(peer, 0)
        if busy >= REQUESTS_PER_PEER_MAX:
            self._observe("p2p_limit_hits", {"limit": "requests_per_peer"}, 1)
            await end_stream(stream, gracefully=False)
            return
        self._serving[peer] = busy + 1
        result = "timeout"
        try:
            with trio.move_on_after(self._response_timeout_seconds):
                result = await self._serve(peer, stream)
        finally:
            self._serving[peer] -= 1
            if not self._serving[peer]:
                del self._serving[peer]
            await end_stream(stream, gracefully=result == "ok")
        self._observe("p2p_requests", {"side": "answered", "result": result}, 1)

    async def _serve(self, peer: ID, stream: INetStream) -> str:
        try:
            request = await FrameReader(stream, REQUEST_BYTES_MAX).read_frame()
            limit = self._limit_of(request)
            if len(request) > limit.bytes_max + 1:
                # The request type takes one extra byte.
                self._guard.blame(peer, EncodingReason.TOO_LARGE)
                return "too_large"
            if not self._guard.allows(peer, limit, len(request)):
                return "over_rate"
            self._on_activity(peer)
            response = await self._handler(peer_id_from(peer), request) if request else b""
            if len(response) > RESPONSE_BYTES_MAX:
                self._observe("p2p_limit_hits", {"limit": "response_bytes"}, 1)
                return "too_large"
            self._guard.charge(peer, limit, len(response))
            await stream.write(frame_of(response))
        except Rejection as error:
            self._guard.blame(peer, error.reason)
            return error.reason.code
        except MalformedFrameError:
            self._guard.blame(peer, PeerReason.MALFORMED_FRAME)
            return "malformed"
        except (StreamEndedError, IOException):
            return "aborted"
        except Exception:
            # A bug in our handler must not let a peer stop the node.
            log.exception(LogEvent("request_handler_failed", peer=peer))
            return "failed"
        return "ok"
