"""Work for a disconnected client is cancelled. A client that only closed its sending side still gets its responses."""

import pytest
import trio
import trio.testing

from tests.needs import need_linux
from tests.node.clocks import clock_running
from tests.node.rpc.transport.test_server import CALL, request, result, running

pytestmark = pytest.mark.network
BALANCE = b'{"jsonrpc":"2.0","id":1,"method":"eth_getBalance","params":["0x' + b"00" * 20 + b'"]}'
HANDSHAKE = (
    b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)
MASKED_BALANCE = bytes([0x81, 0x80 | len(BALANCE)]) + bytes(4) + BALANCE
SENT = {
    "one request": request(BALANCE),
    "a batch": request(b"[" + b",".join([BALANCE] * 100) + b"]"),
    "more requests behind it": request(BALANCE) * 50,
    "a part of a request behind it": request(BALANCE) + b"P",
    "more than is read behind it": request(BALANCE) + request(b" " * 100_000 + CALL),
    "as many messages as are answered at once, and more": HANDSHAKE + MASKED_BALANCE * 20,
}


def watch(shard) -> trio.Event:
    """Return an event that is set when a request to the shard is cancelled."""
    shard.gate, ended, ask = trio.Event(), trio.Event(), shard.request

    async def cancellable(request):
        try:
            return await ask(request)
        except trio.Cancelled:
            ended.set()
            raise

    shard.request = cancellable
    return ended


@pytest.mark.parametrize("sent", SENT.values(), ids=SENT.keys())
async def test_request_is_cancelled_when_the_client_disconnects(sent):
    need_linux("detecting a hang-up behind unread bytes")
    async with running() as it:
        ended = watch(it.node.shards[0])
        peer = await it.peer()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(peer.stream.send_all, sent)
            await it.node.shards[0].waiting.wait()
            nursery.cancel_scope.cancel()
        await peer.stream.aclose()
        with clock_running():
            await ended.wait()
            await it.observer.all_closed.wait()
        it.node.shards[0].gate.set()
        assert result(await it.ask(request(CALL))) == hex(735_700)


@pytest.mark.parametrize("is_linux", [True, False])
async def test_half_closed_client_times_out_without_affecting_an_open_connection(monkeypatch, is_linux):
    if not is_linux:
        monkeypatch.delattr("select.POLLRDHUP", raising=False)
    monkeypatch.setattr("node.rpc.transport.server.DISCONNECT_CHECK_SECONDS", 0.01)
    async with running() as it:
        ended = watch(it.node.shards[0])
        patient, gone = await it.peer(), await it.peer()
        await patient.send(request(BALANCE) * 2)
        await it.node.shards[0].waiting.wait()
        await trio.testing.wait_all_tasks_blocked()
        it.node.shards[0].waiting = trio.Event()
        await gone.send(request(BALANCE))
        await it.node.shards[0].waiting.wait()
        await gone.stream.send_eof()
        with clock_running():
            await ended.wait()
        it.node.shards[0].gate.set()
        assert [result(await patient.answer()) for _ in range(2)] == ["0x0"] * 2
        assert it.observer.limits == ["gone_seconds_max"]


async def test_half_closed_client_gets_all_its_responses():
    async with running() as it:
        peer = await it.peer()
        await peer.send(request(CALL) * 20)
        await peer.stream.send_eof()
        for _ in range(20):
            assert result(await peer.answer()) == hex(735_700)
        assert await peer.closed()
