"""The exact bytes that a client receives, for each form of HTTP/1."""

import pytest
import trio
import trio.testing

from node.rpc.transport import connection, heads
from tests.node.clocks import clock_running
from tests.node.rpc.subscriptions.support import handshake
from tests.node.rpc.transport.test_server import CALL, request, result, running

pytestmark = pytest.mark.network
HEAD = b"POST / HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
CORS = b"vary: Origin\r\naccess-control-expose-headers: Retry-After\r\n"
BODY = b'{"jsonrpc":"2.0","id":1,"result":"0xb39d4"}'
CLOSE = b"connection: close\r\n"
CONTINUE = b"HTTP/1.1 100 \r\n\r\n"


def answer(end: bytes = b"") -> bytes:
    return b"HTTP/1.1 200 \r\ncontent-type: application/json\r\n" + CORS + b"content-length: 43\r\n" + end + b"\r\n" + BODY


def refusal(status: int) -> bytes:
    return b"HTTP/1.1 %d \r\ncontent-length: 0\r\n" % status + CLOSE + b"\r\n"


EXCHANGES = {
    "several at once": (request(CALL) * 3, answer() * 3),
    "HTTP/1.0": (request(CALL).replace(b"1.1\r", b"1.0\r"), answer(CLOSE)),
    "HTTP/2": (request(CALL).replace(b"1.1\r", b"2.0\r"), b""),
    "the last": (request(CALL, extra="Connection: x, Close\r\n"), answer(CLOSE)),
    "more after the last": (request(CALL, extra="Connection: close\r\n") + request(CALL), answer(CLOSE)),
    "chunked": (
        HEAD
        + b"Transfer-Encoding: chunked\r\n\r\n9;x=y\r\n%b\r\n%x\r\n%b\r\n0\r\nX: y\r\n\r\n" % (CALL[:9], len(CALL) - 9, CALL[9:])
        + request(CALL),
        answer() * 2,
    ),
    "malformed chunk": (HEAD + b"Transfer-Encoding: chunked\r\n\r\n1\r\n{x\r\n", refusal(400)),
    "other encoding": (HEAD + b"Transfer-Encoding: gzip\r\n\r\n", refusal(501)),
    "expects 100": (HEAD + b"Content-Length: %d\r\nExpect: 100-continue\r\n\r\n" % len(CALL) + CALL, CONTINUE + answer()),
    "HEAD": (request(b"", method="HEAD", path="/ready"), answer().replace(b"43", b"14").removesuffix(BODY)),
    "escaped path": (request(CALL, path="/shard%2F0?x"), answer()),
    "head cut short": (request(CALL)[:20], refusal(400)),
    "body cut short": (request(CALL)[:-1], refusal(400)),
    "large head": (HEAD + b"X: " + b"y" * connection.HEAD_BYTES_MAX, refusal(431)),
    "both lengths": (
        request(b"%x\r\n%b\r\n0\r\n\r\n" % (len(CALL), CALL), extra="Transfer-Encoding: chunked\r\n") + request(CALL),
        answer() * 2,
    ),
    "conflicting lengths": (request(CALL, extra="Content-Length: 3\r\n"), refusal(400)),
    "bare line feeds": (request(CALL).replace(b"\r\n", b"\n") + request(CALL), answer() * 2),
    "head too long to cache": (request(CALL, extra=f"X: {'y' * heads.CACHED_HEAD_BYTES_MAX}\r\n") + request(CALL), answer() * 2),
    "garbage behind a request": (request(CALL) + b"nonsense\r\n\r\n", answer() + refusal(400)),
    "handshake behind a request": (request(CALL) + handshake(), answer() + refusal(403)),
}


@pytest.mark.parametrize(("sent", "expected"), EXCHANGES.values(), ids=EXCHANGES.keys())
async def test_http_responses_match_the_expected_bytes(sent, expected):
    async with running() as it:
        for _ in ("parsed", "cached"):
            peer = await it.peer()
            await peer.send(sent)
            await peer.stream.send_eof()
            got = b""
            while part := await peer.stream.receive_some():
                got += part
            assert got == expected


async def test_body_may_arrive_in_parts_together_with_the_next_request():
    async with running() as it:
        peer = await it.peer()
        sent = request(CALL) * 2
        cut = len(request(CALL)) - 5
        for part in (sent[: cut - 5], sent[cut - 5 : cut], sent[cut : cut + 30], sent[cut + 30 :]):
            await peer.send(part)
            await trio.testing.wait_all_tasks_blocked()
        assert [result(await peer.answer()) for _ in range(2)] == [hex(735_700)] * 2


async def test_cache_of_heads_is_bounded(monkeypatch):
    monkeypatch.setattr(heads, "CACHED_HEADS_MAX", 2)
    async with running() as it:
        for name in "ababc":
            assert it.observer.limits == []
            assert result(await it.ask(request(CALL, extra=f"X: {name}\r\n"))) == hex(735_700)
        assert it.observer.limits == ["cached_heads_max"]


async def test_pipelined_requests_let_other_tasks_run(monkeypatch):
    turns, served = [0], []
    begin = connection.ClientConnection._begin
    monkeypatch.setattr(connection.ClientConnection, "_begin", lambda self, head: (served.append(turns[0]), begin(self, head)))
    async with running() as it:
        peer = await it.peer()
        await peer.send(request(CALL) * 20)
        while len(served) < 20:
            turns[0] += 1
            await trio.lowlevel.checkpoint()
    assert max(map(served.count, served)) <= 2


async def test_handler_exception_returns_500_and_closes_only_that_connection(caplog):
    async with running() as it:
        peer, other = await it.peer(), await it.peer()
        await other.send(request(CALL))
        assert result(await other.answer()) == hex(735_700)
        it.node.health = None
        await peer.send(request(b"", method="GET", path="/health"))
        assert await peer.answer() == (500, b"")
        assert await peer.closed()
        await other.send(request(CALL))
        assert result(await other.answer()) == hex(735_700)
    assert "rpc_request_fault" in caplog.text


async def test_connection_closes_after_its_request_limit(monkeypatch):
    monkeypatch.setattr(connection, "CONNECTION_REQUESTS_MAX", 2)
    async with running() as it:
        peer = await it.peer()
        for _ in range(2):
            await peer.send(request(CALL))
            assert result(await peer.answer()) == hex(735_700)
        assert await peer.closed()
        assert it.observer.limits == ["connection_requests_max"]


@pytest.mark.parametrize(
    ("limit", "begun", "status"), [("head_seconds_max", b"", 400), ("body_seconds_max", HEAD + b"Content-Length: 1000000\r\n\r\n", None)]
)
async def test_trickled_bytes_do_not_extend_a_timeout(monkeypatch, limit, begun, status):
    monkeypatch.setattr(connection, limit.upper().replace("SECONDS_MAX", "TIMEOUT_SECONDS"), 0.3)
    async with running() as it:
        peer = await it.peer()
        await peer.send(begun)

        async def drip():
            while True:
                try:
                    await peer.send(b"P")
                except (trio.BrokenResourceError, trio.ClosedResourceError):
                    return
                await trio.sleep(0.05)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(drip)
            with clock_running():
                if status is not None:
                    assert await peer.answer() == (status, b"")
                assert await peer.closed()
            nursery.cancel_scope.cancel()
        assert it.observer.limits == [limit]
