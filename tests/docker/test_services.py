"""The code of the Compose services, on a folder in place of the volume."""

import json
import os
import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from node.hosting.names import STORE
from primitives.errors import UserError
from shardnet.cli.compose.nodes import load_compose_config
from shardnet.cli.compose.variables import VARIABLES, WITHHELD
from shardnet.cli.compose.volume import prepare_volume
from shardnet.cli.operate.node import node
from shardnet.cli.operate.prune import prune
from shardnet.client.abis.publishing import abi_document
from shardnet.client.abis.watching import WatchedAbis
from shardnet.cluster.backups.node_files import NodeReader
from shardnet.cluster.settings.closed import change_config

PHRASE = "neck paper clown left grid team island hold quantum various immune reason"
OTHER_PHRASE = "pizza clap cherry curtain mandate clip summer vanish punch abuse board thought"
TRUFFLE_PHRASE = "candy maple cake sugar pudding cream honey rich smooth crumble sweet treat"
TRUFFLE_ACCOUNT = "0x627306090abab3a6e1400e9345bc60c78a8bef57"
TEAM = f"0x{'c4' * 20} 5"
CHOICES = {"GENESIS_SHARDS": "3", "GENESIS_BLOCK_TIME": "0.5", "GENESIS_IDLE_BLOCK_TIME": "9", "GENESIS_CHAIN_ID_BASE": "900"}
CHOICES |= {"COMMITTEES": "wide", "SHARDNET_MNEMONIC": PHRASE, "FUNDED_ACCOUNTS": TEAM, "GENESIS_EPOCHS_PER_YEAR": "9000"}
CHOICES |= {"GENESIS_ALLOC": "accounts.json", "GENESIS_CAP_BALANCES": "5", "GENESIS_RULES": "3", "GENESIS_MESSAGES_PER_BLOCK": "2000"}
FACTORY = "0x" + "fa" * 20
SOLC = """#!/bin/sh
[ "$1" != --version ] || exec echo Version: 0.8.30+commit.73712a01.Linux.g++
printf '{"errors": [{"severity": "error", "message": "%s not found"}]}' "$(grep -o '/.*[.]sol')"
"""
"""Passes a node's trial of a compiler."""
CONFIG = Path("network/node-0/node.toml")
GENESIS = Path("network/genesis.json")


@pytest.fixture(autouse=True)
def volume(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in (*VARIABLES.values(), "PRIVATE_NETWORK"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture(autouse=True)
def alloc(tmp_path_factory, monkeypatch):
    """The mounted accounts file."""
    path = tmp_path_factory.mktemp("alloc") / "accounts.json"
    path.write_text(json.dumps({FACTORY: {"balance": "0", "code": "0x00"}}))
    monkeypatch.setattr("shardnet.cli.compose.variables.ALLOC_MOUNT", path.parent)
    return path


@pytest.fixture
def genesis(capsys):
    """A function that runs the service with some variables, and returns its output."""

    def run(**variables):
        with patch.dict(os.environ, variables):
            prepare_volume.main(
                ["--shards", "2", "--hosts", "node-0,node-1,node-2,node-3", "--listen-host", "0.0.0.0"], standalone_mode=False
            )
        return "".join(capsys.readouterr())

    return run


def node_starts(**variables):
    """Return whether `shardnet node` gets as far as running the daemon."""
    with patch.dict(os.environ, variables, COMPOSE_WORKSPACE="workspace"), patch("node.daemon.run") as run, patch("gc.freeze"):
        try:
            node.main(["--config", str(CONFIG), "--executor", "inline"], standalone_mode=False)
        except UserError as error:
            if "PRIVATE_NETWORK" not in str(error):
                raise
    return run.called


def settings_with(**variables):
    with patch.dict(os.environ, variables, COMPOSE_WORKSPACE="."):
        return load_compose_config(CONFIG, {}, Path.cwd())


def files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def test_variables_shape_a_new_network_and_later_starts_are_silent(genesis):
    assert CHOICES.keys() == set(VARIABLES.values())
    assert PHRASE not in genesis(**CHOICES)
    wanted = {"shard_count": 3, "block_time_ms": 500, "idle_block_time_ms": 9000, "chain_id_base": 900, "committees": "wide"}
    wanted |= {"rules_version": 3, "receipts_per_block_max": 2000}
    assert wanted.items() <= json.loads(GENESIS.read_text())["parameters"].items()
    assert json.loads(GENESIS.read_text())["parameters"]["economy"]["year"] == 9000
    assert genesis(**CHOICES) == genesis() == genesis(**dict.fromkeys(CHOICES, "")) == ""
    assert "the value 3" in genesis(GENESIS_SHARDS="2")
    assert "another mnemonic" in genesis(SHARDNET_MNEMONIC=OTHER_PHRASE)
    assert "other funded accounts" in genesis(FUNDED_ACCOUNTS=TEAM + "0")


def test_rules_and_message_limit_of_an_existing_volume_name_the_upgrade(genesis):
    with pytest.raises(UserError, match=r"GENESIS_MESSAGES_PER_BLOCK.*1 to 4096"):
        genesis(GENESIS_MESSAGES_PER_BLOCK="0")
    genesis(GENESIS_RULES="3")
    assert genesis() == genesis(GENESIS_RULES="3", GENESIS_MESSAGES_PER_BLOCK="500") == ""
    rules, messages = genesis(GENESIS_RULES="4", GENESIS_MESSAGES_PER_BLOCK="900").splitlines()
    assert "GENESIS_RULES is ignored" in rules
    assert "the value 3 (`shardnet upgrade --rules 4`" in rules
    assert "the value 500 (`shardnet upgrade --rules 5`" in messages
    assert "upgrade" not in genesis(GENESIS_RULES="2", GENESIS_MESSAGES_PER_BLOCK="400")


def test_volume_whose_options_name_no_version_is_compared_by_its_genesis(genesis):
    genesis(GENESIS_RULES="3")
    stored = Path("network/network.json")
    stored.write_text(json.dumps(json.loads(stored.read_text()) | {"rules": None, "committees": "auto"}))
    before = files()
    assert genesis() == genesis(GENESIS_RULES="3", GENESIS_MESSAGES_PER_BLOCK="500", COMMITTEES="everyone") == ""
    assert "created with the value 3 " in genesis(GENESIS_RULES="4")
    assert files() == before


def test_statement_about_disk_growth_names_variables_in_place_of_options(genesis):
    (line,) = (line for line in genesis(GENESIS_IDLE_BLOCK_TIME="60").splitlines() if "15 MB of disk per day" in line)
    assert line.startswith("without SHARDNET_KEEP,")
    assert line.endswith("GENESIS_IDLE_BLOCK_TIME")


@pytest.mark.parametrize("is_new", [True, False])
def test_compact_storage_is_saved_and_permanent(genesis, is_new):
    if not is_new:
        assert "--" not in genesis(SHARDNET_STORAGE="full")
        assert genesis(SHARDNET_STORAGE="") == ""
        assert genesis(SHARDNET_STORAGE="full") == ""
        assert "SHARDNET_STORAGE" in genesis(SHARDNET_STORAGE="small")
        assert settings_with().storage == "full"
    assert "ignored" not in genesis(SHARDNET_STORAGE="" if is_new else "compact")
    before = files()
    assert genesis() == ""
    assert "compact storage is permanent" in genesis(SHARDNET_STORAGE="full")
    assert (files(), settings_with().storage) == (before, "compact")


def test_each_contradicting_variable_warns_and_changes_nothing(genesis):
    genesis()
    before = files()
    assert sorted(line.split()[1] for line in genesis(**CHOICES).splitlines()) == sorted(CHOICES)
    assert genesis(GENESIS_SHARDS="2", GENESIS_BLOCK_TIME="1.0", COMMITTEES="everyone") == ""
    assert files() == before


@pytest.mark.parametrize(("name", "value"), [*((name, "nonsense") for name in CHOICES), ("GENESIS_SHARDS", "33")])
def test_invalid_variable_is_named_and_stops_only_a_new_network(genesis, name, value):
    with pytest.raises(UserError, match=name):
        genesis(**{name: value})
    assert files() == {}
    genesis()
    assert name in genesis(**{name: value})


@pytest.mark.parametrize(
    "variables", [{}, {"PRIVATE_NETWORK": "ture"}, {"SHARDNET_MNEMONIC": TRUFFLE_PHRASE}, {"FUNDED_ACCOUNTS": TRUFFLE_ACCOUNT}]
)
def test_public_network_is_not_created_if_a_private_one_is_required(genesis, variables):
    with pytest.raises(UserError, match="PRIVATE_NETWORK"):
        genesis(**{"PRIVATE_NETWORK": "true"} | variables)
    assert files().keys() <= {Path(".private")}


@pytest.mark.parametrize("variables", [{}, {"SHARDNET_MNEMONIC": TRUFFLE_PHRASE}])
def test_public_network_does_not_start_while_a_private_one_is_required(genesis, variables):
    genesis(**variables)
    Path("network/test-accounts.json").unlink(missing_ok=True)
    before = files()
    assert not node_starts(PRIVATE_NETWORK="true")
    with pytest.raises(UserError, match="down --volumes"):
        genesis(PRIVATE_NETWORK="true", SHARDNET_MNEMONIC=PHRASE)
    assert not node_starts(), "a container that is older than the variable"
    genesis(PRIVATE_NETWORK="false")
    assert node_starts()
    assert files() == before


@pytest.mark.parametrize("name", ["SHARDNET_MNEMONIC", "FUNDED_ACCOUNTS"])
def test_private_network_restarts_without_its_secrets(genesis, name):
    genesis(PRIVATE_NETWORK="true", **{name: CHOICES[name]})
    assert genesis(PRIVATE_NETWORK="true") == ""
    assert node_starts(PRIVATE_NETWORK="true")


def test_damaged_or_missing_network_is_left_for_a_restore(genesis):
    genesis(SHARDNET_MNEMONIC=PHRASE)
    for name in ("test-accounts.json", "genesis.json", "network.json"):
        Path("network", name).write_text("{")
        assert "warning" in genesis(PRIVATE_NETWORK="true", **CHOICES)
    shutil.rmtree("network")
    genesis(PRIVATE_NETWORK="true")
    assert not Path("network").exists()


@pytest.mark.parametrize("database", [None, STORE, "shard-0"])
def test_network_without_the_marker_is_replaced_only_if_it_never_ran(genesis, database):
    genesis()
    before = GENESIS.read_bytes()
    Path(".complete").unlink()
    if database:
        (CONFIG.parent / database).mkdir()
    genesis()
    assert (GENESIS.read_bytes() == before) == bool(database)
    assert Path(".complete").exists()


def test_node_keeps_the_host_names_and_abis_of_its_file(genesis, tmp_path):
    genesis()
    CONFIG.write_text('abi = ["own"]\n' + CONFIG.read_text())
    (tmp_path / "out").mkdir()
    CONFIG.with_name("own").mkdir()
    settings = settings_with(SHARDNET_ALLOWED_HOSTS="host.docker.internal", SHARDNET_ABI='["/host/out"]')
    assert settings.allowed_hosts == ("node-0", "node-1", "node-2", "node-3", "host.docker.internal")
    assert settings.abi == (CONFIG.absolute().with_name("own"), tmp_path / "out")


def test_node_warns_of_contracts_that_it_cannot_read_but_not_of_an_empty_folder(genesis, tmp_path, capsys):
    def warnings():
        settings_with()
        return capsys.readouterr().err

    genesis()
    assert "COMPOSE_CONTRACTS_DIR" in warnings()
    Path("out").mkdir()
    assert warnings() == ""
    Path("out/Counter.json").write_text("{")
    assert "Counter.json" in warnings()


def test_bad_contracts_neither_stop_a_node_nor_hide_the_good_ones(genesis):
    genesis()
    folder = Path("workspace/out")
    folder.parent.mkdir()
    folder.touch(0o755)
    assert node_starts()
    folder.unlink()
    folder.mkdir()
    odd_types = [json.dumps([{"name": "f", "inputs": [{"type": kind}]}]).encode() for kind in ("uint7", "(", "", "tuple")]
    for number, content in enumerate([b"", b"\xff", b"[" * 9999, b"[{}]", b'{"abi": [1]}', *odd_types, b'[{"name": "ownCount"}]']):
        (folder / f"{number}.json").write_bytes(content)
    os.mkfifo(folder / "pipe.json")
    (folder / "loop.json").symlink_to("loop.json")
    (folder / "locked.json").touch(0)
    assert node_starts()
    assert b"ownCount" in abi_document(WatchedAbis([folder]).current())


def test_abi_paths_of_the_host_warn_and_those_of_the_container_apply(genesis, capsys):
    genesis()
    Path("workspace/out").mkdir(parents=True)
    for value in ('["/host/out"]', '["network/genesis.json"]', "out"):
        assert node_starts(SHARDNET_ABI=value)
        assert "COMPOSE_CONTRACTS_DIR" in capsys.readouterr().err
    Path("Own.json").write_text('[{"name": "f"}]')
    assert settings_with(SHARDNET_ABI='["/host/out", "Own.json", "workspace"]').abi == (Path("Own.json"), Path("workspace"))


def test_empty_or_invalid_setting_is_ignored_unless_it_is_strict(genesis, capsys):
    genesis()
    Path("out").mkdir()
    for name in ("SHARDNET_ABI", "SHARDNET_ENGINE", "SHARDNET_LOG_LEVEL", "SHARDNET_MEMPOOL_BYTES_MAX"):
        for value in ("", "nonsense"):
            assert settings_with(**{name: value}) == settings_with()
            assert (name in capsys.readouterr().err) == bool(value)
    assert settings_with(SHARDNET_LOG_LEVEL="debug").log_level == "debug"
    assert settings_with(SHARDNET_ALLOW_ORIGIN="").allow_origin == ()
    with pytest.raises(UserError, match="SHARDNET_FAUCET"):
        settings_with(SHARDNET_FAUCET="flase")


def test_node_remembers_only_what_its_variables_close(genesis):
    genesis()
    settings_with(
        SHARDNET_FAUCET="false", SHARDNET_ALLOW_ORIGIN="https://app.example", SHARDNET_UNLIMITED_CLIENTS="::1", SHARDNET_KEEP="1d"
    )
    assert settings_with(SHARDNET_FAUCET="true", SHARDNET_ALLOW_ORIGIN="*").faucet
    plain = settings_with()
    assert (plain.faucet, plain.allow_origin, plain.unlimited_clients, plain.keep) == (False, (), (), None)


@pytest.mark.parametrize(
    ("saved", "variable", "left"),
    [
        ("*", "https://a.example", ("https://a.example",)),
        ("localhost,https://a.example", "localhost,https://b.example", ("localhost",)),
        ("localhost", "http://localhost:3000", ()),
    ],
)
def test_origin_that_only_a_variable_allows_goes_away_with_it(genesis, saved, variable, left):
    genesis()
    change_config(CONFIG, {"allow_origin": saved.split(",")})
    assert settings_with(SHARDNET_ALLOW_ORIGIN=variable).allow_origin == tuple(variable.split(","))
    assert settings_with().allow_origin == left


def test_prune_and_restore_ignore_the_same_settings_as_a_node(genesis, capsys):
    genesis()
    with patch.dict(os.environ, COMPOSE_WORKSPACE=".", SHARDNET_ABI="out"):
        folder = GENESIS.parent.absolute()
        assert NodeReader(folder, folder).read(folder / "node-0").problems == []
        with pytest.raises(UserError, match="no databases"):
            prune.main(["--data-dir", "network", "--keep", "24h"], standalone_mode=False)
    assert capsys.readouterr().err.count("SHARDNET_ABI is ignored") == 1


def test_variables_and_options_complete_a_partial_file(genesis):
    genesis()
    CONFIG.write_text('node_key = "node.key"\nexecutor = "replaced"')
    assert node_starts(SHARDNET_GENESIS=str(GENESIS), SHARDNET_DATA_DIR="data")


def test_settings_that_the_nodes_do_not_get_warn(genesis):
    genesis()
    assert [line.split()[1] for line in genesis(**dict.fromkeys(WITHHELD, "1")).splitlines()] == list(WITHHELD)


def test_full_disk_does_not_block_a_repair(genesis):
    genesis()
    with patch("tempfile.mkdtemp", side_effect=OSError("No space left on device")):
        assert "No space" in genesis()


@pytest.mark.parametrize(("value", "warns"), [("", True), ("true", True), ("False", False), ("0", False)])
def test_faucet_warning_follows_its_variable(genesis, value, warns):
    output = genesis(SHARDNET_MNEMONIC=PHRASE, SHARDNET_FAUCET=value)
    assert ("turn it off with SHARDNET_FAUCET=false" in output) == ("warning" in output) == warns
    assert settings_with().faucet


@pytest.mark.parametrize("name", ["SHARDNET_MNEMONIC", "FUNDED_ACCOUNTS"])
@pytest.mark.parametrize("value", ["@mnemonic.txt", "team.txt", "../team"])
def test_file_of_the_host_gets_the_advice_to_pass_its_content(genesis, name, value):
    with pytest.raises(UserError, match=rf'{name}="\$\(cat FILE\)"'):
        genesis(**{name: value})


@pytest.mark.parametrize("name", ["SHARDNET_MNEMONIC", "FUNDED_ACCOUNTS"])
def test_empty_variable_creates_no_public_network_but_resumes_one(genesis, name):
    with pytest.raises(UserError, match=f"{name} is empty"):
        genesis(**{name: ""})
    assert not GENESIS.exists()
    genesis()
    assert genesis(**{name: ""}) == ""


def test_mounted_mnemonic_is_read(genesis):
    Path("mnemonic.txt").write_text(PHRASE)
    genesis(SHARDNET_MNEMONIC="@mnemonic.txt")
    assert genesis(SHARDNET_MNEMONIC=PHRASE) == ""


def test_accounts_file_is_needed_only_for_a_new_network(genesis, alloc):
    genesis(GENESIS_ALLOC="./docker/alloc/accounts.json")
    assert FACTORY in GENESIS.read_text()
    alloc.write_text(alloc.read_text().replace("0x00", "0x01"))
    assert "GENESIS_ALLOC is ignored" in genesis(GENESIS_ALLOC=alloc.name)
    alloc.unlink()
    assert "copy the file there" in genesis(GENESIS_ALLOC=alloc.name)


@pytest.mark.parametrize("value", ["missing.json", "/host/accounts.json", ".", "{" * 5000], ids=len)
def test_accounts_file_outside_its_folder_gets_the_advice_to_copy_it(genesis, value):
    with pytest.raises(UserError, match="no file in docker/alloc"):
        genesis(GENESIS_ALLOC=value)


def test_huge_balances_need_the_variable_that_the_refusal_names(genesis, alloc):
    alloc.write_text(json.dumps({FACTORY: {"balance": hex(2**249)}}))
    with pytest.raises(UserError, match="set GENESIS_CAP_BALANCES to 10000000000 "):
        genesis(GENESIS_ALLOC=alloc.name)
    variables = {"GENESIS_ALLOC": alloc.name, "GENESIS_CAP_BALANCES": "10000000000"}
    assert "GENESIS_CAP_BALANCES lowers 1 balance " in genesis(**variables)
    assert genesis(**variables) == ""


def test_bad_accounts_file_is_named_as_on_the_host(genesis, alloc):
    alloc.write_text("{")
    with pytest.raises(UserError, match=r"docker/alloc/accounts\.json"):
        genesis(GENESIS_ALLOC=alloc.name)


@pytest.mark.parametrize("code", ["0x", "0xef0100" + FACTORY[2:]])
def test_accounts_file_cannot_fund_a_public_key_on_a_private_network(genesis, alloc, code):
    alloc.write_text(json.dumps({TRUFFLE_ACCOUNT: {"balance": "0x100", "code": code}}))
    assert "GENESIS_ALLOC" in genesis(PRIVATE_NETWORK="true", SHARDNET_MNEMONIC=PHRASE, GENESIS_ALLOC=alloc.name)
    assert TRUFFLE_ACCOUNT not in GENESIS.read_text().lower()


def test_node_gets_the_working_compilers_and_warns_of_the_others(genesis, tmp_path, capsys):
    genesis()
    Path("out").mkdir()
    assert settings_with().compilers == (), "no folder is mounted"
    folder = tmp_path / "compilers"
    (folder / "subfolder").mkdir(parents=True)
    (folder / ".gitignore").touch(0o755)
    assert (settings_with().compilers, capsys.readouterr().err) == ((), "")
    for name, mode in (("solc", 0o755), ("solc-broken", 0o755), ("solc-plain", 0o644)):
        (folder / name).touch(mode)
    (folder / "solc").write_text(SOLC)
    assert settings_with(SHARDNET_COMPILERS='["/host/solc"]').compilers == (folder / "solc",)
    for line, remedy in zip(capsys.readouterr().err.splitlines(), ("docker/compilers", "static build", "chmod"), strict=True):
        assert remedy in line
    with patch("shardnet.cli.compose.compilers.COMPILERS_MAX", 1):
        assert settings_with(SHARDNET_COMPILERS='["compilers/solc"]').compilers == (Path("compilers/solc"),)
