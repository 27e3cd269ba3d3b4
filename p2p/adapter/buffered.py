"""Buffered reads for libp2p's TCP connections.

libp2p reads each length prefix and each message separately. Without a buffer, one gossip message would cost four system calls.
"""

from __future__ import annotations

from typing import Any, Final

import trio
from libp2p.io.exceptions import ConnectionClosedError
from libp2p.io.trio import TrioTCPStream

READ_BYTES: Final = 64 * 1024
"""Size of the read-ahead buffer of one connection."""


async def read_buffered(self: TrioTCPStream, n: int | None = None) -> bytes:
    """Return up to `n` bytes, or empty bytes at the end of the stream. This replaces `TrioTCPStream.read`.

    Raises:
        ConnectionClosedError: the peer has reset the connection.
    """
    stream: Any = self
    async with self.read_lock:
        held: memoryview = getattr(stream, "held_bytes", memoryview(b""))
        if n != 0 and not held:
            try:
                held = memoryview(await self.stream.receive_some(READ_BYTES))
            except trio.BrokenResourceError as error:
                raise ConnectionClosedError(f"the peer has reset the connection: {error}", transport="tcp") from error
            except trio.ClosedResourceError:
                return b""
        taken = held if n is None else held[:n]
        stream.held_bytes = held[len(taken) :]
        return bytes(taken)
