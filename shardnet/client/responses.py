"""Reads HTTP messages within time and size limits. A socket timeout is not enough, because it restarts with every byte received."""

from __future__ import annotations

import http.client
import io
import socket
import time
from typing import Any

PIECE_BYTES = 64 * 1024
"""Bytes of a body to read at a time. `http.client` needs about 100 bytes of memory for each chunk within one read."""


class BoundedStream(io.RawIOBase):
    """A socket reader with limits. Raises TimeoutError after `deadline`, and HTTPException when `bytes_left` runs out."""

    def __init__(self, sock: socket.socket, stream: io.RawIOBase, subject: str) -> None:
        """Wrap a socket's stream. Call `allow` to set time and size limits before reading, or reads will fail."""
        self._socket = sock
        self._stream = stream
        self._subject = subject
        self.allow(0, 0)

    def allow(self, seconds_max: float, bytes_max: int) -> None:
        """Set the time and size limits for reading the next HTTP message."""
        self.deadline = time.monotonic() + seconds_max
        self.bytes_left = bytes_max

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        seconds_left = self.deadline - time.monotonic()
        timeout = self._socket.gettimeout()
        if seconds_left <= 0:
            raise TimeoutError(f"{self._subject} is too slow")
        if self.bytes_left < 0:
            raise http.client.HTTPException(f"{self._subject} is too large")
        if is_near_deadline := timeout is None or seconds_left < timeout:
            self._socket.settimeout(seconds_left)
        try:
            count = self._stream.readinto(buffer)
        except TimeoutError as error:
            raise TimeoutError(f"{self._subject} is too slow" if is_near_deadline else error) from error
        finally:
            if is_near_deadline:
                self._socket.settimeout(timeout)
        self.bytes_left -= count or 0
        return count

    def close(self) -> None:
        self._stream.close()
        super().close()


def limit_responses(connection: http.client.HTTPConnection, seconds_max: float, bytes_max: int) -> None:
    """Limit each response's time and size, including headers and framing. Reads then raise TimeoutError or HTTPException."""

    class Response(http.client.HTTPResponse):
        def __init__(self, sock: socket.socket, *arguments: Any, **options: Any) -> None:
            super().__init__(sock, *arguments, **options)
            stream = BoundedStream(sock, self.fp.detach(), "the response")
            stream.allow(seconds_max, bytes_max)
            self.fp = io.BufferedReader(stream)

    connection.response_class = Response


def read_body(response: http.client.HTTPResponse, bytes_max: int) -> bytes:
    """Return the body of a response. Raise HTTPException if it is malformed or longer than `bytes_max`."""
    body = bytearray()
    try:
        while piece := response.read(PIECE_BYTES):
            body += piece
            if len(body) > bytes_max:
                raise http.client.HTTPException(f"the response is over {bytes_max} bytes")
    except (ValueError, OverflowError) as error:  # `http.client` does not check that a chunk's size is positive.
        raise http.client.HTTPException("the response has an invalid chunk") from error
    finally:
        response.close()
    return bytes(body)
