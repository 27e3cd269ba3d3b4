"""The changes that a network start makes to its nodes' configuration files."""

import tomllib
from pathlib import Path

import pytest

from node.config import load_config
from primitives.errors import InvalidConfig
from shardnet.cluster.generation.configs import update_configs
from shardnet.cluster.generation.files import move_network, write_network
from shardnet.cluster.generation.rebuild import rebuild_nodes
from shardnet.cluster.generation.toml_edits import set_values
from shardnet.cluster.layout import Layout, Options


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    write_network(tmp_path, Options(nodes=2))
    return Layout(tmp_path)


def settings(layout: Layout, name: str) -> list[object]:
    return [tomllib.loads(layout.config(node).read_text()).get(name) for node in range(2)]


def test_faulty_behaviours_are_not_carried_over_to_the_next_start(layout: Layout) -> None:
    update_configs(layout, Options(nodes=2), {1: "double-voter"})
    assert settings(layout, "persona") == [None, "double-voter"]
    update_configs(layout, Options(nodes=2), {})
    assert settings(layout, "persona") == [None, None]


def test_log_file_and_format_are_written_to_each_nodes_config(layout: Layout) -> None:
    update_configs(layout, Options(nodes=2), {}, {"log_format": "json"})
    config = load_config(layout.config(1), {})
    assert (config.log_file, config.log_format) == (layout.log(1), "json")
    update_configs(layout, Options(nodes=2), {})
    assert settings(layout, "log_format") == [None, None]


def test_unreadable_node_config_is_reported_with_advice(layout: Layout) -> None:
    layout.config(0).write_text("no toml =")
    with pytest.raises(InvalidConfig, match="correct it, or move it aside and start again"):
        update_configs(layout, Options(nodes=2), {})


OWN = '# our shipper reads this: log_file = "x"\nlog_format = \'json\'  # für ELK\n"log_file" = """a=#b.log"""\n'
OTHER_PEER = f'\n[[peers]]  # an observer\nhost = "::1"\nport = 1\npeer_id = "{"1" * 44}"\n'


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_config_updates_preserve_the_operators_edits(layout: Layout, newline: str) -> None:
    path, options = layout.config(0), Options(nodes=2)
    written = (OWN + path.read_text() + OTHER_PEER).replace("\n", newline)
    path.write_bytes(written.encode())
    path.chmod(0o600)
    assert update_configs(layout, options, {0: "lagger"}, {"log_format": "text"}) == []
    assert update_configs(layout, options, {}) == []
    assert path.read_bytes().decode() == written
    assert layout.log(0) == load_config(path, {}).log_file == layout.node(0) / "a=#b.log"
    old_id = layout.peer_id(1).read_text().strip()
    layout.node_key(1).unlink()
    rebuild_nodes(layout, options)
    move_network(layout, Options(nodes=2, p2p_port=7000))
    moved = written.replace("= 9000", "= 7000").replace("= 9001", "= 7001").replace(old_id, layout.peer_id(1).read_text().strip())
    assert path.read_bytes().decode() == moved != written
    assert path.stat().st_mode & 0o777 == 0o600


def test_faulty_behaviour_set_in_a_node_config_is_commented_out_with_a_warning(layout: Layout) -> None:
    layout.config(1).write_text('persona = "lagger"  # why\n' + layout.config(1).read_text())
    (warning,) = update_configs(layout, Options(nodes=2), {})
    assert warning.endswith("add --persona lagger@1")
    assert settings(layout, "persona") == [None, None]
    assert '# persona = "lagger"  # why\n' in layout.config(1).read_text()


def test_setting_toml_values_edits_inline_tables_but_not_lookalike_text_in_strings() -> None:
    text = 'a = ["port = 1", 7]\npeers = [{port = 1, host = "\\" = 2"},\n  {port=0x2}, # port = 3\n]\n'
    assert set_values(text, {("peers", 1, "port"): 5, ("port",): "é"}) == 'port = "é"\n' + text.replace("0x2", "5")


def test_config_update_warns_about_a_manually_changed_rpc_port(layout: Layout) -> None:
    layout.config(1).write_text(layout.config(1).read_text().replace("rpc_port = 8645", "rpc_port = 8555  # wallet"))
    (warning,) = update_configs(layout, Options(nodes=2), {})
    assert warning.endswith("is 8555, but commands look for the node at 8645: restore it, and change ports with start --rpc-port")
