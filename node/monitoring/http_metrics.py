"""Serves the explorer, /metrics, /health and /ready. The port is separate from JSON-RPC, so that RPC load cannot block monitoring."""

from __future__ import annotations

import errno
import functools
import json
import math
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

import h11
import trio

from node.backend.interface import NetworkBackend
from node.backend.probes import probe_health, probe_ready
from node.explorer.site import ABIS_PATH, HttpResponse, Site
from node.monitoring.metrics import NodeMetrics
from node.rpc.rate_limits import UNLIMITED_HINT, ConnectionQuota, Rates
from node.rpc.transport.connection_limits import ConnectionLimiter, ConnectionLimits
from p2p.hosts import bind_all
from p2p.limits import Rate
from p2p.resolving import opening_port
from primitives.errors import StartupRefused

CONNECTIONS_MAX = 32
"""Maximum number of open connections to the metrics port. Further ones are closed at once (`metrics_connections_max`)."""
CLIENT_CONNECTIONS_MAX = 12
"""Maximum number of connections per remote client. It is enough for two browsers. Metric label: `metrics_client_connections_max`."""
BACKLOG_MAX = 32
"""Listen backlog: the number of connections that the kernel queues until the server accepts them."""
HEAD_BYTES_MAX = 8 * 1024
HEAD_TIMEOUT_SECONDS = 5.0
"""Time allowed to receive an HTTP request's headers (`metrics_head_seconds_max`).

For a connection's first request, the timer starts when the client connects. For later requests, it starts at their first byte.
"""
CALLS_RATE = Rate(20, 300)
"""Rate limit for each remote client, as (requests per second, burst). Excess requests get HTTP 429 (`metrics_calls_rate`).

The burst is large because loading one explorer page takes about 50 requests.
"""
REFUSALS_RATE = Rate(5, 50)
"""A client that gets HTTP 429 responses faster than this (per second, burst) is disconnected. Metric label: `metrics_refusals_rate`."""
LOCAL_CONNECTIONS = 8
"""Number of the `CONNECTIONS_MAX` connection slots that are reserved for local clients."""
IDLE_TIMEOUT_SECONDS = 60.0
"""Maximum time that a connection may stay idle between two requests before it is closed."""
WRITE_TIMEOUT_SECONDS = 10.0
_TEXT = "text/plain; version=0.0.4; charset=utf-8"

_PLAIN = "text/plain; charset=utf-8"


@dataclass(frozen=True, slots=True)
class _Request:
    method: bytes
    path: str
    headers: dict[bytes, bytes]

    def header(self, name: bytes) -> str:
        return self.headers.get(name, b"").decode("latin-1")


_Responder = Callable[[_Request], Awaitable[HttpResponse]]


async def serve_metrics(
    backend: NetworkBackend,
    metrics: NodeMetrics,
    site: Site,
    host: str,
    port: int,
    more: Callable[[], dict[str, Any]],
    *,
    unlimited_clients: Sequence[str] | None = None,
    task_status: Any = trio.TASK_STATUS_IGNORED,
) -> None:
    """Run the monitoring HTTP server until cancelled, and report its port to `task_status`. Raise `StartupRefused` if binding fails.

    The callback `more` returns extra fields for the /health response. `unlimited_clients` is the node's setting, or None for a server
    that has no such setting.
    """
    try:
        async with opening_port(host, port, "--metrics-port") as addresses:
            sockets = bind_all(addresses, port, BACKLOG_MAX)
    except OSError as error:
        in_use = error.errno == errno.EADDRINUSE
        port_problem = "is in use by another program" if in_use else f"cannot be opened ({error.strerror})"
        raise StartupRefused(f"metrics port {port} on {host} {port_problem}: choose another with the metrics_port setting") from error
    listeners = [trio.SocketListener(trio.socket.from_stdlib_socket(sock)) for sock in sockets]
    respond = functools.partial(_respond, backend, metrics, site, more)
    rates = Rates(CALLS_RATE, CALLS_RATE, REFUSALS_RATE, REFUSALS_RATE, "" if unlimited_clients is None else UNLIMITED_HINT)
    labels = ("metrics_connections_max", "metrics_client_connections_max", "metrics_refusals_rate")
    limits = ConnectionLimits(CONNECTIONS_MAX, CLIENT_CONNECTIONS_MAX, LOCAL_CONNECTIONS, rates, labels, charges_when_full=False)
    limiter = ConnectionLimiter(limits, metrics.limit_hit, unlimited_clients or ())
    handler = functools.partial(limiter.serve, functools.partial(_connection, respond, metrics))
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, handler, listeners)
        task_status.started(listeners[0].socket.getsockname()[1])


async def _respond(
    backend: NetworkBackend, metrics: NodeMetrics, site: Site, more: Callable[[], dict[str, Any]], request: _Request
) -> HttpResponse:
    if request.method not in (b"GET", b"HEAD"):
        return HttpResponse(405, _PLAIN, b"GET only\n", (("allow", "GET, HEAD"),))
    host = request.header(b"host") or "localhost"
    if not site.hosts.accepts_neighbour(host.encode("latin-1")):
        return site.refusal
    match request.path:
        case "/metrics":
            return HttpResponse(200, _TEXT, metrics.render())
        case "/ready":
            return _json_response(*probe_ready(backend))
        case "/health":
            return _json_response(*probe_health(backend, lambda: metrics.health_fields(is_public=False) | more()))
        case _:
            if request.path == ABIS_PATH:
                await site.refresh_abis()
            page = site.answer(request.path, host, request.header(b"if-none-match"))
            return page or HttpResponse(404, _PLAIN, b"no such address: the explorer is at /, and there are /metrics, /health and /ready\n")


def _json_response(status: int, fields: dict[str, object]) -> HttpResponse:
    return HttpResponse(status, "application/json", json.dumps(fields).encode())


async def _connection(respond: _Responder, metrics: NodeMetrics, stream: trio.SocketStream, quota: ConnectionQuota | None) -> None:
    http = h11.Connection(h11.SERVER, max_incomplete_event_size=HEAD_BYTES_MAX)
    is_first = True
    try:
        while await _exchange(respond, metrics, http, stream, quota, is_first):
            http.start_next_cycle()
            is_first = False
    except (h11.RemoteProtocolError, h11.LocalProtocolError, trio.BrokenResourceError, trio.ClosedResourceError):
        pass  # invalid HTTP or a disconnected client: there is nobody to respond to


async def _read_request(http: h11.Connection, stream: trio.SocketStream, metrics: NodeMetrics, is_first: bool) -> _Request | None:
    """Read the next request. Return None on disconnect or timeout. A connection's first request (`is_first`) has a shorter timeout."""
    request: _Request | None = None
    is_hurried = is_first or bool(http.trailing_data[0])
    with trio.move_on_after(HEAD_TIMEOUT_SECONDS if is_hurried else IDLE_TIMEOUT_SECONDS) as scope:
        while True:
            event = http.next_event()
            if event is h11.NEED_DATA:
                http.receive_data(await stream.receive_some(HEAD_BYTES_MAX))
                if not is_hurried:
                    is_hurried = True
                    scope.deadline = trio.current_time() + HEAD_TIMEOUT_SECONDS
            elif isinstance(event, h11.Request):
                path = event.target.decode("ascii", "replace").partition("?")[0]
                request = _Request(event.method, path, dict(event.headers))
            elif isinstance(event, h11.EndOfMessage):
                return request
            elif isinstance(event, h11.ConnectionClosed):
                return None
    if is_hurried:
        metrics.limit_hit("metrics_head_seconds_max")
    return None


async def _exchange(
    respond: _Responder,
    metrics: NodeMetrics,
    http: h11.Connection,
    stream: trio.SocketStream,
    quota: ConnectionQuota | None,
    is_first: bool,
) -> bool:
    """Read one request and send its response. Return False if the connection must be closed."""
    request = await _read_request(http, stream, metrics, is_first)
    if request is None:
        return False
    response = _over_rate(quota, metrics) or await respond(request)
    headers = [("content-type", response.content_type), ("content-length", str(len(response.body))), *response.headers]
    data = http.send(h11.Response(status_code=response.status, headers=headers)) or b""
    if request.method != b"HEAD" and response.status != HTTPStatus.NOT_MODIFIED:
        data += http.send(h11.Data(data=response.body)) or b""
    data += http.send(h11.EndOfMessage()) or b""
    with trio.move_on_after(WRITE_TIMEOUT_SECONDS) as scope:
        await stream.send_all(data)
    is_flood = quota is not None and quota.flood_limit is not None
    return not is_flood and not scope.cancelled_caught and http.our_state is h11.DONE


def _over_rate(quota: ConnectionQuota | None, metrics: NodeMetrics) -> HttpResponse | None:
    """Count one request against the client's rate limit. Return a 429 response if the limit is exceeded, otherwise None."""
    if quota is None or (overrun := quota.take(1, trio.current_time())) is None:
        return None
    quota.count_refusal(trio.current_time())
    metrics.limit_hit("metrics_calls_rate")
    if quota.flood_limit is not None:
        metrics.limit_hit("metrics_refusals_rate")
    seconds = math.ceil(overrun.seconds)
    return HttpResponse(429, _PLAIN, f"too many requests: retry in {seconds} s{overrun.hint}\n".encode(), (("retry-after", str(seconds)),))
