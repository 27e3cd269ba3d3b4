"""The code of the Compose services, on a folder in place of the volume."""

import json
import os
import shutil
from pathlib import Path
from unittest.mock import patch

import pytest

from node.config import load_config
from node.hosting.names import STORE
from primitives.errors import UserError
from shardnet.cli.compose.nodes import adapt_to_compose
from shardnet.cli.compose.variables import VARIABLES
from shardnet.cli.compose.volume import prepare_volume
from shardnet.cli.operate.node import node

PHRASE = "neck paper clown left grid team island hold quantum various immune reason"
OTHER_PHRASE = "pizza clap cherry curtain mandate clip summer vanish punch abuse board thought"
TRUFFLE_PHRASE = "candy maple cake sugar pudding cream honey rich smooth crumble sweet treat"
TRUFFLE_ACCOUNT = "0x627306090abab3a6e1400e9345bc60c78a8bef57"
TEAM = f"0x{'c4' * 20} 5"
CHOICES = {"SHARDS": "3", "BLOCK_TIME": "0.5", "IDLE_BLOCK_TIME": "9", "CHAIN_ID_BASE": "900", "COMMITTEES": "wide"}
CHOICES |= {"SHARDNET_MNEMONIC": PHRASE, "FUNDED_ACCOUNTS": TEAM}
CONFIG = Path("network/node-0/node.toml")
GENESIS = Path("network/genesis.json")


@pytest.fixture(autouse=True)
def volume(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in (*VARIABLES.values(), "PRIVATE_NETWORK"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
def genesis(capsys):
    """A function that runs the service with some variables, and returns its output."""

    def run(**variables):
        with patch.dict(os.environ, variables):
            prepare_volume.main(["--hosts", "node-0,node-1,node-2,node-3", "--listen-host", "0.0.0.0"], standalone_mode=False)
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


def files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}


def test_variables_shape_a_new_network_and_later_starts_are_silent(genesis):
    assert CHOICES.keys() == set(VARIABLES.values())
    assert PHRASE not in genesis(**CHOICES)
    wanted = {"shard_count": 3, "block_time_ms": 500, "idle_block_time_ms": 9000, "chain_id_base": 900, "committees": "wide"}
    assert wanted.items() <= json.loads(GENESIS.read_text())["parameters"].items()
    assert genesis(**CHOICES) == genesis() == genesis(**dict.fromkeys(CHOICES, "")) == ""
    assert "another mnemonic" in genesis(SHARDNET_MNEMONIC=OTHER_PHRASE)
    assert "other funded accounts" in genesis(FUNDED_ACCOUNTS=TEAM + "0")


def test_each_contradicting_variable_warns_and_changes_nothing(genesis):
    genesis()
    before = files()
    assert sorted(line.split()[1] for line in genesis(**CHOICES).splitlines()) == sorted(CHOICES)
    assert genesis(SHARDS="2", BLOCK_TIME="1.0", COMMITTEES="everyone") == ""
    assert files() == before


@pytest.mark.parametrize(("name", "value"), [*((name, "nonsense") for name in CHOICES), ("SHARDS", "33")])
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


@pytest.mark.parametrize("has_run", [False, True])
def test_network_without_the_marker_is_replaced_only_if_it_never_ran(genesis, has_run):
    genesis()
    before = GENESIS.read_bytes()
    Path(".complete").unlink()
    if has_run:
        (CONFIG.parent / STORE).mkdir()
    genesis()
    assert (GENESIS.read_bytes() == before) == has_run
    assert Path(".complete").exists()


def test_node_keeps_the_host_names_and_abis_of_its_file(genesis, tmp_path):
    genesis()
    CONFIG.write_text('abi = ["own"]\n' + CONFIG.read_text())
    (tmp_path / "out").mkdir()
    settings = adapt_to_compose(load_config(CONFIG, {"SHARDNET_ALLOWED_HOSTS": "host.docker.internal"}), CONFIG, tmp_path)
    assert settings.allowed_hosts == ("node-0", "node-1", "node-2", "node-3", "host.docker.internal")
    assert settings.abi == (CONFIG.absolute().with_name("own"), tmp_path / "out")


def test_node_warns_of_contracts_that_it_cannot_read_but_not_of_an_empty_folder(genesis, tmp_path, capsys):
    def warnings():
        adapt_to_compose(load_config(CONFIG, {}), CONFIG, tmp_path)
        return capsys.readouterr().err

    genesis()
    assert "CONTRACTS_DIR" in warnings()
    Path("out").mkdir()
    assert warnings() == ""
    Path("out/Counter.json").write_text("{")
    assert "Counter.json" in warnings()
