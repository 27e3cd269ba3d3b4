"""Subscriptions and filters on real nodes, with common client libraries and with hostile clients."""

import asyncio
import json
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest
from web3 import AsyncWeb3, WebSocketProvider
from websockets.exceptions import ConnectionClosed

from primitives.hashing import keccak256
from tests.e2e.accounts import known_account, new_account
from tests.e2e.harness import NodeCluster
from tests.e2e.sockets import CHAIN_ID, SENDER, Socket, check_filters, check_notifications, open_websocket, submit
from tests.waiting import HANG_TIMEOUT_SECONDS

OUTBOX = "0x" + "00" * 18 + "5a01"


@contextmanager
def opened(cluster: NodeCluster, node: int = 1, shard: int = 0) -> Iterator[Socket]:
    with open_websocket(cluster.options.url(node, shard)) as connection:
        yield Socket(connection)


def test_subscriptions_deliver_heads_logs_and_pooled_transactions(cluster: NodeCluster) -> None:
    check_notifications(cluster.options.url(1, 0), cluster.client(1), cluster.client(0))


def test_receipt_subscription_reports_each_step_of_a_live_message(cluster: NodeCluster) -> None:
    sender, client, receiver = known_account(SENDER), cluster.client(1), new_account().address
    data = keccak256(b"transfer(uint32,address)")[:4] + (1).to_bytes(32, "big") + bytes.fromhex(receiver[2:]).rjust(32, b"\0")
    with opened(cluster) as it:
        lives = it.call("shard_subscribe", "receipts", {"sender": sender.address, "destination": "0x1"})
        finalized = it.call("shard_subscribe", "finalized", {"shard": "0x1"})
        hash = submit(client, sender, to=OUTBOX, value=5, data="0x" + data.hex(), gas=200_000)
        sent = it.wait(lives, lambda life: life["transactionHash"] == hash)
        assert (sent["event"], sent["to"], sent["amount"]) == ("sent", receiver.lower(), "0x5")
        others = [it.wait(lives, lambda life: life["id"] == sent["id"]) for _ in range(3)]
        told = {life["event"]: life for life in others}
        assert told.keys() == {"crosslinked", "received", "delivered"}
        queued = int(sent["queued"]["timestampMs"], 16)
        assert all(int(told[event]["final"]["timestampMs"], 16) > queued for event in ("crosslinked", "delivered"))
        delivered = told["delivered"]
        assert delivered["status"] == "0x1"
        assert cluster.client(1, 1).call("eth_getTransactionReceipt", delivered["transactionHash"])["status"] == "0x1"
        it.wait(finalized, lambda found: int(found["number"], 16) >= int(delivered["block"]["number"], 16))


def test_polled_filters_return_blocks_logs_and_pooled_transactions(cluster: NodeCluster) -> None:
    check_filters(cluster.client(1))


def test_web3_receives_consecutive_heads_over_websocket(cluster: NodeCluster) -> None:
    url = cluster.options.url(2, 0).replace("http://", "ws://")

    async def heads() -> list[int]:
        provider = WebSocketProvider(
            url, websocket_kwargs={"open_timeout": HANG_TIMEOUT_SECONDS, "ping_interval": None}, request_timeout=HANG_TIMEOUT_SECONDS
        )
        async with AsyncWeb3(provider) as w3:
            assert await w3.eth.chain_id == CHAIN_ID
            await w3.eth.subscribe("newHeads")
            found: list[int] = []
            async for message in w3.socket.process_subscriptions():
                found.append(message["result"]["number"])
                if len(found) == 3:
                    return found
        raise AssertionError("the connection ended")

    first, second, third = asyncio.run(asyncio.wait_for(heads(), HANG_TIMEOUT_SECONDS))
    assert (second, third) == (first + 1, first + 2)


@pytest.mark.timeout(480)
def test_hostile_websocket_clients_do_not_disturb_others(cluster: NodeCluster) -> None:
    port = cluster.options.rpc_port_of(1)
    with ExitStack() as stack:
        for _ in range(20):
            half = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
            half.sendall(b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\n")
        good, flooding, deaf, garbage = (stack.enter_context(opened(cluster)) for _ in range(4))
        heads = good.call("eth_subscribe", "newHeads")
        subscribing = [{"jsonrpc": "2.0", "id": i, "method": "eth_subscribe", "params": ["logs"]} for i in range(1000)]
        flooding.connection.send(json.dumps(subscribing))
        answers = json.loads(flooding.connection.recv(timeout=HANG_TIMEOUT_SECONDS))
        assert {answer.get("error", {}).get("code") for answer in answers} == {None, -32005}
        block = {"jsonrpc": "2.0", "id": 1, "method": "eth_getBlockByNumber", "params": ["0x0", True]}
        for _ in range(8):
            deaf.connection.send(json.dumps([block] * 500))
        garbage.connection.socket.sendall(b"\xff" * 1000)
        with pytest.raises(ConnectionClosed):
            garbage.connection.recv(timeout=HANG_TIMEOUT_SECONDS)
        latest = int(good.call("eth_blockNumber"), 16)
        cluster.wait_growth(1, 2)
        good.wait(heads, lambda head: int(head["number"], 16) > latest)
    client = cluster.client(1)
    assert client.call("eth_chainId") == hex(CHAIN_ID)
