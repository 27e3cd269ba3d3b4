"""The stream multiplexer: Yamux with bounded writes and buffers, and safe cancellation (docs/decisions/0007-libp2p-hardening.md)."""

from __future__ import annotations

import struct
from typing import Final

import trio
from libp2p.abc import IMuxedConn, ISecureConn
from libp2p.custom_types import TProtocol
from libp2p.io.exceptions import IOException
from libp2p.peer.id import ID
from libp2p.stream_muxer.exceptions import MuxedStreamError
from libp2p.stream_muxer.muxer_multistream import MuxerMultistream
from libp2p.stream_muxer.yamux.yamux import FLAG_SYN, PROTOCOL_ID, TYPE_WINDOW_UPDATE, YAMUX_HEADER_FORMAT, Yamux, YamuxStream

FRAME_WRITE_TIMEOUT_SECONDS: Final = 10.0
"""Timeout for writing one frame. A peer that reads nothing for this long is disconnected."""
CONNECTION_BUFFER_BYTES_MAX: Final = 64 * 1024 * 1024
"""Limit of unread bytes per connection. A peer that sends more is ignoring flow control, and is disconnected."""
RECOUNT_INTERVAL_BYTES: Final = 1024 * 1024
"""Number of received bytes between two counts of the unread bytes. A count visits every stream, and a peer can open thousands."""


class BoundedYamuxSelector(MuxerMultistream):  # type: ignore[misc,unused-ignore]
    """Negotiates Yamux and creates a `BoundedYamux`. libp2p's selector ignores the class that is registered for Yamux."""

    def __init__(self, timeout_seconds: int) -> None:
        super().__init__({TProtocol(PROTOCOL_ID): BoundedYamux}, timeout_seconds)

    async def new_conn(self, conn: ISecureConn, peer_id: ID) -> IMuxedConn:
        await self.select_transport(conn)
        return BoundedYamux(conn, peer_id)


class BoundedYamux(Yamux):  # type: ignore[misc,unused-ignore]
    """Yamux that disconnects a peer that exceeds its flow-control window, instead of buffering without limit."""

    _uncounted_bytes = 0

    async def open_stream(self) -> YamuxStream:
        """Open and return a stream. Unlike libp2p's version, release the stream's slot if the caller is cancelled."""
        await self.stream_backlog_semaphore.acquire()
        stream = YamuxStream(self.next_stream_id, self, True)
        stream._owns_backlog_slot = True
        self.next_stream_id += 2
        try:
            async with self.streams_lock:
                if self.event_shutting_down.is_set():
                    raise MuxedStreamError("the connection is closing")
                self.streams[stream.stream_id] = stream
                self.stream_buffers[stream.stream_id] = bytearray()
                self.stream_events[stream.stream_id] = trio.Event()
            await self._write_frame(struct.pack(YAMUX_HEADER_FORMAT, 0, TYPE_WINDOW_UPDATE, FLAG_SYN, stream.stream_id, 0))
        except BaseException:
            abandon_stream(stream)
            raise
        return stream

    async def _write_frame(self, data: bytes) -> None:
        """Write a whole frame, shielded from cancellation, because a partly written frame would corrupt the encrypted connection."""
        async with self._write_lock:
            with trio.CancelScope(shield=True, deadline=trio.current_time() + FRAME_WRITE_TIMEOUT_SECONDS) as scope:
                await self.secured_conn.write(data)
            if scope.cancelled_caught:
                await self.secured_conn.close()
                raise IOException(f"a frame could not be written within {FRAME_WRITE_TIMEOUT_SECONDS:g} s")
        await trio.lowlevel.checkpoint()

    async def _read_data_body(self, length: int) -> bytes:
        self._uncounted_bytes += length
        if self._uncounted_bytes >= RECOUNT_INTERVAL_BYTES:
            self._uncounted_bytes = 0
            if length + sum(map(len, self.stream_buffers.values())) > CONNECTION_BUFFER_BYTES_MAX:
                # This is the only exception on which yamux's frame loop closes the connection.
                raise trio.TooSlowError
        body: bytes = await super()._read_data_body(length)
        return body


async def forget_stream(stream: YamuxStream) -> None:
    """Drop a stream that nobody will read again. Yamux would keep it, and buffer its data, until the peer closes its side too."""
    async with stream.conn.streams_lock:
        abandon_stream(stream)
        stream.conn.stream_buffers.get(stream.stream_id, bytearray()).clear()
        stream.conn._finalize_stream_locked(stream, fully_closed=True)


def abandon_stream(stream: YamuxStream) -> None:
    """Mark a stream as closed and release its slot, without notifying the peer. Yamux's periodic sweep then drops its buffer."""
    stream.closed = True
    stream.send_closed = True
    stream.recv_closed = True
    stream._closed_at = trio.current_time()
    # With `fully_closed=False`, the call changes nothing that the connection's lock protects.
    stream.conn._finalize_stream_locked(stream, fully_closed=False)
