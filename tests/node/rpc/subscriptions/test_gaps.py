"""A subscription or filter reports every event, also across reorgs, or it tells its client that it cannot."""

import pytest

from node.executors.requests.calls import Logs
from node.rpc.subscriptions import cross_shard, pooled, reported
from tests.node.rpc.fake import Client
from tests.node.rpc.subscriptions.support import make_node, running
from tests.node.rpc.subscriptions.test_elsewhere import Peers, mover, peer  # noqa: F401
from tests.node.rpc.subscriptions.test_rollback import logs, roll_back
from tests.node.rpc.subscriptions.test_subscriptions import outgoing

pytestmark = pytest.mark.network
MISSED_EVENTS = 1013


def serve_logs(node):
    shard = node.shards[0]

    async def find(request):
        blocks = shard.blocks[request.wanted.first : request.wanted.last + 1]
        return tuple(log for block in blocks for log in shard.extra_logs.get(block.hash, ()))

    shard.answers[Logs] = find


def changes(found):
    return [(int(log["blockNumber"], 16), int(log["data"], 16), log["removed"]) for log in found]


async def notified(socket, count):
    return changes([(await socket.notification())[1] for _ in range(count)])


async def test_subscriber_gets_no_removed_log_from_before_its_subscription():
    async with running() as it:
        early, late = await it.socket(), await it.socket()
        await early.subscribe("eth_subscribe", "logs")
        it.node.block(logs=logs(1))
        await early.notification()
        await late.subscribe("eth_subscribe", "logs")
        roll_back(it.node, 10)
        assert await notified(early, 1) == [(11, 1, True)]
        it.node.block(logs=logs(2))
        assert await notified(late, 1) == [(11, 2, False)]


async def test_reorg_of_a_shard_on_another_node_is_found_by_its_hashes(peer, mover):  # noqa: F811
    serve_logs(peer)
    async with running(mover, Peers(peer)) as it:
        socket, poller = await it.socket(), await it.socket()
        await socket.subscribe("eth_subscribe", "logs")
        id = (await poller.call("eth_newFilter", {}))["result"]
        mover.hear(peer.block(logs=logs(1)))
        mover.hear(peer.block())
        mover.hear(peer.block(logs=logs(2)))
        assert await notified(socket, 2) == changes((await poller.call("eth_getFilterChanges", id))["result"])
        roll_back(peer, 11)
        mover.hear([peer.block(logs=logs(data)) for data in (3, 4, 5)][-1])
        expected = [(13, 2, True), (12, 3, False), (13, 4, False), (14, 5, False)]
        assert await notified(socket, 4) == expected
        assert changes((await poller.call("eth_getFilterChanges", id))["result"]) == expected


async def test_subscriber_is_disconnected_if_its_removed_logs_were_evicted(monkeypatch):
    monkeypatch.setattr(reported, "REPORTED_LOGS_BYTES_MAX", 2000)
    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "logs")
        for data in range(5):
            it.node.block(logs=logs(data))
        await notified(socket, 5)
        roll_back(it.node, 14)
        assert await notified(socket, 1) == [(15, 4, True)]
        roll_back(it.node, 10)
        await socket.more()
        assert (socket.code, socket.messages, it.observer.limits) == (MISSED_EVENTS, [], ["reported_logs_bytes_max"])


async def test_filter_is_deleted_if_its_removed_logs_were_evicted(monkeypatch):
    monkeypatch.setattr(reported, "REPORTED_LOGS_BYTES_MAX", 2000)
    client = Client(node=make_node())
    serve_logs(client.node)
    busy = await client.result("eth_newFilter", {})
    for data in range(4):
        client.node.block(logs=logs(data))
    quiet = await client.result("eth_newFilter", {})
    client.node.block(logs=logs(9))
    for id in (quiet, busy):
        await client.result("eth_getFilterChanges", id)
    roll_back(client.node, 10)
    assert changes(await client.result("eth_getFilterChanges", quiet)) == [(15, 9, True)]
    assert "a reorg has removed more logs" in (await client.error("eth_getFilterChanges", busy))[1]
    assert (await client.error("eth_getFilterChanges", busy))[1] == "filter not found"


async def test_subscriber_is_disconnected_if_it_has_missed_pending_transactions(monkeypatch):
    monkeypatch.setattr(pooled, "POOLED_QUEUED_MAX", 2)
    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newPendingTransactions")
        for _ in range(3):
            it.node.pool()
        await socket.more()
        assert (socket.code, socket.messages) == (MISSED_EVENTS, [])


async def test_only_the_subscribers_of_an_evicted_message_are_disconnected(monkeypatch):
    monkeypatch.setattr(cross_shard, "RECEIPTS_REMEMBERED_MAX", 1)
    async with running() as it:
        first, second = await it.socket(), await it.socket()
        await first.subscribe("shard_subscribe", "receipts", {"id": "0x" + "01" * 32})
        await second.subscribe("shard_subscribe", "receipts", {"id": "0x" + "02" * 32})
        it.node.block(sent=[outgoing(id=bytes([mark]) * 32) for mark in (1, 2)])
        while first.code is None:
            assert await first.more()
        it.node.crosslink(0, 11)
        assert first.code == MISSED_EVENTS
        assert [(await second.notification())[1]["event"] for _ in range(2)] == ["sent", "crosslinked"]


async def test_message_of_a_block_that_survives_a_revert_is_still_tracked():
    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("shard_subscribe", "receipts")
        it.node.block(sent=[outgoing()])
        await socket.notification()
        it.node.block()
        it.node.go_back(1)
        it.node.crosslink(0, 11)
        assert (await socket.notification())[1]["event"] == "crosslinked"
