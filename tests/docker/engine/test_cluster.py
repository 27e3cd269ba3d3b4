"""The compose file on a real Docker engine: the image, four nodes, Prometheus, a killed node, a disconnected node and every query."""

from __future__ import annotations

import json
import os
import re
import signal
from functools import partial

from tests.docker.dashboard import steady_targets
from tests.docker.engine.containers import RPC, Containers
from tests.docker.engine.engine import NEEDS_ENGINE
from tests.e2e.harness import wait_for
from tests.readme import ADDRESSES

PREFIX = "/opt/shardnet"
NETWORK = "shardnet_default"
CHAIN_ID_REQUEST = b'{"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}'

pytestmark = NEEDS_ENGINE


def test_cross_shard_transfer_succeeds_in_containers(containers: Containers) -> None:
    told = containers.shardnet(
        "send", "--rpc", RPC, "--from", "0", "--to", "1", "--value", "1.5", "--to-shard", "1", "--wait", "finalized", "--json"
    )
    assert json.loads(told.splitlines()[-1])


def test_addresses_in_the_readme_respond(containers: Containers) -> None:
    for name, address in ADDRESSES.items():
        if chain_id := re.search(r"chain id (\d+)", name):
            assert int(json.loads(containers.fetch(address, CHAIN_ID_REQUEST))["result"], 16) == int(chain_id[1])
        elif "Grafana" not in name:
            assert containers.fetch(address), name


def test_pool_command_in_one_container_reaches_all_nodes(containers: Containers) -> None:
    words = "shardnet", "pool", "drop", "--data-dir", "network", "--slow", "--json"
    assert json.loads(containers.engine.docker("exec", containers.container("node-0"), *words)) == {"dropped": [], "failures": {}}


def test_the_image_has_the_package_data_and_no_build_tools(containers: Containers) -> None:
    inside = partial(containers.engine.docker, "exec", containers.container("node-0"))
    assert "--profile" in inside("shardnet", "bench", "load", "--help")
    files = set(inside("find", f"{PREFIX}/bin", f"{PREFIX}/lib").splitlines())
    packages = f"{PREFIX}/lib/python3.11/site-packages"
    wanted = (
        "shard/contracts/outbox.json",
        "shardnet/bundled/docs/examples/swap/pool.json",
        "shardnet/bundled/benchmarks/load/uniswap_trader.json",
    )
    assert {f"{packages}/{name}" for name in wanted} - files == set()
    assert {f"{packages}/{name}" for name in ("benchmarks", "fastecdsa", "grpc")} & files == set()
    assert {f"{PREFIX}/bin/{name}" for name in ("gcc", "cc", "vyper", "pip", "ruff", "pytest")} & files == set()
    assert [file for file in files if file.endswith(".whl")] == []


def test_the_image_runs_native_code_in_a_read_only_container_without_compiling(containers: Containers) -> None:
    script = "import subprocess; del subprocess.run; from shard.engines import preload_engine; print(preload_engine('fast'))"
    options = "--rm", "--read-only", "--network", "none", "--entrypoint", "python"
    assert containers.engine.docker("run", *options, "shardnet:latest", "-c", script).strip() == "None"


def test_a_killed_node_is_started_again_and_catches_up(containers: Containers) -> None:
    before = containers.process("node-3")
    os.kill(before, signal.SIGKILL)
    wait_for("new process", lambda: containers.process("node-3") not in {0, before})
    target = max(containers.heights())
    wait_for("node that has caught up", lambda: containers.status(3) and containers.heights(3)[-1] >= containers.heights()[-1] - 2)
    assert max(containers.heights()) >= target


def test_disconnected_node_catches_up_after_the_others_continue_without_it(containers: Containers) -> None:
    name = containers.container("node-2")
    containers.engine.docker("network", "disconnect", NETWORK, name)
    before = containers.heights()
    containers.shardnet("send", "--rpc", RPC, "--from", "0", "--to", "1", "--value", "1", "--wait", "finalized")
    assert containers.heights()[0] > before[0]
    containers.engine.docker("network", "connect", "--alias", "node-2", NETWORK, name)
    wait_for("node that has caught up", lambda: containers.status(2) and containers.heights(2)[0] >= containers.heights()[0])


def test_every_dashboard_query_returns_data(containers: Containers) -> None:
    containers.ask_too_much()
    wait_for("scrape of every node", lambda: len(containers.prometheus("up == 1")) == 4)

    def without_a_result() -> list[str]:
        return [query for query, _ in steady_targets() if not containers.prometheus(query)]

    # rates need two scrapes
    try:
        wait_for("result of every query", lambda: not without_a_result(), 60.0)
    finally:
        assert without_a_result() == []
    wait_for("result of the alert rules", lambda: containers.prometheus("instance:shardnet_head_lag:seconds"), 60.0)


def test_upgrade_command_in_one_container_moves_all_nodes_to_amsterdam(containers: Containers) -> None:
    words = "shardnet", "upgrade", "--data-dir", "network", "--hardfork", "amsterdam"
    wait_for("readiness of all nodes", lambda: all((status := containers.status(node)) and status.is_ready for node in range(4)))
    assert "the network runs rules 5, amsterdam" in containers.engine.compose("exec", "-T", "node-0", *words)
    containers.shardnet("send", "--rpc", RPC, "--from", "0", "--to", "1", "--value", "1", "--to-shard", "1", "--wait", "finalized")
    upgraded = 'shardnet_rules_version{state="active", hardfork="amsterdam"} == 5'
    wait_for("upgrade of every node", lambda: len(containers.prometheus(upgraded)) == 4)
