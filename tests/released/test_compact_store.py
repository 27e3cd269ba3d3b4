"""A network of the last release with full storage turns the compact format on. That release still syncs from such nodes."""

import os
from contextlib import closing

import pytest

from node.core.records import GENESIS_KEY, compact_beacon
from node.hosting.names import STORE
from shard.database import LevelDatabase
from shardnet.cluster.environment import node_environment
from shardnet.cluster.processes import stop_nodes
from tests.e2e import harness
from tests.e2e.harness import NODES
from tests.e2e.message_load import message_load, require_no_protocol_penalty, wait_for_new_messages
from tests.released.test_upgrade import cluster, final_hashes, released, start  # noqa: F401

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.timeout(900)]


def records_in(folder):
    with closing(LevelDatabase(folder)) as database:
        return dict(database.iterate(b"\0", b"\xff"))


def is_compact(network, node):
    return compact_beacon(records_in(network.layout.node(node) / STORE)[GENESIS_KEY]) is not None


def stop(network):
    assert stop_nodes([network.processes.pop(node) for node in list(network.processes)]) == []


@pytest.mark.parametrize("cluster", [{"storage": "full"}], indirect=True, ids=["full"])
def test_full_folders_turn_compact_and_survive_a_kill_and_a_restore(cluster, released, tmp_path):  # noqa: F811
    for node in range(NODES):
        start(cluster, node, released)
    cluster.wait_ready()
    cluster.wait_growth(0, 2)
    stop(cluster)

    for node in range(3):
        start(cluster, node, node_environment(os.environ) | {"SHARDNET_STORAGE": "compact"})
    cluster.wait_growth(0, 8)
    start(cluster, 3, released)
    cluster.wait_ready()
    with message_load(cluster):
        wait_for_new_messages(cluster, 2, 3)
        cluster.kill(2)
        cluster.wait_growth(0, 3)  # The quorum now needs the release, which has synced from compact stores.
        cluster.start(2)
        cluster.wait_ready(2)
    require_no_protocol_penalty(cluster)
    heights = [chain.finalized.number for chain in cluster.chains(3)]
    expected = final_hashes(cluster.client(3), heights)
    cluster.wait_in_step()
    stop(cluster)

    for command in ("backup", "restore"):
        done = cluster.command(command, str(tmp_path / "backup"))
        assert done.returncode == 0, done.stderr
    cluster.start()
    cluster.wait_ready()
    cluster.wait_growth(0, 2)
    assert final_hashes(cluster.client(2), heights) == expected
    cluster.audit()
    stop(cluster)
    assert [is_compact(cluster, node) for node in range(NODES)] == [True, True, True, False]


def test_development_chain_ignores_the_setting(tmp_path):
    with harness.running(tmp_path / "network", harness.make_options(nodes=1, storage="compact")) as network:
        assert "compact" in network.layout.config(0).read_text()
        sent = network.send("--from", "0", "--to", "0x" + "11" * 20, "--value", "1", "--to-shard", "1", "--wait", "finalized")
        assert sent.returncode == 0, sent.stderr
        stop(network)
        assert not is_compact(network, 0)
