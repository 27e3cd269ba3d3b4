"""`shardnet deploy`."""

import json
import os

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts.artefacts import DEPLOYER
from shardnet.cli.develop.abi_arguments import encode_arguments
from shardnet.client.abis.lookup import NotDeployable
from shardnet.testing import Reverted
from tests.shardnet.cli.test_commands import run
from tests.shardnet.testing import artifacts
from tests.shardnet.testing.artifacts import KEEPS_CREATION, PAIR, constructor, parameters, write_artifact

pytestmark = pytest.mark.network


@pytest.fixture(autouse=True)
def in_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def deploy(network, capsys, *words):
    assert run("deploy", "--rpc", network.url, "--json", *words) == 0
    *steps, done = map(json.loads, capsys.readouterr().out.splitlines())
    return [step["step"] for step in steps], done["address"]


def heights(network):
    return [shard.rpc("eth_blockNumber") for shard in network.shards]


@pytest.mark.parametrize("tool", ["forge", "hardhat"])
def test_deploy_uses_one_address_on_all_shards_and_is_idempotent(network, tmp_path, capsys, tool):
    path = write_artifact(tmp_path, "Keeper", KEEPS_CREATION, constructor("address", "int8", mutability="payable"), tool=tool)
    steps, address = deploy(network, capsys, path, "--value", "1.5", "--from", "2", "--", "1", "-5")
    assert steps == ["deployed"] * 3
    code = "0x" + KEEPS_CREATION + encode(["address", "int8"], [TEST_ACCOUNTS[1].address, -5]).hex()
    assert {(shard.rpc("eth_getCode", address, "latest"), shard.balance(address)) for shard in network.shards} == {(code, 3 * COIN // 2)}
    assert network.shards[2].rpc("eth_getTransactionCount", TEST_ACCOUNTS[2].address, "latest") == "0x1"
    before = heights(network)
    assert deploy(network, capsys, "Keeper", "--value", "1.5", "--", "1", "-5") == (["present"] * 3, address)
    assert heights(network) == before
    assert network.deploy_everywhere(path, [TEST_ACCOUNTS[1].address, -5], salt=0).address == address


def test_deploy_command_completes_an_interrupted_deployment(network, tmp_path, capsys):
    write_artifact(tmp_path, "Keeper", KEEPS_CREATION)
    network.shards[1].send(DEPLOYER, bytes.fromhex(f"{0x2A:064x}{KEEPS_CREATION}"))
    assert deploy(network, capsys, "Keeper", "--salt", "0x2a")[0] == ["deployed", "present", "deployed"]


@pytest.mark.parametrize(
    ("code", "words", "sentence"),
    [
        (artifacts.FAILS_ON_SHARD_1, (), "the constructor of App fails on shard 1 (OddChain()): check the arguments"),
        (artifacts.TOO_LARGE, (), "65,536 bytes of code, over the limit"),
        ("00" * 50_000, (), "over the limit of 49,152"),
        (KEEPS_CREATION, ("--from", "0x" + "11" * 32), "has 0 coins on shard 0"),
    ],
    ids=["revert", "code size", "creation size", "no coins"],
)
def test_deploy_sends_nothing_if_one_shard_would_fail(network, tmp_path, capsys, code, words, sentence):
    write_artifact(tmp_path, "App", code, {"type": "error", "name": "OddChain", "inputs": []}, deployed="00" * 2**16)
    before = heights(network)
    assert run("deploy", "App", "--rpc", network.url, *words) != 0
    (line,) = capsys.readouterr().err.splitlines()
    assert sentence in line
    assert heights(network) == before


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        ("Linked", "Linked needs the library $abab"),
        ("Interface", "Interface has no bytecode"),
        ("Twice", "are both named Twice"),
        ("Missing", "has no contract Missing"),
        ("missing.json", "does not exist"),
        ("src/App.sol", "is source code"),
        ("src/App.sol:App", "is source code"),
        ("broken.json", "is not valid JSON"),
        ("out/App.sol", "is a folder"),
        ("pipe.json", "is not a file"),
        ("App", "takes (uint8): the number of arguments must be 1, not 0"),
        ("App 256", "argument 1 (uint8): '256' does not fit uint8"),
        ("App 1 --value 1", "is not payable"),
        ("App 1 --salt pepper", "is not a salt"),
    ],
)
def test_invalid_deploy_input_gives_a_one_line_error(tmp_path, capsys, words, sentence):
    write_artifact(tmp_path, "Linked", f"73__${'ab' * 17}$__")
    write_artifact(tmp_path, "Interface", "")
    write_artifact(tmp_path, "App", KEEPS_CREATION, constructor("uint8"))
    for tool, code in (("forge", KEEPS_CREATION), ("hardhat", "00")):
        write_artifact(tmp_path, "Twice", code, tool=tool)
    (tmp_path / "broken.json").write_text("{")
    os.mkfifo(tmp_path / "pipe.json")
    assert run("deploy", *words.split()) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert sentence in line


@pytest.mark.parametrize(
    ("kind", "text", "value"),
    [
        ("uint256", "1.5ether", 15 * 10**17),
        ("uint256", "1_000e3", 10**6),
        ("uint256", str(2**256 - 1), 2**256 - 1),
        ("int8", "-0x10", -16),
        ("bool", "false", False),
        ("bytes", "0x", b""),
        ("bytes2", "0xAbCd", b"\xab\xcd"),
        ("string", ' "a", [b', ' "a", [b'),
        ("uint8[][]", "[[1, 2], []]", [[1, 2], []]),
        ("string[2]", '[a b, "c,\\"]"]', ["a b", 'c,"]']),
        (PAIR, '("x)", [-1])', ("x)", [-1])),
    ],
)
def test_constructor_arguments_use_the_notation_of_cast(kind, text, value):
    assert encode_arguments(parameters(kind), [text]) == encode(["(string,int16[])" if kind is PAIR else kind], [value])


@pytest.mark.parametrize(
    ("kind", "text"),
    [
        *(("uint8", text) for text in ("", "1.5", "-1", "1e999999", "nan", "9" * 5000)),
        *(("uint8[]", text) for text in ("1", "[1", "[1],[2]", "[1,,]", "[" * 5000)),
        ("uint8[2]", "[1]"),
        ("bool", "1"),
        ("bytes", "0x1"),
        ("bytes32", "0x12"),
        ("address", "0x12"),
        ("string", "\udcff"),
        ("string[]", '["a]'),
        (PAIR, "(x)"),
        ("uint7", "1"),
        ("no type", "1"),
        ("fixed128x18", "1"),
        ("bytesx", "1"),
    ],
    ids=lambda value: ascii(value)[:20],
)
def test_invalid_constructor_argument_is_identified_by_position(kind, text):
    with pytest.raises(NotDeployable, match=r"^argument 1 \(.{,300}: .*$"):
        encode_arguments(parameters(kind), [text])


def test_deploy_with_the_shard_option_deploys_to_no_other_shard(network, tmp_path, capsys):
    write_artifact(tmp_path, "Keeper", KEEPS_CREATION)

    def holders(address):
        return [shard.number for shard in network.shards if shard.rpc("eth_getCode", address, "latest") != "0x"]

    steps, address = deploy(network, capsys, "Keeper", "--shard", "1")
    assert (steps, holders(address)) == (["deployed"], [1])
    other = network.deploy(tmp_path / "out" / "Keeper.sol" / "Keeper.json", shard=2)
    assert (other.shard.number, holders(other.address)) == (2, [2])
    assert run("deploy", "--rpc", network.url, "Keeper", "--shard", "3") != 0
    assert "there is no shard 3: choose one from 0 to 2" in capsys.readouterr().err


@pytest.mark.parametrize("sender", [TEST_ACCOUNTS[2].address, TEST_ACCOUNTS[2].key], ids=["unlocked", "key"])
def test_create_shows_the_sender_to_the_constructor(network, tmp_path, sender):
    stores_caller = write_artifact(tmp_path, "Owned", "335f55", constructor(mutability="payable"))
    created = network.create(stores_caller, shard=1, value=5, sender=sender)
    assert int(network.shards[1].rpc("eth_getStorageAt", created.address, "0x0", "latest"), 16) == int(TEST_ACCOUNTS[2].address, 16)
    assert network.shards[1].balance(created) == 5
    with pytest.raises(NotDeployable, match="there is no shard -1"):
        network.create(stores_caller, shard=-1)
    with pytest.raises(Reverted):
        network.create(write_artifact(tmp_path, "Odd", artifacts.FAILS_ON_SHARD_1), shard=1, sender=sender)
