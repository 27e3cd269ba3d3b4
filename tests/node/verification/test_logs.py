"""The API's `getLogs` on long, busy and pruned chains."""

from types import SimpleNamespace
from urllib.parse import urlencode

import pytest
import trio

from node.rpc.limits import HEAVY_CALL_COST
from node.verification import logs
from node.verification.chain import Chain
from node.verification.form import Form
from node.verification.limits import LOG_SEARCHES_MAX
from node.verification.messages import VerificationError
from primitives.dev_accounts import TEST_ACCOUNTS
from shard.executor.queries import reads
from shardnet.dev.genesis import make_genesis
from shardnet.dev.network import DevNetwork
from shardnet.dev.settings import Settings
from tests.node.rpc.test_pruned import KEPT_BLOCKS, SENDER, History, Node
from tests.shardnet.client.test_decoding import clone_of, creation

CREATED = f"0x{1:064x}"
CALLED = f"0x{2:064x}"
EMITTER = "0x" + creation("60025f5fa1", "60015f5fa1")
"""Creation code of a contract that logs `CREATED` once, and `CALLED` for each call."""
SEARCHED_BLOCKS = LOG_SEARCHES_MAX * reads.INDEXED_BLOCKS_MAX


class Shard(Node):
    def __init__(self, network, *peers):
        super().__init__(network, *peers)
        self.hits = []
        self.charges = []

    async def logs(self, **query):
        chain = Chain(self._client.app._addresses["/shard/0"], self.charges.append)
        return await logs.get_logs(SimpleNamespace(limit_hit=self.hits.append), Form(urlencode(query).encode(), b""), chain)

    async def hashes(self, **query):
        return [log["transactionHash"] for log in (await self.logs(**query))["result"]]

    async def deploy(self, code=EMITTER):
        receipt = await self.send({"data": code})
        return receipt["contractAddress"], receipt["transactionHash"]


@pytest.fixture
async def shard():
    network = DevNetwork(make_genesis(Settings(), TEST_ACCOUNTS[:1]), Settings())
    async with trio.open_nursery() as nursery:
        await network.start(nursery)
        shard = Shard(network)
        await shard("anvil_impersonateAccount", SENDER)
        yield shard
        nursery.cancel_scope.cancel()


async def test_creation_is_found_on_a_chain_that_is_longer_than_all_searches(shard):
    await shard("anvil_mine", hex(2 * SEARCHED_BLOCKS))
    address, created = await shard.deploy()
    await shard("anvil_mine", hex(SEARCHED_BLOCKS - 1))
    everything = {"address": address, "fromBlock": 0, "toBlock": "latest"}
    assert await shard.logs(topic0=CALLED, **everything) == {"status": "0", "message": "No records found", "result": []}
    assert shard.hits == []

    called = (await shard.send({"to": address}))["transactionHash"]
    assert await shard.hashes(topic0=CREATED, **everything) == [created]
    partial = await shard.logs(topic0=CALLED, **everything)
    assert (partial["message"], set(shard.hits)) == ("No records found", {"log_searches_max"})
    assert await shard.hashes(topic0=CALLED, address=address, fromBlock=partial["nextBlock"]) == [called]


async def test_pages_cover_a_range_with_more_logs_than_one_search_returns(shard, monkeypatch):
    monkeypatch.setattr(reads, "LOG_RESULTS_MAX", 2)
    address, created = await shard.deploy()
    sent = [created] + [(await shard.send({"to": address}))["transactionHash"] for _ in range(4)]
    assert [await shard.hashes(address=address, page=page, offset=2) for page in (1, 2, 3, 4)] == [sent[:2], sent[2:4], sent[4:], []]
    blocks = [(await shard("eth_getTransactionReceipt", each))["blockNumber"] for each in sent]
    assert await shard.hashes(topic0=CALLED, fromBlock=blocks[2], toBlock=int(blocks[3], 16)) == sent[2:4]
    (log,) = (await shard.logs(topic0=CREATED))["result"]
    assert log["timeStamp"] == (await shard("eth_getBlockByNumber", log["blockNumber"], False))["timestamp"]
    monkeypatch.setattr(logs, "LOG_PAGE_BYTES_MAX", 1)
    partial = await shard.logs(address=address)
    assert await shard.hashes(address=address, fromBlock=partial["nextBlock"], offset=1) == [sent[len(partial["result"])]]


async def test_client_pays_for_each_read_of_an_old_state(shard):
    await shard("anvil_mine", hex(2**16))
    address, created = await shard.deploy()
    assert await shard.hashes(address=address) == [created]
    assert sum(shard.charges) >= 16 + HEAVY_CALL_COST


async def test_range_is_narrowed_if_its_logs_exceed_the_size_of_a_response(shard):
    """A peer's response has a lower limit than a search."""
    address, created = await shard.deploy()
    sent = [created] + [(await shard.send({"to": address}))["transactionHash"] for _ in range(3)]
    shard._client.app._addresses["/shard/0"]._single_bytes_max = 1200
    assert await shard.hashes(address=address) == sent


async def test_pruned_node_serves_newer_contracts_and_needs_a_peer_for_older_ones(shard):
    old, old_hash = await shard.deploy()
    clone, _ = await shard.deploy("0x" + creation(clone_of(old[2:])))
    early = await shard("eth_blockNumber")
    for _ in range(KEPT_BLOCKS + 4):
        await shard.send_across()
    new, new_hash = await shard.deploy()
    history = History(shard.network.genesis, [database.copy() for database in shard.network.databases], {}, {}, "", "", 0)
    alone = Shard(history.node().network)
    helped = Shard(history.node().network, history.node())
    for node in (alone, helped):
        assert await node.prune_shard(0) > int(early, 16) + 1
        assert await node.hashes(address=new, fromBlock=0) == [new_hash]
    with pytest.raises(VerificationError, match="begins at block"):
        await alone.logs(address=old, fromBlock=0)
    assert await helped.hashes(address=old, fromBlock=0) == [old_hash]
    assert await alone("shard_getImplementations", clone, early) == 4444
    assert await helped("shard_getImplementations", clone, early) == [{"address": old, "kind": "clone"}]


async def test_bad_request_gets_its_cause(shard):
    for query, cause in (
        ({}, "address is missing"),
        ({"topic0": "0x12"}, "64 hex digits"),
        ({"topic0": CALLED, "topic1": CALLED, "topic0_1_opr": "or"}, "one request for each"),
        ({"topic0": CALLED, "fromBlock": "-1"}, "a block number"),
        ({"topic0": CALLED, "page": 11}, "later fromBlock"),
    ):
        with pytest.raises(VerificationError, match=cause):
            await shard.logs(**query)
