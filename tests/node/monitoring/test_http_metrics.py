"""The metrics port over a real socket. Every request gets a response or a closed connection."""

import http.client
import json
from contextlib import ExitStack, suppress

import pytest
import trio
import trio.testing

from node.explorer.site import Site
from node.monitoring import http_metrics
from node.monitoring.http_metrics import CLIENT_CONNECTIONS_MAX, CONNECTIONS_MAX, serve_metrics
from node.monitoring.metrics import NodeMetrics
from node.rpc.transport import connection_limits
from p2p.limits import Rate
from primitives.errors import StartupRefused
from tests.needs import need_loopback_address
from tests.node.clocks import clock_running
from tests.node.rpc.fake import GENESIS
from tests.node.support import make_core
from tests.waiting import HANG_TIMEOUT_SECONDS

READY = b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n"


class Backend:
    def __init__(self, problems=(), ready=True):
        self.problems, self.ready, self.faults = list(problems), ready, []

    def health(self):
        return self.problems

    def is_ready(self):
        return self.ready

    def peers(self):
        return 3


def make_site() -> Site:
    return Site(GENESIS, {0: 8545, 1: 8546}, "1.2.3", ["node.example"])


async def ask(port, method, path, **headers):
    def blocking():
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=HANG_TIMEOUT_SECONDS)
        try:
            connection.request(method, path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read()
        finally:
            connection.close()

    return await trio.to_thread.run_sync(blocking)


@pytest.fixture
async def served(nursery):
    backend = Backend()
    more = lambda: {"faults": backend.faults}  # noqa: E731
    port = await nursery.start(serve_metrics, backend, NodeMetrics(make_core()), make_site(), "127.0.0.1", 0, more)
    return backend, port


@pytest.fixture
def connect():
    """Provide a function that opens a stream to a local port. The streams are closed after the test, even if it fails."""
    with ExitStack() as sockets:

        async def open_stream(port, **options):
            stream = await trio.open_tcp_stream("127.0.0.1", port, **options)
            sockets.enter_context(stream.socket)
            return stream

        yield open_stream


async def assert_ready(stream):
    await stream.send_all(READY)
    assert (await stream.receive_some()).startswith(b"HTTP/1.1 200")


@pytest.mark.parametrize("connection", ["close", "keep-alive"])
async def test_metrics_are_served_with_and_without_keep_alive(served, connection):
    status, body = await ask(served[1], "GET", "/metrics", Connection=connection)
    assert status == 200
    assert b"shardnet_supply_imbalance_wei 0.0" in body


async def test_health_and_ready_return_503_when_the_node_has_problems(served):
    backend, port = served
    assert (await ask(port, "GET", "/ready"))[0] == 200
    assert (await ask(port, "GET", "/health"))[0] == 200
    backend.faults = [{"kind": "drop"}]
    assert json.loads((await ask(port, "GET", "/health"))[1])["faults"] == [{"kind": "drop"}]
    backend.ready, backend.problems = False, ["the supply invariant is off by 1 wei"]
    assert (await ask(port, "GET", "/ready"))[0] == 503
    status, body = await ask(port, "GET", "/health")
    assert (status, json.loads(body)["problems"]) == (503, backend.problems)


async def test_metrics_port_returns_404_for_unknown_paths_405_for_post_and_200_for_head(served):
    assert (await ask(served[1], "GET", "/nothing"))[0] == 404
    assert (await ask(served[1], "POST", "/metrics"))[0] == 405
    assert await ask(served[1], "HEAD", "/metrics") == (200, b"")


async def test_explorer_page_has_security_headers_and_supports_etags(served):
    def blocking(method, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", served[1], timeout=HANG_TIMEOUT_SECONDS)
        try:
            connection.request(method, "/?anything", headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read(), answer.headers
        finally:
            connection.close()

    status, body, headers = await trio.to_thread.run_sync(lambda: blocking("GET"))
    assert (status, headers["content-type"]) == (200, "text/html; charset=utf-8")
    assert "default-src 'none'" in headers["content-security-policy"]
    assert await trio.to_thread.run_sync(lambda: blocking("HEAD")[:2]) == (200, b"")
    tagged = {"If-None-Match": headers["etag"]}
    assert await trio.to_thread.run_sync(lambda: blocking("GET", **tagged)[:2]) == (304, b"")
    rebound = {"Host": "evil.example"}
    assert (await trio.to_thread.run_sync(lambda: blocking("GET", **rebound)))[0] == 403
    assert body.lower().startswith(b"<!doctype html>")


@pytest.mark.parametrize("path", ["/metrics", "/health", "/ready", "/", "/nothing"])
async def test_metrics_port_rejects_a_dns_rebinding_host(served, path):
    status, body = await ask(served[1], "GET", path, Host="evil.example")
    assert (status, body[:13]) == (403, b"invalid host:")


@pytest.mark.parametrize("host", ["127.0.0.1:9100", "[::1]:9100", "localhost", "node.example:9100", "node-0:9100", "shardnet_node_0"])
async def test_metrics_port_accepts_every_allowed_kind_of_host_header(served, host):
    assert (await ask(served[1], "GET", "/metrics", Host=host))[0] == 200


async def test_explorer_rejects_a_container_name_in_the_host_header(served):
    assert (await ask(served[1], "GET", "/", Host="node-0:9100"))[0] == 403


async def read_until_closed(stream):
    received = b""
    while part := await stream.receive_some():
        received += part
    return received


async def test_garbage_request_closes_only_its_own_connection(served, connect):
    _, port = served
    stream = await connect(port)
    await stream.send_all(b"\0\xff" * 5000)
    with suppress(trio.BrokenResourceError):  # a reset ends the connection as well
        await read_until_closed(stream)
    assert (await ask(port, "GET", "/ready"))[0] == 200


async def test_node_refuses_to_start_if_the_metrics_port_is_in_use(served):
    with pytest.raises(StartupRefused, match="is in use by another program"):
        await serve_metrics(served[0], NodeMetrics(make_core()), make_site(), "127.0.0.1", served[1], dict)


async def test_connection_over_the_limit_is_closed_and_counted(served, connect):
    _, port = served
    streams = [await connect(port) for _ in range(CONNECTIONS_MAX)]
    for stream in streams:
        await assert_ready(stream)
    assert await read_until_closed(await connect(port)) == b""
    await streams[0].send_all(b"GET /metrics HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
    assert b'shardnet_limit_hits_total{limit="metrics_connections_max"} 1.0' in await read_until_closed(streams[0])


@pytest.fixture
def _only_head_timeout(monkeypatch):
    monkeypatch.setattr(http_metrics, "HEAD_TIMEOUT_SECONDS", 0.2)
    monkeypatch.setattr(http_metrics, "IDLE_TIMEOUT_SECONDS", 2 * HANG_TIMEOUT_SECONDS)


@pytest.mark.usefixtures("_only_head_timeout")
@pytest.mark.parametrize("sent", [b"", b"GET /ready HTTP/1.1\r\nHost: x\r\n"])
async def test_connection_without_a_complete_first_request_times_out(served, connect, sent):
    _, port = served
    streams = [await connect(port) for _ in range(CONNECTIONS_MAX)]
    for stream in streams:
        await stream.send_all(sent)
    await trio.testing.wait_all_tasks_blocked()
    with clock_running():
        for stream in streams:
            assert await read_until_closed(stream) == b""
    status, text = await ask(port, "GET", "/metrics")
    assert status == 200
    assert f'shardnet_limit_hits_total{{limit="metrics_head_seconds_max"}} {CONNECTIONS_MAX}.0'.encode() in text


@pytest.mark.usefixtures("_only_head_timeout")
async def test_idle_keep_alive_connection_stays_open_but_a_partial_request_times_out(served, connect, mock_clock):
    stream = await connect(served[1])
    await assert_ready(stream)
    for _ in range(2):
        await trio.testing.wait_all_tasks_blocked()
        mock_clock.jump(2 * http_metrics.HEAD_TIMEOUT_SECONDS)
        await trio.testing.wait_all_tasks_blocked()
        await assert_ready(stream)
    await stream.send_all(b"GET /re")
    with clock_running():
        assert await read_until_closed(stream) == b""


async def test_per_address_connection_limit_leaves_room_for_other_clients(served, connect, monkeypatch):
    need_loopback_address("127.0.0.2")
    monkeypatch.setattr(connection_limits, "_host_of", lambda stream: stream.socket.getpeername()[0].replace("127.0.0.2", "192.0.2.2"))
    _, port = served
    streams = [await connect(port, local_address="127.0.0.2") for _ in range(CLIENT_CONNECTIONS_MAX)]
    for stream in streams:
        await assert_ready(stream)
    assert await read_until_closed(await connect(port, local_address="127.0.0.2")) == b""
    status, text = await ask(port, "GET", "/metrics")
    assert status == 200
    assert b'shardnet_limit_hits_total{limit="metrics_client_connections_max"} 1.0' in text


async def test_client_that_keeps_exceeding_the_rate_limit_is_disconnected(nursery, connect, monkeypatch):
    need_loopback_address("127.0.0.2")
    monkeypatch.setattr(connection_limits, "_host_of", lambda stream: stream.socket.getpeername()[0].replace("127.0.0.2", "192.0.2.2"))
    monkeypatch.setattr(http_metrics, "CALLS_RATE", Rate(1e-3, 4))
    monkeypatch.setattr(http_metrics, "REFUSALS_RATE", Rate(1e-3, 2))
    port = await nursery.start(serve_metrics, Backend(), NodeMetrics(make_core()), make_site(), "127.0.0.1", 0, dict)
    stream = await connect(port, local_address="127.0.0.2")
    await stream.send_all(READY * 10)
    got = await read_until_closed(stream)
    assert [got.count(b"HTTP/1.1 %d " % status) for status in (200, 429)] == [3, 3]  # Opening the connection cost one token.
    assert got.count(b"retry-after: 1000\r\n") == 3
    assert await read_until_closed(await connect(port, local_address="127.0.0.2")) == b""
    status, text = await ask(port, "GET", "/metrics")
    assert status == 200
    assert b'shardnet_limit_hits_total{limit="metrics_calls_rate"} 3.0' in text
    assert b'shardnet_limit_hits_total{limit="metrics_refusals_rate"} 2.0' in text
