"""What a compact database stores, how it is turned on, and the limits of its memory and rebuilds."""

import msgspec
import pytest

from node.executors.requests import calls, reads, work
from primitives.errors import Busy, Interrupted
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard import system
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES
from shard.executor.store import schema, store
from shard.executor.store.rings import recent, writer
from shard.pruning import states
from shard.results import NEEDS_REBUILD
from shard.sync.nodes import Kind
from shard.views import CallRequest, TraceConfig, big
from tests.shard.compact.support import COPIER, GENESIS, SLOTS, Shard, shorten_memory, shorten_rings
from tests.shard.executor.support import address, build, make_genesis, transfer
from tests.shard.pruning.support import missing_nodes


def version(shard):
    return msgspec.msgpack.decode(shard.database.get(schema.GENESIS_KEY))[0]


def nodes_in_memory(shard):
    return set(shard.store.rings._recent.nodes)


@pytest.fixture
def short(monkeypatch):
    """Return a compact shard whose short rings have wrapped around, and which keeps few states in memory."""
    shorten_rings(monkeypatch)
    shorten_memory(monkeypatch)
    shard = Shard(is_compact=True)
    shard.mine(4 * SLOTS)
    return shard


def test_idle_block_stores_no_trie_node_and_no_body():
    shard = Shard(is_compact=True)
    shard.mine(2)
    nodes = shard.keys(schema.STATE_TABLE)
    shard.mine(5)
    assert shard.keys(schema.STATE_TABLE) == nodes
    assert shard.keys(b"B") == {shard.store.canonical(0)}


def test_database_keeps_the_released_format_without_the_setting_and_on_a_development_chain():
    for shard in (Shard(), Shard(is_compact=True, genesis=make_genesis(developer_controls=True))):
        shard.mine(3)
        shard.executor.close()
        assert version(shard) == schema.STORE_VERSION
        assert not shard.keys(schema.RING_LOG_TABLE)
        assert shard.database.get(schema.RECENT_STATES_KEY) is None
        assert len(shard.keys(b"B")) == 4
        assert not missing_nodes(shard.database, shard.root(3))


def test_database_stays_compact_without_the_setting():
    shard = Shard(is_compact=True)
    shard.open()
    shard.mine(3)
    assert version(shard) == schema.COMPACT_STORE_VERSION
    assert len(shard.keys(schema.RING_LOG_TABLE)) == 2


def test_states_are_whole_while_a_state_sync_could_still_begin():
    shard = Shard(is_compact=True)
    for view in (1, 2, 3):
        shard.executor.finalize(build(shard.executor, [transfer(GENESIS, 0, view - 1)], view=view).result.hash)
    assert not missing_nodes(shard.database, shard.root(3))


def test_contract_that_copies_a_ring_has_all_its_nodes_stored(short):
    short.mine(1, [transfer(GENESIS, 0, 0, COPIER, 0, 400_000)])
    copy, ring = (short.executor.engine.account(short.root(short.height), each).storage_root for each in (COPIER, BLOCK_HASHES))
    assert copy == ring
    assert not missing_nodes(short.database, copy, Kind.STORAGE)


def test_block_whose_words_lie_outside_the_rings_is_stored_whole(monkeypatch):
    """A corrupted committee can give a ring other code. This one writes 20 slots in turn, of which only the first 14 exist."""
    shorten_rings(monkeypatch)
    shorten_memory(monkeypatch)
    monkeypatch.setattr(system, "BEACON_ROOTS_CODE", bytes.fromhex("42601443065500"))  # sstore(number % 20, timestamp)
    shard = Shard(is_compact=True)
    shard.mine(45)
    whole = [height for height in range(2, 46) if not missing_nodes(shard.database, shard.root(height))]
    assert whole == [height for height in range(2, 46) if height % 20 >= 2 * SLOTS]
    for height in range(20, 46):
        assert shard.request(reads.Storage(height, BEACON_ROOTS, big(15))) == (1015 + 20 * (height >= 35)).to_bytes(32, "big")


def test_clean_restart_rebuilds_nothing_and_a_crash_rebuilds_once(short):
    short.executor.close()
    short.open()
    short.mine(2)
    assert short.rebuilds == 0
    assert short.database.get(schema.RECENT_STATES_KEY) is None
    short.open()
    short.mine(2)
    assert short.rebuilds == 1


def test_blocks_rollbacks_old_balances_traces_and_ring_words_need_no_rebuild(monkeypatch):
    shorten_memory(monkeypatch)
    shard = Shard(is_compact=True)
    shard.mine(5)
    shard.mine(1, [transfer(GENESIS, 0, 0)])
    shard.mine(10)
    crosslinked = shard.executor.latest.result.hash
    for view in range(100, 110):
        shard.executor.finalize(build(shard.executor, view=view, timestamp=1000 + view).result.hash)
    shard.executor.truncate(crosslinked)
    shard.mine(2)
    assert shard.request(reads.Account(4, address(0))).nonce == 0
    assert shard.request(calls.Proof(8, address(0), ())).nonce == 1
    assert b"txHash" in shard.request(calls.TraceBlock(6, TraceConfig(tracer="callTracer")))
    assert shard.request(reads.Storage(4, BLOCK_HASHES, big(1))) == shard.store.canonical(1)
    lookup = CallRequest(address(0), BLOCK_HASHES, 100_000, big(0), big(0), (3).to_bytes(32, "big"))
    assert shard.request(calls.Call(7, lookup)).output == shard.store.canonical(3)
    assert shard.rebuilds == 0
    shard.request(calls.Proof(4, BLOCK_HASHES, (big(1),)))
    assert shard.executor.finalize(build(shard.executor, timestamp=2000).result.hash)[-1].state_rebuilds == 1


def test_memory_holds_exactly_the_nodes_of_the_recent_states(short):
    for view in range(100, 105):  # These never become final.
        build(short.executor, view=view, timestamp=short.timestamp + view, root=keccak256(bytes([view])))
    short.mine(4)
    reader = short.store.rings.reader
    needed = set()
    for height in (short.height - 2, short.height - 1, short.height):
        logged = reader.log.find(short.root(height))
        needed |= reader.account_nodes(logged).keys() | reader.ring_nodes(logged).keys()
    assert nodes_in_memory(short) <= needed
    short.executor.close()
    short.open()
    short.store.rings._recent.remove(list(short.store.rings._recent._states))
    assert not nodes_in_memory(short)
    assert not short.store.rings._recent._references


def test_number_of_states_in_memory_is_bounded_while_nothing_is_crosslinked(short, monkeypatch):
    monkeypatch.setattr(recent, "RECENT_STATES_MAX", 5)
    for view in range(100, 112):
        build(short.executor, view=view, timestamp=short.timestamp + view)
    assert len(short.store.rings._recent._states) == 5
    assert short.rebuilds == 0, "the parent of the proposals stays"


def test_state_stays_in_memory_while_a_peer_keeps_downloading(short):
    root = short.root(short.height)
    ring = ((int(Kind.STORAGE), short.executor.engine.account(root, BEACON_ROOTS).storage_root),)
    for _ in range(10):
        assert short.request(work.StateParts(ring, 1))
        short.mine(1)
    short.mine(writer.DOWNLOAD_IDLE_BLOCKS + 1)
    assert not short.request(work.StateParts(ring, 1))
    with pytest.raises(Busy) as refused:
        short.request(work.StateParts(((int(Kind.ACCOUNTS), root),), 1))
    assert (refused.value.limit, short.rebuilds) == (NEEDS_REBUILD, 0)


def test_old_state_that_is_being_downloaded_outlasts_the_rebuilds_for_other_peers(short):
    ring = ((int(Kind.STORAGE), short.executor.engine.account(short.root(20), BLOCK_HASHES).storage_root),)
    for height in (20, 3, 4, 5):
        assert short.serve(((int(Kind.ACCOUNTS), short.root(height)),), 1)
        assert short.serve(ring, 1)


def test_peer_may_request_any_state_at_any_step_of_pruning(short, monkeypatch):
    monkeypatch.setattr(store, "FORK_RETENTION_HEIGHTS", 1)
    monkeypatch.setattr(states, "SWEPT_PER_STEP_MAX", 16)
    short.mine(1, [transfer(GENESIS, 0, 0)])
    discarded = ShardHeader.decode(build(short.executor, view=99, timestamp=5000).result.header).state_root
    short.mine(1, [transfer(GENESIS, 0, 1)])
    base = short.height
    short.mine(4)
    is_done = False
    while not is_done:
        is_done = short.request(work.Prune(0, 4, None, 0.0)).is_done
        for root in (discarded, short.root(base - 2), short.root(base - 3), short.root(base)):
            short.request(calls.RebuildState(root))
    assert short.store.begins == base + 1
    assert short.store.rings.log.find(discarded) is not None
    assert short.serve(((int(Kind.ACCOUNTS), short.root(base)),))


def test_rebuild_reads_a_bounded_part_of_the_log_and_can_be_interrupted(short):
    short.mine(6 * SLOTS)
    reader = short.store.rings.reader
    logged = reader.log.find(short.root(9 * SLOTS))
    assert len(list(reader.log.ancestry(logged))) == 3 * SLOTS + 1
    checks = []
    reader.begin_rebuild = lambda: lambda: checks.append(None) if len(checks) < 5 else _interrupt()
    with pytest.raises(Interrupted):
        reader.ring_nodes(logged)
    reader.begin_rebuild = lambda: lambda: None
    assert logged.entry.roots[0] in reader.ring_nodes(logged)


def _interrupt():
    raise Interrupted("call_deadline_ms")


def test_pruning_bounds_the_log_and_the_stored_nodes(short):
    sizes = []
    for _ in range(3):
        short.mine(4 * SLOTS)
        while not short.request(work.Prune(0, 2, None, 0.0)).is_done:
            pass
        sizes.append([len(short.keys(table)) for table in (schema.RING_LOG_TABLE, schema.RING_INDEX_TABLE, schema.STATE_TABLE)])
    assert sizes[0] == sizes[1] == sizes[2]
    assert sizes[0][:2] == [3 * SLOTS + 3, 3]
