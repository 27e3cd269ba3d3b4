"""Length-prefixed frames over streams."""

from __future__ import annotations

from typing import Final, Protocol

from libp2p.utils.varint import encode_uvarint

from p2p.adapter.flow.meter import ArrivalMeter
from p2p.transfers import BULK_BYTES_MIN

READ_CHUNK_BYTES: Final = 64 * 1024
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


def negotiation_of(protocol: str) -> tuple[bytes, bytes]:
    """Return the contents of the frames that select a stream's protocol. A peer that speaks it echoes them."""
    return (b"/multistream/1.0.0\n", protocol.encode() + b"\n")
