"""Rate limits on real sockets. Connections from 127.0.0.2 and 127.0.0.3 are treated as remote clients."""

import json
from contextlib import asynccontextmanager, suppress

import pytest
import trio
import trio.testing

from node.rpc import rate_limits
from node.rpc.transport import connection_limits, websocket
from p2p.limits import Rate
from tests.needs import need_loopback_address
from tests.node.clocks import clock_running, start_clock
from tests.node.rpc.subscriptions import support
from tests.node.rpc.subscriptions.support import Running, Socket, accepted, handshake, masked
from tests.node.rpc.transport.test_server import CALL, Peer, request, result

pytestmark = pytest.mark.network
NEVER = 1e-3
"""A rate in calls per second, so low that no token is refilled during a test."""
ONE, OTHER = "127.0.0.2", "127.0.0.3"
TEXT, PING = 0x1, 0x9


@pytest.fixture(autouse=True)
def _strangers(monkeypatch):
    strangers = {ONE: "192.0.2.2", OTHER: "2001:db8::3"}
    monkeypatch.setattr(connection_limits, "_host_of", lambda stream: strangers.get(host := stream.socket.getpeername()[0], host))
    rates(monkeypatch, connection_calls=(NEVER, 10), client_calls=(NEVER, 50), connection_refusals=(NEVER, 5), client_refusals=(NEVER, 20))


@asynccontextmanager
async def running():
    """Run a server on the stopped clock. The clock starts afterwards, because the server gives running requests time to finish."""
    async with support.running() as it:
        try:
            yield it
        finally:
            start_clock()


def rates(monkeypatch, **changed):
    for name, rate in changed.items():
        monkeypatch.setattr(rate_limits, f"{name.upper()}_RATE", Rate(*rate))


async def peer(it: Running, address: str = ONE) -> Peer:
    need_loopback_address(address)
    it.streams.append(await trio.open_tcp_stream("127.0.0.1", it.ports[0], local_address=address))
    return Peer(it.streams[-1])


async def socket(it: Running, address: str = ONE) -> Socket:
    stream = (await peer(it, address)).stream
    await stream.send_all(handshake())
    return Socket(await accepted(stream))


async def ask(peer: Peer, body: bytes = CALL) -> tuple[int, bytes]:
    await peer.send(request(body))
    return await peer.answer()


async def close_code(flooder: Socket) -> int | None:
    """Return the code of the server's close frame, once the server has also closed the connection after its timeout."""
    while flooder.code is None and await flooder.more():
        pass
    with clock_running():
        return await flooder.closed()


def batch(count: int, method: str = "eth_chainId") -> bytes:
    return json.dumps([{"jsonrpc": "2.0", "id": i, "method": method, "params": []} for i in range(count)]).encode()


def refusal(answer: tuple[int, bytes]) -> str:
    """Assert that the response is a rate limit error, and return its message."""
    status, body = answer
    assert status == 429
    told = json.loads(body)
    assert told.keys() == {"jsonrpc", "id", "error"}
    assert told["id"] is None
    assert told["error"]["code"] == -32005
    return told["error"]["message"]


async def test_http_call_over_the_rate_gets_429_with_retry_after(monkeypatch):
    rates(monkeypatch, connection_calls=(0.25, 3))
    async with running() as it:
        one = await peer(it)
        for _ in range(3):
            assert result(await ask(one)) == hex(735_700)
        await one.send(request(CALL, extra="Origin: http://localhost:5173\r\n"))
        while b"\r\n\r\n" not in one.buffer:
            await one._more()
        head = one.buffer.partition(b"\r\n\r\n")[0].lower()
        assert b"\r\nretry-after: 4" in head
        assert b"\r\naccess-control-allow-origin: http://localhost:5173" in head
        assert b"\r\nconnection: close" not in head
        sentence = refusal(await one.answer())
        assert sentence == (
            "limit exceeded: one connection may make 0.25 calls a second, 3 in a burst; the request was not processed, send it again in 4 s"
        )
        assert it.observer.limits == ["connection_calls_rate"]
        assert result(await ask(await peer(it))) == hex(735_700)  # another connection


async def test_rate_limited_call_succeeds_after_the_stated_delay(monkeypatch, mock_clock):
    rates(monkeypatch, connection_calls=(2, 1))
    async with running() as it:
        one = await peer(it)
        assert result(await ask(one)) == hex(735_700)
        assert "send it again in 1 s" in refusal(await ask(one))
        mock_clock.jump(1)
        assert result(await ask(one)) == hex(735_700)


async def test_rate_limit_of_an_address_covers_all_its_connections_but_no_other_address():
    async with running() as it:
        for _ in range(5):
            await ask(await peer(it), batch(9))
        last = await peer(it)
        assert "one address may make" in refusal(await ask(last))
        assert it.observer.limits == ["client_calls_rate"]
        assert len(json.loads((await ask(await peer(it, OTHER), batch(9)))[1])) == 9
        assert result(await ask(await peer(it, "127.0.0.1"))) == hex(735_700)


async def test_batch_costs_one_token_per_call_and_is_accepted_or_refused_whole():
    async with running() as it:
        one = await peer(it)
        assert len(json.loads((await ask(one, batch(9)))[1])) == 9
        asked = len(it.observer.requests)
        assert result(await ask(one)) == hex(735_700)
        refusal(await ask(one, batch(2)))
        assert len(it.observer.requests) == asked + 1
        big = await peer(it)
        assert len(json.loads((await ask(big, batch(1000)))[1])) == 1000  # A single batch is admitted whatever its size.
        refusal(await ask(big))


@pytest.mark.parametrize("commas", [90_000, 200_000])
async def test_batch_is_served_even_if_its_parsing_cost_uses_up_the_quota(monkeypatch, commas):
    rates(monkeypatch, connection_calls=(NEVER, 900), client_calls=(NEVER, 3_600))
    calls = [{"jsonrpc": "2.0", "id": "," * count, "method": "eth_chainId", "params": []} for count in (1, 2)]
    calls[0]["params"] = ["," * commas]
    async with running() as it:
        one = await peer(it)
        status, body = await ask(one, json.dumps(calls).encode())
        assert status == 200
        assert json.loads(body)[1]["result"] == hex(735_700)
        refusal(await ask(one))


async def test_batch_larger_than_the_remaining_quota_runs_no_call():
    async with running() as it:
        one = await peer(it)
        assert len(json.loads((await ask(one, batch(9)))[1])) == 9
        refusal(await ask(one, batch(1000)))
        assert "eth_chainId" not in [method for method, _ in it.observer.requests[9:]]


@pytest.mark.parametrize("method", ["eth_call", "eth_getLogs", "debug_traceTransaction", "ots_traceTransaction", "txpool_content"])
async def test_expensive_methods_cost_more_quota(method):
    async with running() as it:
        one = await peer(it)
        for _ in range(2):
            assert (await ask(one, json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": []}).encode()))[0] == 200
        refusal(await ask(one))


@pytest.mark.parametrize(
    "bad",
    [
        request(b"{"),
        request(b"[]"),
        request(b"", method="GET"),
        request(CALL, path="/nowhere"),
        request(CALL).replace(b"application/json", b"text/plain"),
        request(CALL).replace(b"127.0.0.1", b"a.example"),
    ],
)
async def test_invalid_requests_consume_quota(bad):
    async with running() as it:
        one = await peer(it)
        for _ in range(10):
            await one.send(bad)
            assert (await one.answer())[0] != 429
        await one.send(bad)
        assert (await one.answer())[0] == 429
        refusal(await ask(one))


@pytest.mark.parametrize("watched", [request(b"", method="OPTIONS"), request(b"", method="GET", path="/health")])
async def test_preflight_and_health_requests_are_served_over_quota_until_the_overdraft_limit(watched):
    async with running() as it:
        one = await peer(it)
        for _ in range(15):
            await one.send(watched)
            assert (await one.answer())[0] in (200, 204)
        refusal(await ask(one))
        with suppress(trio.BrokenResourceError):
            await one.send(watched * 100)
        for _ in range(13):
            assert (await one.answer())[0] in (200, 204)
        assert await one.closed()
        assert "overdraft_bursts_max" in it.observer.limits


@pytest.mark.parametrize("preface", [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", request(CALL) + b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"])
async def test_http2_frames_close_the_connection(preface):
    async with running() as it:
        one = await peer(it)
        await one.send(preface + bytes.fromhex("000000040000000000") + bytes.fromhex("000008060000000000") * 100)
        if preface.startswith(b"POST"):
            assert result(await one.answer()) == hex(735_700)
        assert await one.closed()
        assert one.buffer == b""


async def test_http2_upgrade_is_ignored():
    async with running() as it:
        one = await peer(it)
        settings = b"Upgrade: h2c\r\nConnection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n\r\n"
        await one.send(request(b"", method="GET", path="/health").partition(b"\r\n\r\n")[0] + b"\r\n" + settings)
        assert (await one.answer())[0] == 200
        assert result(await ask(one)) == hex(735_700)


async def test_body_in_tiny_chunks_disconnects_a_remote_client():
    async with running() as it:
        one = await peer(it)
        head = b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
        with suppress(trio.BrokenResourceError):
            await one.send(head + b"1\r\n \r\n" * 1000)
        assert await one.closed()
        assert it.observer.limits == ["overdraft_bursts_max"]
        loopback = await peer(it, "127.0.0.1")
        await loopback.send(head + b"".join(b"1\r\n%c\r\n" % byte for byte in CALL) + b"0\r\n\r\n")
        assert result(await loopback.answer()) == hex(735_700)


async def test_oversized_batch_of_empty_items_consumes_quota():
    async with running() as it:
        one = await peer(it)
        assert b"batch too large" in (await ask(one, b"[" + b"[]," * 100_000 + b"[]]"))[1]
        refusal(await ask(one))


async def test_server_reads_a_limited_number_of_frames_after_a_websocket_close(monkeypatch):
    monkeypatch.setattr(websocket, "BODY_BYTES_MAX", 10)
    async with running() as it:
        one = await socket(it, "127.0.0.1")
        with suppress(trio.BrokenResourceError):
            await one.raw(masked(TEXT, b"x" * 11) + masked(PING, b"") * 2000)
            await one.closed()
        assert it.observer.limits == ["body_bytes_max", "websocket_frames_after_close_max"]


async def test_large_body_consumes_quota_by_size():
    async with running() as it:
        one = await peer(it)
        assert (await ask(one, b" " * (64 * 1024 * 9)))[0] == 200
        refusal(await ask(one))


async def test_client_that_ignores_refusals_is_disconnected_and_temporarily_blocked():
    async with running() as it:
        for _ in range(3):
            one = await peer(it)
            await one.send(request(batch(10)) + request(CALL) * 100)
            assert (await one.answer())[0] == 200
            for _ in range(6):
                refusal(await one.answer())
            assert await one.closed()
        assert it.observer.limits.count("connection_refusals_rate") == 3
        one = await peer(it)
        await one.send(request(batch(10)) + request(CALL) * 100)
        assert await one.closed()
        assert it.observer.limits.count("client_refusals_rate") == 1
        assert await (await peer(it)).closed()
        assert it.observer.limits.count("client_refusals_rate") == 2
        assert result(await ask(await peer(it, OTHER))) == hex(735_700)
        assert it.observer.open_now == 1


async def test_endless_body_disconnects_the_client(monkeypatch):
    rates(monkeypatch, connection_calls=(NEVER, 1))
    async with running() as it:
        one = await peer(it)
        await one.send(b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n")
        with suppress(trio.BrokenResourceError):
            while True:
                await one.send(b"10000\r\n" + b" " * 65536 + b"\r\n")
        assert "overdraft_bursts_max" in it.observer.limits


async def test_websocket_call_over_the_rate_gets_an_error_with_its_id():
    async with running() as it:
        one = await socket(it)  # The handshake costs one call.
        await one.raw(masked(TEXT, batch(8)))
        assert len(await one.message()) == 8
        assert (await one.call("eth_chainId"))["result"] == hex(735_700)
        answer = await one.call("eth_chainId")
        assert (answer["id"], answer["error"]["code"]) == (1, -32005)
        assert "the request was not processed, send it again in" in answer["error"]["message"]
        await one.raw(masked(TEXT, batch(3)))
        assert [(each["id"], each["error"]["code"]) for each in await one.message()] == [(i, -32005) for i in range(3)]
        for sent in (b'{"jsonrpc":"2.0","method":"eth_chainId"}', b"{", b"[" * 10_000):
            await one.raw(masked(TEXT, sent))
            answer = await one.message()
            assert (answer["id"], answer["error"]["code"]) == (None, -32005)
        assert it.observer.limits == ["connection_calls_rate"] * 5
        assert (await (await socket(it, OTHER)).call("eth_chainId"))["result"] == hex(735_700)


async def test_websocket_that_ignores_refusals_is_closed_with_1008():
    async with running() as it:
        one = await socket(it)
        await one.subscribe("eth_subscribe", "newHeads")
        await one.raw(masked(TEXT, CALL) * 100)
        assert await close_code(one) == 1008
        assert one.reason == "the rate limit was exceeded by far"
        answers = [json.loads(message) for message in one.messages]
        assert ["result" in answer for answer in answers] == [True] * 8 + [False] * (len(answers) - 8)
        assert len(answers) >= 8 + 5
        assert "connection_refusals_rate" in it.observer.limits


@pytest.mark.parametrize("frame", [masked(PING, b""), masked(0x0, b"", fin=False), masked(0xA, b"")])
async def test_websocket_frames_without_calls_consume_quota(frame):
    async with running() as it:
        one = await socket(it)
        if frame == masked(0x0, b"", fin=False):
            await one.raw(masked(TEXT, b"", fin=False))
        await one.raw(frame * 400)
        assert await close_code(one) == 1008
        assert it.observer.limits == ["overdraft_bursts_max"]


async def test_websocket_handshake_over_the_rate_gets_429():
    async with running() as it:
        for _ in range(3):
            await ask(await peer(it), batch(1000))
        for _ in range(2):
            await ask(await peer(it), batch(10))
        stream = (await peer(it)).stream
        await stream.send_all(handshake())
        got = b""
        while part := await stream.receive_some():
            got += part
        assert got.startswith(b"HTTP/1.1 429 Too Many Requests\r\n")
        assert b"\r\nretry-after: " in got
