"""Connections to a provider, by HTTP or WebSocket. Each carries one request at a time, and blocks until its response arrives."""

from __future__ import annotations

import http.client
import time
from collections.abc import Iterator
from typing import NamedTuple

from wsproto import ConnectionType, WSConnection, events
from wsproto.utilities import ProtocolError

from shardnet.client.responses import PIECE_BYTES, limit_responses, read_body
from shardnet.client.rpc import RESPONSE_BYTES_MAX
from shardnet.dev.fork.location import Location


class Response(NamedTuple):
    """A response of a provider. A WebSocket message has the status 200."""

    status: int
    body: bytes
    retry_after: str = ""


class HttpChannel:
    """An HTTP connection, which is opened on demand."""

    def __init__(self, location: Location, timeout_seconds: float) -> None:
        self._location = location
        self._timeout_seconds = timeout_seconds
        self._target = location.target
        self._headers = location.headers
        proxy = location.proxy
        kind = http.client.HTTPSConnection if location.is_secure else http.client.HTTPConnection
        self._connection = kind(*(proxy[:2] if proxy else (location.host, location.port)), timeout=timeout_seconds)
        limit_responses(self._connection, timeout_seconds, 2 * RESPONSE_BYTES_MAX)
        if proxy and (location.is_secure or location.is_websocket):
            self._connection.set_tunnel(location.host, location.port, {"Host": location.authority} | proxy.headers)
        elif proxy:
            self._target = f"http://{location.authority}{location.target}"
            self._headers = location.headers | proxy.headers

    @property
    def is_open(self) -> bool:
        return self._connection.sock is not None

    def open(self) -> None:
        """Connect, through the proxy if there is one. Raise OSError or HTTPException on failure."""
        self._connection.connect()

    def exchange(self, body: bytes) -> Response:
        """Send a request on the open connection, and return its response. Raise OSError or HTTPException on failure."""
        self._connection.request("POST", self._target, body, self._headers)
        response = self._connection.getresponse()
        return Response(response.status, read_body(response, RESPONSE_BYTES_MAX), response.getheader("Retry-After", ""))

    def close(self) -> None:
        self._connection.close()


class WebSocketChannel(HttpChannel):
    """A WebSocket connection. Its handshake is part of the first exchange, so that a refusal is a response like any other."""

    _protocol: WSConnection | None = None

    def exchange(self, body: bytes) -> Response:
        deadline = time.monotonic() + self._timeout_seconds
        try:
            if self._protocol is None:
                self._protocol = WSConnection(ConnectionType.CLIENT)
                headers = [(name.encode(), value.encode()) for name, value in self._headers.items() if name not in ("Host", "Content-Type")]
                request = events.Request(self._headers.get("Host", self._location.authority), self._target, extra_headers=headers)
                if (refusal := self._exchange(self._protocol, request, deadline)).status != http.client.SWITCHING_PROTOCOLS:
                    self.close()
                    return refusal
            return self._exchange(self._protocol, events.TextMessage(body.decode()), deadline)
        except (ProtocolError, UnicodeError) as error:  # wsproto decodes some headers as ASCII.
            raise http.client.HTTPException("it does not follow the WebSocket protocol") from error

    def _exchange(self, protocol: WSConnection, request: events.Event, deadline: float) -> Response:
        self._connection.sock.settimeout(self._timeout_seconds)
        self._connection.sock.sendall(protocol.send(request))
        head = Response(http.client.OK, b"")
        body = bytearray()
        for event in self._events(protocol, deadline):
            match event:
                case events.AcceptConnection():
                    return Response(http.client.SWITCHING_PROTOCOLS, b"")
                case events.RejectConnection():
                    head = Response(event.status_code, b"", dict(event.headers).get(b"retry-after", b"").decode(errors="replace"))
                    if not event.has_body:
                        return head
                case events.RejectData() | events.Message():
                    body += event.data.encode() if isinstance(event.data, str) else event.data
                    if len(body) > RESPONSE_BYTES_MAX:
                        raise http.client.HTTPException(f"the response is over {RESPONSE_BYTES_MAX} bytes")
                    if event.message_finished if isinstance(event, events.Message) else event.body_finished:
                        return head._replace(body=bytes(body))
                case events.Ping():
                    self._connection.sock.sendall(protocol.send(event.response()))
                case events.CloseConnection():
                    break
                case _:
                    pass
        raise ConnectionError("the connection was closed")

    def _events(self, protocol: WSConnection, deadline: float) -> Iterator[events.Event]:
        """Yield the events of the connection until it closes. Raise TimeoutError at the deadline."""
        is_open = True
        yield from protocol.events()
        while is_open:
            if (seconds_left := deadline - time.monotonic()) <= 0:
                raise TimeoutError("timed out")
            self._connection.sock.settimeout(seconds_left)
            data = self._connection.sock.recv(PIECE_BYTES)
            is_open = bool(data)
            protocol.receive_data(data or None)
            yield from protocol.events()

    def close(self) -> None:
        self._protocol = None
        super().close()
