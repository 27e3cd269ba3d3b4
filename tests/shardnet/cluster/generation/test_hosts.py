"""Per-machine folders of a network, and the options read from a copied one."""

import json
import shutil
from pathlib import Path

import pytest

from node.config import load_config
from primitives.errors import InvalidConfig, StartupRefused
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.generation.hosts import Host, parse_hosts, write_hosts
from shardnet.cluster.given import fresh_options, merge_options
from shardnet.cluster.layout import Layout, Options, how_to_start, read_copied, read_hosts, read_options

NAMES = ["10.0.0.1", "10.0.0.1", "b.example", "::1"]
OPTIONS = Options(nodes=4, validators_per_node=2, shards=3, block_time_ms=700, listen_host="0.0.0.0", rpc_port=7_000, p2p_port=6_000)


@pytest.fixture
def hosts(tmp_path: Path) -> list[Host]:
    write_network(tmp_path, OPTIONS, NAMES)
    return write_hosts(Layout(tmp_path), NAMES)


def test_host_folder_contains_only_its_own_nodes_and_keys(hosts: list[Host], tmp_path: Path) -> None:
    assert [(host.name, host.nodes) for host in hosts] == [("10.0.0.1", (0, 1)), ("b.example", (2,)), ("::1", (3,))]
    names = ("validator-keys.json", "node.key")
    secrets = [(node, (Layout(tmp_path).node(node) / name).read_bytes()) for node in range(4) for name in names]
    for host in hosts:
        files = {path.relative_to(host.folder).as_posix(): path for path in host.folder.rglob("*") if path.is_file()}
        own = ("node.id", "node.key", "node.toml", "validator-keys.json")
        assert set(files) == {"genesis.json", *(f"node-{node}/{name}" for node in host.nodes for name in own)}
        everything = b"".join(path.read_bytes() for path in files.values())
        assert [node for node, secret in secrets if secret in everything] == sorted([*host.nodes, *host.nodes])
        for node in host.nodes:
            config = load_config(Layout(host.folder).config(node), {})
            assert config.genesis.resolve() == (host.folder / "genesis.json").resolve()
            assert config.node_key.stat().st_mode & 0o777 == 0o600


def test_options_of_a_copied_host_folder_can_be_read_but_not_changed(hosts: list[Host], tmp_path: Path) -> None:
    for host in hosts:
        layout = Layout(host.folder)
        options = read_options(layout)
        assert options is not None
        assert options.here == host.nodes
        assert options == merge_options(options, {"nodes": 4, "rpc_port": 7_000})
        assert [options.url(node) for node in options.here] == [f"http://127.0.0.1:{7_000 + 100 * node}" for node in host.nodes]
        with pytest.raises(StartupRefused, match=r"set ports in node\.toml"):
            merge_options(options, {"rpc_port": 7_001})
        with pytest.raises(StartupRefused, match=r"resume it with .* or choose another --data-dir"):
            fresh_options(layout, {})


@pytest.mark.parametrize(
    "options",
    [
        OPTIONS,
        Options(nodes=4, committees="sampled"),
        Options(nodes=8, committees="everyone"),
        Options(nodes=4, committees="wide"),
        Options(nodes=8, committees="sampled"),
        Options(nodes=8),
    ],
)
def test_network_options_are_recovered_from_the_node_folders_if_network_json_is_missing(options: Options, tmp_path: Path) -> None:
    write_network(tmp_path, options)
    Layout(tmp_path).network.unlink()
    assert read_options(Layout(tmp_path)) == options.resolved()
    assert fresh_options(Layout(tmp_path), {}) == options


def test_incomplete_copied_folder_is_refused_even_for_a_fresh_start(hosts: list[Host]) -> None:
    layout = Layout(hosts[1].folder)
    (layout.node(2) / "validator-keys.json").write_text("[]")
    for ask in (lambda: read_copied(layout), lambda: fresh_options(layout, {})):
        with pytest.raises(StartupRefused, match="copy them there again"):
            ask()
    shutil.rmtree(layout.node(2))
    for ask in (lambda: read_copied(layout), lambda: fresh_options(layout, {})):
        with pytest.raises(StartupRefused, match="copy a node's folder there"):
            ask()


def test_node_urls_in_a_multi_host_network_use_the_host_of_each_node(hosts: list[Host], tmp_path: Path) -> None:
    options = read_options(Layout(tmp_path))
    assert options is not None
    assert [options.url(node) for node in options.here] == [
        "http://10.0.0.1:7000",
        "http://10.0.0.1:7100",
        "http://b.example:7200",
        "http://[::1]:7300",
    ]
    assert f"from its copy of a folder in {tmp_path}/hosts" in how_to_start(Layout(tmp_path))
    assert read_hosts(Layout(hosts[0].folder)) is None


def test_single_host_network_runs_from_its_own_folder(tmp_path: Path) -> None:
    write_network(tmp_path, OPTIONS, ["here"] * 4)
    write_hosts(Layout(tmp_path), ["here"] * 4)
    assert read_options(Layout(tmp_path)) == OPTIONS.resolved()
    assert "start the network with" in how_to_start(Layout(tmp_path))


@pytest.mark.parametrize("text", ["", "a,,b", "..", "a/b", "../a", "[::1]", "-a", "a b", "http://a"])
def test_invalid_host_name_is_rejected(text: str) -> None:
    with pytest.raises(InvalidConfig, match="is not a host name or address"):
        parse_hosts(text)


def test_hosts_may_be_names_and_addresses() -> None:
    assert parse_hosts("10.0.0.1, node_1,fe80::1%eth0,münchen.example") == ["10.0.0.1", "node_1", "fe80::1%eth0", "münchen.example"]


def test_network_json_omits_the_list_of_local_nodes(tmp_path: Path) -> None:
    write_network(tmp_path, OPTIONS)
    assert "only" not in json.loads(Layout(tmp_path).network.read_text())
