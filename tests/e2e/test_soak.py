"""A short slice of `make soak`. Caches are still filling, so memory and restart times have no limits here. The load must keep its rate."""

import pytest

from benchmarks.soak.run import Plan, run
from shardnet.cluster.layout import Options


@pytest.mark.real_time
def test_pruning_node_survives_a_short_soak_test_with_load_a_restart_and_committee_changes(tmp_path):
    # With eight validators, every second epoch moves one to the other shard.
    options = Options(nodes=1, validators_per_node=8, shards=2, block_time_ms=30, epoch_length=8, keep="5s")
    lines = []
    figures = {figure.name: figure for figure in run(tmp_path, options, Plan(blocks=240, load=0.5, restarts=1), lines.append)}
    ratios = {name for name in figures if " / " in name}
    assert "restart at the end / at a tenth, processor time" in ratios
    assert any("executors of node 0" in line for line in lines)
    assert [figure for name, figure in figures.items() if name not in ratios and figure.is_reached is False] == [], lines
    assert figures["failed audits"].is_reached
    assert " pruned " in (tmp_path / "network" / "node-0" / "node.log").read_text()
