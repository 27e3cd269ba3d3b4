"""`unlimited_clients` lifts the rate limits of the listed addresses, and nothing else."""

import json
from contextlib import asynccontextmanager
from functools import partial

import pytest
import trio

from node.explorer.site import Site
from node.monitoring import http_metrics
from node.monitoring.metrics import NodeMetrics
from node.rpc import rate_limits
from node.rpc.transport import app, connection_limits
from node.rpc.transport.server import serve_router
from p2p.limits import Rate
from tests.node.clocks import start_clock
from tests.node.rpc.fake import GENESIS, Client
from tests.node.support import make_core

pytestmark = pytest.mark.network
LISTED = ("192.0.2.0/28", "2001:db8::1/128")
CALL = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}).encode()
HEADERS = b"host: localhost\r\nconnection: close\r\nx-forwarded-for: 192.0.2.1\r\ncontent-type: application/json\r\n"
POST = b"POST / HTTP/1.1\r\n%bcontent-length: %d\r\n\r\n%b" % (HEADERS, len(CALL), CALL)
GET = b"GET /ready HTTP/1.1\r\n%b\r\n" % HEADERS


@asynccontextmanager
async def servers(monkeypatch, address):
    """Yield the ports of JSON-RPC and of metrics. All connections seem to come from `address`, whose burst is two requests."""
    monkeypatch.setattr(connection_limits, "_host_of", lambda stream: address)
    monkeypatch.setattr(rate_limits, "CLIENT_CALLS_RATE", Rate(1e-3, 4))
    monkeypatch.setattr(http_metrics, "CALLS_RATE", Rate(1e-3, 4))
    client = Client()
    site = Site(GENESIS, {0: 8545}, "1", [])
    rpc = partial(serve_router, client.app, [("127.0.0.1", 0, "/shard/0")], client.observer, unlimited_clients=LISTED)
    metrics = partial(http_metrics.serve_metrics, client.node, NodeMetrics(make_core()), site, unlimited_clients=LISTED)
    async with trio.open_nursery() as nursery:
        try:
            yield (await nursery.start(rpc))[0], await nursery.start(metrics, "127.0.0.1", 0, dict)
        finally:
            start_clock()
            nursery.cancel_scope.cancel()


async def exchange(port, request):
    async with await trio.open_tcp_stream("127.0.0.1", port) as stream:
        await stream.send_all(request)
        return b"".join([part async for part in stream])


@pytest.mark.parametrize("address", ["192.0.2.15", "::ffff:192.0.2.1", "2001:db8::1"])
async def test_listed_client_has_no_rate_limit(monkeypatch, address):
    async with servers(monkeypatch, address) as ports:
        for port, request in zip(ports, (POST, GET), strict=True):
            assert {(await exchange(port, request)).split()[1] for _ in range(20)} == {b"200"}


@pytest.mark.parametrize("address", ["192.0.2.16", "2001:db8::2"])
async def test_neighbour_with_a_forwarded_header_is_limited_and_told_the_setting(monkeypatch, address):
    async with servers(monkeypatch, address) as ports:
        for port, request in zip(ports, (POST, GET), strict=True):
            responses = [await exchange(port, request) for _ in range(3)]
            assert [each.split()[1] for each in responses] == [b"200", b"200", b"429"]
            assert b"unlimited_clients" in responses[-1]


@pytest.mark.parametrize(
    ("limit", "value"), [("CLIENT_REQUESTS_IN_FLIGHT_MAX", 0), ("REQUESTS_IN_FLIGHT_MAX", app.LOCAL_REQUESTS_IN_FLIGHT)]
)
@pytest.mark.parametrize(("address", "expected"), [("192.0.2.1", b"busy"), ("127.0.0.1", b"result")])
async def test_listed_client_does_not_count_as_local(monkeypatch, limit, value, address, expected):
    monkeypatch.setattr(app, limit, value)
    async with servers(monkeypatch, address) as (port, _):
        assert expected in await exchange(port, POST)
