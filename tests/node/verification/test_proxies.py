"""The node's method, the API and the commands' finder agree on each kind of proxy, on a real EVM."""

import json

import pytest

from primitives.evm.proxies import BEACON_SLOT, IMPLEMENTATION_SLOT
from shardnet.cli.develop.function_calls import Target
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.functions import find_function
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.rpc import CallRefused, ShardClient
from tests.e2e.clients import PACKAGES, require_installed
from tests.node.verification.support import Api
from tests.shardnet.client.test_decoding import SLOT_PROXY, clone_of, forwarding, returning
from tests.shardnet.dev.support import running

pytestmark = pytest.mark.long
TARGET = "11" * 20
SHORT = "00" * 4 + "22" * 16
ARGUMENTS = "fe" + "ab" * 300
STORED = int.from_bytes(IMPLEMENTATION_SLOT)
BEACON = int.from_bytes(BEACON_SLOT)


def place(number):
    return f"{0xC0DE << 144 | number:040x}"


def master_copy(slot, otherwise):
    """Return code that returns a slot for `masterCopy()`."""
    return f"5f3560e01c63a619486e1415601857600{slot}545f5260205ff35b{otherwise}"


HELPERS = {
    TARGET: returning(7),
    SHORT: returning(7),
    place(1): returning(int(TARGET, 16)),
    place(2): "5b5f56",
    place(3): "5f5ffd",
    place(4): SLOT_PROXY,
    place(5): clone_of(place(6)),
    place(6): clone_of(place(5)),
    place(7): f"5a620493e010600a57fe5b{returning(int(TARGET, 16))}",
    **{place(10 + i): clone_of(place(11 + i)) for i in range(5)},
}
"""Beacons 1, 2, 3 and 7 return the target, loop, revert and need over 300,000 gas."""
CLONES = {
    "ERC-1167": clone_of(TARGET),
    "ERC-1167 with arguments": clone_of(TARGET) + ARGUMENTS,
    "ERC-7511": f"365f5f375f5f365f73{TARGET}5af43d5f5f3e5f3d91602a57fd5bf3",
    "ERC-3448": f"363d3d373d3d3d3d60368038038091363936013d73{TARGET}5af43d3d93803e603457fd5bf3{ARGUMENTS}",
    "appended arguments": f"3d3d3d3d363d3d3761012d603736393661012d013d73{TARGET}5af43d3d93803e603557fd5bf3{ARGUMENTS}",
    "with receive": f"36602c57343d527f{'9e' * 32}593da1005b363d3d373d3d3d3d61012d806062363936013d73{TARGET}5af43d3d93803e606057fd5bf3"
    + ARGUMENTS,
}
CASES = {
    **{name: (code, {}, [(TARGET, "clone")]) for name, code in CLONES.items()},
    "short address": (f"363d3d373d3d3d363d6f{SHORT[8:]}5af43d82803e903d91602757fd5bf3", {}, [(SHORT, "clone")]),
    "delegation": (f"ef0100{TARGET}", {}, [(TARGET, "delegation")]),
    "slot": (SLOT_PROXY, {STORED: TARGET}, [(TARGET, "erc1967")]),
    "beacon": (SLOT_PROXY, {BEACON: place(1)}, [(TARGET, "beacon")]),
    "safe": (master_copy(0, forwarding("5f54")), {0: TARGET}, [(TARGET, "safe")]),
    "clone of a proxy": (clone_of(place(4)), {STORED: TARGET}, [(place(4), "clone"), (TARGET, "erc1967")]),
    "cycle": (clone_of(place(5)), {}, [(place(5), "clone"), (place(6), "clone")]),
    "long chain": (clone_of(place(10)), {}, [(place(10 + i), "clone") for i in range(3)]),
    "endless beacon": (SLOT_PROXY, {BEACON: place(2)}, []),
    "reverting beacon": (SLOT_PROXY, {BEACON: place(3)}, []),
    "expensive beacon": (SLOT_PROXY, {BEACON: place(7)}, []),
    "beacon without code": (SLOT_PROXY, {BEACON: place(99)}, []),
    "factory of safes": (master_copy(0, "00fe" + forwarding("5f54")), {0: TARGET}, []),
    "owner in slot 0": (master_copy(1, forwarding("600154")), {0: TARGET, 1: SHORT}, []),
    "factory of clones": (f"7f73{TARGET}5af4{'00' * 9}00", {}, []),
    "no code": ("", {}, []),
}
"""Each account's code and storage, and the implementations behind it."""
ADDRESSES = {name: f"0x{place(100 + i)}" for i, name in enumerate(CASES)}


def install(dev, address, code, storage):
    dev("anvil_setCode", address, f"0x{code}")
    for slot, word in storage.items():
        dev("anvil_setStorageAt", address, hex(slot), f"0x{word:0>64}")


def expected(name):
    return [{"address": f"0x{address}", "kind": kind} for address, kind in CASES[name][2]]


@pytest.fixture(scope="module")
def dev():
    with running() as dev:
        for address, code in HELPERS.items():
            install(dev, f"0x{address}", code, {})
        for name, (code, storage, _) in CASES.items():
            install(dev, ADDRESSES[name], code, storage)
        dev("evm_mine")
        yield dev


@pytest.mark.parametrize("name", CASES)
def test_node_api_and_commands_find_the_same_implementations(dev, name):
    address = ADDRESSES[name]
    chain = [each["address"] for each in expected(name)]
    assert dev("shard_getImplementations", address) == expected(name)
    assert ContractFinder(ShardClient(dev.client, 0), Abis([]), "latest")._chain(address) == [address, *chain]
    (entry,) = Api(dev.url)("getsourcecode", address=address)["result"]
    assert (entry["Proxy"], entry["Implementation"]) == (("1", chain[-1]) if chain else ("0", ""))


def test_samples_do_what_their_names_say(dev):
    for name in (*CLONES, "short address", "safe"):
        assert int(dev("eth_call", {"to": ADDRESSES[name], "data": "0x01"}), 16) == 7, name
    for call in ({"to": f"0x{place(7)}"}, {"to": ADDRESSES["factory of safes"], "data": "0xa619486e"}):
        assert dev("eth_call", call).endswith(TARGET)


def test_batch_gives_each_call_its_own_result_or_error(dev):
    arguments = [["0x12"], [ADDRESSES["slot"], "0xffffff"], *([address] for address in ADDRESSES.values())]
    calls = [("shard_getImplementations", each) for each in arguments]
    assert dev.client.batch(calls[2:], "/shard/0") == [expected(name) for name in CASES]
    for call, cause in zip(calls, ("argument 0", "header not found"), strict=False):
        with pytest.raises(CallRefused, match=cause):
            dev.client.batch([*calls[2:], call], "/shard/0")


def test_real_safe_is_recognized(dev):
    artifact = PACKAGES / "@safe-global/safe-contracts/build/artifacts/contracts/proxies/SafeProxy.sol/SafeProxy.json"
    require_installed("Safe", artifact)
    install(dev, f"0x{place(90)}", json.loads(artifact.read_text())["deployedBytecode"][2:], {0: TARGET})
    assert dev("shard_getImplementations", f"0x{place(90)}") == expected("safe")


def test_function_of_the_fallback_handler_of_a_safe_is_still_taken_from_its_artifact(dev):
    def artifact(name, function, code):
        abi = ({"type": "function", "name": function, "inputs": [], "outputs": []}, {"type": "fallback"})
        return Contract(name, abi, deployed=code)

    abis = Abis([artifact("Safe", "nonce", HELPERS[TARGET]), artifact("Handler", "getModules", "00")])
    owners = Target(ADDRESSES["safe"], 0, "--shard", "latest").owners(dev.client, abis)
    found = [find_function(name, 0, owners, abis, needs_outputs=False) for name in ("nonce", "getModules")]
    assert [(each.contract.name, each.is_guess) for each in found] == [("Safe", False), ("Handler", True)]


def test_result_follows_the_block_also_on_a_fork(dev):
    proxy = f"0x{place(91)}"
    blocks = {}
    for implementation in (TARGET, SHORT):
        install(dev, proxy, SLOT_PROXY, {STORED: implementation})
        dev("evm_mine")
        blocks[implementation] = dev("eth_blockNumber")
        dev("evm_mine")
    with running("--fork-url", f"{dev.url}/shard/0") as fork:
        for node in (dev, fork):
            assert node("shard_getImplementations", ADDRESSES["beacon"]) == expected("beacon")
            for implementation, block in blocks.items():
                assert node("shard_getImplementations", proxy, block) == [{"address": f"0x{implementation}", "kind": "erc1967"}]


def test_link_is_confirmed_only_if_the_chain_agrees_and_changes_nothing(dev):
    api = Api(dev.url)

    def link(address, **claim):
        return api("checkproxyverification", guid=api("verifyproxycontract", {"address": address} | claim)["result"])

    proxy = ADDRESSES["beacon"]
    assert link(proxy)["status"] == link(proxy, expectedimplementation=f"0x{TARGET}")["status"] == "1"
    for address, cause in ((proxy, f"is 0x{TARGET}, not 0x{SHORT}"), (f"0x{TARGET}", "is no proxy")):
        before = api("getsourcecode", address=address)
        refused = link(address, expectedimplementation=f"0x{SHORT}")
        assert refused["status"] == "0"
        assert cause in refused["result"]
        assert api("getsourcecode", address=address) == before
    assert "guid is missing or invalid" in api("checkproxyverification", guid="12")["result"]
