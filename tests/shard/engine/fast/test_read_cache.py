"""The read cache of simulated calls saves database reads, stays bounded, and never changes a result."""

import pytest

from shard.engine.fast import FastEngine, read_cache
from shard.rollup.replay import replay
from shard.views import AccountOverride, CallRequest, TraceConfig, big
from tests.shard.engine.fast.test_traces import COUNTER, COUNTING
from tests.shard.engine.fast.traces import no_meter
from tests.shard.engine.support import Shard, address


class CountedReads:
    def __init__(self, nodes):
        self.nodes, self.count = nodes, 0

    def get(self, key):
        self.count += 1
        return self.nodes.get(key)


def request(to=COUNTER, *overrides):
    return CallRequest(address(0), to, None, big(0), big(0), b"", overrides=overrides)


def count(shard, root, *overrides):
    return int.from_bytes(shard.engine.call(root, shard.context(), request(COUNTER, *overrides)).output)


def mine_a_count(shard):
    block = shard.begin()
    shard.send(block, 0, COUNTER)
    return shard.finish(block).state_root


@pytest.fixture
def shard():
    shard = Shard({COUNTER: COUNTING}, engine=FastEngine)
    mine_a_count(shard)
    return shard


def test_repeated_call_and_its_trace_are_served_from_the_cache(shard):
    reads = CountedReads(shard.nodes)
    shard.engine = FastEngine(shard.parameters, 0, reads, replay)
    assert count(shard, shard.root) == 2
    assert reads.count
    reads.count = 0
    assert count(shard, shard.root) == 2
    shard.engine.trace_call(shard.root, shard.context(), request(), TraceConfig("callTracer"), no_meter)
    assert not reads.count


def test_cached_values_are_kept_separately_for_each_state_root(shard):
    old = shard.root
    assert count(shard, old) == 2
    new = mine_a_count(shard)
    assert [count(shard, root) for root in (new, old, new)] == [3, 2, 3]


def test_cached_reads_of_pending_and_stored_state_do_not_affect_each_other(shard):
    block = shard.engine.with_overlay({}).begin(shard.root, shard.context())
    shard.send(block, 0, COUNTER)
    pending = block.finish()
    engine = shard.engine.with_overlay(pending.writes)
    for _ in range(2):
        assert count(shard, shard.root) == 2
        assert int.from_bytes(engine.call(pending.state_root, shard.context(), request()).output) == 3


@pytest.mark.parametrize(("fields", "result"), [({"words": ((big(0), big(7)),)}, 8), ({"is_whole_storage": True}, 1), ({"code": b"\0"}, 0)])
def test_overrides_hide_cached_values_and_are_not_cached(shard, fields, result):
    for _ in range(2):
        assert count(shard, shard.root, AccountOverride(COUNTER, **fields)) == result
        assert count(shard, shard.root) == 2


def test_one_call_cannot_grow_the_cache_beyond_its_limits(monkeypatch):
    for name in ("CACHED_ACCOUNTS_MAX", "CACHED_WORDS_MAX", "CACHED_CODES_MAX"):
        monkeypatch.setattr(read_cache, name, 3)
    others = {bytes([0x60 + size]) * 20: bytes(size) for size in range(1, 9)}
    # For each other contract, add the size of its code and one slot to a sum. Return the sum.
    code = (
        b"\x5f" + b"".join(b"\x73" + other + b"\x3b\x01\x60" + other[:1] + b"\x54\x01" for other in others) + bytes.fromhex("5f5260205ff3")
    )
    shard = Shard({COUNTER: code, **others}, engine=FastEngine)
    assert [count(shard, shard.root) for _ in range(2)] == [36, 36]
    cache = shard.engine._read_cache
    assert [len(table) for table in (cache.accounts, cache.words, cache.codes)] == [3, 3, 3]
    assert shard.engine.take_read_evictions() > 0
    assert shard.engine.take_read_evictions() == 0


def test_cache_entries_of_old_states_are_dropped(shard, monkeypatch):
    monkeypatch.setattr(read_cache, "CACHED_STATES_MAX", 3)
    cache, sizes = read_cache.ReadCache(), []
    for counted in range(2, 11):
        accounts = read_cache.CachedAccounts(shard.nodes, mine_a_count(shard), cache)
        assert accounts.get_storage(COUNTER, 0) == counted
        sizes.append((len(cache.accounts), len(cache.words)))
    assert sizes == [(1, 1), (2, 2), (3, 3)] * 3
