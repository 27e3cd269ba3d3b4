"""A contract's own ABI comes first, a proxy uses its implementation's, and an ambiguous match is marked."""

import json

import pytest

from primitives.evm.proxies import BEACON_SLOT, IMPLEMENTATION_SLOT
from primitives.hashing import keccak256
from shardnet.client.abis import Abis, Contract
from shardnet.testing import start_network
from tests.shardnet.cli.test_commands import run

PAY, PAID = keccak256(b"pay()")[:4], keccak256(b"Paid(uint8,uint8)")
COLLIDING = [
    {"type": "function", "name": name, "inputs": [{"name": "", "type": kind}], "outputs": []}
    for name, kind in (("burn", "uint256"), ("collate_propagate_storage", "bytes16"))
]
"""Two functions with the selector 0x42966c68."""


def returning(number):
    return f"7f{number % 2**256:064x}5f5260205ff3"


def creation(runtime, before=""):
    """Return creation code that runs `before`, and deploys `runtime`."""
    return f"{before}61{len(runtime) // 2:04x}8060{len(before) // 2 + 10:02x}5f395ff3{runtime}"


def forwarding(push_target):
    return f"365f5f375f5f365f{push_target}5af4503d5f5f3e3d5ff3"


def clone_of(address):
    return f"363d3d373d3d3d363d73{address}5af43d82803e903d91602b57fd5bf3"


SLOT_PROXY = forwarding(f"7f{IMPLEMENTATION_SLOT.hex()}54")


def slot_proxy(address):
    return creation(SLOT_PROXY, f"73{address}7f{IMPLEMENTATION_SLOT.hex()}55")


def artifact(runtime, result, indexed):
    inputs = [{"name": name, "type": "uint8", "indexed": name == indexed} for name in ("payer", "payee")]
    pay = {"type": "function", "name": "pay", "inputs": [], "outputs": [{"name": "", "type": result}]}
    return {"abi": [pay, {"type": "event", "name": "Paid", "inputs": inputs}], "bytecode": creation(runtime), "deployedBytecode": runtime}


_EMIT = f"60025f5260017f{PAID.hex()}60205fa2"
"""Logs Paid with the topic 1 and the data 2."""
SHOP, TILL = _EMIT + returning(3), _EMIT + returning(-7)
ARTIFACTS = {"Shop": artifact(SHOP, "uint256", "payer"), "Till": artifact(TILL, "int256", "payee")}


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    (folder / "out").mkdir()
    for name, content in ARTIFACTS.items():
        (folder / "out" / f"{name}.json").write_text(json.dumps(content))
    return folder


@pytest.fixture(scope="module")
def network(project):
    with start_network(shards=1, args=["--quiet"], folder=project) as network:
        yield network


@pytest.fixture(scope="module")
def addresses(network):
    """Contracts that run Till's code in different ways, and one that no artifact describes."""

    def deploy(code):
        return network.deploy_everywhere(Contract("Raw", (), code)).address[2:].lower()

    till = network.deploy_everywhere("Till").address[2:].lower()
    beacon = deploy(creation(returning(int(till, 16))))
    asks_beacon = f"60205f5f5f7f{BEACON_SLOT.hex()}545afa50" + "5f51" + forwarding("84")
    return {
        "itself": till,
        "clone": deploy(creation(clone_of(till))),
        "slot": deploy(slot_proxy(till)),
        "clone of proxy": deploy(creation(clone_of(deploy(creation(SLOT_PROXY))), f"73{till}7f{IMPLEMENTATION_SLOT.hex()}55")),
        "beacon": deploy(creation(asks_beacon, f"73{beacon}7f{BEACON_SLOT.hex()}55")),
        "other": deploy(creation(forwarding("5f54"), f"73{till}5f55")),
        "unknown": deploy(creation(TILL + "00")),
    }


def traced(network, project, capsys, address, *options):
    sent = network.shards[0].send("0x" + address, PAY)
    assert run("trace", sent.hash, "--rpc", network.url, "--abi", project / "out", *options) == 0
    return capsys.readouterr().out


@pytest.mark.network
@pytest.mark.parametrize("kind", ["itself", "clone", "slot", "clone of proxy", "beacon"])
def test_event_is_decoded_with_abi_of_emitter_or_implementation(network, addresses, kind):
    (event,) = network.shards[0].send("0x" + addresses[kind], PAY).events
    assert event.args == {"payer": 2, "payee": 1}


@pytest.mark.network
def test_ambiguous_event_is_decoded_only_when_the_caller_names_the_contract(network, addresses):
    assert network.shards[0].send("0x" + addresses["other"], PAY).events == []
    assert network.contract_at("Till", addresses["other"]).on[0].write.pay().events[0].args == {"payer": 2, "payee": 1}


@pytest.mark.network
@pytest.mark.parametrize("kind", ["itself", "clone", "slot", "clone of proxy", "beacon", "other"])
def test_trace_decodes_proxy_with_abi_of_implementation(network, project, addresses, capsys, kind):
    output = traced(network, project, capsys, addresses[kind])
    assert "event Paid(2, 1)\n" in output
    assert {line.partition(".pay()")[2].partition("  [")[0] for line in output.splitlines() if ".pay()" in line} == {" → -7"}


@pytest.mark.network
def test_trace_marks_a_result_or_event_that_several_abis_could_decode_as_ambiguous(network, project, addresses, capsys):
    assert traced(network, project, capsys, addresses["unknown"]).count("(ambiguous: other ABIs fit too)") == 2
    assert traced(network, project, capsys, addresses["unknown"], "--json").count('"ambiguous": true') == 2


@pytest.mark.parametrize("kind", ["function", "error"])
def test_colliding_selector_is_ambiguous_unless_the_contract_is_known(kind):
    contracts = [Contract(entry["name"], (entry | {"type": kind},)) for entry in COLLIDING]
    abis, data = Abis(contracts), bytes.fromhex("42966c68") + bytes(32)
    decode = abis.call if kind == "function" else abis.error
    assert decode(data).text == "burn(0) (ambiguous: other ABIs fit too)"
    assert decode(data, [None, contracts[1], contracts[0]]).text == f"collate_propagate_storage(0x{'00' * 16})"
    assert not decode(data[:-1] + b"\1").is_ambiguous, "the value fits only one type"


@pytest.mark.parametrize(("other", "shown"), [(("src", "dst"), ["from", "to"]), (("to", "from"), ["", ""])])
def test_parameter_names_are_omitted_if_abis_disagree_on_their_order(other, shown):
    entries = [
        {"type": "error", "name": "E", "inputs": [{"name": name, "type": "uint8"} for name in names]} for names in (("from", "to"), other)
    ]
    decoded = Abis([Contract("C", (entry,)) for entry in entries]).error(keccak256(b"E(uint8,uint8)")[:4] + bytes(64))
    assert ([argument.name for argument in decoded.arguments], decoded.is_ambiguous) == (shown, False)
