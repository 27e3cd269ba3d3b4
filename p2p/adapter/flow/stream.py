"""A yamux stream whose writes take turns, report their progress, and stop as soon as the peer resets the stream."""

from __future__ import annotations

import struct
from collections.abc import Callable
from typing import Any, Final

import trio
from libp2p.stream_muxer.exceptions import MuxedStreamError
from libp2p.stream_muxer.yamux import yamux
from libp2p.stream_muxer.yamux.yamux import Yamux, YamuxStream

from p2p.adapter.compat import RECEIVE_WINDOW_BYTES
from p2p.adapter.flow.meter import ArrivalMeter
from p2p.adapter.flow.writer import Writer
from p2p.adapter.locks import QuickLock
from p2p.transfers import BULK_BYTES_MIN, SLOW_TRANSFER_SECONDS

HEADER: Final = struct.Struct(yamux.YAMUX_HEADER_FORMAT)
CREDIT_TIMEOUT_SECONDS: Final = 20.0
"""A write fails if the peer leaves the stream's flow-control window closed for this long."""
CREDIT_INTERVAL_SECONDS: Final = 1.0
"""Interval of window updates while data arrives slowly. Behind a proxy's buffer, they are the sender's only sign of progress."""
CREDIT_PROGRESS_BYTES_MAX: Final = 16 * 1024
"""One window update confirms at most this many of the bytes sent. A larger one may only widen the window."""


class Stream(YamuxStream):  # type: ignore[misc,unused-ignore]
    """A stream for one reading and one writing task. libp2p closes it, and serves the reads after that."""

    def __init__(self, stream_id: int, conn: Yamux, writer: Writer, meter: ArrivalMeter, on_slow: Callable[[], None]) -> None:
        super().__init__(stream_id, conn, stream_id % 2 == conn.next_stream_id % 2)
        self.window_lock: Any = QuickLock()
        self.close_lock: Any = QuickLock()
        self.meter = meter
        self.on_progress: Callable[[int], None] = lambda size_bytes: None
        """Called with the number of bytes that were sent, received, or confirmed by a window update."""
        self._writer = writer
        self._on_slow = on_slow
        self._credit = trio.lowlevel.ParkingLot()
        self._credited_seconds = trio.current_time()
        self._unconfirmed_bytes = 0
        self._writing: trio.CancelScope | None = None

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
                    await self._grant_credit()
                return taken
            if not is_open:
                break
            self.conn.stream_events[self.stream_id] = trio.Event()
            await self.conn.stream_events[self.stream_id].wait()
        return await super().read(n)

    async def _grant_credit(self) -> None:
        if not self.meter.is_slow or trio.current_time() - self._credited_seconds < CREDIT_INTERVAL_SECONDS:
            await self._auto_tune_and_send_window_update()
            return
        self._credited_seconds = trio.current_time()
        increment = max(0, RECEIVE_WINDOW_BYTES - self.recv_window - len(self.conn.stream_buffers.get(self.stream_id, b"")))
        self.recv_window += increment
        await self.send_window_update(increment)

    def on_credit(self, size_bytes: int) -> None:
        """Apply the peer's window update."""
        self.send_window += size_bytes
        self._credit.unpark_all()
        confirmed_bytes = min(size_bytes, self._unconfirmed_bytes, CREDIT_PROGRESS_BYTES_MAX)
        self._unconfirmed_bytes -= confirmed_bytes
        self.on_progress(confirmed_bytes)

    def stop_writing(self) -> None:
        """Make a waiting write fail now, because the stream or its connection has ended."""
        if self._writing is not None:
            self._writing.cancel()

    async def write(self, data: bytes) -> None:
        """Send all of `data`. A small write rarely yields to other tasks.

        Raises:
            MuxedStreamError: the stream is closed, or the peer does not read it.
            IOException: the connection is lost.
        """
        await trio.lowlevel.checkpoint_if_cancelled()
        self._require_open()
        if len(data) <= self.send_window and self._writer.try_overtake(len(data)):
            self._send(data)
            return
        with trio.CancelScope() as self._writing:
            await self._write_in_turns(data)
            return
        raise MuxedStreamError("the stream ended during a write")

    async def _write_in_turns(self, data: bytes) -> None:
        is_bulk = len(data) >= BULK_BYTES_MIN
        waited_before = self._writer.waited_seconds
        rest = memoryview(data)
        while rest:
            if self.send_window <= 0:
                await self._wait_for_credit()
            size = await self._writer.wait_turn(min(len(rest), self.send_window), is_bulk=is_bulk)
            self._require_open()
            self._send(rest[:size])
            rest = rest[size:]
            if is_bulk and self._writer.waited_seconds - waited_before >= SLOW_TRANSFER_SECONDS:
                self._on_slow()

    async def _wait_for_credit(self) -> None:
        with trio.move_on_after(CREDIT_TIMEOUT_SECONDS):
            await self._credit.park()
        if self.send_window <= 0:
            raise MuxedStreamError(f"the peer has not read the stream for {CREDIT_TIMEOUT_SECONDS:g} s")

    def _require_open(self) -> None:
        if self.closed or self.send_closed:
            raise MuxedStreamError("the stream is closed for sending")

    def _send(self, data: bytes | memoryview) -> None:
        self.send_window -= len(data)
        self._unconfirmed_bytes += len(data)
        self._writer.send(HEADER.pack(0, yamux.TYPE_DATA, 0, self.stream_id, len(data)) + data)
        self.on_progress(len(data))


def muxed(stream: Any) -> Stream:
    """Return the yamux stream under one of libp2p's network streams."""
    inner: Stream = stream.muxed_stream
    return inner
