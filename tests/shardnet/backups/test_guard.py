"""No node starts on a backup or on a replaced folder, but both can be restored."""

import json
import shutil

import pytest

from node import daemon
from shardnet.cli.operate import up
from shardnet.cluster.backups.guard import refuse_saved_copy
from tests.shardnet.backups.support import files, run, write


@pytest.fixture(autouse=True)
def no_nodes(monkeypatch):
    monkeypatch.setattr(daemon, "run", lambda *arguments: None)
    monkeypatch.setattr(up, "_run", lambda *arguments: None)


def node(folder, code=0):
    return run("node", "--config", folder / "node-0/node.toml", "--executor", "inline", code=code)


def test_backup_and_replaced_folder_do_not_start_but_can_be_restored(network, tmp_path):
    run("backup", "saved")
    replaced = tmp_path / json.loads(run("restore", "saved", "--json"))["replaced"]
    for folder, cause in (tmp_path / "saved", "is a backup"), (replaced, "was replaced by a restore"):
        before = files(folder)
        assert cause in run("up", "--data-dir", folder, code=2)
        assert cause in run("up", "--data-dir", folder, "--fresh", "--yes", code=2)
        assert cause in node(folder, code=2)
        assert files(folder) == before
        run("restore", folder)
        node(network)


def test_backup_of_one_node_starts_once_its_votes_are_moved_out(network, tmp_path):
    run("backup", "saved", "--data-dir", network / "node-0")
    shutil.rmtree(network / "node-0")
    shutil.copytree(tmp_path / "saved", network / "node-0")
    assert "is a backup" in node(network, code=2)
    shutil.move(network / "node-0/node", tmp_path / "votes")
    node(network)
    write(network, b"!mark", b"caught up")
    node(network)


def test_plain_copy_of_a_backup_that_has_already_run_keeps_starting(network, tmp_path):
    run("backup", "saved")
    write(tmp_path / "saved", b"!mark", b"later")
    refuse_saved_copy(tmp_path / "saved")
