"""State sync of a shard: complete, in parts, after a crash, and with dishonest peers."""

import random

import pytest
import rlp

from primitives.blocks import ShardBlock
from primitives.errors import InvalidBlock, InvalidEncoding, InvalidQuery, QueryReason
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT, ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import Bundle
from shard.contracts import OUTBOX
from shard.database import MemoryDatabase
from shard.engine.trie import Trie
from shard.executor.queries.reads import ShardReader
from shard.executor.store.schema import StateReader
from shard.sync.joining import ShardJoin
from shard.sync.nodes import join, parts_below
from shard.sync.serving import read_parts
from shard.sync.state import TrieSync
from shard.views import small
from tests.shard.executor.support import (
    COINBASE,
    LOGGER,
    address,
    build,
    make_executor,
    make_genesis,
    outbox_transfer,
    reference,
    transfer,
    without_time,
)

BLOCKS = 6
PART_BYTES = 2000


class Source:
    """A chain with transfers to new accounts, logs, storage and receipts to another shard."""

    def __init__(self):
        self.genesis = make_genesis()
        self.executor = make_executor(self.genesis)
        for view in range(1, BLOCKS + 1):
            sent = [transfer(self.genesis, 0, 60 * (view - 1) + i, random.Random(60 * view + i).randbytes(20)) for i in range(60)]
            sent += [transfer(self.genesis, 1, view - 1, LOGGER, 0, 100_000), outbox_transfer(self.genesis, 2, view - 1, 7)]
            self.executor.finalize(build(self.executor, sent, view=view).result.hash)
        self.read = StateReader(self.executor.store.database).get

    def hash(self, height):
        return self.executor.store.canonical(height)

    def answer(self, asked):
        return join(read_parts(self.read, asked, PART_BYTES))


@pytest.fixture(scope="module")
def source():
    return Source()


def fetch(joining, source, steps=10_000):
    """Run the sync for at most `steps` steps, and return whether it completed."""
    step = joining.step((), b"", 2)
    open_requests = list(step.wanted)
    while not step.is_done and steps:
        asked = open_requests.pop(0) if open_requests else ()
        step = joining.step(asked, source.answer(asked) if asked else b"", 1)
        open_requests += step.wanted
        steps -= 1
    return step.is_done


def end(joining):
    """Finish the sync by summing all balances, and return the head."""
    while (head := joining.end()) is None:
        pass
    return head


def begun(source, database=None, height=BLOCKS):
    executor = make_executor(source.genesis, database)
    joining = ShardJoin(executor)
    joining.begin(source.hash(height), *source.executor.ancestry(source.hash(height), 257))
    return executor, joining


def test_synced_node_continues_as_if_it_had_executed_all_blocks(source):
    executor, joining = begun(source)
    assert fetch(joining, source)
    head = end(joining)
    before = source.executor.store.block(source.hash(BLOCKS - 1)).result
    assert (head.result.hash, head.result.summary, head.result.supply) == (before.hash, before.summary, before.supply)
    body = source.executor.body(source.hash(BLOCKS))
    result = executor.execute(body, reference(), COINBASE)
    executor.finalize(result.hash)
    assert without_time(result) == without_time(source.executor.latest.result)
    again = make_executor(source.genesis, MemoryDatabase(executor.store.database.copy()))
    assert again.latest.result.hash == source.hash(BLOCKS)
    built = [build(on, [transfer(source.genesis, 3, 0)], view=BLOCKS + 1).result for on in (again, source.executor)]
    assert without_time(built[0]) == without_time(built[1])


def test_synced_node_keeps_to_a_highest_base_fee_as_a_replay_may_set_it(source, monkeypatch):
    _, joining = begun(source)
    assert fetch(joining, source)
    monkeypatch.setattr(Parameters, "base_fee_max", 7)
    assert small(end(joining).result.next_base_fee) == 7


def test_synced_node_serves_state_sync_only_if_it_has_enough_ancestor_headers(source):
    executor, joining = begun(source)
    assert fetch(joining, source)
    head = end(joining).result
    headers, summary = executor.ancestry(head.hash, 258)
    ShardJoin(make_executor(source.genesis)).begin(head.hash, headers, summary, is_direct=True)
    assert executor.ancestry(head.hash, len(headers) - 1)[1] == b""


def test_history_of_a_synced_node_starts_at_its_first_executed_block(source):
    executor, joining = begun(source)
    assert fetch(joining, source)
    end(joining)
    executor.finalize(executor.execute(source.executor.body(source.hash(BLOCKS)), reference(), COINBASE).hash)
    reader = ShardReader(executor)
    assert reader.block(BLOCKS) == ShardReader(source.executor).block(BLOCKS)
    assert reader.account("earliest", address(0)) == ShardReader(source.executor).account(0, address(0))
    assert reader.account(BLOCKS - 1, address(0)) == ShardReader(source.executor).account(BLOCKS - 1, address(0))
    for selector in (BLOCKS - 1, 1, source.hash(2)):
        with pytest.raises(InvalidQuery) as refused:
            reader.block(selector)
        assert refused.value.reason is QueryReason.HISTORY_BEGINS
        assert f"begins at block {BLOCKS}" in refused.value.message


def test_sync_resumes_after_a_crash_without_refetching_stored_trie_nodes(source):
    executor, joining = begun(source)
    assert not fetch(joining, source, steps=8)
    had = joining.step((), b"", 0).nodes
    executor, joining = begun(source, MemoryDatabase(executor.store.database.copy()))
    assert fetch(joining, source)
    again = joining.step((), b"", 0).nodes
    whole = begun(source)[1]
    assert fetch(whole, source)
    assert again < whole.step((), b"", 0).nodes < had + again + 40
    assert small(end(joining).result.supply) == small(source.executor.store.block(source.hash(BLOCKS - 1)).result.supply)


def test_changing_the_sync_target_fetches_only_the_trie_nodes_that_differ(source):
    joining = begun(source, height=BLOCKS - 1)[1]
    assert fetch(joining, source)
    first = joining.step((), b"", 0).nodes
    joining.begin(source.hash(BLOCKS), *source.executor.ancestry(source.hash(BLOCKS), 257))
    assert fetch(joining, source)
    assert joining.step((), b"", 0).nodes < first
    assert end(joining).result.hash == source.hash(BLOCKS - 1)


def test_unrequested_trie_node_is_rejected_and_valid_ones_are_kept(source):
    _, joining = begun(source)
    (asked,) = joining.step((), b"", 1).wanted
    honest = read_parts(source.read, asked, PART_BYTES)
    with pytest.raises(InvalidEncoding, match="was not requested"):
        joining.step(asked, join([*honest[:3], honest[3] + b"\0"]), 1)
    with pytest.raises(InvalidEncoding, match="truncated"):
        joining.step(asked, join(honest)[:-1], 1)
    assert joining.step((), b"", 0).nodes == 3
    assert joining.step(asked, join(honest[:3]), 0).nodes == 3, "what is repeated does no harm"
    assert fetch(joining, source)


def test_trie_nodes_are_requested_again_after_an_empty_response(source):
    _, joining = begun(source)
    (asked,) = joining.step((), b"", 1).wanted
    assert joining.step((), b"", 1).wanted == (), "it is under way"
    assert joining.step(asked, b"", 1).wanted == (asked,)


def test_sync_rejects_headers_or_summary_that_do_not_match_the_block(source):
    headers, summary = source.executor.ancestry(source.hash(BLOCKS), 257)
    assert [ShardHeader.decode(header).number for header in headers] == list(range(BLOCKS, -1, -1))
    joining = ShardJoin(make_executor(source.genesis))
    other = source.executor.latest.result.summary
    # without all headers, BLOCKHASH would return other values here than on other nodes
    chains = (headers[1:], headers[:1], headers[:-1], headers[:2] + headers[3:])
    for wrong in (*((chain, summary) for chain in chains), (headers, other)):
        with pytest.raises(InvalidBlock):
            joining.begin(source.hash(BLOCKS), *wrong)


def test_synced_node_stores_undelivered_outgoing_receipts(source):
    executor = make_executor(source.genesis)
    page = source.executor.outgoing(1, 0, 64)
    executor.store.queues.put_downloaded(Bundle.decode(page.encode()), source.genesis.parameters.receipt_form)
    assert executor.outgoing(1, 2, 3) == source.executor.outgoing(1, 2, 3)


def test_state_with_inline_nodes_and_shared_storage_syncs_completely(source):
    """Nodes shorter than a hash are inlined in their parent. Identical contracts share code and storage."""
    root = ShardHeader.decode(source.executor.latest.result.header).state_root
    database = MemoryDatabase()
    state = TrieSync(database, root)
    while not state.is_whole:
        for asked in state.next_requests(3):
            state.receive(asked, read_parts(source.read, asked, 500))
    assert state.share == pytest.approx(1)
    engine = make_executor(source.genesis, database).engine
    assert list(engine.iterate_accounts(root)) == list(source.executor.engine.iterate_accounts(root))
    assert engine.code(root, OUTBOX) == source.executor.engine.code(root, OUTBOX)
    for slot in range(8):
        assert engine.storage(root, OUTBOX, slot) == source.executor.engine.storage(root, OUTBOX, slot)


@pytest.mark.parametrize("has_older", [False, True])
def test_syncing_a_later_state_fetches_only_changed_trie_nodes(has_older):
    nodes = {}
    accounts = Trie(nodes.get)
    account = [b"", b"", EMPTY_TRIE_ROOT, EMPTY_CODE_HASH]
    for i in range(2000):
        accounts.set(keccak256(i.to_bytes(2, "big")), rlp.encode([b"\1", *account[1:]]))
    database, brought = MemoryDatabase(), []
    roots = [accounts.commit(nodes)]
    for i in range(0, 2000, 100):
        accounts.set(keccak256(i.to_bytes(2, "big")), rlp.encode([b"\2", *account[1:]]))
    for root in (*roots, accounts.commit(nodes)):
        state, count = TrieSync(database, root, has_older and len(brought) == 1), 0
        while not state.is_whole:
            for asked in state.next_requests(3):
                found = read_parts(nodes.get, asked, 100_000)
                state.receive(asked, found)
                count += len(found)
        brought.append(count)
    assert len(list(Trie(StateReader(database).get, root).items())) == 2000
    assert brought[1] < 100 if has_older else brought[1] > 1000


@pytest.mark.parametrize("part_bytes", [1, 200, 100_000])
@pytest.mark.parametrize("is_later", [False, True])
def test_state_sync_completes_when_contract_code_is_identical_to_a_trie_node(part_bytes, is_later):
    """Anyone can deploy such code. The node's subtree must still be fetched, for this state or a later one."""
    nodes = {}
    storage = Trie(nodes.get)
    for i in range(40):
        storage.set(keccak256(bytes([i])), b"\xa0" + b"\1" * 32)
    storage_root = storage.commit(nodes)
    holder, copy = sorted([keccak256(b"a"), keccak256(b"b")])
    accounts = Trie(nodes.get)
    accounts.set(copy, rlp.encode([b"", b"", EMPTY_TRIE_ROOT, keccak256(nodes[storage_root])]))
    roots = [accounts.commit(nodes)] if is_later else []
    for key in (holder, keccak256(b"c")):
        accounts.set(key, rlp.encode([b"", b"", storage_root, EMPTY_CODE_HASH]))
    database = MemoryDatabase()
    for root in (*roots, accounts.commit(nodes)):
        state = TrieSync(database, root)
        while not state.is_whole:
            for asked in state.next_requests(3):
                state.receive(asked, read_parts(nodes.get, asked, part_bytes))
    assert len(list(Trie(StateReader(database).get, storage_root).items())) == 40
    assert TrieSync(database, root).is_whole, "and it is known to be here"


@pytest.mark.parametrize(
    "node",
    [
        rlp.encode([b""] * 16 + [b"\1"]),
        rlp.encode([b"\1"] * 16 + [b""]),
        rlp.encode([b"\x20", [b""]]),
        rlp.encode([b"\0", [b"\0", b""]]),
        b"\xc0",
        b"\1",
        rlp.encode([b"\x20", b"\1" * 600]),
    ],
)
def test_data_that_is_not_a_trie_node_is_rejected_early(node):
    """A peer may request code as if it were a node, and a corrupted committee may have written arbitrary data."""
    with pytest.raises(InvalidEncoding):
        parts_below(0, node)
    assert read_parts({keccak256(node): node}.get, [(0, keccak256(node))], PART_BYTES) == [node], "whoever asks sees that it is none"


def test_first_requested_trie_node_is_served_even_if_it_exceeds_the_byte_limit(source):
    root = ShardHeader.decode(source.executor.latest.result.header).state_root
    assert len(read_parts(source.read, [(0, root)], 1)) == 1
    assert read_parts(source.read, [(0, b"\1" * 32)], 1) == []
    assert ShardBlock.decode(source.executor.body(source.hash(1))).transactions
