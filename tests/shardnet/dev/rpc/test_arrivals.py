"""Concurrent requests start in their order of arrival."""

import json
import random
import signal
import socket
import sys
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest
import trio
import trio.testing
from websockets.sync.client import connect

from primitives.dev_accounts import TEST_ACCOUNTS
from shardnet.dev.rpc.arrivals import ArrivalOrder
from tests.shardnet.dev.support import SENDER, Dev
from tests.waiting import HANG_TIMEOUT_SECONDS

WHALE = "0x" + "5c" * 20
ROUNDS = 10


def request(method: str, *params: object, id: int = 1) -> str:
    return json.dumps({"jsonrpc": "2.0", "id": id, "method": method, "params": params})


def send(sender: str, id: int = 1) -> str:
    return request("eth_sendTransaction", {"from": sender, "to": SENDER, "gas": "0x5208"}, id=id)


def assert_mined_in_order(dev: Dev, hashes: list[str]) -> None:
    receipts = [dev("eth_getTransactionReceipt", sent) for sent in hashes]
    places = [(int(each["blockNumber"], 16), int(each["transactionIndex"], 16)) for each in receipts]
    assert places == sorted(set(places))


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has receive times for TCP")
@pytest.mark.parametrize("senders", [[SENDER] * 4, [WHALE] * 4, [each.address for each in TEST_ACCOUNTS[:4]]], ids=["one", "whale", "four"])
def test_sends_on_several_connections_are_mined_in_the_order_of_writing(dev: Dev, senders: list[str]) -> None:
    dev("anvil_setBalance", WHALE, hex(10**20))
    dev("anvil_impersonateAccount", WHALE)
    shuffle = random.Random(1).shuffle
    with ExitStack() as stack:
        lines = [stack.enter_context(closing(HTTPConnection(dev.url[7:], timeout=HANG_TIMEOUT_SECONDS))) for _ in senders]

        def post(line: HTTPConnection, body: str) -> None:
            line.request("POST", "/", body.encode(), {"content-type": "application/json"})

        for line in lines:
            post(line, request("eth_chainId"))
            line.getresponse().read()
        for _ in range(ROUNDS):
            shuffle(lines)
            dev.process.send_signal(signal.SIGSTOP)  # The server finds all requests at once, as on a busy machine.
            try:
                for line, sender in zip(lines, senders, strict=True):
                    post(line, send(sender))
            finally:
                dev.process.send_signal(signal.SIGCONT)
            hashes = [json.load(line.getresponse())["result"] for line in lines]
            assert_mined_in_order(dev, hashes)


def test_sends_on_one_websocket_are_mined_in_the_order_of_writing(dev: Dev) -> None:
    with connect(dev.url.replace("http", "ws"), proxy=None, open_timeout=HANG_TIMEOUT_SECONDS) as line:
        for _ in range(ROUNDS):
            for id in range(4):
                line.send(send(SENDER, id))
            responses = sorted((json.loads(line.recv(HANG_TIMEOUT_SECONDS)) for _ in range(4)), key=lambda response: response["id"])
            assert_mined_in_order(dev, [response["result"] for response in responses])


async def test_cancelled_or_closed_connection_holds_up_no_other() -> None:
    order, served = ArrivalOrder(), []
    scopes = [trio.CancelScope() for _ in range(4)]

    async def serve(index: int, sock: socket.socket) -> None:
        with scopes[index]:
            await order.wait_readable(sock.fileno())
            served.append(index)
            scopes[1].cancel()

    with ExitStack() as stack, trio.fail_after(HANG_TIMEOUT_SECONDS):
        pairs = [[stack.enter_context(end) for end in socket.socketpair()] for _ in scopes]
        async with trio.open_nursery() as nursery:
            for index, (ours, _) in enumerate(pairs):
                nursery.start_soon(serve, index, ours)
                await trio.testing.wait_all_tasks_blocked()
            for _, theirs in pairs[:2]:
                theirs.send(b"x")
            pairs[2][1].close()
            pairs[3][1].send(b"x")
    assert {0, 2, 3} <= set(served)
