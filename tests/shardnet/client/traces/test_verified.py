"""`trace`, `call` and `send` use the contracts that were verified at a real `dev`."""

import json
from contextlib import closing

import pytest

from primitives.evm.proxies import IMPLEMENTATION_SLOT
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.cli.test_commands import run
from tests.shardnet.client.test_decoding import SLOT_PROXY, clone_of
from tests.shardnet.client.traces.network import Network, call
from tests.shardnet.client.traces.test_by_name import SEND
from tests.shardnet.client.traces.test_commands import nodes
from tests.shardnet.client.traces.verified import SOLC, compiled, verify
from tests.shardnet.dev.support import running

pytestmark = [pytest.mark.long, pytest.mark.e2e]
VAULT, POSER, PROXY, CLONE, OTHER = (f"0x{digit * 40}" for digit in "12345")
REMOTE = ("--to-shard", 1, "--gas", 100_000)


@pytest.fixture(scope="module")
def vault():
    require_installed("solc", PACKAGES / "solc")
    return compiled("Vault", has_hash=True)


@pytest.fixture(scope="module")
def network(vault):
    codes = {VAULT: vault.deployed, OTHER: vault.deployed + "00", PROXY: SLOT_PROXY, CLONE: clone_of(VAULT[2:])}
    codes[POSER] = compiled("Outbox", has_hash=False).deployed
    with running("--compiler", str(SOLC)) as dev, closing((network := Network(dev.url)).client):
        for shard in network.shards:
            for address, code in codes.items():
                shard.call("dev_setCode", address, "0x" + code)
            shard.call("dev_setStorageAt", PROXY, "0x" + IMPLEMENTATION_SLOT.hex(), "0x" + VAULT[2:].zfill(64))
        verify(dev, VAULT, "Vault", has_hash=True)
        verify(dev, POSER, "Outbox", has_hash=False)
        yield network


@pytest.fixture
def command(network, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run_command(name, *words, code=0):
        found = run(name, "--rpc", network.url, *words)
        printed = capsys.readouterr()
        assert found == code, printed
        return printed

    return run_command


@pytest.mark.parametrize("address", [VAULT, PROXY, CLONE])
def test_functions_results_and_events_are_decoded_on_another_shard(command, address):
    assert command("call", address, "debt", "--shard", 1) == ("-7\n", "debt() is taken from verified:Vault\n")
    out = command(*SEND, address, "pay", 1, 9, *REMOTE, "--trace").out
    assert "verified:Vault@0x1111…1111.pay(1, 9) → -7" in out
    assert "event verified:Paid(1, 9)" in out
    assert (".verified:pay(1, 9)" in out) == (address != VAULT)
    assert "event verified:Paid(1, 9)" in command(*SEND, address, "pay", 1, 9, "--dry-run").out


@pytest.mark.parametrize("words", [("call",), SEND, (*SEND, "--dry-run"), (*SEND, *REMOTE, "--wait", "finalized")])
def test_errors_are_decoded_only_for_the_verified_code(command, words):
    assert "verified:TooSmall(5)" in "".join(command(*words, CLONE, "pay", 1, 2, code=1))
    assert "TooSmall" not in "".join(command(*words, OTHER, "pay(uint,uint)", 1, 2, code=1))


def test_trace_uses_the_code_of_its_block(network, command, vault):
    address = "0x" + "6" * 40
    network.shards[0].call("dev_setCode", address, "0x" + vault.deployed)
    name = network.send(call(address, vault.artefact().encode_call("pay", 1, 9), 0))
    network.send(call("0x" + "7" * 40, b""))
    network.shards[0].call("dev_setCode", address, "0x00")
    (node,) = nodes(json.loads(command("trace", name, "--json").out), "call")
    assert (node["contract"], node["verified"]) == (None, {"name": "Vault", "match": "exact"})
    assert [each["name"] for each in node["function"]["arguments"]] == ["tip", "amount"]
    assert node["function"]["verified"] == "exact"


def test_partial_match_is_unproven_and_is_no_system_contract(command):
    out, err = command(*SEND, POSER, "post", "--trace")
    assert "unproven:Outbox@0x2222…2222.post()" in out
    assert "event unproven:Sent(1)" in out
    assert err.startswith("warning: post() is taken from unproven:Outbox, a partial match")


def test_mistakes_are_explained_with_the_record(command):
    assert "verified:Vault has no function pai: did you mean 'pay(uint256,uint256)'?" in command("call", PROXY, "pai", code=2).err
    assert "not payable" in command(*SEND, VAULT, "pay", 1, 9, "--value", 1, code=2).err


def test_signature_means_the_same_with_and_without_a_record(command):
    assert command("call", VAULT, "debt()") == command("call", OTHER, "debt()") == (f"0x{2**256 - 7:x}\n", "")
    assert command(*SEND, VAULT, "debt()").err == ""


def test_artifact_comes_before_the_record(command, vault, tmp_path):
    (tmp_path / "Mine.json").write_text(json.dumps({"abi": vault.abi, "deployedBytecode": vault.deployed}))
    printed = "".join(command(*SEND, CLONE, "pay", 1, 9, "--trace", "--abi", "Mine.json"))
    assert "Mine.pay(1, 9)" in printed
    assert "verified" not in printed


def test_function_that_is_guessed_from_an_artifact_keeps_its_call_data(command, tmp_path):
    (tmp_path / "Old.json").write_text(json.dumps([{"name": "pay", "inputs": [{"type": "uint8"}] * 2}]))
    runs = [command(*SEND, each, "pay", 1, 9, "--abi", "Old.json", "--dry-run", "--json", code=1) for each in (VAULT, OTHER)]
    assert len({node["input"] for each in runs for node in nodes(json.loads(each.out), "call")}) == 1
    assert "(verified:Vault has 'pay(uint256,uint256)')" in runs[0].err
