"""Nodes whose files were deleted between two starts."""

import json
import shutil
from pathlib import Path

import pytest

from node.config import load_config
from node.wiring import load_identity
from p2p.node_key import peer_id_of
from primitives.errors import InvalidConfig, StartupRefused
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.layout import Layout, Options


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    write_network(tmp_path, Options(nodes=4))
    return Layout(tmp_path)


def contents(layout: Layout) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in layout.folder.rglob("*") if path.is_file()}


def test_rebuild_leaves_a_complete_folder_unchanged(layout: Layout) -> None:
    before = contents(layout)
    assert rebuild_nodes(layout, Options(nodes=4)) == []
    assert contents(layout) == before


def test_deleted_node_is_rebuilt_as_an_observer_and_peers_get_its_new_id(layout: Layout) -> None:
    old = peer_id_of(layout.node_key(2))
    shutil.rmtree(layout.node(2))
    assert rebuild_nodes(layout, Options(nodes=4)) == [2]
    config = load_config(layout.config(2), {})
    assert load_identity(config).local == ()
    assert (config.rpc_port, config.p2p_port, config.metrics_port) == (8745, 9002, 9102)
    name = peer_id_of(layout.node_key(2))
    assert name != old
    assert layout.peer_id(2).read_text().strip() == name
    for node in (0, 1, 3):
        others = load_config(layout.config(node), {})
        assert {peer.port: peer.peer_id for peer in others.peers}[9002] == name
        assert load_identity(others).local == (node,)
    assert rebuild_nodes(layout, Options(nodes=4)) == []


def test_deleted_config_is_rebuilt_without_losing_the_validator(layout: Layout) -> None:
    before = contents(layout)
    layout.config(1).unlink()
    assert rebuild_nodes(layout, Options(nodes=4)) == []
    assert contents(layout) == before


def test_rebuild_refuses_and_changes_nothing_if_too_many_validator_keys_are_lost(layout: Layout) -> None:
    layout.validator_keys(0).unlink()
    assert rebuild_nodes(layout, Options(nodes=4)) == [0]
    layout.validator_keys(3).unlink()
    before = contents(layout)
    with pytest.raises(StartupRefused, match=r"validator keys of node 0, 3 are missing.*restore their key files, such as .*, or .*--fresh"):
        rebuild_nodes(layout, Options(nodes=4))
    assert contents(layout) == before


def test_rebuild_reports_an_unreadable_config_by_name(layout: Layout) -> None:
    layout.config(1).unlink()
    layout.config(3).write_text("no toml =")
    with pytest.raises(InvalidConfig, match=r"node-3/node.toml cannot be used .* move it aside and start again"):
        rebuild_nodes(layout, Options(nodes=4))
    layout.config(3).unlink()
    assert rebuild_nodes(layout, Options(nodes=4)) == []
    assert json.loads(layout.validator_keys(3).read_text())[0]["index"] == 3
