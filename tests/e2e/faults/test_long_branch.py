"""Real nodes finalize a branch that has outgrown their memory, across a restart and with a validator that missed it."""

import os
from pathlib import Path

import pytest

from node.core.sync.ranges import WALK_BLOCKS_MAX
from shardnet.cluster import processes
from tests.e2e.harness import NodeCluster, make_options, running, wait_for

ROOT = Path(__file__).parents[3]
CHAINS = 2

pytestmark = pytest.mark.release


def overflows(cluster: NodeCluster, node: int) -> float:
    return cluster.scrape(node).get(("shardnet_limit_hits_total", (("limit", "blocks_held_max"),)), 0)


def test_chains_finalize_again_after_a_branch_has_outgrown_the_memory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    fault = tmp_path / "fault"
    monkeypatch.setattr(processes, "_MODULE", "tests.e2e.faults.small_tree_node")
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)
    monkeypatch.setenv("FAULT_FILE", str(fault))
    with running(tmp_path / "network", make_options(shards=1, idle_block_time_ms=1000, epoch_length=1000)) as cluster:
        cluster.wait_growth(0, 2)
        cluster.kill(3)
        fault.touch()
        wait_for("branches that are too long for a walk", lambda: overflows(cluster, 0) > CHAINS * (WALK_BLOCKS_MAX + 4))
        before = [chain.finalized.number for chain in cluster.chains(0)]

        cluster.kill(0, 1, 2)
        fault.unlink()
        cluster.start(0, 1, 3)
        for node in (0, 1, 3):
            cluster.wait_growth(node, WALK_BLOCKS_MAX, before)
        cluster.start(2)
        cluster.wait_growth(2, WALK_BLOCKS_MAX, before)
        cluster.audit()
