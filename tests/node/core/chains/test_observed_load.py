"""Metrics derived from the load of a final block."""

from node.core.chains.shard.observed_load import observed_load
from node.core.effects import Observe
from shard.results import EndedMove, FinalizedBlock

QUIET = FinalizedBlock(b"", 1, 1, (), 0, b"", 0, {})
BUSY = FinalizedBlock(
    b"", 1, 1, (), 0, b"", 0, {}, gas=(21_000, 0, 50_000), crossing=(5, 2), load_dropped=(3, 1), moves=(EndedMove(2, 1, "opened"),)
)


def test_idle_block_emits_no_load_metrics():
    assert list(observed_load(0, QUIET)) == []


def test_busy_block_emits_metrics_for_gas_cross_shard_traffic_and_limits():
    assert list(observed_load(1, BUSY)) == [
        Observe("shard_gas", {"shard": "1", "origin": "users"}, 21_000),
        Observe("shard_gas", {"shard": "1", "origin": "calls"}, 50_000),
        Observe("crossing_transactions", {"shard": "1", "split": "no"}, 3),
        Observe("crossing_transactions", {"shard": "1", "split": "yes"}, 2),
        Observe("moves", {"source": "2", "destination": "1", "outcome": "opened"}),
        Observe("limit_hits", {"limit": "load_entries_max"}, 3),
        Observe("limit_hits", {"limit": "load_record_max"}, 1),
    ]


def test_truncated_pending_states_read_cache_evictions_and_native_reruns_are_counted_as_limit_hits():
    block = FinalizedBlock(b"", 1, 1, (), 0, b"", 0, {}, pending_cuts=2, read_evictions=7, native_reruns=3)
    assert list(observed_load(0, block)) == [
        Observe("limit_hits", {"limit": "pending_ms_max"}, 2),
        Observe("limit_hits", {"limit": "read_cache_entries_max"}, 7),
        Observe("limit_hits", {"limit": "native_arena_bytes_max"}, 3),
    ]
