"""The request and greeting protocols. Each request uses its own stream, which is always closed or reset afterwards.

A stream carries one request frame and then one response frame. An empty request is a liveness ping, and gets an empty response without
involving the node.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import Final

import trio
from libp2p.abc import IHost, INetConn, INetStream
from libp2p.custom_types import TProtocol
from libp2p.io.exceptions import IOException
from libp2p.network.exceptions import SwarmException
from libp2p.peer.id import ID

from p2p.adapter.closing import end_stream
from p2p.adapter.flow.deadlines import Deadlines
from p2p.adapter.flow.quotas import HeldResponses, Slots
from p2p.adapter.flow.stream import muxed
from p2p.adapter.frames import FrameReader, MalformedFrameError, StreamEndedError, frame_of, negotiation_of
from p2p.adapter.guard import Guard
from p2p.adapter.identity import peer_id_from
from p2p.limits import MessageLimit
from p2p.messages import Request, request_type
from p2p.network import REQUEST_BYTES_MAX, REQUESTS_PER_PEER_MAX, RESPONSE_BYTES_MAX, Observe, RequestFailed, RequestFailure, RequestHandler
from p2p.transfers import BULK_BYTES_MIN, may_be_bulk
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
        deadlines: Deadlines,
        protocol: TProtocol = SYNC_PROTOCOL,
    ) -> None:
        self._protocol = protocol
        self._negotiation = negotiation_of(protocol)
        self._host = host
        self._guard = guard
        self._limit_of = limit_of
        self._handler = handler
        self._observe = observe
        self._on_activity = on_activity
        self._response_timeout_seconds = response_timeout_seconds
        self._deadlines = deadlines
        self._held = HeldResponses(observe)
        self._outgoing: defaultdict[ID, Slots] = defaultdict(Slots)
        self._serving: dict[ID, int] = {}
        host.set_stream_handler(protocol, self.serve)

    def forget(self, peer: ID) -> None:
        """Drop the counter of our in-flight requests to a peer that has disconnected."""
        self._outgoing.pop(peer, None)

    async def send(self, peer: ID, payload: bytes, timeout_seconds: float, connection: INetConn | None = None) -> bytes:
        """Send a request and return the response. Waiting in the queue and the exchange may each take `timeout_seconds`.

        Progress extends both, if the request may be bulk. The request uses `connection`, or else any connection to the peer.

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
        kind = self._type_of(payload)
        await trio.lowlevel.checkpoint_if_cancelled()
        with self._deadlines.move_on_after(peer, timeout_seconds, follows_progress=may_be_bulk(kind)) as timeout:
            async with self._outgoing[peer].hold(kind):
                if payload:  # a ping keeps its deadline, so that a frozen peer is noticed in time
                    # With one deadline for both, every request of a long queue would start too late to finish.
                    timeout.restart()
                response = await self._exchange(peer, payload, connection)
            self._guard.charge_response(peer, limit, len(response))
            return response
        raise RequestFailed(RequestFailure.TIMEOUT, f"the peer request did not complete within {timeout_seconds} s")

    def _type_of(self, payload: bytes) -> type[Request] | None:
        return request_type(payload) if self._protocol == SYNC_PROTOCOL else None

    def _reader_of(self, peer: ID, stream: INetStream, frame_bytes_max: int) -> FrameReader:
        """Return a reader for a request's stream, and count the stream's traffic as progress from now on."""
        muxed(stream).on_progress = partial(self._deadlines.on_progress, peer)
        return FrameReader(stream, frame_bytes_max, muxed(stream).meter)

    async def _exchange(self, peer: ID, payload: bytes, connection: INetConn | None) -> bytes:
        stream = None
        finished = False
        # Sending the request with the negotiation saves a round trip. But a peer that lacks the protocol would then reset the stream.
        is_expected = self._protocol == SYNC_PROTOCOL
        try:
            stream = await self._open(peer, connection)
            frames = self._reader_of(peer, stream, RESPONSE_BYTES_MAX)
            opening = b"".join(map(frame_of, self._negotiation))
            if is_expected and len(payload) >= BULK_BYTES_MIN:
                await stream.write(opening)  # The peer's timeout for the negotiation is fixed, so it must not wait as bulk.
                opening = b""
            await stream.write(opening + frame_of(payload) if is_expected else opening)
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
            result = await self._serve(peer, stream)
        finally:
            self._serving[peer] -= 1
            if not self._serving[peer]:
                del self._serving[peer]
            await end_stream(stream, gracefully=result == "ok")
        self._observe("p2p_requests", {"side": "answered", "result": result}, 1)

    async def _serve(self, peer: ID, stream: INetStream) -> str:
        try:
            request = None
            with self._deadlines.move_on_after(peer, self._response_timeout_seconds, follows_progress=self._protocol == SYNC_PROTOCOL):
                request = await self._reader_of(peer, stream, REQUEST_BYTES_MAX).read_frame()
            return "timeout" if request is None else await self._respond(peer, stream, request)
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

    async def _respond(self, peer: ID, stream: INetStream, request: bytes) -> str:
        """Check a request, run the handler and write the response. Return the result's label."""
        limit = self._limit_of(request)
        if len(request) > limit.bytes_max + 1:
            # The request type takes one extra byte.
            self._guard.blame(peer, EncodingReason.TOO_LARGE)
            return "too_large"
        if not self._guard.allows(peer, limit, len(request)):
            return "over_rate"
        self._on_activity(peer)
        with trio.move_on_after(self._response_timeout_seconds) as handling:
            response = await self._handler(peer_id_from(peer), request) if request else b""
        if handling.cancelled_caught:
            return "timeout"
        if len(response) > RESPONSE_BYTES_MAX:
            self._observe("p2p_limit_hits", {"limit": "response_bytes"}, 1)
            return "too_large"
        self._guard.charge(peer, limit, len(response))
        response = frame_of(response)  # Only one copy stays in memory during the write.
        with (
            self._held.hold(peer, len(response), is_stranger=self._guard.is_stranger(peer)) as is_held,
            self._deadlines.move_on_after(peer, self._response_timeout_seconds, follows_progress=is_held) as writing,
        ):
            await stream.write(response)
        return "timeout" if writing.scope.cancelled_caught else "ok"
