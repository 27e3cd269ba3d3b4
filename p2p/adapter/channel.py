"""An encrypted connection after its Noise handshake (docs/contributing/decisions/engines.md).

libp2p passes each packet through six layers, which take locks and yield to the event loop several times. Most packets hold one vote, so
that overhead exceeds the cipher's cost by far. This channel uses the socket directly, and waits only if the socket is not ready.
"""

from __future__ import annotations

import os
import select
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import trio
from libp2p.io.exceptions import IOException
from libp2p.security.noise.io import MAX_PLAINTEXT_LENGTH
from noise.exceptions import NoiseInvalidMessage  # type: ignore[import-untyped,unused-ignore]

from p2p.adapter.compat import READ_BYTES
from p2p.adapter.flow.meter import ArrivalMeter
from p2p.refusals import Refusal

STEPS_BETWEEN_PAUSES_MAX: Final = 32
"""Maximum number of reads and decryptions in a row before yielding to other tasks. One system call can return thousands of packets."""
_LENGTH_BYTES: Final = 2


class Channel:
    """Reads and writes the packets of a libp2p `SecureSession`, which must not do so any more. It allows one reader and one writer."""

    def __init__(self, session: Any, meter: ArrivalMeter, on_drop: Callable[[Refusal], None]) -> None:
        self._noise = session.conn.noise_state
        connection = session.conn.read_writer.read_write_closer
        self._socket = connection.stream.stream.socket
        # The negotiation may have read ahead, both before and after decryption.
        self._encrypted = bytearray(getattr(connection.stream, "held_bytes", b""))
        self._plain = bytearray(session._drain(None))
        self._unsent = bytearray()
        self._meter = meter
        self._on_drop = on_drop
        self._steps = 0

    @property
    def buffered_bytes(self) -> int:
        """The number of decrypted bytes, which `read` returns without waiting for the peer."""
        return len(self._plain)

    async def read(self, size: int) -> bytearray:
        """Return exactly `size` bytes.

        Raises:
            IOException: the connection is closed, or a packet is empty or not authentic.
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
        try:
            plain = self._noise.decrypt(bytes(self._encrypted[_LENGTH_BYTES:end]))
        except NoiseInvalidMessage:
            plain = b""
        if not plain:
            self._on_drop(Refusal.BAD_PACKET)
            raise IOException("a packet is empty or not authentic")
        self._plain += plain
        del self._encrypted[:end]
        return True

    async def _receive(self) -> None:
        self._require_open()
        self._steps = 0
        began = trio.current_time()
        try:
            await trio.lowlevel.wait_readable(self._socket)
            received = os.read(self._socket.fileno(), READ_BYTES)
        except BlockingIOError:
            return
        except (OSError, trio.ClosedResourceError) as error:
            raise self._lost(error) from error
        if not received:
            raise IOException("the peer has closed the connection")
        self._meter.on_read(len(received), trio.current_time() - began, int.from_bytes(self._encrypted[:_LENGTH_BYTES], "big"))
        self._encrypted += received

    @property
    def unsent_bytes(self) -> int:
        """The number of encrypted bytes that the socket has not taken yet."""
        return len(self._unsent)

    def write(self, data: bytes) -> None:
        """Encrypt `data`, send as much as the socket takes at once, and queue the rest for `flush`."""
        for start in range(0, len(data), MAX_PLAINTEXT_LENGTH):
            packet = self._noise.encrypt(data[start : start + MAX_PLAINTEXT_LENGTH])
            self._unsent += len(packet).to_bytes(_LENGTH_BYTES, "big")
            self._unsent += packet
        with suppress(IOException):  # The next `flush` or `read` reports a broken socket.
            self.flush()

    def flush(self) -> int:
        """Send queued bytes without waiting, and return their number. Raise `IOException` if the connection is lost."""
        try:
            sent = self._send_nowait(self._unsent) if self._unsent else 0
        except BlockingIOError:
            return 0
        except OSError as error:
            raise self._lost(error) from error
        del self._unsent[:sent]
        return sent

    def _send_nowait(self, packets: bytearray) -> int:
        return os.write(self._socket.fileno(), packets)

    def has_room(self) -> bool:
        """Return whether nothing is queued and the socket is writable. A write is no test: Linux takes 64 KiB beyond TCP_NOTSENT_LOWAT."""
        self._require_open()
        poll = select.poll()
        poll.register(self._socket, select.POLLOUT)
        return not self._unsent and bool(poll.poll(0))

    async def wait_writable(self) -> None:
        """Wait until the socket is writable or gets closed. Raise `IOException` if it is closed already."""
        self._require_open()
        with suppress(trio.ClosedResourceError):
            await trio.lowlevel.wait_writable(self._socket)

    def abort(self, reason: Refusal) -> None:
        """Close the socket and drop the queued bytes. The reader then ends the connection."""
        self._on_drop(reason)
        self._socket.close()
        self._unsent.clear()

    def _lost(self, error: Exception) -> IOException:
        """Return the exception for a failed socket. A timeout is this node's own decision (TCP_USER_TIMEOUT), so report it."""
        if isinstance(error, TimeoutError):
            self._on_drop(Refusal.NOT_READING)
        return IOException(f"the connection is lost: {error!r}")

    def _require_open(self) -> None:
        if self._socket.fileno() < 0:
            raise IOException("the connection is closed")
