"""The folder that `genesis --hosts` wrote knows where its nodes run, whatever happens to the machines' folders."""

import json
import shutil
from pathlib import Path

import pytest

from primitives.errors import StartupRefused
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.generation.hosts import write_hosts
from shardnet.cluster.layout import Layout, Options, read_hosts, require_options
from tests.shardnet.cli.test_commands import run

NAMES = ("10.0.0.1", "b.example", "::1")


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    layout = Layout(tmp_path / "network")
    write_network(layout.folder, Options(nodes=3), NAMES)
    write_hosts(layout, NAMES)
    return layout


@pytest.mark.parametrize("moved", [(), NAMES[1:2], NAMES[1:], NAMES])
@pytest.mark.parametrize("is_released", [False, True])
def test_up_refuses_after_machines_folders_were_moved_away(layout, tmp_path, moved, is_released, capsys):
    if is_released:
        layout.host_list.unlink()
    for name in moved:
        shutil.move(layout.hosts / name, tmp_path)
        assert read_hosts(Layout(tmp_path / name)) is None
    assert require_options(layout).hosts == NAMES
    for words in ((), ("--fresh", "--yes")):
        assert run("up", "--data-dir", str(layout.folder), *words) == 2
        assert "start each machine's nodes there" in capsys.readouterr().err


def test_hosts_outlive_the_options_file(layout):
    shutil.rmtree(layout.hosts)
    layout.network.unlink()
    assert require_options(layout).hosts == NAMES


def test_edited_list_overrides_the_folder_names(layout):
    layout.host_list.write_text(json.dumps(["10.0.0.9", *NAMES[1:]]))
    assert require_options(layout).url(0) == "http://10.0.0.9:8545"


@pytest.mark.parametrize("text", ["", "[]", "{}", '["a", "b"]', '["a", "b", 3]', '["a", "b", "c:9000/"]'])
def test_damaged_list_is_refused_with_an_example(layout, text):
    layout.host_list.write_text(text)
    with pytest.raises(StartupRefused, match=r"hosts.json cannot be used .* list one host per node"):
        require_options(layout)


def test_edited_peers_do_not_turn_a_local_network_into_a_remote_one(tmp_path):
    layout = Layout(tmp_path)
    write_network(tmp_path, Options(nodes=2))
    layout.config(0).write_text(layout.config(0).read_text().replace('\nhost = "127.0.0.1"', '\nhost = "localhost"'))
    assert "localhost" in layout.config(0).read_text()
    assert read_hosts(layout) is None
