"""Contracts that share a name, a selector or an address do not share an ABI."""

import json
import re
from contextlib import closing
from dataclasses import replace

import pytest

from primitives.hashing import keccak256
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.functions import find_function
from shardnet.client.abis.lookup import read_artifact
from shardnet.client.abis.signatures import BadCall
from shardnet.client.rpc import Client
from shardnet.client.scripts.naming import NamedContract
from shardnet.client.traces import mined
from shardnet.dev.output.lines import format_record
from shardnet.dev.output.records import Record
from shardnet.testing import start_network
from shardnet.testing.scripts import compiled_by_address
from tests.shardnet.cli.test_commands import run
from tests.shardnet.client.test_decoding import COLLIDING, creation

PAY = keccak256(b"pay(uint8,uint8)")[:4] + bytes(64)
EMITS = f"60015f5260026020527f{keccak256(b'Paid(uint8,uint8)').hex()}60405fa100"
"""Logs Paid(1, 2)."""
BURN = bytes.fromhex("42966c68") + bytes(32)
REVERTS = "6342966c685f526024601cfd"
"""Reverts with `BURN`."""


def vault(names, code=EMITS, result="uint8"):
    inputs = [{"name": name, "type": "uint8", "indexed": False} for name in names.split()]
    pay = {"type": "function", "name": "pay", "inputs": inputs, "outputs": [{"name": "", "type": result}]}
    return Contract(
        "Vault", (pay, {"type": "event", "name": "Paid", "inputs": inputs}, {"type": "constructor", "inputs": inputs}), creation(code), code
    )


FIRST = vault("amount tip")
SECOND = vault("tip amount")
BURNER = Contract("Vault", (COLLIDING[0] | {"type": "error"},), creation(REVERTS), REVERTS)
COLLATOR = Contract("Vault", (COLLIDING[1] | {"type": "error"},))


def names(decoded):
    return [each.name for each in decoded.arguments]


def write(folder, *contracts):
    for number, each in enumerate(contracts):
        path = folder / f"out/{number}/{each.name}.json"
        path.parent.mkdir(parents=True)
        path.write_text(json.dumps({"abi": each.abi, "bytecode": each.bytecode, "deployedBytecode": each.deployed}))


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with start_network(args=["--quiet"], folder=tmp_path_factory.mktemp("project")) as network:
        yield network


@pytest.mark.parametrize(
    ("other", "expected"), [(vault("tip amount", "6001"), ["tip", "amount"]), (SECOND, ["", ""]), (replace(FIRST), ["amount", "tip"])]
)
def test_parameters_have_their_own_names_or_none(other, expected):
    abis = Abis([FIRST, other])
    assert names(abis.call(PAY, [abis.identify(b"", other.runtime_code)])) == expected
    assert names(abis.creation(other.creation_code + bytes(64))[1]) == expected


def test_lookups_by_name_do_not_choose_between_artifacts_with_equal_code(tmp_path):
    write(tmp_path, FIRST, SECOND)
    scripted = compiled_by_address([NamedContract("Vault", "0x01", each) for each in (FIRST, SECOND)])
    for contract in (read_artifact("Vault", tmp_path), scripted["0x01"]):
        assert names(Abis().call(PAY, [contract])) == ["", ""]


def test_result_with_two_possible_types_needs_a_signature():
    abis = Abis([vault("a b", result=kind) for kind in ("uint256", "int256")])
    owners = [abis.identify(b"", FIRST.runtime_code)]
    assert abis.result(PAY, b"\xff" * 32, owners).is_ambiguous
    assert find_function("pay(uint8,uint8)(int)", 2, owners, abis, needs_outputs=True).contract is owners[0]
    for text in ("pay", "pay(uint8,uint8)"):
        assert find_function(text, 2, owners, abis, needs_outputs=False).signature == "pay(uint8,uint8)"
        with pytest.raises(BadCall, match=r"\(uint256\)' or .*\(int256\)"):
            find_function(text, 2, owners, abis, needs_outputs=True)


@pytest.mark.long
def test_python_reads_a_result_with_two_possible_types_by_the_advised_signature(network, tmp_path):
    write(tmp_path, *(vault("a b", "5f195f5260205ff3", kind) for kind in ("uint256", "int256")))
    contract = network.create(read_artifact("Vault", tmp_path), [0, 0], shard=0)
    for name in ("pay", "pay(uint8,uint8)"):
        with pytest.raises(TypeError, match="select one") as refusal:
            contract.read[name](1, 2)
        advised = re.findall(r"pay\S+", str(refusal.value).partition(":")[0])
        assert f'["{advised[0]}"]' in str(refusal.value)
        assert {contract.read[each](1, 2) for each in advised} == {-1, 2**256 - 1}
    assert contract.write.pay(1, 2).receipt["status"] == "0x1"


def test_malformed_call_is_not_read_as_another_contracts_function():
    other, own = (Contract("Vault", (each,)) for each in COLLIDING)
    assert Abis([other, own]).call(BURN[:-1] + b"\1", [own]) is None


def test_constructors_error_is_decoded_with_its_own_abi():
    abis = Abis([COLLATOR, BURNER])
    record = Record(sender=bytes(20), data=BURNER.creation_code, error="reverted", revert_data=BURN)
    assert format_record(record, lambda: abis).endswith("reverted: burn(0)\n")
    assert abis.reason(BURN, [replace(BURNER)]) == "burn(0)", "`deploy` links a copy of the artifact"


@pytest.mark.long
@pytest.mark.parametrize("options", [(), ("--to-shard", 1, "--gas", 50_000, "--wait", "finalized")])
def test_send_decodes_an_error_with_the_recipients_abi(network, tmp_path, capsys, options):
    write(tmp_path, COLLATOR, BURNER)
    address = network.deploy_everywhere(BURNER).address
    assert run("send", "--rpc", network.url, "--abi", tmp_path, "--from", 0, address, "--data", "0x01", *options) == 1
    assert "reverted: burn(0))" in capsys.readouterr().err


@pytest.mark.long
def test_trace_decodes_a_passed_on_error_with_the_abi_of_its_origin(network):
    code = f"5f5f5f5f5f73{network.deploy_everywhere(BURNER).address[2:]}5af13d5f5f3e3d5ffd"
    outer = replace(COLLATOR, bytecode=creation(code), deployed=code)
    call = {"from": network.accounts[0], "to": network.deploy_everywhere(outer).address, "gas": hex(100_000)}
    name = network.shards[0].rpc("eth_sendTransaction", call)
    with closing(Client(network.url)) as client:
        tree = mined.trace(client, Abis([outer, BURNER]), name)
    assert [node.fields["reason"] for node in tree.walk() if node.fields["type"] == "call"] == ["burn(0)"] * 2


@pytest.mark.long
def test_events_have_the_names_of_the_artifact_that_a_test_deployed_on_that_shard(network):
    one, other = (network.create(each, [0, 0], shard=shard, sender=network.accounts[5]) for shard, each in enumerate((FIRST, SECOND)))
    assert one.address == other.address
    assert [each.write.pay(1, 2).events[0].args for each in (one, other)] == [{"amount": 1, "tip": 2}, {"tip": 1, "amount": 2}]
