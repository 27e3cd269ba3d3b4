"""A validator returns to real node processes: beside a dripping peer, to hosts that began from snapshots, and after `shardnet prune`.

The tests share the network and run in this order. Node 0 has four of the six validators, so the chains need it and one other node.
"""

import json
import shutil
import time
from pathlib import Path

import pytest

from node.config import load_config
from node.core.context import RECENT_DELTAS
from primitives.settings.retention import kept_blocks
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import add_setting
from tests.e2e.harness import SHARDS, NodeCluster, make_options, run_command, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.e2e.joining.test_observer_joins import wait_past
from tests.e2e.pruning.network import heights

pytestmark = [pytest.mark.release, pytest.mark.timeout(900)]

MAJOR, OTHER, ABSENT = range(3)
GROWTH_SECONDS = 300


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    options = make_options(nodes=3, validators_per_node=2, epoch_length=32, block_time_ms=250, idle_block_time_ms=250)
    cluster = NodeCluster(tmp_path_factory.mktemp("recovery"), options)
    files = [cluster.layout.validator_keys(node) for node in range(3)]
    keys = [key for file in files for key in json.loads(file.read_text())]
    for node, own in enumerate((keys[:4], keys[4:5], keys[5:])):
        files[node].write_text(json.dumps(own))
        edit_config(cluster.layout.config(node), lambda text: add_setting(text, "replay_blocks_max", 10))
    for node in (MAJOR, OTHER):  # Only a node that may lack history syncs a state while a peer has the blocks.
        edit_config(cluster.layout.config(node), lambda text: add_setting(text, "keep", "1w"))
    try:
        cluster.start()
        cluster.wait_ready()
        yield cluster
    except BaseException:
        print(cluster.logs())
        raise
    finally:
        cluster.stop()


def folder(cluster, node):
    return load_config(cluster.layout.config(node), {}).data_dir


def grow(cluster, node, blocks):
    """Wait until every chain on `node` is `blocks` above its present height on node 0."""
    wanted = [height + blocks for height in heights(cluster)]
    cluster.wait_ready(node)
    wait_for(f"blocks {wanted} on node {node}", lambda: all(map(int.__ge__, heights(cluster, node), wanted)), GROWTH_SECONDS)


def readiness(cluster):
    """Return whether node 0 is ready, or None if a chain has paused. During a pause, a node rightly believes a peer that is ahead."""
    heads = [cluster.client(MAJOR, shard).call("eth_getBlockByNumber", "latest", False) for shard in range(SHARDS)]
    heads.append(cluster.client(MAJOR).call("beacon_getHead"))
    is_ready = cluster.client(MAJOR).call("shard_getNetwork")["ready"]
    age_seconds = time.time() - min(int(head["timestamp"], 16) for head in heads)
    return is_ready if 1000 * age_seconds < RECENT_DELTAS * cluster.genesis.parameters.delta_ms else None


def test_validator_catches_up_and_nodes_stay_ready_despite_a_slow_lying_peer(cluster, tmp_path):
    faulty = Guest(cluster, tmp_path / "faulty")
    faulty.program = [str(Path(__file__).with_name("dripping_node.py"))]
    faulty.start()
    try:
        wait_for("the faulty peer's connections", lambda: all((one := cluster.status(node)) and one.peers == 3 for node in range(3)))
        cluster.kill(ABSENT)
        wanted, samples = min(heights(cluster)) + 30, []
        wait_for("30 blocks", lambda: samples.append(readiness(cluster)) or min(heights(cluster)) > wanted, GROWTH_SECONDS)
        assert set(samples) - {None} == {True}
        cluster.start(ABSENT)
        grow(cluster, ABSENT, 3)
    finally:
        faulty.stop()
    assert "shards_outdated" not in cluster.layout.log(ABSENT).read_text()


def test_validator_catches_up_from_peers_that_all_joined_by_state_sync_although_it_is_killed_at_each_step(cluster):
    cluster.kill(ABSENT)
    cluster.wait_growth(MAJOR, 8, heights(cluster), GROWTH_SECONDS)  # A state sync starts at a crosslink, not at the head.
    for node in (OTHER, MAJOR):
        cluster.kill(node)
        shutil.rmtree(folder(cluster, node) / "shard-0")
        cluster.start(node)
        cluster.wait_ready(node)
        grow(cluster, node, 3)
        assert "state_synced" in cluster.layout.log(node).read_text()
    data, log = folder(cluster, ABSENT), cluster.layout.log(ABSENT)
    steps = {
        "a download": (data / "shard-0.next").exists,
        "a complete download": lambda: "state_synced" in log.read_text(),
        "the switch": lambda: any(data.glob("shard-0.until-*")),
    }
    for step, is_reached in steps.items():
        cluster.start(ABSENT)
        wait_for(step, is_reached, GROWTH_SECONDS)
        cluster.kill(ABSENT)
    cluster.start(ABSENT)
    grow(cluster, ABSENT, 3)
    assert [path.name.rpartition("-")[0] for path in folder(cluster, ABSENT).glob("shard-*.*")] == ["shard-0.until"]


def test_validator_restores_all_chains_after_the_other_nodes_pruned_their_history(cluster):
    cluster.kill(ABSENT)
    grow(cluster, MAJOR, 8)
    # Pruning counts back from each shard's crosslink, which may lag far behind its head.
    cluster.wait_growth(MAJOR, kept_blocks(cluster.genesis.parameters), heights(cluster), GROWTH_SECONDS)
    cluster.kill(OTHER)
    cluster.kill(MAJOR)
    done = run_command("prune", "--keep", "16s", "--yes", "--config", str(cluster.layout.config(MAJOR)), "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    cluster.start(MAJOR, ABSENT)
    cluster.wait_ready(MAJOR)
    grow(cluster, ABSENT, 10)
    assert "checkpoints_adopted" in cluster.layout.log(ABSENT).read_text()
    cluster.audit()


def test_observer_joins_with_the_trusted_root_from_the_status_command(cluster, tmp_path):
    def roots():
        printed = run_command("status", "--rpc", cluster.options.url(MAJOR)).stdout
        return [line.split()[-1] for line in printed.splitlines() if "trusted root" in line] or None

    (root,) = wait_for("a trusted root, which a node names only while it is caught up", roots)
    with joining(cluster, tmp_path / "observer", trusted_root=root) as guest:
        wait_past(guest, heights(cluster))
    cluster.kill(ABSENT)
    for wrong in ("0:0x" + "07" * 32, "5:0x" + "07" * 32, "0x07"):
        done = run_command("node", "--config", str(cluster.layout.config(ABSENT)), "--trusted-root", wrong)
        assert done.returncode != 0
        assert "copy the trusted root that `shardnet status` prints" in done.stderr
