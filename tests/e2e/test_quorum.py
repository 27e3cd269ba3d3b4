"""`status`, `can-stop` and `/health` on real nodes that are stopped one after another."""

import json
import re
from importlib.metadata import version
from pathlib import Path
from typing import Any

import pytest

from shardnet.cluster.health import fetch_health_at
from tests.e2e.harness import make_options, run_command, running, wait_for


@pytest.mark.release
def test_status_shows_fault_tolerance_falling_as_nodes_stop(tmp_path: Path) -> None:
    with running(tmp_path, make_options(shards=1, validators_per_node=2, idle_block_time_ms=1000, epoch_length=1000)) as cluster:
        url = cluster.options.url(1)

        def health(node: int) -> dict[str, Any]:
            return wait_for(f"health report of node {node}", lambda: fetch_health_at(cluster.options.url(node)))

        def verdict() -> str:
            return cluster.command("status").stdout.splitlines()[-1]

        wait_for("healthy network", lambda: verdict().startswith("The network is healthy: all 4 nodes are ready"))
        assert cluster.command("can-stop", "--node", "3").stdout == "node 3 can be stopped\n"
        assert json.loads(run_command("can-stop", "--rpc", url, "--json").stdout) == {"can_stop": True}
        wait_for("margin", lambda: "shard 0  further node failures tolerated: 1\n" in cluster.command("status").stdout)
        assert cluster.scrape(1)["shardnet_build_info", (("version", version("shardnet")),)] == 1

        cluster.kill(3)
        shown = cluster.command("status").stdout
        assert f"node 2  release {version('shardnet')}\n" in shown
        assert "beacon  further node failures tolerated: 0; no vote from validator 6 (node 3), 7 (node 3)\n" in shown
        assert shown.endswith("The network is not healthy: node 3 does not respond.\n")
        wait_for("missing votes", lambda: all(health(node)["quorum"]["chains"][0]["missing"] == [6, 7] for node in (1, 2)))
        assert health(1)["status"] == "ok"
        refused = cluster.command("can-stop", "--node", "2", "--timeout", "2")
        assert refused.returncode == 1
        assert "node 2 still cannot be stopped safely after 2 s: shard 0 would stall without it" in refused.stderr

        cluster.kill(2)
        wait_for("stall", lambda: sum("from validator 4, 5, 6, 7" in problem for problem in health(1)["problems"]) == 2)
        assert re.fullmatch(r"The network is not healthy: node 2 and node 3 do not respond, and .+ a stalled chain\.", verdict())
        assert "The node is not healthy: it reports a stalled chain" in run_command("status", "--rpc", url).stdout
        assert json.loads(run_command("status", "--rpc", url, "--json").stdout)["quorum"] == [
            {"name": name, "failures_tolerated": 0, "missing": [4, 5, 6, 7], "cannot_validate": []} for name in ("shard 0", "beacon")
        ]
