"""An encrypted connection after its Noise handshake (docs/decisions/0058-fixed-cost-of-a-block.md).

libp2p passes each packet through six layers, which take locks and yield to the event loop several times. Most packets hold one vote, so
that overhead exceeds the cipher's cost by far. This channel uses the socket directly, and waits only if the socket is not ready.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Any, Final

import trio
from libp2p.io.exceptions import IOException
from libp2p.security.noise.io import MAX_PLAINTEXT_LENGTH

from p2p.adapter.compat import READ_BYTES

STEPS_BETWEEN_PAUSES_MAX: Final = 32
"""Maximum number of reads and decryptions in a row before yielding to other tasks. One system call can return thousands of packets."""
_LENGTH_BYTES: Final = 2


class Channel:
    """Reads and writes the packets of a libp2p `SecureSession`, which must not do so any more. It allows one reader and one writer."""

    def __init__(self, session: Any) -> None:
        self._noise = session.conn.noise_state
        self._connection = session.conn.read_writer.read_write_closer
        self._socket = self._connection.stream.stream.socket
        # The negotiation may have read ahead, both before and after decryption.
        self._encrypted = bytearray(getattr(self._connection.stream, "held_bytes", b""))
        self._plain = bytearray(session._drain(None))
        self._steps = 0

    @property
    def buffered_bytes(self) -> int:
        """The number of decrypted bytes, which `read` returns without waiting for the peer."""
        return len(self._plain)

    async def read(self, size: int) -> bytearray:
        """Return exactly `size` bytes.

        Raises:
            IOException: the connection is closed, or a packet is empty.
            NoiseInvalidMessage: a packet is not authentic.
        """
        while True:
            self._steps += 1
            if self._steps > STEPS_BETWEEN_PAUSES_MAX:
                self._steps = 0
                await trio.lowlevel.checkpoint()
            if len(self._plain) >= size:
                taken = self._plain[:size]
                del self._plain[:size]
                return taken
            if not self._decrypt_packet():
                await self._receive()

    def _decrypt_packet(self) -> bool:
        """Decrypt the next packet. Return False if it is incomplete."""
        end = _LENGTH_BYTES + int.from_bytes(self._encrypted[:_LENGTH_BYTES], "big")
        if len(self._encrypted) < end:
            return False
        plain = self._noise.decrypt(bytes(self._encrypted[_LENGTH_BYTES:end]))
        if not plain:
            raise IOException("a packet is empty")
        self._plain += plain
        del self._encrypted[:end]
        return True

    async def _receive(self) -> None:
        if self._socket.fileno() < 0:
            raise IOException("the connection is closed")
        self._steps = 0
        try:
            await trio.lowlevel.wait_readable(self._socket)
            received = os.read(self._socket.fileno(), READ_BYTES)
        except BlockingIOError:
            return
        except (OSError, trio.ClosedResourceError) as error:
            raise IOException(f"the connection is lost: {error!r}") from error
        if not received:
            raise IOException("the peer has closed the connection")
        self._encrypted += received

    def start_write(self, data: bytes) -> bytes:
        """Encrypt `data`, and send as much as the socket takes at once. Return the rest, which must go to `finish_write` next."""
        packets = b""
        for start in range(0, len(data), MAX_PLAINTEXT_LENGTH):
            packet = self._noise.encrypt(data[start : start + MAX_PLAINTEXT_LENGTH])
            packets += len(packet).to_bytes(_LENGTH_BYTES, "big") + packet
        return packets[self._send_nowait(packets) :]

    def _send_nowait(self, packets: bytes) -> int:
        with suppress(OSError):  # `finish_write` waits for a full socket, and reports a broken one.
            return os.write(self._socket.fileno(), packets)
        return 0

    async def finish_write(self, rest: bytes) -> None:
        """Send the bytes that `start_write` returned. Raise `IOException` if the peer has reset the connection."""
        await self._connection.write(rest)
