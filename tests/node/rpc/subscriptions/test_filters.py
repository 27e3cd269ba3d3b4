"""Polled filters return each change since the previous poll exactly once."""

from types import SimpleNamespace

import pytest
import trio
import trio.testing

from node.backend.values import TransactionPooled
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Block
from node.rpc.limits import FILTER_TIMEOUT_SECONDS
from node.rpc.subscriptions import filters
from node.rpc.subscriptions.pooled import PooledTransactions
from primitives.errors import InvalidQuery, QueryReason
from tests.node.rpc.fake import CONTRACT, Client
from tests.node.rpc.subscriptions.support import make_node

NOT_FOUND = (-32000, "filter not found")


def make_client() -> Client:
    client = Client()
    client.node = make_node()
    from node.rpc.transport.app import RpcRouter

    client.app = RpcRouter(client.node, version="t", allowed_hosts=[], observe=client.observer)
    return client


async def test_block_filter_returns_each_new_block_once():
    client = make_client()
    id = await client.result("eth_newBlockFilter")
    assert await client.result("eth_getFilterChanges", id) == []
    hashes = ["0x" + client.node.block(told=told).hash.hex() for told in (False, True)]
    assert await client.result("eth_getFilterChanges", id) == hashes
    assert await client.result("eth_getFilterChanges", id) == []


async def test_block_filter_returns_a_backlog_in_bounded_pages(monkeypatch):
    monkeypatch.setattr(filters, "FILTER_HASHES_MAX", 2)
    client = make_client()
    id = await client.result("eth_newBlockFilter")
    hashes = ["0x" + client.node.block().hash.hex() for _ in range(5)]
    told = [await client.result("eth_getFilterChanges", id) for _ in range(4)]
    assert told == [hashes[:2], hashes[2:4], hashes[4:], []]


async def test_block_filter_gets_uncached_hashes_without_reading_full_blocks(monkeypatch):
    monkeypatch.setattr("node.rpc.subscriptions.hashes.BLOCK_HASHES_REMEMBERED_MAX", 1)
    client = make_client()

    async def block(request):
        raise AssertionError("a whole block for its hash")

    client.shard.answers[Block] = block
    id = await client.result("eth_newBlockFilter")
    hashes = ["0x" + client.node.block().hash.hex() for _ in range(3)]
    assert await client.result("eth_getFilterChanges", id) == hashes


async def test_pending_transaction_filter_returns_each_new_transaction_once():
    client = make_client()
    client.node.pool()
    id = await client.result("eth_newPendingTransactionFilter")
    assert await client.result("eth_getFilterChanges", id) == []
    hash = "0x" + client.node.pool().hex()
    assert await client.result("eth_getFilterChanges", id) == [hash]
    assert await client.result("eth_getFilterChanges", id) == []


async def test_pending_transaction_filter_fails_once_if_it_has_missed_transactions(monkeypatch):
    monkeypatch.setattr("node.rpc.subscriptions.pooled.POOLED_QUEUED_MAX", 3)
    client = make_client()
    id = await client.result("eth_newPendingTransactionFilter")
    for _ in range(5):
        client.node.pool()
    assert "skips transactions" in (await client.error("eth_getFilterChanges", id))[1]
    hash = "0x" + client.node.pool().hex()
    assert await client.result("eth_getFilterChanges", id) == [hash]
    assert client.observer.limits == ["pooled_queued_max"]


async def test_cached_pending_transactions_expire_after_the_filter_timeout(autojump_clock):
    log = PooledTransactions(None)
    for number in range(100):
        await trio.sleep(FILTER_TIMEOUT_SECONDS / 4)
        log.add(TransactionPooled(0, bytes([number]), SimpleNamespace(raw=b"signed")))
    assert [number for number in range(100) if bytes([number]) in log] == [95, 96, 97, 98, 99]


async def test_log_filter_queries_only_blocks_since_the_last_poll():
    client = make_client()
    id = await client.result("eth_newFilter", {"address": "0x" + CONTRACT.hex(), "fromBlock": "0x1"})
    assert await client.result("eth_getFilterChanges", id) == []
    client.node.block()
    client.node.block()
    ranges = []

    async def logs(request):
        wanted = request.wanted
        ranges.append((wanted.first, wanted.last, wanted.addresses))
        return ()

    client.shard.answers[Logs] = logs
    assert await client.result("eth_getFilterChanges", id) == []
    client.node.block()
    assert await client.result("eth_getFilterChanges", id) == []
    assert await client.result("eth_getFilterLogs", id) == []
    assert ranges == [(11, 12, (CONTRACT,)), (13, 13, (CONTRACT,)), (1, "latest", (CONTRACT,))]


async def test_log_filter_stays_within_its_block_range():
    client = make_client()
    id = await client.result("eth_newFilter", {"fromBlock": "0xc", "toBlock": "0xc"})
    ranges = []

    async def logs(request):
        wanted = request.wanted
        ranges.append((wanted.first, wanted.last))
        return ()

    client.shard.answers[Logs] = logs
    for _ in range(3):
        client.node.block()
        assert await client.result("eth_getFilterChanges", id) == []
    assert ranges == [(12, 12)]


async def test_log_filter_splits_a_range_that_exceeds_the_result_limit():
    client = make_client()
    id = await client.result("eth_newFilter", {})
    for _ in range(4):
        client.node.block()
    ranges = []

    async def logs(request):
        wanted = request.wanted
        if wanted.last - wanted.first > 1:
            raise InvalidQuery(QueryReason.OVER_LIMIT, "too many")
        ranges.append((wanted.first, wanted.last))
        return ()

    client.shard.answers[Logs] = logs
    for _ in range(3):
        await client.result("eth_getFilterChanges", id)
    assert ranges == [(11, 12), (13, 14)]


async def test_log_filter_retries_the_same_blocks_after_a_failed_poll():
    client = make_client()
    id = await client.result("eth_newFilter", {})
    client.node.block()

    async def broken(request):
        raise InvalidQuery(QueryReason.UNKNOWN_BLOCK, "")

    client.shard.answers[Logs] = broken
    assert (await client.error("eth_getFilterChanges", id))[0] == -32000
    ranges = []

    async def logs(request):
        wanted = request.wanted
        ranges.append((wanted.first, wanted.last))
        return ()

    client.shard.answers[Logs] = logs
    await client.result("eth_getFilterChanges", id)
    assert ranges == [(11, 11)]


@pytest.mark.parametrize("fails", [(True, True), (True, False), (False, True), (False, False)])
@pytest.mark.parametrize("kind", ["eth_newFilter", "eth_newBlockFilter"])
async def test_concurrent_polls_return_each_block_once_even_if_one_fails(kind, fails):
    client = make_client()
    id = await client.result(kind, *([{}] if kind == "eth_newFilter" else []))
    left, told = list(fails), []

    async def read(first, last):
        if len(left) == 2:
            client.node.block()
        await trio.testing.wait_all_tasks_blocked()
        if left and left.pop(0):
            raise InvalidQuery(QueryReason.UNKNOWN_BLOCK, "")
        told.extend(range(first, last + 1))

    async def logs(request):
        wanted = request.wanted
        await read(wanted.first, wanted.last)
        return ()

    async def block_hash(number):
        await read(number, number)
        return bytes(32)

    client.shard.answers[Logs] = logs
    client.app.hub.streams[0].block_hash = block_hash
    client.node.block()
    async with trio.open_nursery() as nursery:
        for _ in range(2):
            nursery.start_soon(client.call, "eth_getFilterChanges", id)
    left.clear()
    await client.call("eth_getFilterChanges", id)
    assert told == [11, 12]


async def test_uninstalled_or_mismatched_filter_id_is_not_found():
    client = make_client()
    id = await client.result("eth_newBlockFilter")
    assert await client.result("eth_uninstallFilter", id) is True
    assert await client.result("eth_uninstallFilter", id) is False
    assert await client.error("eth_getFilterChanges", id) == NOT_FOUND
    assert await client.error("eth_getFilterLogs", id) == NOT_FOUND
    blocks = await client.result("eth_newBlockFilter")
    assert await client.error("eth_getFilterLogs", blocks) == NOT_FOUND
    assert await client.error("eth_getFilterChanges", blocks, path="/shard/1") == NOT_FOUND


@pytest.mark.parametrize(
    ("method", "params"),
    [
        ("eth_newFilter", []),
        ("eth_newFilter", [5]),
        ("eth_newFilter", [{"blockHash": "0x" + "00" * 32}]),
        ("eth_newFilter", [{"topics": [1]}]),
        ("eth_getFilterChanges", [7]),
        ("eth_getFilterChanges", []),
        ("eth_uninstallFilter", [{}]),
    ],
)
async def test_filter_methods_reject_invalid_params(method, params):
    assert (await make_client().error(method, *params))[0] == -32602


async def test_number_of_filters_is_limited(monkeypatch):
    monkeypatch.setattr(filters, "FILTERS_MAX", 2)
    client = make_client()
    first = await client.result("eth_newBlockFilter")
    await client.result("eth_newFilter", {})
    assert (await client.error("eth_newPendingTransactionFilter"))[0] == -32005
    assert client.observer.limits == ["filters_max"]
    await client.result("eth_uninstallFilter", first)
    await client.result("eth_newPendingTransactionFilter")


async def test_total_addresses_and_topics_of_filters_are_limited(monkeypatch):
    monkeypatch.setattr(filters, "FILTER_CHOICES_MAX", 3)
    client = make_client()
    wanted = {"address": "0x" + "01" * 20, "topics": [["0x" + "02" * 32]]}
    await client.result("eth_newFilter", wanted)
    assert (await client.error("eth_newFilter", wanted))[0] == -32005
    await client.result("eth_newFilter", {})
    assert client.observer.limits == ["filter_choices_max"]


async def test_filter_expires_after_five_minutes_without_a_poll(autojump_clock: trio.testing.MockClock):
    client = make_client()
    used, unused = await client.result("eth_newBlockFilter"), await client.result("eth_newBlockFilter")
    await trio.sleep(200)
    await client.result("eth_getFilterChanges", used)
    await trio.sleep(101)
    assert await client.result("eth_getFilterChanges", used) == []
    assert await client.error("eth_getFilterChanges", unused) == NOT_FOUND
    assert client.observer.limits == ["filter_seconds_max"]


async def test_filters_continue_from_the_new_head_after_a_revert():
    client, asked = make_client(), []

    async def find(request):
        asked.append(request.wanted)
        return ()

    client.shard.answers[Logs] = find
    blocks, logs = await client.result("eth_newBlockFilter"), await client.result("eth_newFilter", {})
    pooled = await client.result("eth_newPendingTransactionFilter")
    for _ in range(3):
        client.node.block()
    assert len(await client.result("eth_getFilterChanges", blocks)) == 3
    await client.result("eth_getFilterChanges", logs)
    hash = "0x" + client.node.pool().hex()
    client.node.go_back(2)
    assert await client.result("eth_getFilterChanges", blocks) == []
    again = "0x" + client.node.block().hash.hex()
    assert await client.result("eth_getFilterChanges", blocks) == [again]
    assert await client.result("eth_getFilterChanges", logs) == []
    assert (asked[-1].first, asked[-1].last) == (12, 12)
    assert await client.result("eth_getFilterChanges", pooled) == [hash]
