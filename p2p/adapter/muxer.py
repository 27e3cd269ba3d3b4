"""The stream multiplexer: Yamux with bounded writes and buffers, and safe cancellation (docs/decisions/0007-libp2p-hardening.md).

It handles frames itself, on a `Channel`, so that a small frame costs one turn of the event loop. libp2p still closes streams and
connections. A frame's changes to the streams have no checkpoint between them, so they need none of libp2p's locks.
"""

from __future__ import annotations

import logging
import struct
from typing import Any, Final
from weakref import WeakValueDictionary

import trio
from libp2p.abc import IMuxedConn, ISecureConn
from libp2p.custom_types import TProtocol
from libp2p.io.exceptions import IOException
from libp2p.peer.id import ID
from libp2p.stream_muxer.exceptions import MuxedStreamError
from libp2p.stream_muxer.muxer_multistream import MuxerMultistream
from libp2p.stream_muxer.yamux import yamux
from libp2p.stream_muxer.yamux.yamux import PROTOCOL_ID, Yamux, YamuxStream

from p2p.adapter.channel import Channel
from p2p.adapter.locks import QuickLock
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

FRAME_READ_TIMEOUT_SECONDS: Final = 60.0
"""Timeout for a frame's data, counted from its header. A peer that takes longer is disconnected."""
FRAME_WRITE_TIMEOUT_SECONDS: Final = 10.0
"""Timeout for writing one frame. A peer that reads nothing for this long is disconnected."""
CONNECTION_BUFFER_BYTES_MAX: Final = 64 * 1024 * 1024
"""Limit of unread bytes per connection. A peer that sends more is ignoring flow control, and is disconnected."""
RECOUNT_INTERVAL_BYTES: Final = 1024 * 1024
"""Number of received bytes between two counts of the unread bytes. A count visits every stream, and a peer can open thousands."""
SMALL_WRITE_BYTES_MAX: Final = 16 * 1024
"""Size up to which a write does not yield to other tasks, unless it has to wait."""
_HEADER: Final = struct.Struct(yamux.YAMUX_HEADER_FORMAT)


class BoundedYamuxSelector(MuxerMultistream):  # type: ignore[misc,unused-ignore]
    """Negotiates Yamux and creates a `BoundedYamux`. libp2p's selector ignores the class that is registered for Yamux."""

    def __init__(self, timeout_seconds: int) -> None:
        super().__init__({TProtocol(PROTOCOL_ID): BoundedYamux}, timeout_seconds)

    async def new_conn(self, conn: ISecureConn, peer_id: ID) -> IMuxedConn:
        await self.select_transport(conn)
        return BoundedYamux(conn, peer_id)


class _Stream(YamuxStream):  # type: ignore[misc,unused-ignore]
    """A stream with cheap reads and small writes while it is open. It leaves all other cases to libp2p."""

    def __init__(self, stream_id: int, conn: Yamux, is_initiator: bool) -> None:
        super().__init__(stream_id, conn, is_initiator)
        self.window_lock: Any = QuickLock()
        self.close_lock: Any = QuickLock()

    async def read(self, n: int | None = -1) -> bytes:
        """Return up to `n` bytes. This always yields, so that a peer's data cannot keep other tasks from running."""
        buffer = self.conn.stream_buffers.get(self.stream_id)
        if buffer or self.closed or self.recv_closed:
            await trio.lowlevel.checkpoint()
        while buffer is not None and n is not None and n > 0:
            is_open = not (self.closed or self.recv_closed)
            # The connection may have ended right after the data that this call waited for. libp2p has then dropped the buffer.
            is_last = self.conn.event_shutting_down.is_set()
            if buffer and (is_open or is_last):
                taken = bytes(buffer[:n])
                del buffer[:n]
                if not is_last:
                    await self._auto_tune_and_send_window_update()
                return taken
            if not is_open:
                break
            self.conn.stream_events[self.stream_id] = trio.Event()
            await self.conn.stream_events[self.stream_id].wait()
        return await super().read(n)

    async def write(self, data: bytes) -> None:
        if self.closed or self.send_closed or not 0 < len(data) <= min(self.send_window, SMALL_WRITE_BYTES_MAX):
            await super().write(data)
        else:
            self.send_window -= len(data)
            await self.conn._write_frame(_HEADER.pack(0, yamux.TYPE_DATA, 0, self.stream_id, len(data)) + data)


class BoundedYamux(Yamux):  # type: ignore[misc,unused-ignore]
    """Yamux that disconnects a peer that exceeds its flow-control window, instead of buffering without limit."""

    def __init__(self, secured_conn: ISecureConn, peer_id: ID) -> None:
        super().__init__(secured_conn, peer_id)
        self.streams_lock: Any = QuickLock()
        self._write_lock: Any = QuickLock()
        self._channel = Channel(secured_conn)
        self._in_use: WeakValueDictionary[int, YamuxStream] = WeakValueDictionary()
        """Streams that something still refers to, even closed ones. libp2p finds buffers and events by id, so no two may share one."""
        self._uncounted_bytes = 0

    async def open_stream(self) -> YamuxStream:
        """Open and return a stream. Unlike libp2p's version, release the stream's slot if the caller is cancelled."""
        await self.stream_backlog_semaphore.acquire()
        stream = _Stream(self.next_stream_id, self, True)
        stream._owns_backlog_slot = True
        self.next_stream_id += 2
        try:
            async with self.streams_lock:
                if self.event_shutting_down.is_set():
                    raise MuxedStreamError("the connection is closing")
                self._register(stream)
            await self._write_flag(yamux.FLAG_SYN, stream.stream_id)
        except BaseException:
            abandon_stream(stream)
            raise
        return stream

    def _register(self, stream: YamuxStream) -> None:
        self._in_use[stream.stream_id] = stream
        self.streams[stream.stream_id] = stream
        self.stream_buffers[stream.stream_id] = bytearray()
        self.stream_events[stream.stream_id] = trio.Event()

    async def _write_flag(self, flag: int, stream_id: int) -> None:
        await self._write_frame(_HEADER.pack(0, yamux.TYPE_WINDOW_UPDATE, flag, stream_id, 0))

    async def _write_frame(self, data: bytes) -> None:
        """Write a whole frame, shielded from cancellation, because a partly written frame would corrupt the encrypted connection."""
        await trio.lowlevel.checkpoint_if_cancelled()
        async with self._write_lock:
            if rest := self._channel.start_write(data):
                with trio.CancelScope(shield=True, deadline=trio.current_time() + FRAME_WRITE_TIMEOUT_SECONDS) as scope:
                    await self._channel.finish_write(rest)
                if scope.cancelled_caught:
                    await self.secured_conn.close()
                    raise IOException(f"a frame could not be written within {FRAME_WRITE_TIMEOUT_SECONDS:g} s")

    async def handle_incoming(self) -> None:
        """Handle the peer's frames until the connection ends or the peer violates a limit. Then close all streams."""
        try:
            while not self.event_shutting_down.is_set():
                _, kind, flags, stream_id, length = _HEADER.unpack(await self._channel.read(_HEADER.size))
                if kind == yamux.TYPE_DATA:
                    await self._on_stream_frame(stream_id, flags, await self._read_data(length), 0)
                elif kind == yamux.TYPE_WINDOW_UPDATE:
                    await self._on_stream_frame(stream_id, flags, b"", length)
                elif kind == yamux.TYPE_PING and flags & yamux.FLAG_SYN:
                    await self._write_frame(_HEADER.pack(0, yamux.TYPE_PING, yamux.FLAG_ACK, 0, length))
                elif kind == yamux.TYPE_PING:
                    self._ping_event.set()
                elif kind == yamux.TYPE_GO_AWAY:
                    break
        except Exception as error:
            # A failure on one connection must not stop the node.
            log.debug(LogEvent("stream_ended", peer=self.peer_id, error=repr(error)))
        await self._cleanup_on_error()

    async def _read_data(self, length: int) -> bytearray:
        if length > yamux.MAX_WINDOW_SIZE:
            raise IOException(f"the frame announces {length} bytes, but the limit is {yamux.MAX_WINDOW_SIZE}")
        self._uncounted_bytes += length
        if self._uncounted_bytes >= RECOUNT_INTERVAL_BYTES:
            self._uncounted_bytes = 0
            if length + sum(map(len, self.stream_buffers.values())) > CONNECTION_BUFFER_BYTES_MAX:
                raise IOException(f"the peer has sent over {CONNECTION_BUFFER_BYTES_MAX} unread bytes")
        if length <= self._channel.buffered_bytes:
            return await self._channel.read(length)
        with trio.fail_after(FRAME_READ_TIMEOUT_SECONDS):
            return await self._channel.read(length)

    async def _on_stream_frame(self, stream_id: int, flags: int, data: bytes | bytearray, credit_bytes: int) -> None:
        stream = self.streams.get(stream_id)
        if not flags & yamux.FLAG_SYN:
            if stream is not None:
                self._update(stream, flags, data, credit_bytes)
        elif stream_id in self._in_use or stream_id % 2 == self.next_stream_id % 2:  # One side has the odd ids, the other the even ones.
            await self._write_flag(yamux.FLAG_RST, stream_id)
        else:
            stream = _Stream(stream_id, self, False)
            self._register(stream)
            self._update(stream, flags, data, credit_bytes)
            if not stream.closed:
                await self._write_flag(yamux.FLAG_ACK, stream_id)
            await self.new_stream_send_channel.send(stream)

    def _update(self, stream: YamuxStream, flags: int, data: bytes | bytearray, credit_bytes: int) -> None:
        """Apply a frame to its stream, and wake the stream's reader if there is news for it."""
        stream.send_window += credit_bytes
        stream.recv_window = max(0, stream.recv_window - len(data))
        self.stream_buffers[stream.stream_id] += data
        if flags & yamux.FLAG_FIN:
            stream.recv_closed = True
            stream.closed = stream.closed or stream.send_closed
        if flags & yamux.FLAG_RST:
            stream.closed = True
            stream.reset_received = True
        if data or stream.recv_closed or stream.closed:
            self.stream_events[stream.stream_id].set()
        if stream.closed:
            self._finalize_stream_locked(stream, fully_closed=True)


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
