"""A fast path for simple HTTP POST requests from local clients. It speeds up test suites, which send thousands of them."""

from __future__ import annotations

import math
import os
import socket
from contextlib import suppress
from contextvars import ContextVar
from functools import lru_cache
from urllib.parse import unquote

import h11
import trio

from node.rpc.limits import BODY_BYTES_MAX, BODY_TIMEOUT_SECONDS, HEAD_BYTES_MAX, HTTP_READ_BYTES
from node.rpc.transport.connection import ClientConnection
from node.rpc.transport.exchange import DisconnectedError, Request
from node.rpc.transport.websocket import WebSockets
from shardnet.dev.rpc.arrivals import arrival_order, record_receive_times

HEADS_CACHED_MAX = 512
"""Size of the cache of parsed request heads. The heads of one client differ only in path and content length."""
_HEAD_END = b"\r\n\r\n"
_NO_PARSER = h11.Connection(h11.SERVER)
"""A parser that never receives data, and so has none left over for the next request."""
_SOCKET: ContextVar[trio.socket.SocketType] = ContextVar("client_socket")


async def wait_for_disconnect() -> None:
    """Return once the client of the current HTTP request has closed its connection. Do not call this for a WebSocket."""
    client = _SOCKET.get()
    with suppress(OSError):
        if await client.recv(1, socket.MSG_PEEK):
            await trio.sleep_forever()  # The client has sent a further request.


@lru_cache(HEADS_CACHED_MAX)
def _parse_plain(head: bytes) -> tuple[Request, int] | None:
    """Parse the request line and headers of a plain keep-alive POST, and return (request, body length). Return None for other requests."""
    parser = h11.Connection(h11.SERVER, HEAD_BYTES_MAX)
    parser.receive_data(head)
    try:
        event = parser.next_event()
    except h11.RemoteProtocolError:
        return None
    if not isinstance(event, h11.Request) or (event.method, event.http_version) != (b"POST", b"1.1") or parser.trailing_data[0]:
        return None
    headers = dict(event.headers)
    length = int(headers.get(b"content-length", b"0"))
    is_special = b"transfer-encoding" in headers or b"expect" in headers or b"close" in headers.get(b"connection", b"").lower()
    if is_special or not 0 < length <= BODY_BYTES_MAX:
        return None
    path, _, query = event.target.partition(b"?")
    return Request("POST", unquote(path.decode()), headers, query), length


class PlainConnection(ClientConnection):
    """An HTTP connection with a fast path for plain POST requests: each distinct header block is parsed only once.

    The fast path also saves task switches. All other requests are handled as in an ordinary node.
    """

    _body: bytes | None = None
    """The received bytes of a plain request's body that the router has not read yet. None during any other request."""
    _missing_bytes = 0

    async def serve(self, websockets: WebSockets) -> None:
        record_receive_times(self.socket)
        _SOCKET.set(self.socket)
        await super().serve(websockets)

    async def _exchange(self, received: bytes) -> None:
        end = received.find(_HEAD_END, 0, HEAD_BYTES_MAX) + len(_HEAD_END)
        plain = _parse_plain(received[:end]) if self.quota is None and end >= len(_HEAD_END) else None
        if plain is None or len(received) - end > plain[1]:
            await super()._exchange(received)
            return
        if 0 < (missing_bytes := plain[1] - len(received) + end) <= HTTP_READ_BYTES:
            # Some clients write the body separately. Reading it here keeps the request's place in the order of arrival.
            self._end_at(trio.current_time() + BODY_TIMEOUT_SECONDS, "body_seconds_max")
            received += await self.receive_some(missing_bytes)
        self._body = received[end:]
        self._missing_bytes = plain[1] - len(received) + end
        self._is_head = False
        self._parser = _NO_PARSER
        self._start_work()
        try:
            await self._app.serve(plain[0], self)
        finally:
            self._body = None

    async def receive_body(self) -> bytes:
        if self._body is None:
            return await super().receive_body()
        chunk = self._body
        self._body = b""
        if not chunk and self._missing_bytes:
            self._end_at(self._body_deadline, "body_seconds_max")
            chunk = await super().receive_some(min(self._missing_bytes, HTTP_READ_BYTES))
            self._end_at(math.inf)
            if not chunk:
                raise DisconnectedError
            self._missing_bytes -= len(chunk)
        return chunk

    async def receive_some(self, max_bytes: int) -> bytes:
        if self._is_waiting:
            # The next request is rarely there yet, so waiting first saves an attempt.
            await arrival_order().wait_readable(self.socket.fileno())
            with suppress(OSError):
                return os.read(self.socket.fileno(), max_bytes)
        return await super().receive_some(max_bytes)

    async def send_all(self, data: bytes) -> None:
        if self._body is not None:
            # If the socket is full or broken, the usual path waits or reports it.
            with suppress(OSError):
                data = data[os.write(self.socket.fileno(), data) :]
        if data:
            await super().send_all(data)
