"""A node names and replaces a suspended executor, but leaves one alone that was suspended together with it."""

import json
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from node.executors.watchdog import CHECK_SECONDS, EXECUTOR_IDLE_SECONDS_MAX
from shardnet.client.rpc import Client, Unreachable
from shardnet.cluster.health import fetch_health
from tests.e2e.harness import SHARDS, NodeCluster, final_blocks, make_options, running, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

VICTIM = 0
SLEEPER = 1
NODE_WHOSE_CALLS_HANG = """
import runpy, threading
from shard.executor.queries.call_simulation import CallSimulator
CallSimulator.call = lambda *_: threading.Event().wait()
runpy.run_module("shardnet", run_name="__main__")
"""


def executors(cluster: NodeCluster, node: int) -> set[psutil.Process]:
    children = psutil.Process(cluster.processes[node].pid).children()
    return {child for child in children if child.status() != psutil.STATUS_ZOMBIE and "node.executors.child" in child.cmdline()}


def is_named(cluster: NodeCluster) -> bool:
    problems = (fetch_health(cluster.options, VICTIM) or {}).get("problems", [])
    return all(any(f"executor of shard {shard} is hung" in problem for problem in problems) for shard in range(SHARDS))


@pytest.mark.timeout(600)
def test_hung_executors_are_named_and_replaced_and_those_of_a_suspended_node_are_not(cluster: NodeCluster) -> None:
    heights = cluster.wait_growth(VICTIM, 2)
    before = [final_blocks(cluster.client(VICTIM), 1, heights[shard], shard) for shard in range(SHARDS)]
    hung = executors(cluster, VICTIM)
    spared = executors(cluster, SLEEPER)
    sleepers = [psutil.Process(cluster.processes[SLEEPER].pid), *spared]
    for process in (*sleepers, *hung):
        process.suspend()
    wake_at = time.monotonic() + EXECUTOR_IDLE_SECONDS_MAX + 3 * CHECK_SECONDS  # expires: the length of the suspension
    try:
        wait_for("the report", lambda: is_named(cluster))
        assert cluster.scrape(VICTIM)["shardnet_executor_unresponsive", (("shard", "0"),)] == 1
        node = json.loads(cluster.command("status", "--json").stdout)["nodes"][VICTIM]
        assert (node["answers"], node["ready"]) == (True, False)
        assert any("executor of shard 0" in problem for problem in node["problems"])
        wait_for("the replacement", lambda: not any(process.is_running() for process in hung))
        time.sleep(max(0.0, wake_at - time.monotonic()))
    finally:
        for process in sleepers:
            process.resume()
    cluster.wait_ready()
    cluster.wait_growth(VICTIM, 3)
    cluster.wait_in_step()
    with closing(cluster.connect(VICTIM, 0)) as client:
        assert [final_blocks(client, 1, heights[shard], shard) for shard in range(SHARDS)] == before
    assert cluster.scrape(VICTIM)["shardnet_limit_hits_total", (("limit", "executor_idle_seconds_max"),)] == SHARDS
    assert "is hung" in cluster.layout.log(VICTIM).read_text()
    assert executors(cluster, SLEEPER) == spared


def test_node_with_hung_executors_does_not_count_towards_the_margin(cluster: NodeCluster) -> None:
    wait_for("the margin", lambda: "shard 0  further node failures tolerated: 1" in cluster.command("status").stdout)
    hung = executors(cluster, VICTIM)
    for process in hung:
        process.suspend()
    try:
        wait_for("the report", lambda: is_named(cluster))
        assert "shard 0  further node failures tolerated: 0" in cluster.command("status").stdout
        refused = cluster.command("can-stop", "--node", "2", "--timeout", "5")
        assert "stall without it" in refused.stderr
    finally:
        for process in hung:
            process.kill()


def test_node_with_hung_executors_stops_by_itself(tmp_path: Path) -> None:
    with running(tmp_path / "network", make_options(nodes=2)) as cluster:
        hung = executors(cluster, VICTIM)
        assert len(hung) == SHARDS
        for process in hung:
            process.suspend()
        assert cluster.stop() == []
        assert not any(process.is_running() for process in hung)


def test_hung_inline_executor_is_named_and_does_not_block_the_shutdown(tmp_path: Path) -> None:
    cluster = NodeCluster(tmp_path / "network", make_options(nodes=1))
    arguments = ["node", "--config", str(cluster.layout.config(0)), "--executor", "inline"]
    with subprocess.Popen([sys.executable, "-c", NODE_WHOSE_CALLS_HANG, *arguments]) as node:
        try:
            cluster.processes[0] = node
            cluster.wait_ready()
            for shard in range(SHARDS):
                with closing(Client(cluster.options.url(0), 3)) as client, pytest.raises(Unreachable):
                    client.batch([("eth_call", ({"to": "0x" + "11" * 20}, "latest"))], f"/shard/{shard}")
            wait_for("the report", lambda: is_named(cluster))
            node.terminate()
            assert node.wait(HANG_TIMEOUT_SECONDS) == 0
        finally:
            node.kill()
            cluster.stop()
