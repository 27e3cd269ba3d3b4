"""The HTTP client and server of the applications. Each request is an idempotent JSON POST, and its path gives its type."""

from __future__ import annotations

import http.client
import io
import logging
import socket
import ssl
import threading
from collections import OrderedDict
from collections.abc import Callable, Mapping
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, TypeVar

import msgspec
from eth_abi.exceptions import EncodingError

from p2p.hosts import resolve_host
from p2p.ip_addresses import with_port
from p2p.other_listeners import check_other_listener
from primitives.errors import InvalidConfig, StartupRefused, UserError
from primitives.support.json_depth import measure_json
from primitives.support.log_events import LogEvent
from primitives.support.texts import printable
from shardnet.apps.errors import Refused
from shardnet.client.endpoints import Endpoint, public_url
from shardnet.client.responses import BoundedStream, limit_responses
from shardnet.client.rpc import describe_failure, tls_hint

_LOG = logging.getLogger(__name__)

BODY_BYTES_MAX = 256 * 1024
HEAD_BYTES_MAX = 16 * 1024
"""Maximum size of the headers of a request. A response may use this much beside its body."""
VALUES_MAX = 24_000
"""Maximum number of JSON values in a request or response, as `measure_json` counts them. The largest payment has 19,000."""
DEPTH_MAX = 64
"""Maximum JSON nesting depth of a request or response."""
CONNECTIONS_MAX = 64
"""Maximum number of connections to the server. A further one replaces the longest idle one, or is closed if all are being served."""
EVICTION_TIMEOUT_SECONDS = 1.0
"""Time to wait for the thread of a replaced connection to end."""
REQUEST_TIMEOUT_SECONDS = 60.0
"""Time allowed for a client's next request to arrive in full, counted from the previous response."""
RESPONSE_TIMEOUT_SECONDS = 30.0
"""Time to wait for a complete response from another party."""
WAITING_MAX = 8
"""Maximum number of requests to one other party that may be pending at once. They take turns on a single connection."""
REASON_CHARACTERS_MAX = 300
"""An error message received from another party is truncated to this many characters."""

Response = TypeVar("Response", bound=msgspec.Struct)
Handlers = Mapping[str, tuple[type[msgspec.Struct], Callable[[Any], msgspec.Struct]]]
"""Maps each request name to its message type and its handler."""


class NoResponse(Refused):
    """Raised when the other party does not respond, so it is unknown whether that party processed the request."""


class Peer:
    """A client for another party's server, over one HTTP connection."""

    def __init__(self, url: str) -> None:
        """Create a client without connecting. Raise InvalidConfig if `url` is not an http or https URL."""
        self.url = public_url(url)
        try:
            self._endpoint = Endpoint(url, "")
        except InvalidConfig:
            raise InvalidConfig("", f"{self.url} is not a valid server URL: write http://HOST:PORT") from None
        self._lock = threading.Lock()
        self._slots = threading.BoundedSemaphore(WAITING_MAX)
        self._connection = self._endpoint.connection(RESPONSE_TIMEOUT_SECONDS)
        limit_responses(self._connection, RESPONSE_TIMEOUT_SECONDS, HEAD_BYTES_MAX + BODY_BYTES_MAX)

    def request(self, name: str, message: msgspec.Struct, kind: type[Response]) -> Response:
        """Send a request and return the response as `kind`. Raise Refused if it is rejected, and NoResponse if no response arrives."""
        if not self._slots.acquire(blocking=False):
            raise Refused(f"{self.url} has {WAITING_MAX} pending requests: try again in a minute")
        try:
            with self._lock:
                status, content = self._exchange(name, msgspec.json.encode(message))
        finally:
            self._slots.release()
        if status == HTTPStatus.NOT_FOUND:
            problem, command = ("is not a watchtower", "pay watch") if name == "keep" else ("takes no payments", "pay serve or pay hub")
            raise Refused(f"{self.url} {problem}: use the URL that {command} prints")
        if status != HTTPStatus.OK:
            reason = printable(self._endpoint.hide(content.decode(errors="replace").strip())[:REASON_CHARACTERS_MAX])
            raise Refused(f"{self.url} refuses: {reason[:REASON_CHARACTERS_MAX]}")
        try:
            return _decode(content, kind)
        except (msgspec.MsgspecError, UnicodeError) as error:
            raise Refused(f"{self.url} sent an invalid response: check that it is a payment channel server") from error

    def _exchange(self, name: str, body: bytes) -> tuple[int, bytes]:
        is_last = self._connection.sock is None
        while True:
            try:
                return self._post(name, body)
            except (OSError, http.client.HTTPException, UnicodeError) as error:
                self._connection.close()
                if is_last or isinstance(error, TimeoutError):
                    why = str(getattr(error, "strerror", None) or error or type(error).__name__)
                    why = describe_failure(error) if isinstance(error, ssl.SSLError) else why
                    why = printable(self._endpoint.hide(why)[:REASON_CHARACTERS_MAX])  # it may quote the response
                    raise NoResponse(f"{self.url} does not answer ({why}): {tls_hint(error) or 'check that it is running'}") from error
                is_last = True  # the server may have closed an idle connection

    def _post(self, name: str, body: bytes) -> tuple[int, bytes]:
        self._connection.request("POST", self._endpoint.target(f"/{name}"), body, self._endpoint.headers)
        response = self._connection.getresponse()
        content = response.read(BODY_BYTES_MAX)
        if response.length and len(content) < BODY_BYTES_MAX:
            raise http.client.IncompleteRead(content, response.length)
        return response.status, content

    def close(self) -> None:
        self._connection.close()


class Server(ThreadingHTTPServer):
    """An HTTP server for other parties' requests, with one thread per connection."""

    daemon_threads = True
    request_queue_size = CONNECTIONS_MAX

    def __init__(self, host: str, port: int, handlers: Handlers) -> None:
        """Listen on `host` and `port`. Raise StartupRefused if the port cannot be opened."""
        self.handlers = handlers
        self._slots = threading.BoundedSemaphore(CONNECTIONS_MAX)
        self.idle: OrderedDict[socket.socket, None] = OrderedDict()
        """The connections that have no complete request, longest idle first."""
        addresses = resolve_host(host or "0.0.0.0")  # An empty host is every IPv4 address.
        warning = check_other_listener(addresses, port, "--port")
        is_ipv6 = all(":" in address for address in addresses)
        self.address_family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
        try:
            super().__init__((host, port), _Connection)
        except OSError as error:
            raise StartupRefused(f"{with_port(host, port)} cannot be opened ({error.strerror}): choose another --port") from error
        if warning is not None:
            _LOG.warning(LogEvent("port_shared", "{reason}", reason=warning))
        self.url = f"http://{with_port(host, self.server_address[1])}"

    def process_request(self, request: Any, client_address: Any) -> None:
        """Start a thread for a new connection, or close the connection if there is no room for it."""
        if self._slots.acquire(blocking=False) or (self._evict() and self._slots.acquire(timeout=EVICTION_TIMEOUT_SECONDS)):
            self.idle[request] = None
            super().process_request(request, client_address)
        else:
            self.shutdown_request(request)

    def _evict(self) -> bool:
        """Close the connection that has been idle longest; its client will reconnect when needed. Return False if none is idle."""
        try:
            connection, _ = self.idle.popitem(last=False)
        except KeyError:
            return False
        with suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)
        return True

    def process_request_thread(self, request: Any, client_address: Any) -> None:
        """Serve a connection until it closes, then free its slot."""
        try:
            super().process_request_thread(request, client_address)
        finally:
            self.idle.pop(request, None)
            self._slots.release()

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore errors of a connection, because a broken connection needs no response."""


class _Connection(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = REQUEST_TIMEOUT_SECONDS
    disable_nagle_algorithm = True
    wbufsize = -1  # send headers and body together
    server: Server

    def setup(self) -> None:
        super().setup()
        assert isinstance(self.rfile, io.BufferedReader)
        self._input = BoundedStream(self.connection, self.rfile.detach(), "the request")
        self.rfile = io.BufferedReader(self._input)

    def handle_one_request(self) -> None:
        """Serve one request, which must arrive in full within `REQUEST_TIMEOUT_SECONDS`."""
        self.server.idle[self.connection] = None
        self._input.allow(REQUEST_TIMEOUT_SECONDS, HEAD_BYTES_MAX)
        super().handle_one_request()

    def do_POST(self) -> None:
        status, content = self._dispatch()
        self.send_response_only(status)
        self.send_header("Content-Type", "application/json" if status == HTTPStatus.OK else "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def _dispatch(self) -> tuple[HTTPStatus, bytes]:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or len(length) > 9 or int(length) > BODY_BYTES_MAX:
            self.close_connection = True
            return HTTPStatus.REQUEST_ENTITY_TOO_LARGE, b"a request needs a Content-Length of at most 256 KiB\n"
        self._input.bytes_left = int(length)
        body = self.rfile.read(int(length))
        self.server.idle.pop(self.connection, None)
        known = self.server.handlers.get(self.path.partition("?")[0].rpartition("/")[2])
        if known is None:
            return HTTPStatus.NOT_FOUND, f"no such request: use one of {', '.join(self.server.handlers)}\n".encode()
        kind, handler = known
        try:
            return HTTPStatus.OK, msgspec.json.encode(handler(_decode(body, kind)))
        except (msgspec.MsgspecError, UnicodeError) as error:
            return HTTPStatus.BAD_REQUEST, f"{error}\n".encode()
        except (EncodingError, OverflowError):
            return HTTPStatus.BAD_REQUEST, b"a number or an address is out of range\n"
        except UserError as error:
            return HTTPStatus.CONFLICT, f"{error}\n".encode()

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the HTTP server's access log. Each application does its own logging."""


def _decode(body: bytes, kind: type[Response]) -> Response:
    shape = measure_json(body, DEPTH_MAX, VALUES_MAX)
    if shape.depth > DEPTH_MAX:
        raise msgspec.DecodeError("the message is nested too deeply")
    if shape.values > VALUES_MAX:
        raise msgspec.DecodeError(f"the message has more than {VALUES_MAX} values")
    return msgspec.json.decode(body, type=kind)
