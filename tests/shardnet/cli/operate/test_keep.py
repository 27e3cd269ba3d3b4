"""The option --keep of `up`, `genesis` and `node`: where it is stored, and what is refused."""

import shutil
import tomllib

import pytest
import yaml

from node import daemon
from shardnet.cli.operate import status, up
from shardnet.cluster.layout import Layout
from shardnet.cluster.settings.file import SAVED_FILE
from tests.e2e.harness import make_options, run_command
from tests.shardnet.cli.test_commands import run


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Run `up` on `tmp_path / "net"` without starting nodes. Return its exit code."""
    monkeypatch.setattr(up, "_run", lambda *arguments: None)
    free = make_options(4)
    ports = ("--rpc-port", free.rpc_port, "--p2p-port", free.p2p_port, "--metrics-port", free.metrics_port)
    return lambda *words: run("up", "--data-dir", tmp_path / "net", *ports, *words)


def keeps(folder):
    return [tomllib.loads(path.read_text()).get("keep") for path in sorted(folder.glob("node-*/node.toml"))]


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.suffix != ".lock"}


def test_value_of_the_keep_flag_persists_across_restarts(start, tmp_path):
    folder = tmp_path / "net"
    assert (start(), keeps(folder)) == (0, [None] * 4)
    assert (start("--keep", "24h"), keeps(folder)) == (0, ["24h"] * 4)
    shutil.rmtree(folder / "node-3")
    assert (start(), keeps(folder)) == (0, ["24h"] * 4)
    config = Layout(folder).config(0)
    config.write_text(config.read_text().replace('"24h"', '"all"  # the archive'))
    assert (start(), keeps(folder)) == (0, ["all", "24h", "24h", "24h"])
    assert (start("--keep", "2m"), keeps(folder)) == (0, ["2m"] * 4)
    assert (start("--fresh", "--yes"), keeps(folder)) == (0, ["2m"] * 4)
    assert (start("--keep", "all"), keeps(folder)) == (0, [None] * 4)
    assert (start("--fresh", "--yes"), keeps(folder)) == (0, [None] * 4)


def test_keep_option_updates_node_configs_in_a_folder_that_holds_only_some_nodes(start, tmp_path):
    assert start("--keep", "1h") == 0
    folder = tmp_path / "net"
    Layout(folder).network.unlink()
    shutil.rmtree(folder / "node-0")
    assert (start("--keep", "2h"), keeps(folder)) == (0, ["2h"] * 3)
    assert not Layout(folder).network.exists()


def test_up_announces_the_disk_growth_under_the_settings_that_each_node_gets(start, tmp_path, monkeypatch, capsys):
    def announced(*words):
        assert start(*words) == 0
        return [line.partition(" (")[0].partition(":")[0] for line in capsys.readouterr().out.splitlines() if "--idle-block-time" in line]

    growing = "without --keep, idle chains add about {} of disk per day".format
    bounded = "with --keep, idle history levels off at about {} of disk".format
    assert announced() == [growing("190 MB")]
    assert announced("--storage", "full") == [growing("1.1 GB")]
    assert announced("--json") == []
    assert announced("--keep", "24h") == [bounded("1.7 GB")]
    config = Layout(tmp_path / "net").config(0)
    config.write_text(config.read_text().replace('"24h"', '"all"'))
    assert announced() == [growing("270 MB"), bounded("1.3 GB")]
    monkeypatch.setenv("SHARDNET_KEEP", "10d")
    assert announced() == [bounded("17 GB")]


@pytest.mark.parametrize("target", ["--out", "--kubernetes"])
def test_genesis_announces_the_disk_growth(target, tmp_path, capsys):
    assert run("genesis", target, tmp_path / "net", "--shards", 8) == 0
    assert "MB of disk per day (4 nodes, up to 170 MB each)" in capsys.readouterr().out


def test_keep_flag_overrides_the_environment_variable(start, tmp_path, monkeypatch):
    monkeypatch.setenv("SHARDNET_KEEP", "1s")
    assert (start("--nodes", 1, "--keep", "1h"), keeps(tmp_path / "net")) == (0, ["1h"])


@pytest.mark.parametrize("bad", ["119s", "24", "1.5h", "-1h", "6M"])
def test_invalid_value_for_the_keep_flag_creates_no_network(bad, start, tmp_path, monkeypatch, capsys):
    assert start("--keep", bad) == 2
    assert run("genesis", "--out", tmp_path / "net", "--keep", bad) == 2
    assert run("genesis", "--kubernetes", tmp_path / "net", "--keep", bad) == 2
    monkeypatch.setenv("SHARDNET_KEEP", bad)
    assert start() == 2
    lines = capsys.readouterr().err.splitlines()
    assert [line.split(":")[1] for line in lines] == [" option --keep"] * 3 + [" the environment variable SHARDNET_KEEP"]
    assert all("2m or more" in line for line in lines)
    assert list(tmp_path.iterdir()) == []


def test_empty_value_for_the_keep_flag_is_rejected_and_changes_nothing(start, tmp_path):
    assert start("--nodes", 1, "--keep", "24h") == 0
    before = files(tmp_path / "net")
    assert (start("--keep", ""), files(tmp_path / "net")) == (2, before)


def test_too_short_retention_period_leaves_an_existing_network_unchanged(start, tmp_path, capsys):
    folder = tmp_path / "net"
    assert start("--nodes", 1, "--block-time", 0.25, "--keep", "30s", "--no-cors") == 0
    config = Layout(folder).config(0)
    config.write_text(config.read_text().replace("30s", "29s"))
    before = files(folder)
    assert [start(), start("--keep", "5s"), start("--fresh", "--yes", "--block-time", 1)] == [2, 2, 2]
    in_file, in_option, after_fresh = capsys.readouterr().err.splitlines()
    assert in_file == f"error: keep in {config}: 29s is too short, because this network needs its last 120 blocks: use 30s or more"
    assert (in_option.endswith("use 30s or more"), after_fresh.endswith("use 2m or more")) == (True, True)
    assert files(folder) == before
    assert start("--keep", "30s") == 0


@pytest.mark.parametrize("bad", ["119s", "6M"])
def test_node_with_an_invalid_keep_value_creates_no_files(bad, tmp_path):
    assert run("genesis", "--out", tmp_path, "--nodes", 1) == 0
    before = set(tmp_path.rglob("*"))
    done = run_command("node", "--config", str(Layout(tmp_path).config(0)), "--executor", "inline", "--keep", bad)
    assert (done.returncode, "2m or more" in done.stderr.splitlines()[-1], set(tmp_path.rglob("*"))) == (2, True, before)


def test_genesis_command_writes_the_retention_setting_for_every_machine_and_pod(tmp_path):
    assert run("genesis", "--out", tmp_path / "net", "--hosts", "a,b", "--keep", "1d") == 0
    assert keeps(tmp_path / "net") + keeps(tmp_path / "net/hosts/b") == ["1d"] * 3
    assert run("genesis", "--kubernetes", tmp_path / "k8s", "--nodes", 2, "--keep", "1d") == 0
    data = next(yaml.safe_load_all((tmp_path / "k8s/network.yaml").read_text()))["data"]
    assert [tomllib.loads(data[f"shardnet-{node}.toml"])["keep"] for node in range(2)] == ["1d"] * 2


CAPITAL_M = "warning: nothing is pruned, because keep 6M could mean minutes or months: write a small m for minutes, or days, such as 180d\n"


def test_folder_that_has_saved_a_capital_m_opens_without_pruning_and_says_so(start, tmp_path, monkeypatch, capsys):
    layout = Layout(tmp_path / "net")
    assert start("--nodes", 2, "--keep", "6m") == 0
    for path in (layout.folder / SAVED_FILE, layout.config(0), layout.config(1)):
        path.write_text(path.read_text().replace('"6m"', '"6M"'))
    assert (start(), capsys.readouterr().err) == (0, CAPITAL_M)
    configs = []
    monkeypatch.setattr(daemon, "run", lambda config, *arguments: configs.append(config))
    assert (run("node", "--config", layout.config(0), "--executor", "inline"), capsys.readouterr().err) == (0, CAPITAL_M)
    assert configs[0].keep is None
    assert (start("--fresh", "--yes"), keeps(layout.folder)) == (0, [None] * 2)


def test_status_spells_out_the_unit_except_in_json(capsys):
    status._print_health("node 0", {"keep": "6m"})
    assert capsys.readouterr().out == "node 0  keeps 6 minutes of history\n"
    assert status._health_fields({"keep": "6m"})["keep"] == "6m"
