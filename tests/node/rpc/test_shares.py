"""One address gets only a share of the requests, subscriptions, memory and calls that a node allows."""

import json

import pytest
import trio
import trio.testing

from node.rpc import context
from node.rpc.limits import CLIENT_CALLS_RATE, CLIENT_NEW_CALLS_MAX, SMALL_REQUEST_BYTES
from node.rpc.subscriptions import filters, session
from node.rpc.transport import app, server
from tests.node.rpc.subscriptions.support import masked
from tests.node.rpc.test_rates import (
    NEVER,
    ONE,
    OTHER,
    PING,
    TEXT,
    _strangers,  # noqa: F401 - a fixture
    ask,
    batch,
    peer,
    rates,
    running,
    socket,
)
from tests.node.rpc.transport.test_server import CALL, request, result

pytestmark = pytest.mark.network


async def test_requests_in_flight_are_limited_per_address(monkeypatch):
    monkeypatch.setattr(app, "CLIENT_REQUESTS_IN_FLIGHT_MAX", 2)
    monkeypatch.setattr(app, "REQUESTS_IN_FLIGHT_MAX", 5)
    monkeypatch.setattr(app, "LOCAL_REQUESTS_IN_FLIGHT", 1)
    rates(monkeypatch, client_calls=(NEVER, 1000))
    async with running() as it:
        slow = [await peer(it) for _ in range(6)]
        for one in slow:
            await one.send(request(CALL)[:-1])
        while True:
            error = json.loads((await ask(await peer(it)))[1]).get("error")
            if error is not None:
                break
        assert (error["code"], error["message"]) == (-32005, "busy: 2 requests from this client are in flight, try again")
        one = await socket(it)
        answer = await one.call("eth_chainId")
        assert (answer["id"], answer["error"]["code"]) == (1, -32005)
        for address in (OTHER, "127.0.0.1"):
            assert result(await ask(await peer(it, address))) == hex(735_700)
        for one in slow:
            await one.send(b"}")
            await one.answer()
        assert result(await ask(slow[0])) == hex(735_700)
        assert set(it.observer.limits) == {"client_requests_in_flight_max"}


async def test_subscriptions_are_limited_per_address(monkeypatch):
    monkeypatch.setattr(session, "CLIENT_SUBSCRIPTIONS_MAX", 3)
    async with running() as it:
        first, second, other, own = [await socket(it, address) for address in (ONE, ONE, OTHER, "127.0.0.1")]
        ids = [await one.subscribe("eth_subscribe", "newHeads") for one in (first, first, second)]
        error = (await second.call("eth_subscribe", "newHeads"))["error"]
        assert (error["code"], error["message"]) == (
            -32005,
            "busy: your IP address has reached its limit of 3 subscriptions, unsubscribe from one first",
        )
        assert it.observer.limits == ["client_subscriptions_max"]
        for one in (other, own, own, own, own):
            await one.subscribe("eth_subscribe", "newHeads")
        assert (await first.call("eth_unsubscribe", ids[0]))["result"]
        await second.subscribe("eth_subscribe", "newHeads")
        assert "error" in await second.call("eth_subscribe", "newHeads")
        await first.raw(masked(0x8, b"\x03\xe8"))
        assert await first.closed() == 1000
        await second.subscribe("eth_subscribe", "newHeads")


@pytest.mark.parametrize(("limit", "most"), [("client_bodies_bytes_max", len(CALL) - 1), ("client_answers_bytes_max", 30)])
async def test_buffered_bytes_are_limited_per_address(monkeypatch, limit, most):
    monkeypatch.setattr(app, limit.upper(), most)
    async with running() as it:
        for _ in range(2):
            status, body = await ask(await peer(it))
            assert status == 200
            assert json.loads(body)["error"]["code"] == -32005
        assert it.observer.limits == [limit] * 2
        assert result(await ask(await peer(it, "127.0.0.1"))) == hex(735_700)
        monkeypatch.setattr(app, limit.upper(), 1000)
        assert result(await ask(await peer(it))) == hex(735_700)  # nothing is left behind


async def test_remote_client_gets_results_for_200_parallel_calls(monkeypatch):
    rates(monkeypatch, client_calls=(NEVER, CLIENT_CALLS_RATE.burst))
    call = b'{"jsonrpc":"2.0","id":1,"method":"eth_call","params":[{"to":"0x%s"}]}' % (b"00" * 20)
    async with running() as it:
        shard = it.node.shard(0)
        shard.gate = trio.Event()
        connections = [await peer(it) for _ in range(200)]
        for one in connections:
            await one.send(request(call))
        await trio.testing.wait_all_tasks_blocked(0.05)
        shard.gate.set()
        for one in connections:
            assert "result" in json.loads((await one.answer())[1])


async def test_concurrent_evm_calls_are_limited_per_address(monkeypatch):
    rates(monkeypatch, client_calls=(NEVER, 1000))
    monkeypatch.setattr(context, "CLIENT_EXECUTIONS_MAX", 6)
    call = b'{"jsonrpc":"2.0","id":1,"method":"eth_call","params":[{"to":"0x%s"}]}' % (b"00" * 20)
    async with running() as it:
        shard = it.node.shard(0)
        shard.gate = trio.Event()
        slow = [await peer(it) for _ in range(6)]
        for one in slow:
            await one.send(request(call))
        while True:
            error = json.loads((await ask(await peer(it), call.replace(b"eth_call", b"eth_estimateGas")))[1]).get("error")
            if error is not None:
                break
        assert (error["code"], error["message"]) == (-32005, "busy: 6 calls from this client are running, try again")
        others = [await peer(it, address) for address in (OTHER, "127.0.0.1")]
        for one in others:
            await one.send(request(call))
        shard.gate.set()
        for one in (*slow, *others):
            assert "result" in json.loads((await one.answer())[1])
        assert "result" in json.loads((await ask(slow[0], call))[1])
        assert set(it.observer.limits) == {"client_executions_max"}


async def test_filters_are_limited_per_address_across_reconnects(monkeypatch):
    monkeypatch.setattr(filters, "CLIENT_FILTERS_MAX", 2)
    monkeypatch.setattr(filters, "CLIENT_FILTER_CHOICES_MAX", 2)
    new = b'{"jsonrpc":"2.0","id":1,"method":"eth_newFilter","params":[{"topics":[["0x%s","0x%s"]]}]}' % (b"01" * 32, b"02" * 32)
    plain = CALL.replace(b"eth_chainId", b"eth_newBlockFilter")
    async with running() as it:
        made = json.loads((await ask(await peer(it), new))[1])["result"]
        for body, sentence in (
            (new, "busy: the filters of your IP address would exceed 2 addresses and topics in total, remove one with eth_uninstallFilter"),
            (plain, None),
            (
                plain,
                "busy: your IP address has reached its limit of 2 filters, "
                "remove one with eth_uninstallFilter or subscribe over a WebSocket",
            ),
        ):
            told = json.loads((await ask(await peer(it), body))[1])
            assert told.get("error", {}).get("message") == sentence
        for address in (OTHER, "127.0.0.1", "127.0.0.1", "127.0.0.1"):
            assert "result" in json.loads((await ask(await peer(it, address), new))[1])
        gone = CALL.replace(b"eth_chainId", b"eth_uninstallFilter")[:-1] + b',"params":["%s"]}' % made.encode()
        assert json.loads((await ask(await peer(it), gone))[1])["result"] is True
        assert "result" in json.loads((await ask(await peer(it), new))[1])
        assert it.observer.limits == ["client_filter_choices_max", "client_filters_max"]


async def test_some_connection_slots_are_reserved_for_loopback_clients(monkeypatch):
    monkeypatch.setattr(server, "CONNECTIONS_MAX", 4)
    monkeypatch.setattr(server, "LOCAL_CONNECTIONS", 1)
    async with running() as it:
        for _ in range(3):
            assert result(await ask(await peer(it))) == hex(735_700)
        assert await (await peer(it)).closed()
        assert result(await ask(await peer(it, "127.0.0.1"))) == hex(735_700)
        assert await (await peer(it, "127.0.0.1")).closed()
        assert it.observer.limits == ["connections_max"] * 2


async def test_loopback_clients_are_never_rate_limited():
    async with running() as it:
        for address in ("127.0.0.1", "127.0.0.9"):
            one = await peer(it, address)
            await one.send(request(CALL) * 300)
            for _ in range(300):
                assert result(await one.answer()) == hex(735_700)
            assert len(json.loads((await ask(one, batch(1000)))[1])) == 1000
            ws = await socket(it, address)
            await ws.raw(masked(PING, b"") * 1000 + masked(TEXT, CALL) * 300)
            for _ in range(300):
                assert (await ws.message())["result"] == hex(735_700)
        assert set(it.observer.limits) <= {"websocket_calls_max"}


async def test_slow_calls_from_one_client_are_throttled_but_all_complete(monkeypatch):
    rates(monkeypatch, client_calls=(NEVER, 1000))
    call = b'{"jsonrpc":"2.0","id":1,"method":"eth_call","params":[{"to":"0x%s"}]}' % (b"00" * 20)
    async with running() as it:
        shard = it.node.shard(0)
        shard.gate = trio.Event()
        connections = [await peer(it, address) for address in [ONE] * (CLIENT_NEW_CALLS_MAX + 3) + [OTHER]]
        for one in connections:
            await one.send(request(call))
        while not it.observer.limits:
            await trio.testing.wait_all_tasks_blocked(0.05)
        shard.gate.set()
        for one in connections:
            assert "result" in json.loads((await one.answer())[1])
        assert set(it.observer.limits) == {"client_new_calls_max"}


@pytest.mark.parametrize("limit", ["client_held_bytes_max", "held_bytes_max"])
async def test_large_request_gets_a_busy_error_while_another_fills_the_memory_limit(monkeypatch, limit):
    rates(monkeypatch, connection_calls=(NEVER, 1000), client_calls=(NEVER, 1000))
    call = b'{"jsonrpc":"2.0","id":1,"method":"eth_call","params":[{"to":"0x%s"}]}' % (b"00" * 20)
    padding = b" " * SMALL_REQUEST_BYTES
    monkeypatch.setattr(app, limit.upper(), len(call + padding))
    async with running() as it:
        shard = it.node.shard(0)
        shard.gate = trio.Event()
        held, other = await peer(it), await peer(it)
        await held.send(request(call + padding))
        await shard.waiting.wait()
        assert json.loads((await ask(other, CALL + padding))[1])["error"]["code"] == -32005
        assert result(await ask(other)) == hex(735_700)
        shard.gate.set()
        assert "result" in json.loads((await held.answer())[1])
        assert result(await ask(other, CALL + padding)) == hex(735_700)
        assert it.observer.limits == [limit]
