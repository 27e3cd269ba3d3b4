"""A flood of slow transactions shows in `/health` and in the metrics."""

from node.monitoring.collectors import FLOOD_MIN, floods
from node.monitoring.metrics import NodeMetrics
from tests.node.support import make_core
from tests.shard.pool.test_slow_queue import send


def test_slow_transaction_flood_is_reported_only_while_the_count_is_at_least_the_threshold():
    core = make_core(hosted=(0, 1))
    core.start()
    pool = core.pools[1]
    hashes = [send(pool, number) for number in range(FLOOD_MIN)]
    assert floods(core) == [{"shard": 1, "slow_transactions": FLOOD_MIN}]
    pool.reject_too_slow(hashes[0], 0)
    assert floods(core) == []
    sample = NodeMetrics(core).registry.get_sample_value
    assert sample("shardnet_pool_slow_transactions", {"shard": "1"}) == FLOOD_MIN - 1
    assert sample("shardnet_pool_dropped_total", {"shard": "1", "reason": "too_slow"}) == 1
