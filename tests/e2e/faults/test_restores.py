"""Real networks are restored while a node keeps the undone blocks (docs/guide/backups.md)."""

import json
import shutil

import pytest

from shardnet.cluster.processes import stop_nodes
from tests.e2e.extra_node import ExtraNode, problems_of, require_nobody_accused
from tests.e2e.harness import make_options, run_command, running, wait_for

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

UNDONE_BLOCKS = 25
REFUSED = ("shardnet_stale_peers_refused_total", ())


def stop_all(cluster):
    processes = list(cluster.processes.values())
    cluster.processes.clear()
    assert stop_nodes(processes) == []


def start_all(cluster):
    cluster.start()
    cluster.wait_ready()


def succeed(done):
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def run_on_with(cluster, observer):
    """Start the network, let the observer follow it for blocks that will be undone, and stop both."""
    start_all(cluster)
    with observer.running():
        cluster.wait_growth(0, UNDONE_BLOCKS)
        observer.wait_at_head()
    stop_all(cluster)


def test_stale_observer_is_refused_and_told_and_joins_with_an_empty_folder(tmp_path):
    with running(tmp_path / "network", make_options(idle_block_time_ms=1000)) as cluster:
        observer = ExtraNode(cluster, tmp_path / "observer")
        assert "stop all nodes" in cluster.command("backup", str(tmp_path / "backup")).stderr
        stop_all(cluster)
        succeed(cluster.command("backup", str(tmp_path / "backup")))
        run_on_with(cluster, observer)
        restored = json.loads(succeed(cluster.command("restore", str(tmp_path / "backup"), "--json")))
        start_all(cluster)
        cluster.wait_growth(0, 2)
        with observer.running():
            assert cluster.chains(0)[-1].head.number < observer.beacon_head()
            wait_for("refusal", lambda: cluster.scrape(0)[REFUSED] or None)
            wait_for("advice", lambda: f"before restore {restored['restore_id']}" in observer.problems())
            # The new history passes through all views of the undone one.
            cluster.wait_growth(0, UNDONE_BLOCKS + 5)
        assert "refused peer" in cluster.layout.log(0).read_text()
        for path in [observer.folder / "node", *observer.folder.glob("shard-*")]:
            shutil.rmtree(path)
        (observer.folder / "node.synced").unlink()
        with observer.running():
            observer.wait_at_head()
        require_nobody_accused(cluster)
        cluster.audit()


def test_machines_restore_with_one_id_and_refuse_the_validator_that_missed_it(tmp_path):
    with running(tmp_path / "network", make_options(shards=1, idle_block_time_ms=1000)) as cluster:
        stop_all(cluster)
        for node in range(3):
            succeed(run_command("backup", str(tmp_path / f"backup-{node}"), "--data-dir", str(cluster.layout.node(node))))
        start_all(cluster)
        cluster.wait_growth(0, 10)
        stop_all(cluster)

        def restore(node, given):
            folder = str(cluster.layout.node(node))
            done = run_command("restore", str(tmp_path / f"backup-{node}"), "--data-dir", folder, "--id", given, "--json")
            return json.loads(succeed(done))["restore_id"]

        restore_id = restore(0, "new")
        assert restore(1, restore_id) == restore(2, restore_id) == restore_id
        cluster.start()
        wait_for("advice", lambda: f"before restore {restore_id}" in problems_of(cluster.options, 3))
        cluster.wait_growth(0, 15)
        assert stop_nodes([cluster.processes.pop(3)]) == []
        for name in ("node", "shard-0"):
            shutil.rmtree(cluster.layout.node(3) / name)
        cluster.start(3)
        cluster.wait_ready(3)
        cluster.kill(0)  # The chains now need the votes of node 3.
        cluster.wait_growth(3, 3)
        require_nobody_accused(cluster)


def test_conflict_after_a_plain_copy_is_named_until_it_is_cleared(tmp_path):
    with running(tmp_path / "network", make_options(2, shards=1)) as cluster:
        folder = cluster.layout.folder
        observer = ExtraNode(cluster, tmp_path / "observer")
        stop_all(cluster)
        shutil.copytree(folder, tmp_path / "copy")
        run_on_with(cluster, observer)
        shutil.rmtree(folder)
        (tmp_path / "copy").rename(folder)
        start_all(cluster)
        cluster.wait_growth(0, 3)
        # A conflict ends if its chain grows, which a restart sometimes allows. Without node 1, no chain can grow.
        assert stop_nodes([cluster.processes.pop(1)]) == []
        with observer.running():
            wait_for("conflict", lambda: "has a conflict" in problems_of(cluster.options, 0))
        stop_all(cluster)
        cluster.start(0)
        wait_for("conflict after a restart", lambda: "has a conflict" in problems_of(cluster.options, 0))
        assert "--clear-conflicts" in cluster.command("status").stdout
        head = cluster.client(0).call("eth_getBlockByNumber", "finalized", False)
        stop_all(cluster)
        assert "add --clear-conflicts" in cluster.command("restore", str(folder)).stderr
        succeed(cluster.command("restore", str(folder), "--clear-conflicts"))
        cluster.start()
        with observer.running():
            wait_for("refusal", lambda: cluster.status(0) and (cluster.scrape(0)[REFUSED] or None))
            cluster.wait_growth(0, 5)
        assert cluster.client(0).call("eth_getBlockByNumber", head["number"], False)["hash"] == head["hash"]
        assert problems_of(cluster.options, 0) == ""
        require_nobody_accused(cluster)
        cluster.audit()
