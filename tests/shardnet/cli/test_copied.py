"""Commands in a folder that was copied to another machine, and for nodes that are known only by URL."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from shardnet.cli.operate.status import _print_table
from shardnet.cluster.layout import Layout, read_options
from shardnet.cluster.status import Block, ChainStatus, NodeStatus
from tests.e2e.harness import make_options
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.cluster.support import running_node


@pytest.fixture
def copied(tmp_path: Path, capsys: Captured) -> Path:
    """Return a folder with the genesis file and node 1 of four, as a new user would copy them."""
    free = make_options(4, shards=1)
    ports = ("--rpc-port", free.rpc_port, "--p2p-port", free.p2p_port, "--metrics-port", free.metrics_port)
    made = ("--out", tmp_path / "made", "--shards", 1)
    assert run("genesis", *made, *ports, "--hosts", "a,b,b,c", "--listen-host", "0.0.0.0", "--json") == 0
    told = json.loads(capsys.readouterr().out)
    assert [(host["host"], host["nodes"]) for host in told["hosts"]] == [("a", [0]), ("b", [1, 2]), ("c", [3])]
    assert told["hosts"][1]["command"] == "shardnet start --data-dir b"
    folder = tmp_path / "copied"
    folder.mkdir()
    shutil.copy(tmp_path / "made" / "genesis.json", folder)
    shutil.copytree(tmp_path / "made" / "node-1", folder / "node-1")
    return folder


@pytest.fixture
def url(copied: Path) -> Iterator[str]:
    """Start node 1 and yield its URL."""
    options = read_options(Layout(copied))
    assert options is not None
    with running_node(Layout(copied), options, 1):
        yield options.url(1)


@pytest.mark.network
def test_commands_use_the_local_node_in_a_folder_copied_for_one_host(copied: Path, url: str, capsys: Captured) -> None:
    assert run("status", "--data-dir", copied, "--json") == 0
    (node,) = json.loads(capsys.readouterr().out)["nodes"]
    assert (node["index"], node["rpc"], node["answers"]) == (1, url, True)
    assert run("status", "--data-dir", copied) == 0
    shown = capsys.readouterr().out
    assert f"{url}  shard 0 epoch 4 view 9" in shown
    assert "node 1  release 0.2.0\n" in shown
    assert run("logs", "--data-dir", copied, "--node", 0) == 2
    assert "has only node 1" in capsys.readouterr().err
    assert run("balance", 0, "--data-dir", copied, "--node", 2) == 2
    assert "has only node 1" in capsys.readouterr().err
    assert run("chaos", "kill", 1, "--data-dir", copied) == 1
    assert "only if one machine runs all nodes" in capsys.readouterr().err


def test_up_fresh_never_deletes_the_keys_of_a_copied_folder(copied: Path, tmp_path: Path, capsys: Captured) -> None:
    before = {path: path.read_bytes() for path in copied.rglob("*") if path.is_file()}
    assert run("status", "--data-dir", copied) == 1
    assert "--fresh" not in capsys.readouterr().err
    assert run("up", "--fresh", "--yes", "--data-dir", copied) == 2
    error = capsys.readouterr().err
    assert error.count("\n") == 1
    assert "choose another --data-dir for a new network" in error
    assert {path: path.read_bytes() for path in before} == before
    for words in (("up",), ("up", "--fresh", "--yes")):
        assert run(*words, "--data-dir", tmp_path / "made") == 2
        assert "are configured to run on several machines" in capsys.readouterr().err


@pytest.mark.network
def test_status_shows_any_node_given_by_rpc_url(url: str, capsys: Captured) -> None:
    assert run("status", "--rpc", url) == 0
    shown = capsys.readouterr().out
    assert f"{url}  shard 0 epoch 4 view 9" in shown
    assert f"{url}  release 0.2.0\n" in shown
    assert run("status", "--rpc", url, "--json") == 0
    (node,) = json.loads(capsys.readouterr().out)["nodes"]
    assert (node["rpc"], node["answers"], [chain["name"] for chain in node["chains"]]) == (url, True, ["shard 0", "beacon"])
    assert run("status", "--rpc", "nowhere") == 2
    assert "option --rpc: nowhere" in capsys.readouterr().err
    assert run("status", "--rpc", url, "--observer", url) == 2
    assert "leave out --observer" in capsys.readouterr().err


@pytest.mark.network
@pytest.mark.parametrize(("disk", "lines"), [({"warning": "little\x1b room"}, 1), ({"warning": None}, 0), (None, 0), ("other", 0)])
def test_status_shows_a_disk_warning(url: str, capsys: Captured, monkeypatch: pytest.MonkeyPatch, disk: object, lines: int) -> None:
    monkeypatch.setattr("shardnet.cli.operate.status.fetch_health_at", lambda _: {"disk": disk})
    assert run("status", "--rpc", url) == 0
    shown = capsys.readouterr().out
    assert (shown.count(f"{url}  warning: little"), shown.count("warning"), "\x1b room" in shown) == (lines, lines, False)
    assert run("status", "--rpc", url, "--json") == 0
    assert json.loads(capsys.readouterr().out)["nodes"][0]["disk"] == disk


def test_status_shows_long_block_numbers_in_full(capsys: Captured) -> None:
    block = Block(10_001_200_003, "0x")
    chain = ChainStatus("shard 0", 1, block, block, block, epoch=None, view=None, base_fee=7, pending=0)
    _print_table([0], [NodeStatus(0, is_ready=True, peers=0, chains=(chain,))])
    assert capsys.readouterr().out.count("10001200003") == 3


@pytest.mark.network
def test_status_of_an_unreachable_url_exits_1_with_advice(capsys: Captured) -> None:
    url = make_options(1).url(0)
    assert run("status", "--rpc", url) == 1
    assert "start the node, or correct the address" in capsys.readouterr().err
    assert run("status", "--rpc", url, "--json") == 1
    told = json.loads(capsys.readouterr().out)
    assert (told["nodes"][0]["answers"], "correct the address" in told["error"]) == (False, True)


def test_genesis_warns_when_remote_hosts_would_listen_only_on_loopback(tmp_path: Path, capsys: Captured) -> None:
    assert run("genesis", "--out", tmp_path / "deaf", "--nodes", 1, "--hosts", "a") == 0
    assert "add --listen-host 0.0.0.0" in capsys.readouterr().err
    assert run("genesis", "--out", tmp_path / "ipv6", "--nodes", 1, "--hosts", "fd00::7") == 0
    assert "add --listen-host ::" in capsys.readouterr().err
    assert run("genesis", "--out", tmp_path / "near", "--nodes", 1, "--hosts", "127.0.0.1") == 0
    assert "warning" not in capsys.readouterr().err
