"""The corpus of invalid requests over real HTTP and WebSocket: each gets its error, the connection survives, and no memory leaks."""

import gc
import json
import tracemalloc
from typing import Any

import pytest

from tests.node.rpc.fuzzing.corpus import BAD, UNUSUAL, call
from tests.node.rpc.subscriptions.support import masked
from tests.node.rpc.subscriptions.support import running as running_live
from tests.node.rpc.transport.test_server import request, running

pytestmark = pytest.mark.network
TEXT = 1
GROWTH_BYTES_MAX = 1024 * 1024
"""Allowed memory growth over many rounds of the corpus, because bounded caches fill up."""
ROUNDS = 5


def check(what: str, answer: Any, code: int) -> None:
    assert answer["jsonrpc"] == "2.0", what
    assert answer["error"]["code"] == code, (what, answer)
    assert answer["error"]["message"], what
    assert len(answer["error"]["message"]) < 1000, what
    assert answer["id"] in (None, 1), what


async def test_bad_requests_over_http_get_their_error_and_keep_the_connection() -> None:
    async with running() as it:
        peer = await it.peer()
        for what, body, code in BAD:
            await peer.send(request(body))
            status, answer = await peer.answer()
            assert status == 200, what
            check(what, json.loads(answer), code)
            await peer.send(request(call()))
            assert json.loads((await peer.answer())[1])["result"] == hex(735_700), what


async def test_bad_requests_over_websocket_get_their_error_and_keep_the_connection() -> None:
    async with running_live() as it:
        socket = await it.socket()
        for what, body, code in BAD:
            try:
                body.decode()
            except UnicodeDecodeError:
                continue  # Not valid as a text message. test_websocket.py covers such frames.
            await socket.raw(masked(TEXT, body))
            check(what, await socket.message(), code)
        assert (await socket.call("eth_chainId"))["result"] == hex(735_700)


@pytest.mark.parametrize(("what", "body"), UNUSUAL, ids=[what for what, _ in UNUSUAL])
async def test_unusual_but_valid_requests_succeed(what: str, body: bytes) -> None:
    async with running() as it:
        assert json.loads((await it.ask(request(body)))[1]) == {"jsonrpc": "2.0", "id": 1, "result": hex(735_700)}


async def test_batch_of_bad_requests_returns_one_error_per_request_in_order() -> None:
    """Items that are not JSON are left out, because they would invalidate the whole batch."""
    whole = [(what, body, code) for what, body, code in BAD if code != -32700 and not body.startswith(b"[")]
    async with running() as it:
        _, answer = await it.ask(request(b"[" + b",".join(body for _, body, _ in whole) + b"]"))
        answers = json.loads(answer)
        assert len(answers) == len(whole)
        for (what, _, code), one in zip(whole, answers, strict=True):
            check(what, one, code)


async def test_truncated_requests_do_not_affect_other_connections() -> None:
    whole = request(call())
    async with running() as it:
        other = await it.peer()
        for cut in range(1, len(whole), 3):
            peer = await it.peer()
            await peer.send(whole[:cut])
            await peer.stream.aclose()
        await other.send(whole)
        assert json.loads((await other.answer())[1])["result"] == hex(735_700)


@pytest.mark.long
async def test_repeated_bad_requests_do_not_leak_memory() -> None:
    async with running() as it:
        peer = await it.peer()

        async def a_round() -> int:
            for _, body, _ in BAD:
                await peer.send(request(body))
                await peer.answer()
            it.observer.requests.clear()
            it.observer.limits.clear()
            gc.collect()
            return tracemalloc.get_traced_memory()[0]

        tracemalloc.start()
        try:
            await a_round()
            before = await a_round()
            for _ in range(ROUNDS):
                after = await a_round()
        finally:
            tracemalloc.stop()
    assert after - before < GROWTH_BYTES_MAX
