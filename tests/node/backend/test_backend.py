"""The backend that JSON-RPC reads: block tags, the progress of cross-shard messages, readiness and health."""

from dataclasses import replace

import msgspec
import pytest

from node.backend.backend import NodeBackend
from node.backend.beacon_reads import find_crosslink
from node.backend.feed import Feed
from node.backend.health import NO_PEERS_TIMEOUT_MS
from node.backend.values import BlockRef, PoolCounts
from node.core.effects import Now, PeerConnected, Persist
from node.core.records import BEGINS_KEY, beacon_block_key, crosslink_key
from node.driver.store import NodeStore
from node.executors.inline import InlineExecutor
from node.executors.link import ExecutorLink
from node.executors.requests import REQUESTS
from node.executors.requests.base import ClientCall, ClientRead
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Account, AccountsPage, Block, OutgoingById, OutgoingOf, Receipt, Transaction
from primitives.blocks import BeaconBlock
from primitives.errors import InvalidQuery, InvalidTransaction, TransactionReason
from primitives.receipts import EMPTY_CHANNEL, Bundle, CrossShardReceipt, ReceiptForm, empty_summary
from shard.database import MemoryDatabase
from shard.pool import Dropped, DropReason
from shard.views import LogFilter, OutgoingReceipt, ReceiptView, TransactionView, small
from tests.node.support import make_core, make_genesis

RICH = b"\xaa" * 20


def outgoing(block_number: int, source: int = 0) -> OutgoingReceipt:
    return OutgoingReceipt(
        id=b"\1" * 32,
        source=source,
        destination=1,
        nonce=0,
        kind=0,
        sender=RICH,
        to=RICH,
        amount=b"\1",
        gas_limit=0,
        fee=b"",
        refund_to=RICH,
        data=b"",
        block_number=block_number,
        block_hash=b"\2" * 32,
        transaction_hash=b"\3" * 32,
    )


class Node:
    """A backend on a core at genesis, with real executors in memory."""

    def __init__(self, links=None):
        self.core, self.now = make_core(), Now(1_000, 1_000_000)
        self.store = NodeStore(MemoryDatabase(), self.core.context.genesis.root, "memory")
        self.core.context.read = self.store.read
        self.sent = []
        self.backend = NodeBackend(
            core=self.core,
            links=links or {0: None, 1: None},
            store=self.store,
            submit=self.submit,
            peers=lambda: 3,
            feed=Feed(self.core),
            now=lambda: self.now,
        )

    async def submit(self, shard, raws):
        self.sent += [(shard, raw) for raw in raws if raw]
        return [b"\7" * 32 if raw else InvalidTransaction(TransactionReason.MALFORMED, "empty") for raw in raws]

    def beacon_at(self, height=1, **records):
        """Set the beacon head to `height`. An argument `shard_N` gives the fields to change in that shard's record."""
        head = self.core.beacon.tree.head
        shards = tuple(replace(record, **records.get(f"shard_{i}", {})) for i, record in enumerate(head.outcome.shards))
        head.outcome = replace(head.outcome, height=height, shards=shards)
        head.info = replace(head.info, height=height)


@pytest.fixture
async def executed(nursery):
    links = {shard: InlineExecutor(make_genesis(), shard, MemoryDatabase()) for shard in range(2)}
    for link in links.values():
        await link.start(nursery)
    yield Node(links)
    for link in links.values():
        await link.stop()


@pytest.mark.parametrize("tag", ["latest", "safe", "pending", "finalized", "earliest"])
async def test_every_block_tag_resolves_to_the_head_block_at_genesis(executed, tag):
    shard = executed.backend.shard(1)
    block = await shard.request(Block(tag))
    assert (block.hash, await shard.request(Block(block.hash))) == (shard.heads().latest.hash, block)
    assert small((await shard.request(Account(tag, RICH))).balance) == 10**22
    assert await shard.accounts([(tag, RICH), (0, RICH), (1, RICH)]) == [await shard.request(Account(tag, RICH))] * 2 + [None]


def test_every_request_field_of_type_block_selector_is_named_selector():
    """`ShardReads.request` replaces the tag in a field of this name."""
    asked = [kind for kind in REQUESTS.values() if issubclass(kind, ClientRead | ClientCall)]
    assert {name for kind in asked for name, declared in kind.__annotations__.items() if declared == "BlockSelector"} == {"selector"}


async def test_lookup_of_an_unknown_block_transaction_or_shard_returns_none(executed):
    shard = executed.backend.shard(0)
    assert await shard.request(Block(1)) is None
    assert await shard.request(Block(b"\1" * 32)) is None
    assert await shard.request(Account(1, RICH)) is None
    for read in (shard.transaction, shard.receipt, shard.outgoing_receipt, shard.pooled_transaction):
        assert await read(b"\1" * 32) is None
    assert await shard.outgoing_of(b"\1" * 32) == ()
    assert executed.backend.shard(2) is None


def test_transaction_in_an_unfinalized_block_is_not_reported_as_dropped():
    node, name, dropped = Node(), b"\1" * 32, Dropped(RICH, 0, DropReason.EVICTED)
    chain, shard = node.core.shards[0], node.backend.shard(0)
    chain.pool.dropped.add(name, dropped)
    assert (shard.dropped_transaction(name), shard.builds_blocks()) == (dropped, True)
    head = chain.tree.head
    outcome = replace(head.outcome, result=msgspec.structs.replace(head.outcome.result, transaction_hashes=(name,)))
    chain.tree.insert(replace(head, info=replace(head.info, root=b"\2" * 32, height=1), outcome=outcome))
    assert shard.dropped_transaction(name) is None
    chain.builder.drop_outdated(outcome.result)
    assert len(chain.pool.dropped) == 0


async def test_account_pages_sum_to_the_shard_supply(executed):
    shard, total, after = executed.backend.shard(0), 0, None
    while True:
        page = await shard.request(AccountsPage(0, after, 1))
        total, after = total + small(page.balance), page.last
        if after is None:
            break
    assert total == executed.backend.supply().shards[0] == 10**22


async def test_submit_routes_to_the_shard_and_returns_rejections(executed):
    shard = executed.backend.shard(1)
    assert await shard.submit(b"raw") == b"\7" * 32
    assert executed.sent == [(1, b"raw")]
    with pytest.raises(InvalidTransaction, match="empty"):
        await shard.submit(b"")
    hash_, refusal = await shard.submit_many([b"other", b""])
    assert (hash_, refusal.message, executed.sent) == (b"\7" * 32, "empty", [(1, b"raw"), (1, b"other")])
    assert await shard.pending_nonce(RICH) == 0
    assert shard.pool_counts() == PoolCounts(0, 0)


def test_finalized_head_is_the_last_crosslinked_block_capped_at_the_local_head():
    node = Node()
    heads = node.backend.shard(0).heads()
    assert heads.finalized == heads.latest
    node.beacon_at(shard_0={"height": 5, "hash": b"\5" * 32})
    assert node.backend.shard(0).heads().finalized == heads.latest
    node.core.shards[0].tree.head.info = replace(node.core.shards[0].tree.head.info, height=7)
    assert node.backend.shard(0).heads().finalized == BlockRef(5, b"\5" * 32)
    assert node.backend.shard(0).heads().latest.number == 7


def test_node_is_ready_when_every_chain_has_a_finalized_block():
    node = Node()
    assert not node.backend.is_ready()
    node.beacon_at(shard_0={"height": 1, "hash": b"\1" * 32})
    for chain in node.core.shards.values():
        chain.tree.head.info = replace(chain.tree.head.info, height=1)
    assert not node.backend.is_ready()
    node.beacon_at(shard_0={"height": 1}, shard_1={"height": 1})
    assert node.backend.is_ready()


async def test_receipt_progress_reports_the_first_crosslink_that_covers_the_source_block():
    node = Node()
    block = BeaconBlock.decode(node.core.beacon.tree.head.data)
    blocks = {height: replace(block, height=height) for height in (3, 6)}
    stamp = {height: height.to_bytes(8, "big") + (100 + height).to_bytes(8, "big") for height in blocks}
    await node.store.write(
        [Persist(beacon_block_key(2, height), held.encode()) for height, held in blocks.items()]
        + [Persist(crosslink_key(0, 4), stamp[3]), Persist(crosslink_key(0, 300), stamp[6]), Persist(crosslink_key(1, 500), stamp[6])]
    )
    for number, height in ((1, 3), (4, 3), (5, 6), (300, 6)):
        found = await node.backend.receipt_progress(outgoing(number))
        assert (found.crosslink, found.crosslink_timestamp) == (BlockRef(height, blocks[height].hash_tree_root()), 100 + height)
    assert (await node.backend.receipt_progress(outgoing(301))).crosslink is None


async def test_crosslink_that_is_still_being_written_is_not_reported_as_pruned():
    store = Node().store
    await store.write([Persist(crosslink_key(0, 4), (3).to_bytes(8, "big") + bytes(8)), Persist(BEGINS_KEY, (3).to_bytes(8, "big"))])
    assert find_crosslink(store, 0, 7, crosslinked=9) is None
    await store.write([Persist(BEGINS_KEY, (4).to_bytes(8, "big"))])
    with pytest.raises(InvalidQuery, match="begins at block 4"):
        find_crosslink(store, 0, 7, crosslinked=9)


async def test_receipt_progress_reports_when_the_bundle_arrived():
    node = Node()
    await node.store.write([Persist(crosslink_key(0, 4), (3).to_bytes(8, "big") + (103).to_bytes(8, "big"))])
    assert (await node.backend.receipt_progress(outgoing(4))).bundle_ms is None
    node.core.context.now = Now(monotonic_ms=9_000, wall_ms=1_009_500)
    message = CrossShardReceipt(0, 1, 0, 0, RICH, RICH, 1, 0, 0, bytes(20), b"")
    sent = empty_summary(2)
    sent = replace(sent, outgoing=(EMPTY_CHANNEL, EMPTY_CHANNEL.add([message], ReceiptForm(0x7D, 735_700)), EMPTY_CHANNEL))
    node.core.context.timings.on_beacon_block(2, 1, 1_009, 8_900, {0: sent}, node.core.context.now)
    inbound = node.core.shards[1].inbound
    inbound.channels[0].advance_target(sent.outgoing[1], 0)
    node.core.context.now = Now(monotonic_ms=9_100, wall_ms=1_009_600)
    assert inbound.offer(None, Bundle(0, 1, 0, bytes(32), (message,)))
    assert (await node.backend.receipt_progress(outgoing(4))).bundle_ms == 1_009_600
    assert (node.backend.final_at(2, 1), node.backend.final_at(0, 4)) == (1_009_500, None)
    assert (await node.backend.receipt_progress(outgoing(4, source=1))).crosslink is None


def test_health_lists_a_supply_imbalance_only_after_the_core_reports_it():
    node = Node()
    assert node.backend.health() == []
    terms = node.backend.supply()
    assert (terms.shards, terms.stakes, terms.in_flight, terms.imbalance) == ((10**22,) * 2, 32 * 10**18, (), 0)
    node.beacon_at(shard_1={"supply": 10**22 + 5})
    assert node.backend.supply().imbalance == 5
    assert node.backend.health() == []
    node.core.context.report_imbalance("the supply invariant is off by 5 wei at beacon block 9")
    node.core.context.report_imbalance("what comes of it")
    assert node.backend.health() == ["the supply invariant is off by 5 wei at beacon block 9"]
    node.core.shards[0].halted = "its root differs"
    assert node.backend.health()[0] == "chain 0 has halted here: its root differs"


def test_isolated_node_is_neither_ready_nor_healthy():
    node = Node()
    node.core.context.local = ()
    node.core.peer_messages.has_status = True
    node.beacon_at(shard_0={"height": 1}, shard_1={"height": 1})
    for chain in node.core.shards.values():
        chain.tree.head.info = replace(chain.tree.head.info, height=1)
    node.backend.after_turn()
    assert node.backend.is_ready()
    assert node.backend.health() == []
    node.now = Now(1_000 + NO_PEERS_TIMEOUT_MS, 1_000_000 + NO_PEERS_TIMEOUT_MS)
    assert not node.backend.is_ready()
    assert node.backend.health() == ["no peers: this node is cut off; its log shows why dials fail"]


def test_peers_of_another_network_are_not_counted():
    node = Node()
    assert node.backend.peers() == 3
    node.core.handle(PeerConnected("a"), node.now)
    node.core.peer_messages.on_status("a", b"\7" * 32, ())
    assert node.backend.peers() == 2


def test_health_reports_a_stopped_executor(tmp_path):
    links = {0: InlineExecutor(make_genesis(), 0, MemoryDatabase()), 1: ExecutorLink(make_genesis(), 1, tmp_path / "shard-1")}
    assert Node(links).backend.health() == ["the executor of shard 1 is not running"]


def test_node_with_a_hung_executor_is_neither_ready_nor_healthy(monkeypatch):
    node = Node({shard: InlineExecutor(make_genesis(), shard, MemoryDatabase()) for shard in range(2)})
    node.beacon_at(shard_0={"height": 1}, shard_1={"height": 1})
    for chain in node.core.shards.values():
        chain.tree.head.info = replace(chain.tree.head.info, height=1)
    assert node.backend.is_ready()
    monkeypatch.setattr(InlineExecutor, "hang", "it is hung")
    assert (node.backend.is_ready(), node.backend.health()) == (False, ["it is hung"] * 2)


def test_backend_reports_beacon_head_crosslinks_and_committees():
    node = Node()
    head = node.backend.beacon_head()
    assert (head.block, head.epoch) == (BlockRef(0, node.core.beacon.tree.head.info.root), 0)
    assert [link.block for link in head.crosslinks] == [chain.heads().latest for chain in map(node.backend.shard, range(2))]
    assert [node.backend.committee(chain) for chain in range(3)] == [(0,)] * 3
    assert (node.backend.peers(), node.backend.genesis) == (3, make_genesis())


class AheadExecutor:
    """An executor that has executed block 1 before the core has learned of it."""

    transaction_view = TransactionView(b"\3" * 32, b"", RICH, 1, b"\2" * 32, 0, b"", 0)

    async def request(self, request):
        match request:
            case Transaction():
                return self.transaction_view
            case Receipt():
                return ReceiptView(self.transaction_view, 1, 21_000, 21_000, b"", bytes(256), (), RICH, None)
            case OutgoingById():
                return outgoing(1)
            case OutgoingOf():
                return (outgoing(1),)
            case Logs(wanted):
                return wanted


async def test_lookup_by_hash_hides_results_from_blocks_newer_than_latest():
    node = Node({0: AheadExecutor(), 1: None})
    shard, head = node.backend.shard(0), node.core.shards[0].tree.head
    questions = (shard.transaction, shard.receipt, shard.outgoing_receipt, shard.outgoing_of)
    assert [bool(await question(b"\3" * 32)) for question in questions] == [False] * 4
    wanted = await shard.request(Logs(LogFilter()))
    assert (wanted.first, wanted.last) == (0, 0)
    head.info = replace(head.info, height=1)
    assert [bool(await question(b"\3" * 32)) for question in questions] == [True] * 4
    assert (await shard.request(Logs(LogFilter(first="earliest", last=7)))).last == 7


def test_node_serves_its_configured_shards_and_the_shards_that_it_validates():
    node = Node()
    core, links = node.core, {0: None, 1: None}
    backend = NodeBackend(
        core=core, links=links, store=node.store, submit=node.submit, peers=lambda: 3, feed=Feed(core), kept=frozenset({1})
    )
    assert [backend.serves(shard) for shard in range(2)] == [True, True]
    core.context.local = ()
    assert [backend.serves(shard) for shard in range(2)] == [False, True], "it has shard 0 for a later epoch, or for an earlier one"
    del backend._shards[1]
    assert not backend.serves(1), "it joins from a snapshot"
