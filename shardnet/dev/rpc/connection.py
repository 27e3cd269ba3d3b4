"""The HTTP connections of `shardnet dev`, which keep the order in which requests arrive and can detect that a client has left."""

from __future__ import annotations

import os
import socket
from contextlib import suppress
from contextvars import ContextVar

import trio

from node.rpc.limits import BODY_TIMEOUT_SECONDS, HTTP_READ_BYTES
from node.rpc.transport.connection import ClientConnection
from node.rpc.transport.heads import Head
from node.rpc.transport.websocket import WebSockets
from shardnet.dev.rpc.arrivals import arrival_order, record_receive_times

_SOCKET: ContextVar[trio.socket.SocketType] = ContextVar("client_socket")


async def wait_for_disconnect() -> None:
    """Return once the client of the current HTTP request has closed its connection. Do not call this for a WebSocket."""
    client = _SOCKET.get()
    with suppress(OSError):
        if await client.recv(1, socket.MSG_PEEK):
            await trio.sleep_forever()  # The client has sent a further request.


class PlainConnection(ClientConnection):
    """An HTTP connection whose requests are handled in their order of arrival."""

    async def serve(self, websockets: WebSockets) -> None:
        record_receive_times(self.socket)
        _SOCKET.set(self.socket)
        await super().serve(websockets)

    async def _head(self, received: bytes) -> Head | None:
        head = await super()._head(received)
        if self.quota is None and self._body_bytes_left is not None:
            self._requests = 0  # A local test suite may send any number of requests on one connection.
            if 0 < (missing_bytes := self._body_bytes_left - len(self._unread)) <= HTTP_READ_BYTES:
                # Some clients write the body separately. Reading it here keeps the request's place in the order of arrival.
                self._end_at(trio.current_time() + BODY_TIMEOUT_SECONDS, "body_seconds_max")
                self._unread += await self.receive_some(missing_bytes)
        return head

    async def receive_some(self, max_bytes: int) -> bytes:
        if self._is_waiting:
            await arrival_order().wait_readable(self.socket.fileno())
            with suppress(OSError):
                return os.read(self.socket.fileno(), max_bytes)
        return await super().receive_some(max_bytes)
