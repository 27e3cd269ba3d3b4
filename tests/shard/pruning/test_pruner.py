"""The rules that decide which blocks and states a round of pruning removes."""

import pytest

from primitives.errors import InvalidQuery
from primitives.hashing import keccak256
from primitives.settings.retention import Retention
from shard.edits import encode_edit
from shard.executor.queries.dump import Dumper
from shard.executor.queries.reads import ShardReader
from shard.executor.store.schema import CODE_TABLE, STAMP_TABLE, STATE_TABLE, StateReader
from shard.moving.stubs import MOVING, encode_stub
from shard.operations import Operation, OperationKind
from shard.pruning import blocks
from shard.pruning.states import Collector
from shard.sync.joining import ShardJoin
from shard.sync.nodes import Kind, join
from shard.sync.serving import read_parts
from tests.shard.executor.support import address, outbox_transfer
from tests.shard.pruning.support import GENESIS, KEPT, Shard, missing_nodes
from tests.shard.sync.test_storage import Contract


@pytest.fixture
def shard():
    return Shard()


def test_pruning_removes_old_blocks_and_states_but_keeps_genesis(shard):
    shard.mine(6)
    roots = [shard.root(height) for height in range(7)]
    (sent,) = shard.store.transactions(shard.store.canonical(4))
    assert shard.prune().begins == 5
    assert [not missing_nodes(shard.database, root) for root in roots] == [True, False, False, False, True, True, True]
    assert [len(shard.executor.blocks(height, 1)) for height in range(7)] == [1, 0, 0, 0, 0, 1, 1]
    assert shard.store.locate(sent.hash) is None
    with pytest.raises(InvalidQuery, match="begins at block 5"):
        ShardReader(shard.executor).check_history(4)


def test_incremental_pruning_round_removes_as_much_as_a_full_scan(shard, monkeypatch):
    restarted, scanned, iterate = Shard(), set(), shard.database.iterate
    for one in (shard, restarted):
        one.mine(5)
        one.prune()
        one.mine(5)
    before = shard.keys(STATE_TABLE)
    monkeypatch.setattr(shard.database, "iterate", lambda start, *rest: scanned.add(start[:1]) or iterate(start, *rest))
    shard.prune()
    restarted.open()
    restarted.prune()
    assert STATE_TABLE not in scanned
    assert shard.keys(STATE_TABLE) == shard.keys(STAMP_TABLE) == restarted.keys(STATE_TABLE) < before


def test_blocks_within_the_retention_period_are_kept(shard):
    shard.mine(8)
    assert shard.prune(Retention(seconds=8, blocks=2)).begins == 0
    assert shard.prune(Retention(seconds=5, blocks=2)).begins == 4


def test_blocks_needed_for_a_rollback_are_kept(shard):
    shard.mine(8)
    shard.executor.chain.finalized_number = 4
    assert shard.prune().begins == 3


def test_state_being_fetched_by_a_peer_is_not_pruned(shard):
    shard.prune()
    shard.mine(8)
    root = shard.root(3)
    assert shard.prune(fetched=4).begins == 3
    assert not missing_nodes(shard.database, root)
    shard.prune()
    assert missing_nodes(shard.database, root)


def test_headers_are_kept_longer_than_their_blocks(shard, monkeypatch):
    monkeypatch.setattr(blocks, "HEADERS_KEPT", 3)
    shard.mine(8)
    shard.prune()
    assert [height for height in range(9) if shard.store.canonical(height)] == [0, 4, 5, 6, 7, 8]


def test_undelivered_receipts_are_kept_after_their_block_is_pruned(shard):
    shard.mine(1, [outbox_transfer(GENESIS, 1, 0, 7)])
    before = shard.executor.outgoing(1, 0, 1)
    shard.mine(4)
    assert shard.prune().begins > 1
    assert shard.executor.outgoing(1, 0, 1) == before is not None


def test_a_development_chain_can_dump_its_state_after_pruning(shard):
    shard.prune()
    shard.mine(1)
    words = [Operation(OperationKind.STORAGE, address(3), 9, slot=slot) for slot in range(1000, 1040)]
    shard.executor.edit([encode_edit(word) for word in words])
    shard.mine(1)
    shard.executor.edit([encode_edit(Operation(OperationKind.STORAGE, address(3), 0, slot=1039))])
    shard.mine(4)
    dumper = Dumper(shard.executor, ShardReader(shard.executor))
    before = dumper.dump("latest", lambda: None)
    shard.prune()
    assert dumper.dump("latest", lambda: None) == before
    assert keccak256((1039).to_bytes(32, "big")) not in shard.keys(STATE_TABLE)


def collect(shard, *roots):
    collector = Collector(shard.database, 1, 2)
    for kind, root in roots:
        list(collector.mark(kind, root))
    list(collector.sweep())


def test_pruning_keeps_a_storage_trie_whose_root_node_is_also_used_as_code(shard):
    contract = Contract(40)
    shard.database.write_batch(shard.store.stamps.items(contract.nodes.items()), sync=False)
    collect(shard, (Kind.CODE, contract.root), (Kind.STORAGE, contract.root))
    assert not missing_nodes(shard.database, contract.root, Kind.STORAGE)


def test_pruning_keeps_the_original_code_of_a_moving_contract(shard):
    code, stub, dead = b"original", encode_stub(MOVING, 1, b"original"), b"unused"
    items = shard.store.stamps.items((keccak256(data), data) for data in (code, stub, dead))
    shard.database.write_batch([*items, (CODE_TABLE + keccak256(dead), b"")], sync=False)
    collect(shard, (Kind.CODE, keccak256(stub)))
    assert shard.keys(STATE_TABLE) == {keccak256(code), keccak256(stub)}
    assert not shard.keys(CODE_TABLE)


def test_interrupted_pruning_round_completes_even_if_retention_was_raised(shard):
    shard.mine(6)
    root = shard.root(2)
    shard.pruner.step(KEPT)
    shard.open()
    assert shard.prune(Retention(seconds=10**6, blocks=2)).begins == 5
    assert missing_nodes(shard.database, root)
    assert not shard.executor.blocks(1, 1)


def test_pruning_keeps_a_freshly_synced_state_for_the_retention_period(shard):
    source, joining = Shard(), ShardJoin(shard.executor)
    source.mine(5)
    head = source.store.canonical(5)
    joining.begin(head, *source.executor.ancestry(head, 258))
    step = joining.step((), b"", 1)
    while step.wanted:
        shard.prune()
        (asked,) = step.wanted
        step = joining.step(asked, join(read_parts(StateReader(source.database).get, asked, 20_000)), 1)
    joining.end()
    shard.prune()
    assert not missing_nodes(shard.database, source.root(4))
    shard.mine(4)
    assert shard.prune().begins == 7
    assert [not missing_nodes(shard.database, shard.root(height)) for height in range(4, 9)] == [False, False, True, True, True]
