"""Length-prefixed frames over streams, and the bounded queue of frames to write to a peer."""

from __future__ import annotations

from collections import OrderedDict, deque
from itertools import count
from typing import Final, Protocol

import trio
from libp2p.utils.varint import encode_uvarint

from p2p.adapter.flow.meter import ArrivalMeter
from p2p.network import OUTBOUND_BYTES_MAX, OUTBOUND_FRAMES_MAX
from p2p.transfers import BULK_BYTES_MIN

READ_CHUNK_BYTES: Final = 64 * 1024
COALESCED_BYTES_MAX: Final = 256 * 1024
"""Queued frames are combined into one write until it reaches this size."""
RELAY_DELAY_SECONDS: Final = 0.02
"""Longest time that control frames and relayed messages are held back, so that several share one write and cost less CPU time."""
CONTROL_FRAMES_MAX: Final = 1024
"""Maximum number of gossip control frames queued for a peer. They have their own queue, so a flood of messages cannot crowd them out."""
_LENGTH_BYTES_MAX: Final = 5


class ByteStream(Protocol):
    """The methods of a libp2p stream that are needed to read and write frames."""

    async def read(self, n: int | None = None) -> bytes:
        """Return at most `n` bytes, or empty bytes at the end of the stream."""

    async def write(self, data: bytes) -> None:
        """Write all of `data`."""


class MalformedFrameError(Exception):
    """Raised when a peer sends an invalid or oversized frame. It is always caught inside `p2p.adapter`."""


class StreamEndedError(Exception):
    """Raised when the peer has closed the stream. It is always caught inside `p2p.adapter`."""


class FrameReader:
    """Reads frames from one stream through a buffer, so that many small frames cost one read."""

    def __init__(self, stream: ByteStream, frame_bytes_max: int, meter: ArrivalMeter | None = None) -> None:
        self._meter = meter
        self._stream = stream
        self._frame_bytes_max = frame_bytes_max
        self._buffer = bytearray()

    @property
    def has_more(self) -> bool:
        """True if data is buffered, so that `read_frame` may return without yielding."""
        return bool(self._buffer)

    async def read_frame(self) -> bytes:
        """Return the content of the next frame.

        Raises:
            MalformedFrameError: the length is not a varint or exceeds the limit.
            StreamEndedError: the peer closed the stream.
        """
        while True:
            header = self._parse_length()
            if header is not None:
                start, length = header
                if len(self._buffer) >= start + length:
                    content = bytes(self._buffer[start : start + length])
                    del self._buffer[: start + length]
                    return content
            chunk = await self._read_chunk(is_bulk=header is not None and header[1] >= BULK_BYTES_MIN)
            if not chunk:
                raise StreamEndedError
            self._buffer += chunk

    async def _read_chunk(self, *, is_bulk: bool) -> bytes:
        if self._meter is None or not is_bulk:
            return await self._stream.read(READ_CHUNK_BYTES)
        self._meter.incomplete_messages += 1
        try:
            return await self._stream.read(READ_CHUNK_BYTES)
        finally:
            self._meter.incomplete_messages -= 1

    def _parse_length(self) -> tuple[int, int] | None:
        """Return the offset and length of the next frame's content, or None while the length prefix is incomplete."""
        length = 0
        for index, byte in enumerate(self._buffer[:_LENGTH_BYTES_MAX]):
            length |= (byte & 0x7F) << (7 * index)
            if byte < 0x80:
                if length > self._frame_bytes_max:
                    raise MalformedFrameError(f"the frame announces {length} bytes, but the limit is {self._frame_bytes_max}")
                return index + 1, length
        if len(self._buffer) >= _LENGTH_BYTES_MAX:
            raise MalformedFrameError("the frame's length is not a valid varint")
        return None


def frame_of(content: bytes) -> bytes:
    """Return `content` prefixed with its length as a varint."""
    return encode_uvarint(len(content)) + content


EMPTY_FRAME: Final = frame_of(b"")


class OutboundQueue:
    """Queue of frames to write to one peer. Only one task drains the queue, because concurrent writes would corrupt the stream."""

    def __init__(self) -> None:
        self._messages: OrderedDict[bytes | int, bytes] = OrderedDict()
        """Queued message frames. A relayed message is keyed by its id, so that `forget` can find it. Others get a sequence number."""
        self._numbers = count()
        self._control: deque[bytes] = deque()
        self._message_bytes = 0
        self._wake = trio.Event()
        self._hurry = trio.Event()
        self._closed = False
        self._is_quiet = False

    def push(self, frame: bytes, *, control: bool = False, relayed_id: bytes | None = None) -> bool:
        """Queue a frame for sending. Return False if it was dropped because the queue is full or closed.

        Pass `relayed_id`, the message's id, when relaying gossip. Relayed and `control` frames may wait up to `RELAY_DELAY_SECONDS`.
        """
        if self._closed:
            return False
        if control:
            if len(self._control) >= CONTROL_FRAMES_MAX:
                return False
            self._control.append(frame)
        else:
            if len(self._messages) >= OUTBOUND_FRAMES_MAX or self._message_bytes + len(frame) > OUTBOUND_BYTES_MAX:
                return False
            if relayed_id is not None:
                self.forget(relayed_id)
            self._messages[next(self._numbers) if relayed_id is None else relayed_id] = frame
            self._message_bytes += len(frame)
        self._wake.set()
        if not (control or relayed_id is not None):
            self._hurry.set()
        return True

    def forget(self, relayed_id: bytes) -> None:
        """Remove a relayed message from the queue, because the peer already has it."""
        self._message_bytes -= len(self._messages.pop(relayed_id, b""))

    def keep_alive(self) -> None:
        """Queue an empty frame if the connection was idle since the last call, so that the peer knows we are alive."""
        if self._is_quiet and not self:
            self.push(EMPTY_FRAME, control=True)
            self._hurry.set()  # On an idle connection, a delay would only cost another wake-up.
        self._is_quiet = True

    async def take(self) -> bytes | None:
        """Wait for frames and return a batch of them as one byte string, control frames first. Return None once the queue is closed."""
        while not (self._control or self._messages):
            if self._closed:
                return None
            self._wake = trio.Event()
            self._hurry = trio.Event()
            await self._wake.wait()
            if not self._hurry.is_set():
                with trio.move_on_after(RELAY_DELAY_SECONDS):
                    await self._hurry.wait()
        if self._closed:
            return None
        taken = bytearray()
        while self._control and len(taken) < COALESCED_BYTES_MAX:
            taken += self._control.popleft()
        while self._messages and len(taken) < COALESCED_BYTES_MAX:
            _, frame = self._messages.popitem(last=False)
            self._message_bytes -= len(frame)
            taken += frame
        self._is_quiet = taken == EMPTY_FRAME
        return bytes(taken)

    def close(self) -> None:
        """Discard the queued frames and make the writer task exit."""
        self._closed = True
        self._messages.clear()
        self._control.clear()
        self._message_bytes = 0
        self._wake.set()
        self._hurry.set()

    def __len__(self) -> int:
        return len(self._messages) + len(self._control)
