"""The option --storage of `up` and `genesis`: where it is saved, and when it cannot apply."""

import json
import re
import shutil
import tomllib
from contextlib import closing

import pytest
import yaml

from node.core.records import GENESIS_KEY, compact_marker
from node.hosting.genesis import load_genesis
from node.hosting.names import STORE
from shard.database import LevelDatabase
from shardnet.cli.operate.display import print_addresses
from shardnet.cluster.layout import Layout, require_options
from tests.shardnet.cli.operate.test_keep import files
from tests.shardnet.cli.operate.test_keep import start as start
from tests.shardnet.cli.test_commands import run

COMPACT = "compact"


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "net"


def settings(folder):
    return [tomllib.loads(path.read_text()).get("storage") for path in sorted(folder.glob("node-*/node.toml"))]


def is_mentioned(folder):
    return any(b"storage" in content for path, content in files(folder).items() if path.name != "genesis.json")


def write_compact_record(folder, node):
    layout = Layout(folder)
    genesis = load_genesis(layout.genesis)
    with closing(LevelDatabase(layout.node(node) / STORE)) as database:
        database.write_batch([(GENESIS_KEY, compact_marker(genesis.root, genesis.parameters.beacon))], sync=True)


def test_new_networks_are_compact_and_development_chains_are_not(start, folder, tmp_path, capsys):
    assert (start(), settings(folder)) == (0, [COMPACT] * 4)
    assert (start("--fresh", "--yes", "--nodes", 1), is_mentioned(folder)) == (0, False)
    assert (start("--fresh", "--yes", "--nodes", 2), settings(folder)) == (0, [COMPACT] * 2)
    assert (start("--storage", "full"), is_mentioned(folder)) == (0, False)  # No node has written a record yet.
    assert run("genesis", "--out", tmp_path / "one", "--nodes", 1) == 0
    assert not is_mentioned(tmp_path / "one")
    assert "compact" not in capsys.readouterr().err


def test_network_that_is_compact_by_default_rejects_the_full_format(start, folder, capsys):
    assert start() == 0
    write_compact_record(folder, 2)
    (folder / "node-2" / "default-storage.txt").write_text("A stored folder may have this file.")
    assert (start("--storage", "full"), settings(folder)) == (2, [COMPACT] * 4)
    assert "the databases of node 2 are compact, which is permanent: omit --storage full" in capsys.readouterr().err
    assert (start(), require_options(Layout(folder)).storage) == (0, COMPACT)


def test_compact_storage_is_saved_and_full_leaves_no_trace(start, folder, monkeypatch):
    assert (start("--storage", "full"), is_mentioned(folder)) == (0, False)
    assert (start(), is_mentioned(folder)) == (0, False)  # This is also the folder of an earlier release.
    assert (start("--fresh", "--yes"), is_mentioned(folder)) == (0, False)
    assert (start("--storage", COMPACT), settings(folder)) == (0, [COMPACT] * 4)
    shutil.rmtree(folder / "node-3")
    assert (start(), settings(folder)) == (0, [COMPACT] * 4)
    assert (start("--fresh", "--yes"), settings(folder)) == (0, [COMPACT] * 4)
    assert (start("--storage", "full"), is_mentioned(folder)) == (0, False)  # No node has written a record yet.
    monkeypatch.setenv("SHARDNET_STORAGE", COMPACT)
    assert (start(), settings(folder)) == (0, [COMPACT] * 4)
    monkeypatch.setenv("SHARDNET_STORAGE", COMPACT)
    assert (start("--storage", "full"), is_mentioned(folder)) == (0, False)


def test_node_with_compact_records_stays_compact_until_the_chains_are_deleted(start, folder, capsys):
    layout = Layout(folder)
    assert start("--storage", "full") == 0
    write_compact_record(folder, 2)
    assert (start("--storage", "full"), settings(folder)) == (2, [None] * 4)
    assert "the databases of node 2 are compact, which is permanent: omit --storage full" in capsys.readouterr().err
    assert (start(), settings(folder)) == (0, [None, None, COMPACT, None])
    assert f"{layout.config(2)} now says so" in capsys.readouterr().err
    assert (start(), "compact" in capsys.readouterr().err) == (0, False)
    assert (start("--fresh", "--yes", "--storage", "full"), is_mentioned(folder)) == (0, False)


def test_development_chain_warns_and_saves_nothing(start, folder, tmp_path, capsys):
    assert [start("--nodes", 1, "--storage", COMPACT), start("--storage", COMPACT)] == [0, 0]
    assert run("genesis", "--out", tmp_path / "other", "--nodes", 1, "--storage", COMPACT) == 0
    assert not is_mentioned(tmp_path)
    config = Layout(folder).config(0)
    config.write_text('storage = "compact"\n' + config.read_text())
    assert start() == 0
    assert capsys.readouterr().err.count("compact storage is not used") == 4


def test_machines_and_manifests_get_the_setting(folder, tmp_path):
    assert run("genesis", "--out", folder, "--hosts", "a,b") == 0
    assert settings(folder / "hosts" / "b") == [COMPACT]
    assert require_options(Layout(folder / "hosts" / "b")).storage == COMPACT
    assert run("genesis", "--kubernetes", tmp_path / "k8s", "--nodes", 2) == 0
    data = next(yaml.safe_load_all((tmp_path / "k8s" / "network.yaml").read_text()))["data"]
    assert [tomllib.loads(data[f"shardnet-{node}.toml"])["storage"] for node in range(2)] == [COMPACT] * 2


def test_one_machine_of_a_network_can_turn_it_on(start, folder):
    assert start("--storage", "full") == 0
    Layout(folder).network.unlink()
    shutil.rmtree(folder / "node-0")
    assert (start("--storage", COMPACT), settings(folder)) == (0, [COMPACT] * 3)
    assert not Layout(folder).network.exists()


def test_single_node_without_developer_controls_is_described_as_an_ordinary_network(start, folder, capsys):
    layout = Layout(folder)

    def output(*words):
        assert start(*words) == 0
        print_addresses(layout, require_options(layout))
        return "".join(capsys.readouterr())

    assert "Development chain" in output("--nodes", 1)
    genesis = json.loads(layout.genesis.read_text())
    genesis["parameters"]["developer_controls"] = False
    layout.genesis.write_text(json.dumps(genesis))
    full, compact = output(), output("--storage", COMPACT)
    assert "Development chain" not in compact
    assert "use --storage compact" in full
    full_mb, compact_mb = (float(re.findall(r"add about ([\d.]+) MB", text)[0]) for text in (full, compact))
    assert compact_mb < full_mb / 3
