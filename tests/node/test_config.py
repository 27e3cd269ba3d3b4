import re
from collections.abc import Callable
from pathlib import Path

import pytest

from node.config import NodeConfig, load_config
from primitives.errors import InvalidConfig

Write = Callable[[str], Path]
PEER = "16Uiu2HAmEPSp55Rca5gDQNfxDGC1566bWWxJyRqCatgMQS8z1zjc"
LEAST = 'genesis = "../genesis.json"\ndata_dir = "."\nnode_key = "node.key"\n'


@pytest.fixture
def write(tmp_path: Path) -> Write:
    def write(text: str) -> Path:
        path = tmp_path / "node.toml"
        path.write_text(text)
        return path

    return write


def test_abi_setting_accepts_relative_paths_or_a_json_list_from_the_environment(write: Write, tmp_path: Path) -> None:
    path = write(LEAST + 'abi = ["out"]\n')
    assert load_config(path, {}).abi == (tmp_path / "out",)
    assert load_config(path, {"SHARDNET_ABI": '["/a,b"]'}).abi == (Path("/a,b"),)


def test_minimal_config_gets_defaults_and_paths_relative_to_the_file(write: Write, tmp_path: Path) -> None:
    config = load_config(write(LEAST), {})
    assert config.genesis.resolve() == (tmp_path.parent / "genesis.json").resolve()
    assert config.data_dir == tmp_path
    assert config.validator_keys is None
    assert (config.rpc_port, config.metrics_port, config.p2p_port) == (8545, 9100, 9000)
    assert config.pool_limits().transactions_max == 65_536


def test_flags_take_precedence_over_the_environment_and_the_environment_over_the_file(write: Write) -> None:
    path = write(LEAST + 'rpc_port = 1001\nmetrics_port = 1002\np2p_port = 1003\nlog_level = "error"\n')
    environment = {"SHARDNET_METRICS_PORT": "2002", "SHARDNET_P2P_PORT": "2003", "HOME": "elsewhere"}
    config = load_config(path, environment, {"p2p_port": 3003, "log_level": None})
    assert (config.rpc_port, config.metrics_port, config.p2p_port, config.log_level) == (1001, 2002, 3003, "error")


def test_list_settings_are_parsed_from_the_environment(write: Write) -> None:
    peers = f'[{{"host": "b", "port": 9000, "peer_id": "{PEER}"}}]'
    config = load_config(write(LEAST), {"SHARDNET_ALLOWED_HOSTS": "a.example, b.example", "SHARDNET_PEERS": peers})
    assert config.allowed_hosts == ("a.example", "b.example")
    assert [(peer.host, peer.port, peer.peer_id) for peer in config.peers] == [("b", 9000, PEER)]


def test_paths_from_flags_are_relative_to_the_working_folder(write: Write, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path / "here")
    assert load_config(write(LEAST), {}, {"data_dir": Path("data")}).data_dir == tmp_path / "here" / "data"


@pytest.mark.parametrize(
    ("text", "field"),
    [
        ('data_dir = "."\nnode_key = "k"', "genesis"),
        (LEAST + "rpc_prot = 1", "rpc_prot"),
        (LEAST + "rpc_port = 70000", "rpc_port"),
        (LEAST + 'p2p_port = "many"', "p2p_port"),
        (LEAST + 'executor = "thread"', "executor"),
        (LEAST + 'engine = "quick"', "engine"),
        (LEAST + 'log_format = "xml"', "log_format"),
        (LEAST + "mempool_transactions_max = 0", "mempool_transactions_max"),
        (LEAST + '[[peers]]\nhost = "a"\nport = 1\npeer_id = "0OIl"', "peers.0.peer_id"),
        (LEAST + 'validator_keys = ""', "validator_keys"),
    ],
)
def test_config_error_names_the_invalid_field(write: Write, text: str, field: str) -> None:
    with pytest.raises(InvalidConfig, match=f"'{field}'") as caught:
        load_config(write(text), {})
    assert caught.value.field == field
    assert caught.value.exit_code == 2
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(("name", "remedy"), [("storage", "move it above"), ("storag", "correct its name")])
def test_setting_at_the_end_of_the_file_is_told_from_a_misspelled_one(write: Write, name: str, remedy: str) -> None:
    with pytest.raises(InvalidConfig, match=remedy):
        load_config(write(f'{LEAST}[[peers]]\nhost = "a"\nport = 1\npeer_id = "{PEER}"\n{name} = "compact"'), {})


def test_duplicate_ports_are_rejected(write: Write) -> None:
    with pytest.raises(InvalidConfig, match="are equal"):
        load_config(write(LEAST + "rpc_port = 9000"), {})


def test_unknown_environment_variable_is_rejected(write: Write) -> None:
    with pytest.raises(InvalidConfig, match="SHARDNET_RPC_PROT"):
        load_config(write(LEAST), {"SHARDNET_RPC_PROT": "1"})


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_config_file_with_windows_encoding_and_line_endings_loads(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / "node.toml"
    path.write_bytes((LEAST + "rpc_port = 9999\r\n").encode(encoding))
    assert load_config(path, {}).rpc_port == 9999


def test_config_file_in_a_legacy_code_page_is_rejected_as_not_utf8(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_bytes(("# für alle\n" + LEAST).encode("cp1252"))
    with pytest.raises(InvalidConfig, match="line 1 has a character that is not valid UTF-8"):
        load_config(path, {})


def test_missing_or_invalid_toml_file_is_a_config_error(write: Write, tmp_path: Path) -> None:
    with pytest.raises(InvalidConfig, match="cannot be read"):
        load_config(tmp_path / "none.toml", {})
    with pytest.raises(InvalidConfig, match="not TOML"):
        load_config(write("genesis = "), {})


def test_unlimited_clients_are_addresses_or_networks(write: Write) -> None:
    def parse(text: str) -> tuple[str, ...]:
        return load_config(write(LEAST), {"SHARDNET_UNLIMITED_CLIENTS": text}).unlimited_clients

    assert load_config(write(LEAST), {}).unlimited_clients == parse("") == ()
    assert parse("192.0.2.1, 172.18.0.1/16,fd00::/8,::ffff:192.0.2.0/120") == ("192.0.2.1/32", "172.18.0.0/16", "fd00::/8", "192.0.2.0/24")
    for text in ("localhost", "*", "192.0.2.0/33", "192.0.2.1:8545"):
        with pytest.raises(InvalidConfig, match="is not an IP address or network"):
            parse(text)


@pytest.mark.parametrize(
    ("name", "valid"), [("CHECKPOINT_START", "true or false"), ("STORAGE", "'full' or 'compact'"), ("RPC_PORT", "a whole number")]
)
def test_invalid_variable_is_named_with_its_valid_values(write: Write, name: str, valid: str) -> None:
    with pytest.raises(InvalidConfig, match=f"must be {valid}.*variable SHARDNET_{name}"):
        load_config(write(LEAST), {f"SHARDNET_{name}": "ja"})


@pytest.mark.parametrize("value", ['"ja"', '""', "-1", "1.5", "[1]", '["ja"]', "{}", "[" + "0," * 300 + "]"])
def test_no_setting_is_rejected_in_the_words_of_pydantic(write: Write, value: str) -> None:
    least = dict(line.split(" = ") for line in LEAST.strip().splitlines())
    messages = []
    for name in NodeConfig.model_fields:
        try:
            load_config(write("\n".join(map(" = ".join, (least | {name: value}).items()))), {})
        except InvalidConfig as error:
            messages.append(str(error))
    assert messages
    assert [text for text in messages if re.search("Input|should|a valid|validation", text)] == []


@pytest.mark.parametrize("separator", [",", " ", ";", " ; ", ",\n", "\t"])
def test_lists_in_variables_accept_commas_semicolons_and_white_space(write, separator):
    lists = {"ALLOWED_HOSTS": ("a.example", "b.example"), "UNLIMITED_CLIENTS": ("10.0.0.0/8", "::1/128"), "SHARDS": ("0", "1")}
    config = load_config(write(LEAST), {f"SHARDNET_{name}": separator.join(items) + separator for name, items in lists.items()})
    assert (config.allowed_hosts, config.unlimited_clients, config.shards) == (lists["ALLOWED_HOSTS"], lists["UNLIMITED_CLIENTS"], (0, 1))
