"""A running network of the last release is upgraded node by node under load.

A node of that release follows a hard fork, and a node of 0.3.0 halts at it.
"""

import io
import json
import os
import subprocess
import sys
import tarfile

import pytest

from shardnet.cluster.environment import node_environment
from shardnet.cluster.health import fetch_health
from shardnet.cluster.processes import start_node, stop_nodes
from tests.e2e import harness
from tests.e2e.extra_node import ExtraNode
from tests.e2e.harness import NODES, ROOT, SHARDS, final_blocks, wait_for
from tests.e2e.message_load import message_load, require_no_protocol_penalty, wait_for_new_messages
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.timeout(900)]

RELEASE = "ec18f11"
"""The last release."""
RELEASE_0_4 = "9f190d7"
"""The last release that knows neither wide committees nor restore ids."""
RELEASE_0_3 = "c632a9e"
"""The last release that knows neither upgrades nor the native interpreter."""
WRITE_NETWORK = """
import json, pathlib, sys
from shardnet.cluster import layout
from shardnet.cluster.generation import files
assert pathlib.Path(files.__file__).is_relative_to(sys.argv[1]), files.__file__
files.write_network(pathlib.Path(sys.argv[2]), layout.Options(**json.loads(sys.argv[3])), None)
"""
OPTIONS = ("nodes", "shards", "block_time_ms", "idle_block_time_ms", "rpc_port", "p2p_port", "metrics_port")


@pytest.fixture
def release():
    """The commit of the release. A test selects another one with `parametrize`."""
    return RELEASE


@pytest.fixture
def released(release, tmp_path):
    """The environment in which Python imports the release, whose source comes from this clone's history."""
    archive = subprocess.run(["git", "archive", release, "--", ".", ":!tests"], cwd=ROOT, capture_output=True, check=False)
    assert archive.returncode == 0, f"this clone lacks commit {release}: run `git fetch --unshallow`"
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(tmp_path / "release")
    return node_environment(os.environ) | {"PYTHONPATH": str(tmp_path / "release")}


@pytest.fixture
def cluster(tmp_path, released, monkeypatch):
    """A stopped network whose files the release wrote."""

    def write_network(folder, options, hosts):
        values = json.dumps({name: getattr(options, name) for name in OPTIONS})
        subprocess.run([sys.executable, "-P", "-c", WRITE_NETWORK, released["PYTHONPATH"], folder, values], env=released, check=True)

    monkeypatch.setattr(harness, "write_network", write_network)
    cluster = harness.NodeCluster(tmp_path / "network", harness.make_options())
    yield cluster
    print(cluster.logs())
    cluster.stop()


def start(cluster, node, environment):
    cluster.processes[node] = start_node(cluster.layout, node, environment)
    cluster.everything.append(cluster.processes[node])


def replace(cluster, node, environment):
    """Stop a node, let it fall behind, and start it in `environment`. Return when messages arrive there in both directions."""
    other = (node + 1) % NODES
    require_no_protocol_penalty(cluster)
    assert stop_nodes([cluster.processes.pop(node)]) == []
    cluster.wait_growth(other, 2)
    start(cluster, node, environment)
    cluster.wait_ready(node)
    wait_for_new_messages(cluster, node, other)


def test_rolling_upgrade_and_rollback_under_load_deliver_every_message_once(cluster, released):
    for node in range(NODES):
        start(cluster, node, released)
    cluster.wait_ready()
    with message_load(cluster):
        # While a node is away, the quorum needs all three others. So each new process proves that it votes.
        for node in range(NODES):
            replace(cluster, node, None)
        replace(cluster, 1, released)
        require_no_protocol_penalty(cluster)
        cluster.kill(2)
        cluster.wait_growth(1, 2)
        cluster.start(2)
        cluster.wait_ready(2)
    cluster.audit()
    require_no_protocol_penalty(cluster)


def final_hashes(client, heights):
    """Return the hashes of each shard's blocks and of the beacon blocks, up to the given heights."""
    beacon = client.batch([("beacon_getBlock", (hex(number),)) for number in range(1, heights[-1] + 1)], "/beacon")
    return [*(final_blocks(client, 1, heights[shard], shard) for shard in range(SHARDS)), [block["hash"] for block in beacon]]


def test_nodes_of_the_release_follow_a_hard_fork_under_load(cluster, released):
    # Every quorum needs a node of each release.
    cluster.start(0, 1)
    for node in (2, 3):
        start(cluster, node, released)
    cluster.wait_ready()
    with message_load(cluster):
        upgraded = cluster.command("upgrade", "--hardfork", "amsterdam")
        assert upgraded.returncode == 0, upgraded.stderr
        wait_for_new_messages(cluster, 3, 0)
    heights = [chain.finalized.number for chain in cluster.chains()]
    cluster.wait_in_step()
    for node in range(NODES):
        assert cluster.client(node).call("beacon_getParameters")["activeVersion"]["hardfork"] == "amsterdam"
        assert final_hashes(cluster.client(node), heights) == final_hashes(cluster.client(0), heights)
    cluster.audit()
    require_no_protocol_penalty(cluster)


@pytest.mark.parametrize("release", [RELEASE_0_3])
def test_node_of_0_3_halts_at_a_hard_fork_without_a_conflict_and_catches_up_once_it_is_replaced(cluster, released):
    cluster.start(0, 1, 2)
    start(cluster, 3, released)
    cluster.wait_ready()
    refused = cluster.command("upgrade", "--hardfork", "amsterdam")
    assert (refused.returncode, "because node 3 runs release" in refused.stderr) == (1, True), refused.stderr
    assert [cluster.client(node).call("beacon_getParameters")["acceptedVersion"] for node in range(3)] == [None] * 3
    forced = cluster.command("upgrade", "--hardfork", "amsterdam", "--force")
    assert forced.returncode == 0, forced.stderr
    wait_for("halt", lambda: "is final although it is invalid here" in str(fetch_health(cluster.options, 3)))
    assert "node 3  unhealthy: the network was upgraded to rules 3, amsterdam, which release" in cluster.command("status").stdout
    assert "the likely cause is an upgrade" in harness.run_command("status", "--rpc", cluster.options.url(3)).stdout
    cluster.wait_growth(0, 2)
    heights = [chain.head.number for chain in cluster.chains(3)]
    assert final_hashes(cluster.client(3), heights) == final_hashes(cluster.client(0), heights)

    assert stop_nodes([cluster.processes.pop(3)]) == []
    cluster.start(3)
    cluster.wait_ready(3)
    cluster.wait_in_step()
    assert cluster.client(3).call("beacon_getParameters")["activeVersion"]["hardfork"] == "amsterdam"

    assert stop_nodes([cluster.processes.pop(0)]) == []
    start(cluster, 0, released)
    assert cluster.processes.pop(0).wait(HANG_TIMEOUT_SECONDS) == 2
    assert "belongs to another genesis" in cluster.layout.output(0).read_text()
    # Without node 0, the quorum needs the node that caught up.
    cluster.wait_growth(3, 2)
    cluster.start(0)
    cluster.wait_ready(0)
    cluster.audit()


@pytest.mark.parametrize("release", [RELEASE_0_4, RELEASE])
def test_restored_network_refuses_a_stale_node_of_the_release_and_keeps_its_others(cluster, released, tmp_path):
    def start_all():
        cluster.start(0, 1, 2)
        start(cluster, 3, released)
        cluster.wait_ready()

    def stop_all():
        assert stop_nodes([cluster.processes.pop(node) for node in range(NODES)]) == []

    stale = ExtraNode(cluster, tmp_path / "stale", released)
    start_all()
    stop_all()
    assert cluster.command("backup", str(tmp_path / "backup")).returncode == 0
    start_all()
    with stale.running():
        cluster.wait_growth(0, 10)
        stale.wait_at_head()
    stop_all()
    assert cluster.command("restore", str(tmp_path / "backup")).returncode == 0
    # An older validator could pass on what the stale node sends, so it stays away meanwhile.
    cluster.start(0, 1, 2)
    cluster.wait_growth(0, 2)
    with stale.running():
        wait_for("refusal", lambda: cluster.scrape(0)["shardnet_stale_peers_refused_total", ()] or None)
        cluster.wait_growth(0, 5)
    start(cluster, 3, released)
    cluster.wait_ready(3)
    cluster.kill(2)  # The chains now need the votes of the release.
    empty = ExtraNode(cluster, tmp_path / "empty", released)
    with empty.running():
        cluster.wait_growth(0, 3)
        empty.wait_at_head()
    require_no_protocol_penalty(cluster)
    assert not any(value for (name, _), value in cluster.scrape(0).items() if name == "shardnet_validator_slashed")
