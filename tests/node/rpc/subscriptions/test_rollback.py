"""Subscriptions and filters after a forced handover undoes a shard's blocks. The feed then reports only a lower head."""

import pytest
import trio
import trio.testing

from node.backend.values import HeadMoved
from node.executors.requests.calls import Logs
from node.executors.requests.reads import BlockLogs, Header
from shard.views import LogView, OutgoingReceipt
from tests.node.rpc.fake import CONTRACT, Client
from tests.node.rpc.subscriptions.support import Node, make_node, running
from tests.node.rpc.subscriptions.test_subscriptions import outgoing

pytestmark = pytest.mark.network


def roll_back(node: Node, height: int) -> None:
    blocks = node.shards[0].blocks
    del blocks[height + 1 :]
    node.feed.tell(HeadMoved(0, height, blocks[height].hash, blocks[height].header))


def logs(data: int) -> tuple[LogView, ...]:
    return (LogView(CONTRACT, (), bytes([data]), 0, b"", b"\x0a" * 32, 0, 0, 0),)


async def test_subscribers_get_the_removed_logs_and_then_those_of_the_new_blocks():
    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "logs", {})
        it.node.block(logs=logs(1))
        first = (await socket.notification())[1]
        roll_back(it.node, 10)
        it.node.block(logs=logs(2))
        it.node.block(logs=logs(3))
        assert (await socket.notification())[1] == first | {"removed": True}
        assert (await socket.notification())[1]["data"] == "0x02"


async def test_log_subscriber_misses_no_canonical_block_when_a_rollback_interrupts_a_notification():
    async with running() as it:
        shard, reading, release = it.node.shards[0], trio.Event(), trio.Event()

        async def held(request):
            reading.set()
            await release.wait()
            return shard.extra_logs[request.block_hash]

        shard.answers[BlockLogs] = held
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "logs", {})
        for data in (1, 2, 3):
            it.node.block(logs=logs(data))
        await reading.wait()
        roll_back(it.node, 12)
        release.set()
        assert [(await socket.notification())[1]["data"] for _ in range(2)] == ["0x01", "0x02"]
        await trio.testing.wait_all_tasks_blocked()
        it.node.block(logs=logs(4))
        it.node.block(logs=logs(5))
        assert (await socket.notification())[1]["data"] == "0x04"


async def test_block_filter_repeats_no_block_when_state_sync_restarts_from_an_older_block():
    client = Client(node=make_node())
    id = await client.result("eth_newBlockFilter")
    for _ in range(2):
        event = client.node.block(told=False)
        client.node.feed.tell(HeadMoved(0, event.number, event.hash, b""))
    assert len(await client.result("eth_getFilterChanges", id)) == 2
    roll_back(client.node, 10)
    newest = [client.node.block() for _ in range(3)][-1]
    assert await client.result("eth_getFilterChanges", id) == ["0x" + newest.hash.hex()]


async def test_block_filter_returns_the_blocks_that_replace_undone_ones():
    client = Client(node=make_node())
    id = await client.result("eth_newBlockFilter")
    client.node.block()
    client.node.block()
    assert len(await client.result("eth_getFilterChanges", id)) == 2
    roll_back(client.node, 10)
    events = [client.node.block(logs=logs(1), told=False), client.node.block(logs=logs(2))]
    assert await client.result("eth_getFilterChanges", id) == ["0x" + event.hash.hex() for event in events]


async def test_log_filter_is_rewound_by_a_rollback_during_its_poll():
    client, ranges = Client(node=make_node()), []

    async def find(request):
        ranges.append((request.wanted.first, request.wanted.last))
        if len(ranges) == 1:
            roll_back(client.node, 11)
        return ()

    client.shard.answers[Logs] = find
    id = await client.result("eth_newFilter", {})
    for _ in range(3):
        client.node.block()
        client.node.block()
        await client.result("eth_getFilterChanges", id)
    assert ranges == [(11, 12), (12, 13), (14, 15)]


def replace_block_during_next(node, kind, result):
    """Replace block 11 while the next request of type `kind` runs, and answer that request with `result()`."""

    async def answer(request):
        del node.shards[0].answers[kind]
        roll_back(node, 10)
        node.block(logs=logs(2))
        return result()

    node.shards[0].answers[kind] = answer


async def test_log_filter_does_not_report_a_replacement_block_before_it_is_rewound():
    client = Client(node=make_node())
    id = await client.result("eth_newFilter", {})
    client.node.block()
    replace_block_during_next(client.node, Logs, lambda: (LogView(CONTRACT, (), b"", 11, b"", b"\x0a" * 32, 0, 0, 0),))
    assert await client.result("eth_getFilterChanges", id) == []


async def test_block_filter_reports_a_block_once_if_it_replaces_another_during_a_poll():
    client = Client(node=make_node())
    id = await client.result("eth_newBlockFilter")
    client.node.block(told=False)
    client.node.block()
    replace_block_during_next(client.node, Header, lambda: client.shard.blocks[11].header)
    polls = [await client.result("eth_getFilterChanges", id) for _ in range(2)]
    assert polls == [[], ["0x" + client.shard.blocks[11].hash.hex()]]


async def test_subscriber_gets_a_block_once_if_it_replaces_another_during_a_notification():
    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newHeads")
        replace_block_during_next(it.node, Header, lambda: it.node.shards[0].blocks[11].header)
        it.node.block(told=False)
        it.node.block()
        assert (await socket.notification())[1]["number"] == "0xb"
        await trio.testing.wait_all_tasks_blocked()
        it.node.block()
        assert (await socket.notification())[1]["number"] == "0xc"


async def test_message_of_an_undone_block_is_not_reported_as_crosslinked():
    def sent(mark: int) -> tuple[OutgoingReceipt, ...]:
        return (outgoing(id=bytes([mark]) * 32),)

    async with running() as it:
        socket = await it.socket()
        await socket.subscribe("shard_subscribe", "receipts")
        it.node.block(sent=sent(1))
        assert (await socket.notification())[1]["event"] == "sent"
        roll_back(it.node, 10)
        it.node.block(logs=logs(1), sent=sent(2))
        it.node.block(sent=sent(3))
        assert [(await socket.notification())[1]["id"] for _ in range(2)] == ["0x" + "02" * 32, "0x" + "03" * 32]
        it.node.crosslink(0, 11)
        result = (await socket.notification())[1]
        assert (result["event"], result["id"]) == ("crosslinked", "0x" + "02" * 32)
