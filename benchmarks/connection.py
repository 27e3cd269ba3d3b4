"""Clients with little overhead, so that timings reflect the server: HTTP for pre-encoded requests, and subscriptions."""

from __future__ import annotations

import json
import socket
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from urllib.parse import urlsplit

from trio_websocket import WebSocketConnection, open_websocket_url

READ_BYTES = 1 << 20
HEAD_BYTES_MAX = 64 * 1024


class ConnectionFailed(Exception):
    """The server closed the connection, refused a subscription, or sent a response that is not HTTP with a Content-Length."""


@dataclass(frozen=True, slots=True)
class Response:
    """The status and body of an HTTP response."""

    status: int
    body: bytes


class RawConnection:
    """A keep-alive HTTP connection that posts raw bytes to one URL."""

    def __init__(self, url: str, headers: Sequence[str] = ()) -> None:
        """Connect to `url`. Raise `OSError` if that fails. `headers` are further lines for the head of each request."""
        parts = urlsplit(url)
        assert parts.hostname is not None, url
        self._socket = socket.create_connection((parts.hostname, parts.port or 80), timeout=60)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        lines = [f"POST {parts.path or '/'} HTTP/1.1", f"Host: {parts.netloc}", "Content-Type: application/json", *headers]
        self._head = "\r\n".join([*lines, "Content-Length: "])

    def exchange(self, body: bytes) -> Response:
        """Send one request and return the response. Raise `ConnectionFailed` or `OSError` if none arrives."""
        self.send(body)
        return self.receive()

    def send(self, body: bytes) -> None:
        """Send one request. Call `receive` before sending the next."""
        self._socket.sendall(f"{self._head}{len(body)}\r\n\r\n".encode() + body)

    def receive(self) -> Response:
        """Return the response to the pending request. Raise `ConnectionFailed` or `OSError` if none arrives."""
        received = b""
        while (end := received.find(b"\r\n\r\n")) < 0:
            if len(received) > HEAD_BYTES_MAX:
                raise ConnectionFailed(f"the HTTP response's headers exceed {HEAD_BYTES_MAX} bytes")
            received += self._read()
        head = received[:end].lower()
        try:
            status = int(head.split(b" ", 2)[1])
            length = int(head.partition(b"content-length:")[2].partition(b"\r\n")[0])
        except (ValueError, IndexError) as error:
            raise ConnectionFailed("the HTTP response has no valid status line or Content-Length header") from error
        parts = [received[end + 4 :]]
        missing = length - len(received) + end + 4
        while missing > 0:
            parts.append(self._read())
            missing -= len(parts[-1])
        return Response(status, b"".join(parts))

    def close(self) -> None:
        self._socket.close()

    def _read(self) -> bytes:
        part = self._socket.recv(READ_BYTES)
        if not part:
            raise ConnectionFailed("the server closed the connection")
        return part


@asynccontextmanager
async def subscription(url: str, *params: object, method: str = "eth_subscribe") -> AsyncIterator[WebSocketConnection]:
    """Yield a WebSocket connection to `url` whose messages are the notifications of one subscription."""
    async with open_websocket_url(url.replace("http", "ws", 1)) as connection:
        await connection.send_message(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
        if "result" not in (response := json.loads(await connection.get_message())):
            raise ConnectionFailed(f"the subscription was refused: {response}")
        yield connection
