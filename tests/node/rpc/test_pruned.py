"""Real chains that were pruned: each read gives what a complete node gives, or error 4444, or null for a hash."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace

import pytest
import trio

from node.core.history.pruning import prune_records
from node.core.records import JUMP_KEY, crosslink_key
from node.driver.store import NodeStore
from node.executors.requests.work import Prune
from node.rpc.methods.registry import SHARD
from node.rpc.methods.shard.moving import OLD_STEPS_TIMEOUT_SECONDS
from node.rpc.transport.app import RpcRouter
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.executor.queries.reads import ShardReader
from shard.pruning.blocks import begin_history_at
from shardnet.client.logs import read_logs, start_block
from shardnet.client.rpc import CallRefused
from shardnet.dev.database import UndoDatabase
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.node.clocks import run_on_stopped_clock
from tests.node.peers.test_forwarding import Guest, host
from tests.node.rpc.fake import Client, Observer

SENDER, RECEIVER = TEST_ACCOUNTS[0].address.lower(), "0x" + "77" * 20
MOVABLE = "0x6760015f5260205ff35f5260086018f3"
"""Creation code of a contract whose every function returns true, also `mayMove`."""
KEPT_BLOCKS = 4


class Node:
    """The JSON-RPC endpoints of a network in memory."""

    def __init__(self, network: DevNetwork, *peers: Node) -> None:
        self.network, self._client = network, Client()
        remote = Guest(**{f"peer{i}": host(peer.network.backend) for i, peer in enumerate(peers)}).forwarder
        self._client.app = RpcRouter(network.backend, version="test", allowed_hosts=["node.example"], observe=Observer(), remote=remote)

    async def __call__(self, method: str, *params: object, shard: int = 0):
        """Return a call's result, or its error code."""
        body = (await self._client.post({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}, path=f"/shard/{shard}")).json
        return body["error"]["code"] if "error" in body else body["result"]

    async def send(self, call: dict, shard: int = 0) -> dict:
        fields = {name: call[name] for name in ("to", "data", "value") if name in call}
        sent = await self("eth_sendTransaction", fields | {"from": SENDER}, shard=shard)
        await self.network.wait_for_rest()
        return await self("eth_getTransactionReceipt", sent, shard=shard)

    async def send_across(self) -> dict:
        return await self.send(await self("shard_buildTransfer", "0x0", "0x1", RECEIVER, "0x5"))

    async def prune_shard(self, shard: int) -> int:
        """Prune a shard, and return its first block."""
        while not (step := await self.network.executors[shard].request(Prune(0, KEPT_BLOCKS, None, 1000.0))).is_done:
            pass
        return step.begins

    def prune_beacon(self, begins: int) -> None:
        database, genesis = self.network.databases[-1], self.network.genesis
        for batch in prune_records(NodeStore(database, genesis.root, ""), genesis.parameters, begins):
            database.write_batch(batch, sync=False)


@dataclass
class History:
    """Stored chains with an old message and an old move in epoch 0, and a new message in epoch 2."""

    genesis: object
    values: list[dict[bytes, bytes]]
    old: dict
    new: dict
    contract: str
    move: str
    beacon_begins: int

    def node(self, *peers: Node) -> Node:
        return Node(DevNetwork(self.genesis, Settings(), [UndoDatabase(dict(values)) for values in self.values]), *peers)

    async def pruned(self, *peers: Node) -> Node:
        node = self.node(*peers)
        for shard in range(2):
            await node.prune_shard(shard)
        node.prune_beacon(self.beacon_begins)
        return node


async def make_history() -> History:
    network = DevNetwork(make_genesis(Settings(), TEST_ACCOUNTS[:1]), Settings())
    async with trio.open_nursery() as nursery:
        await network.start(nursery)
        node = Node(network)
        await node("anvil_impersonateAccount", SENDER)
        old, contract = await node.send_across(), (await node.send({"data": MOVABLE}))["contractAddress"]
        request = (await node("shard_buildMove", [contract], [], "0x1"))["request"]
        move = (await node.send(request))["logs"][0]["topics"][1]
        for _ in range(2):
            await node("dev_increaseTime", hex(10_000))
            await node("dev_jumpEpoch")
        begins = int((await node("beacon_getHead"))["number"], 16)
        for _ in range(KEPT_BLOCKS + 4):
            new = await node.send_across()
        nursery.cancel_scope.cancel()
    return History(network.genesis, [database.copy() for database in network.databases], old, new, contract, move, begins)


@pytest.fixture(scope="module")
def history() -> History:
    return run_on_stopped_clock(make_history)


def reads_at(number: str, block_hash: str) -> list[tuple]:
    call = {"from": SENDER, "to": RECEIVER}
    by_number = ("eth_getBlockTransactionCountByNumber", "eth_getBlockReceipts", "debug_getRawBlock", "debug_getRawHeader")
    by_number += ("debug_getRawReceipts", "debug_traceBlockByNumber", "ots_getBlockDetails")
    by_hash = ("eth_getBlockTransactionCountByHash", "debug_traceBlockByHash", "ots_getBlockDetailsByHash")
    return [
        *((name, number) for name in by_number),
        *((name, block_hash) for name in by_hash),
        *((name, SENDER, number) for name in ("eth_getBalance", "eth_getCode", "eth_getTransactionCount", "ots_hasCode")),
        *((name, SENDER, number) for name in ("eth_getAccount", "eth_getAccountInfo")),
        *((name, call, number) for name in ("eth_call", "eth_estimateGas", "eth_createAccessList", "debug_traceCall")),
        ("eth_getBlockByNumber", number, True),
        ("eth_getBlockByHash", block_hash, True),
        ("eth_getStorageAt", SENDER, "0x0", number),
        ("eth_getTransactionByBlockNumberAndIndex", number, "0x0"),
        ("eth_getProof", SENDER, [], number),
        ("eth_feeHistory", "0x1", number, [50]),
        ("eth_getLogs", {"fromBlock": number}),
        ("eth_getLogs", {"blockHash": block_hash}),
        ("eth_simulateV1", {"blockStateCalls": [{"calls": [call]}]}, number),
        ("shard_getAccountsPage", number, None, "0x10"),
        ("ots_getBlockTransactions", number, 0, 10),
        ("ots_searchTransactionsAfter", SENDER, int(number, 16), 1),
    ]


def reads_of(transaction: str) -> list[tuple]:
    names = ("eth_getTransactionByHash", "eth_getTransactionReceipt", "debug_traceTransaction", "ots_traceTransaction")
    return [(name, transaction) for name in (*names, "ots_getInternalOperations", "shard_getReceiptProof")]


BEACON_READS = [
    ("beacon_getBlock", "0x2"), ("beacon_getCrosslinks", "0x0", "0x0", "0x8"), ("beacon_getEvidence", "0x1", "0x2"),
    ("beacon_getEconomy", "0x0"), ("beacon_getEconomyHistory", "0x0", "0x2"), ("beacon_getValidatorRewards", "0x0", "0x0", "0x2"),
    ("shard_getRevenue", None, "0x0"),
]  # fmt: skip


@pytest.mark.parametrize("is_deleted", [True, False], ids=["deleted", "being deleted"])
async def test_pruned_node_returns_the_correct_result_or_refuses_the_read(history, is_deleted):
    whole, pruned = history.node(), history.node()
    begins = await history.node().prune_shard(0)
    if is_deleted:
        await pruned.prune_shard(0)
    else:
        begin_history_at(pruned.network.executors[0]._executor.store, begins)
    for height in (0, int(history.old["blockNumber"], 16), begins - 1, begins):
        block = await whole("eth_getBlockByNumber", hex(height), False)
        for read in reads_at(hex(height), block["hash"]) + [read for name in block["transactions"] for read in reads_of(name)]:
            expected, found = await whole(*read), await pruned(*read)
            is_by_hash = len(str(read[1])) == 66 or "blockHash" in str(read[1])
            assert height == 0 or not str(expected).startswith("-32"), read
            assert found == expected or (height < begins and found in ((4444, None, -32000) if is_by_hash else (4444,))), read


async def test_cached_beacon_block_is_not_served_after_pruning(history):
    peer = history.node()
    for number in ("0x0", "0x1"):
        assert (await peer("beacon_getBlock", number))["number"] == number
    peer.prune_beacon(history.beacon_begins)
    assert await peer("beacon_getBlock", "0x1") == 4444
    node = await history.pruned(peer)
    assert (await node("beacon_getBlock", "earliest"))["number"] == hex(history.beacon_begins)


async def test_peers_serve_history_that_was_pruned_locally(history):
    whole, alone = history.node(), await history.pruned()
    helped = await history.pruned(await history.pruned(), whole)
    old, root = history.old["transactionHash"], (await whole("beacon_getBlock", "0x2"))["hash"]
    for read in BEACON_READS:
        assert await alone(*read) == 4444, read
    others = [("beacon_getBlock", root), ("shard_getCrossShardTransaction", old), ("shard_getReceiptProof", old)]
    by_nonce = ("eth_getTransactionBySenderAndNonce", SENDER, "0x0")
    assert await alone(*by_nonce) == 4444
    assert await helped(*by_nonce) == await whole(*by_nonce) is not None
    for read in others:
        assert await alone(*read) is None, read
    for read in [*BEACON_READS, *others, ("shard_getMove", history.move)]:
        assert await helped(*read) == await whole(*read) is not None, read


def reads_at_tag(block: str) -> list[tuple]:
    """Return the reads of `reads_at` that accept a tag, at `block`."""
    numeric = ("ots_getBlockTransactions", "ots_searchTransactionsAfter", "shard_getAccountsPage", "ots_getBlockDetails")
    reads = [read for read in reads_at("0x7777", "") if "0x7777" in json.dumps(read) and read[0] not in numeric]
    return json.loads(json.dumps([*reads, ("eth_getBalance", SENDER, {"blockNumber": "0x7777"})]).replace("0x7777", block))


@pytest.mark.parametrize("peer", [None, "pruned", "whole"])
async def test_earliest_tag_means_the_oldest_block_available_locally_or_from_peers(history, peer):
    whole = history.node()
    node = await history.pruned(*{None: [], "pruned": [await history.pruned()], "whole": [await history.pruned(), whole]}[peer])
    first = "0x0" if peer == "whole" else hex(await history.node().prune_shard(0))
    for tagged, numbered in zip(reads_at_tag("earliest"), reads_at_tag(first), strict=True):
        assert await node(*tagged) == await whole(*numbered) != 4444, tagged
    logs = await node("eth_getFilterLogs", await node("eth_newFilter", {"fromBlock": "earliest"}))
    assert logs == await whole("eth_getLogs", {"fromBlock": first}) != []
    balance = await whole("eth_getBalance", SENDER, first)
    assert (await node("shard_getBalances", SENDER, "earliest"))["shards"][0]["balance"] == balance
    batch = [{"jsonrpc": "2.0", "id": id, "method": "eth_getBalance", "params": [SENDER, "earliest"]} for id in range(2)]
    assert [each["result"] for each in (await node._client.post(batch, path="/shard/0")).json] == [balance] * 2
    assert int((await node("beacon_getBlock", "earliest"))["number"], 16) == (0 if peer == "whole" else history.beacon_begins)


@pytest.mark.parametrize("is_remote", [False, True])
async def test_trace_filter_without_from_block_starts_at_the_oldest_stored_block(history, monkeypatch, is_remote):
    node = await history.pruned()
    expected = await node("trace_filter", {"fromBlock": "earliest"})
    if is_remote:
        node = history.node(node)
        monkeypatch.setattr(node.network.backend, "serves", lambda shard: False)
    assert expected[0]["blockNumber"] >= await history.node().prune_shard(0)
    assert await node("trace_filter", {}) == await node("trace_filter", {"fromBlock": None}) == expected
    batch = [{"jsonrpc": "2.0", "id": id, "method": "trace_filter", "params": [{}]} for id in range(2)]
    assert [each["result"] for each in (await node._client.post(batch, path="/shard/0")).json] == [expected] * 2


async def test_earliest_tag_of_a_remote_shard_means_the_oldest_block_that_the_peer_still_has(history, monkeypatch):
    node = history.node(await history.pruned())
    monkeypatch.setattr(node.network.backend, "serves", lambda shard: False)
    assert int((await node("eth_getBlockByNumber", "earliest", False))["number"], 16) == await history.node().prune_shard(0)


async def test_earliest_tag_is_resolved_again_if_pruning_advances_during_the_call(history, monkeypatch):
    node, logs = history.node(), ShardReader.logs

    def overtaken(reader, query, meter):
        begin_history_at(reader._store, 5)
        return logs(reader, query, meter)

    expected = await node("eth_getLogs", {"fromBlock": "0x5"})
    monkeypatch.setattr(ShardReader, "logs", overtaken)
    assert await node("eth_getLogs", {"fromBlock": "earliest"}) == expected


async def test_methods_without_arguments_work_on_a_pruned_node(history):
    whole, pruned = history.node(), await history.pruned()
    names = [name for name, method in SHARD.items() if not method.required and not method.is_control]
    assert len(names) > 30
    for name in names:
        assert await pruned(name) != 4444, name
    assert (await pruned("hardhat_metadata"))["instanceId"] == (await whole("hardhat_metadata"))["instanceId"]


async def test_instance_id_changes_only_when_the_chain_is_reset(history):
    async def instance_id(node: Node) -> str:
        return (await node("hardhat_metadata"))["instanceId"]

    node = history.node()
    async with trio.open_nursery() as nursery:
        await node.network.start(nursery)
        before = await instance_id(node)
        await node("hardhat_reset")
        after, snapshot = await instance_id(node), await node("evm_snapshot")
        await node("evm_mine")
        assert await node("evm_revert", snapshot) is True
        assert before != after == await instance_id(node)
        nursery.cancel_scope.cancel()
    assert await instance_id(replace(history, values=[database.copy() for database in node.network.databases]).node()) == after


async def test_pruned_node_still_serves_recent_history_and_state(history):
    whole, pruned = history.node(), await history.pruned()
    new = history.new["transactionHash"]
    for read in (
        ("shard_getReceiptProof", new),
        ("shard_getCrossShardTransaction", new),
        ("beacon_getBlock", "0x0"),
        ("beacon_getFinality", "0x0", "0x0"),
        ("eth_getBalance", SENDER, "0x0"),
        ("eth_gasPrice",),
    ):
        assert await pruned(*read) == await whole(*read) is not None, read
    assert await pruned("beacon_getEconomyHistory") == (await whole("beacon_getEconomyHistory"))[-1:]
    assert (await pruned("beacon_getCrosslinks", "0x0"))[-1] == (await whole("beacon_getCrosslinks", "0x0"))[-1]
    assert await pruned("shard_getMove", history.move) == await whole("shard_getMove", history.move) | {"steps": [], "pruned": True}
    page = await pruned("ots_searchTransactionsBefore", SENDER, 0, 25)
    assert (page["txs"][0]["hash"], page["lastPage"]) == (new, False)
    assert await pruned("ots_searchTransactionsBefore", SENDER, int(page["txs"][-1]["blockNumber"], 16), 25) == 4444
    metrics = pruned.network.metrics.render().decode()
    assert f'shardnet_oldest_block_height{{chain="2"}} {history.beacon_begins}.0' in metrics


async def test_contract_move_lookup_succeeds_during_continuous_pruning(history, monkeypatch):
    logs = ShardReader.logs

    def overtaken(reader, query, meter):
        begin_history_at(reader._store, max(2, reader._store.begins + 1))
        return logs(reader, query, meter)

    monkeypatch.setattr(ShardReader, "logs", overtaken)
    assert (await history.node()("shard_getMove", history.move))["state"] == "requested"


async def test_contract_move_lookup_omits_old_steps_if_the_peer_is_too_slow(history, monkeypatch, mock_clock):
    async def never_responds(*_, **options):
        mock_clock.jump(OLD_STEPS_TIMEOUT_SECONDS)
        await trio.sleep_forever()

    monkeypatch.setattr("node.rpc.shard_reads.request_remote", never_responds)
    whole = history.node()
    found = await (await history.pruned(whole))("shard_getMove", history.move)
    assert found == await whole("shard_getMove", history.move) | {"steps": [], "pruned": True}


@pytest.mark.parametrize(("begins", "served", "requests"), [(900, 900, 3), (900, 500, 13)])
def test_log_query_starts_at_the_oldest_block_that_is_not_pruned(begins, served, requests):
    asked = []

    class Rpc:
        def call(self, method, query):
            asked.append(query)
            if int(query["fromBlock"], 16) < served:
                raise CallRefused(method, 4444, f"the history of shard 0 begins at block {begins} here")
            return [int(query["fromBlock"], 16)]

    assert list(read_logs(Rpc(), RECEIVER, [], 0, 1000, skips_missing=True)) == [served]
    assert len(asked) <= requests


async def test_revenue_query_needs_only_the_blocks_of_its_epoch(history):
    node = history.node()
    begin_history_at(node.network.executors[0]._executor.store, int(history.old["blockNumber"], 16) + 2)
    assert (await node("shard_getRevenue"))["missing"] == []
    assert (await node("shard_getRevenue", None, "0x0"))["missing"] == ["0x0"]


async def test_message_status_omits_only_the_steps_that_were_pruned(history):
    async def status(node: Node) -> dict:
        return (await node("shard_getCrossShardTransaction", history.old["transactionHash"]))["receipts"][0]

    expected, alone, helped = await status(history.node()), history.node(), history.node(await history.pruned(), history.node())
    for node in (alone, helped):
        await node.prune_shard(1)
    assert await status(alone) == expected | {"delivery": None, "outcome": None}
    assert await status(helped) == expected
    alone.prune_beacon(history.beacon_begins)
    assert await status(alone) == expected | {"delivery": None, "outcome": None, "crosslink": None}
    assert await alone("shard_getReceiptProof", history.old["transactionHash"]) == 4444


async def test_message_status_has_a_null_crosslink_if_checkpoint_sync_skipped_that_beacon_block(history):
    node, name = history.node(), history.new["transactionHash"]
    database, head = node.network.databases[-1], int((await node("beacon_getHead"))["number"], 16)
    key = crosslink_key(0, int(history.new["blockNumber"], 16))
    later = crosslink_key(0, int(history.new["blockNumber"], 16) + 1), head.to_bytes(8, "big") + bytes(8)
    skipped = [(found, None) for found, _ in database.iterate(key, crosslink_key(1, 0))]
    for changes in ([*skipped, (JUMP_KEY, head.to_bytes(8, "big"))], [later]):
        database.write_batch(changes, sync=False)
        (status,) = (await node("shard_getCrossShardTransaction", name))["receipts"]
        assert (status["state"], status["crosslink"], status["sent"]["finalized"]) == ("delivered", None, True)
        assert await node("shard_getReceiptProof", name) == 4444


async def test_search_for_a_contracts_deployment_block_falls_back_to_the_oldest_unpruned_block(history):
    node = history.node()
    begins = await node.prune_shard(0)

    class Rpc:
        def call(self, method, *params):
            if isinstance(result := trio.from_thread.run(node, method, *params), int):
                raise CallRefused(method, result, "")
            return result

    assert await trio.to_thread.run_sync(start_block, Rpc(), history.contract) == begins


async def test_filter_that_fell_behind_pruning_fails_once_and_then_continues(history):
    node = history.node()
    ids = [await node("eth_newBlockFilter"), await node("eth_newFilter", {})]
    for id in ids:
        node._client.app.hub.filters[0].get(id).next = 1
    begins = await node.prune_shard(0)
    assert [await node("eth_getFilterChanges", id) for id in ids] == [4444, 4444]
    hashes, logs = [await node("eth_getFilterChanges", id) for id in ids]
    assert hashes[0] == (await node("eth_getBlockByNumber", hex(begins), False))["hash"]
    assert logs == await node("eth_getLogs", {"fromBlock": hex(begins)}) != []
