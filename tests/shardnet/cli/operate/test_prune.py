"""`shardnet prune` on the stopped networks of a release. tests/released/test_pruned.py also starts them again."""

import json
import os
import shutil
import signal
import subprocess
import sys
from contextlib import closing
from itertools import count

import pytest

from consensus.beacon.genesis import build_genesis_state
from node.controls.snapshots import Snapshots
from node.core.records import CHECKPOINT_KEYS
from node.hosting.genesis import load_genesis
from node.hosting.shards import genesis_of_shards
from p2p.messages import Checkpoint
from primitives.settings.retention import Retention
from shard.database import LevelDatabase
from shard.executor.store import schema
from shardnet.cli.operate import prune as command
from shardnet.cluster.layout import Layout
from shardnet.cluster.supervisor import find_supervisor, lock_folder
from tests.released.test_data import unpack
from tests.shardnet.cli.test_commands import run

HOLD = "import sys, pathlib, shard.database as d; held = d.LevelDatabase(pathlib.Path(sys.argv[1])); print(flush=True); sys.stdin.read()"
KILL = """
import os, sys
from shard.database import LevelDatabase
from shardnet.cli.main import main

def die(self):
    assert "libp2p" not in sys.modules
    os.kill(os.getpid(), 9)

LevelDatabase.reclaim = die
main(sys.argv[1:])
"""


@pytest.fixture(scope="module")
def record(tmp_path_factory):
    folder = tmp_path_factory.mktemp("record")
    unpack("a1b72c4", folder)
    return folder


@pytest.fixture
def network(record, tmp_path):
    """Four nodes with about 110 blocks per chain. Their shortest `keep` is 32s."""
    return shutil.copytree(record / "network", tmp_path / "network")


def prune(capsys, *words):
    assert run("prune", *words, "--yes", "--json") == 0
    return json.loads(capsys.readouterr().out)


def one(network, node=0):
    return "--config", Layout(network).config(node), "--keep", "32s", "--yes"


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.suffix != ".lock"}


def contents(folder):
    """Return the entries of a node's databases, without the stamps and counters that differ from round to round."""
    found = {}
    for name in ("node", "shard-0", "shard-1"):
        with closing(LevelDatabase(folder / name)) as database:
            entries = dict(database.iterate(b"", b"\xff"))
        counters = () if name == "node" else (schema.STAMP_TABLE, schema.ROUND_KEY, schema.STAMPS_KEY)
        found[name] = {key: value for key, value in entries.items() if not key.startswith(counters)}
    return found


def test_prune_uses_each_nodes_own_keep_setting(network, capsys):
    config = Layout(network).config(1)
    config.write_text('keep = "32s"\n' + config.read_text())
    archive = files(network / "node-0")
    told = prune(capsys, "--data-dir", network)
    assert [(node["name"], node["keep"]) for node in told["nodes"]] == [(f"node {i}", "32s" if i == 1 else None) for i in range(4)]
    assert files(network / "node-0") == archive
    pruned = told["nodes"][1]
    assert [(chain["name"], chain["removed"] > 30) for chain in pruned["chains"]] == [
        ("shard 0", True),
        ("shard 1", True),
        ("beacon", True),
    ]
    assert pruned["bytes_after"] == sum(path.stat().st_size for path in network.glob("node-1/*/*")) < pruned["bytes_before"] / 2
    assert told["bytes_before"] - told["bytes_after"] == pruned["bytes_before"] - pruned["bytes_after"]
    assert run("prune", "--data-dir", network / "node-1", "--genesis", network / "genesis.json", "--keep", "32s", "--yes") == 0
    assert "node  shard 0: nothing to remove" in capsys.readouterr().out


def test_archive_node_is_pruned_only_after_confirmation(network, capsys, monkeypatch):
    config = Layout(network).config(1)
    config.write_text('keep = "1h"\n' + config.read_text())
    before = files(network)
    assert run("prune", "--data-dir", network, "--keep", "32s") == 2
    assert "(node 0, node 2, node 3): add --yes" in capsys.readouterr().err
    assert run("prune", "--data-dir", network / "node-0", "--genesis", network / "genesis.json", "--keep", "32s") == 2
    monkeypatch.setenv("SHARDNET_KEEP", "32s")
    assert run("prune", "--data-dir", network) == 2
    assert "SHARDNET_KEEP would delete" in capsys.readouterr().err
    assert files(network) == before
    assert run("prune", "--config", config, "--keep", "32s") == 0
    monkeypatch.setenv("COMPOSE_WORKSPACE", str(network))
    assert run("prune", "--config", Layout(network).config(0)) == 0


def test_beacon_blocks_are_pruned_even_if_the_stored_checkpoint_is_old(network, capsys):
    genesis = load_genesis(network / "genesis.json")
    block, state = build_genesis_state(genesis, genesis_of_shards(genesis, {}))
    oldest = Checkpoint(block.encode(), block.parent_certificate, state.encode(), ())
    with closing(LevelDatabase(network / "node-0/node")) as database:
        database.write_batch([(key, oldest.encode()) for key in CHECKPOINT_KEYS], sync=True)
    assert prune(capsys, *one(network))["nodes"][0]["chains"][-1]["removed"] > 30


@pytest.mark.parametrize(
    ("words", "told"),
    [
        ((), "such as --keep 24h (the minimum is 32s)"),
        (("--keep", "all"), "say how much history to keep"),
        (("--keep", "31s"), "option --keep: 31s is too short, because this network needs its last 64 blocks: use 32s or more"),
        (("--keep", "soon"), "32s or more"),
        (("--config", "node.toml"), "conflicts with --data-dir"),
    ],
)
def test_prune_command_changes_nothing_if_its_options_are_invalid(words, told, network, capsys):
    before = files(network)
    assert run("prune", "--data-dir", network, *words) == 2
    assert told in capsys.readouterr().err
    assert files(network) == before


def test_prune_changes_nothing_while_any_node_is_running(network, capsys):
    held = network / "node-3/shard-1"
    with subprocess.Popen([sys.executable, "-c", HOLD, held], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline()
        before = files(network / "node-0"), files(network / "node-3/node")
        assert [run("prune", "--data-dir", network, "--keep", "32s"), run("prune", *one(network, 3))] == [2, 2]
    assert capsys.readouterr().err.count(f"{held} is in use: stop that node") == 2
    with lock_folder(Layout(network)):
        assert run("prune", "--data-dir", network, "--keep", "32s") == 2
    assert "shardnet stop" in capsys.readouterr().err
    assert (files(network / "node-0"), files(network / "node-3/node")) == before


def test_prune_command_in_progress_is_not_mistaken_for_a_running_network(network, capsys, monkeypatch):
    def meanwhile(job, as_json):
        assert find_supervisor(Layout(network)) is None  # Otherwise `down` would signal this process.
        assert [run(name, "--data-dir", network) for name in ("up", "prune", "down")] == [2, 2, 0]
        assert capsys.readouterr().err.count(f"is being pruned (process {os.getpid()})") == 2
        return {"bytes_before": 0, "bytes_after": 0}

    monkeypatch.setattr(command, "_run", meanwhile)
    assert run("prune", "--data-dir", network, "--keep", "32s", "--yes") == 0
    assert "all nodes" in capsys.readouterr().out


def test_prune_does_not_create_missing_databases(network, tmp_path, capsys):
    for name in ("node-0/shard-0", "node-1/node", "node-2", "node-3/node"):
        shutil.rmtree(network / name)
    (network / "node-3/node").mkdir()
    folders = {path for path in network.rglob("*") if path.is_dir()}
    (node,) = prune(capsys, "--data-dir", network, "--keep", "32s")["nodes"]
    assert [(chain["name"], chain["removed"] > 0) for chain in node["chains"]] == [("shard 1", True), ("beacon", False)]
    for words in (one(network, 3), ("--data-dir", tmp_path / "nothing"), ("--data-dir", network / "node-0")):
        assert run("prune", *words) == 2
    assert {path for path in tmp_path.rglob("*") if path.is_dir()} == folders | {network}
    assert list((network / "node-3/node").iterdir()) == []


def test_interrupted_prunes_give_the_same_result_as_one_complete_run(network, tmp_path, capsys, monkeypatch):
    whole = shutil.copytree(network, tmp_path / "whole")
    size = prune(capsys, *one(whole))["bytes_after"]
    killed = subprocess.run([sys.executable, "-c", KILL, "prune", *map(str, one(network))], capture_output=True, check=False)
    assert killed.returncode == -signal.SIGKILL, killed.stderr
    write, batches = LevelDatabase.write_batch, count(1)

    def write_or_interrupt(database, items, sync):
        if next(batches) in (5, 15, 30, 50, 75):
            raise KeyboardInterrupt
        write(database, items, sync)

    monkeypatch.setattr(LevelDatabase, "write_batch", write_or_interrupt)
    assert [run("prune", *one(network)) for _ in range(5)] == [1] * 5
    assert capsys.readouterr().err.count("run the same command again to finish") == 5
    assert prune(capsys, *one(network))["bytes_after"] < 1.1 * size
    assert contents(network / "node-0") == contents(whole / "node-0")


def test_prune_keeps_snapshots_intact_and_reports_their_size(record, tmp_path, capsys, monkeypatch):
    solo = shutil.copytree(record / "solo", tmp_path / "solo")
    folder, words = solo / "node-0", ("--data-dir", solo, "--keep", "2m", "--yes")
    before, snapshots = contents(folder), Snapshots(folder, ("node", "shard-0", "shard-1"))
    taken = snapshots.take()
    monkeypatch.setattr(command, "retention_of", lambda *_: Retention(0, 0))
    (node,) = prune(capsys, *words)["nodes"]
    assert node["chains"][0]["removed"] > 0
    assert 0 < node["snapshots_bytes"] < node["bytes_after"]
    assert run("prune", *words) == 0
    assert f"delete {folder / 'snapshots'}" in capsys.readouterr().out
    snapshots.revert(taken, lambda _: None)
    assert contents(folder) == before
    (folder / "revert").mkdir()
    assert run("prune", *words) == 2
    assert "unfinished revert" in capsys.readouterr().err


def test_prune_rejects_a_capital_m_ignores_a_stored_one_and_spells_out_the_unit(network, capsys, monkeypatch):
    assert run("prune", *one(network), "--keep", "6M") == 2
    assert "6M could mean minutes or months" in capsys.readouterr().err
    monkeypatch.setenv("SHARDNET_KEEP", "6M")
    assert run("prune", *one(network)[:2]) == 2
    assert "nothing is pruned" in capsys.readouterr().err
    assert run("prune", *one(network), "--keep", "6m") == 0
    assert ", keeping 6 minutes\n" in capsys.readouterr().out
