"""Signatures are read as cast reads them, and a name stands for exactly one function."""

import re

import pytest

from shard.contracts.artefacts import abi_type
from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.functions import Function, find_function
from shardnet.client.abis.signatures import BadCall, parse_signature


def contract(name: str, *signatures: str, **fields: object) -> Contract:
    return Contract(name, tuple({"outputs": []} | parse_signature(text) | fields for text in signatures))


SHOP = contract(
    "Shop", "buy(uint count)", "buy(uint count, address to)", "set(uint8)", "set(string)", "sold()(uint)", stateMutability="view"
)
OTHER = contract("Other", "buy(bool)", "sold()(bool)", "only(uint)(uint)", stateMutability="view")
PROXY = contract("Proxy", "admin()(address)", "sold()(bytes32)")
ABIS = Abis([OTHER, SHOP])


def find(text: str, count: int, *owners: Contract | None, needs_outputs: bool = True) -> Function:
    return find_function(text, count, owners, ABIS, needs_outputs=needs_outputs)


@pytest.mark.parametrize(
    ("text", "inputs", "outputs"),
    [
        ("f()", "", None),
        ("f()()", "", ""),
        ("f(uint,int)(uint)", "uint256,int256", "uint256"),
        ("f(uint a, bytes calldata b) returns (bool ok)", "uint256,bytes", "bool"),
        ("function f(address payable to) external view returns (string memory)", "address", "string"),
        ("f(uint) view (uint)", "uint256", "uint256"),
        ("f(uint,)", "uint256", None),
        ("f((uint,(bool,bytes32)[2])[] memory x)((uint,int8)[][3])", "(uint256,(bool,bytes32)[2])[]", "(uint256,int8)[][3]"),
        ("f(tuple(uint a,bool b) c)", "(uint256,bool)", None),
        ("f(function)", "function", None),
    ],
)
def test_signature_gives_the_canonical_types(text: str, inputs: str, outputs: str | None) -> None:
    entry = parse_signature(text)
    assert (entry["name"], ",".join(map(abi_type, entry["inputs"]))) == ("f", inputs)
    assert (",".join(map(abi_type, entry["outputs"])) if "outputs" in entry else None) == outputs


@pytest.mark.parametrize(
    "text",
    [
        *("", "(", "f(", "f(uint", "f(uint))", "f(uint)uint", "f(uint a b)", "f(,)", "f()()()", "f() returns", "A.f", "f(2)", "é()"),
        *("f(uint7)", "f(bytes33)", "f(Order)", "f(uint[0])", "f(uint[x])", "f" + "(" * 5000, "f(uint" + "[]" * 5000 + ")"),
    ],
    ids=lambda text: text[:20],
)
def test_malformed_signature_is_rejected(text: str) -> None:
    with pytest.raises(BadCall, match="is not a function's name or signature: "):
        parse_signature(text)


def test_code_at_the_address_and_the_number_of_arguments_choose_the_function() -> None:
    found = [find("buy", 1, SHOP), find("buy", 2, SHOP), find("buy", 1, OTHER), find("buy", 1, None, SHOP), find("admin", 0, PROXY, SHOP)]
    assert [each.signature for each in found] == ["buy(uint256)", "buy(uint256,address)", "buy(bool)", "buy(uint256)", "admin()"]
    assert not any(each.warning for each in found)
    assert find("sold", 0, PROXY, SHOP).contract is PROXY


def test_name_from_another_artifact_comes_with_a_warning_and_without_its_mutability() -> None:
    found = find("only", 1, None)
    assert "only(uint256) is taken from Other" in found.warning
    assert found.mutability is None
    assert find("sold", 0, None, needs_outputs=False).signature == "sold()"


def test_signature_takes_what_it_omits_from_the_artifact() -> None:
    assert find("sold()", 0, SHOP).entry["outputs"][0]["type"] == "uint256"
    assert find("sold()(int8)", 0, SHOP).entry["outputs"][0]["type"] == "int8"
    assert find("sold()", 0, SHOP).mutability == "view"
    assert find("sold()", 0, None) == Function(parse_signature("sold()"))


def test_signature_that_the_contract_lacks_gets_a_warning_unless_it_has_a_fallback() -> None:
    assert find("sold(uint)", 1, SHOP).warning == "Shop has no function sold(uint256): did you mean 'sold()'?"
    diamond = Contract("Diamond", ({"type": "fallback"},))
    assert not find("sold(uint)", 1, diamond).warning
    with pytest.raises(BadCall, match="its fallback needs a signature"):
        find("sold", 0, diamond)


@pytest.mark.parametrize(
    ("text", "count", "owners", "sentence"),
    [
        ("set", 1, [SHOP], "several functions are named set: write 'set(uint8)' or 'set(string)'"),
        ("buy", 1, [None], "several functions are named buy: write 'buy(bool)()' or 'buy(uint256)()'"),
        ("sold", 0, [None], "write 'sold()(bool)' or 'sold()(uint256)'"),
        ("buy", 3, [SHOP], "buy takes (uint256 count) or (uint256 count, address to): the number of arguments must be 1 or 2, not 3"),
        ("sold", 1, [SHOP], "sold takes no arguments: leave them out"),
        ("f(uint)", 0, [None], "f takes (uint256): the number of arguments must be 1, not 0"),
        ("solt", 0, [None, SHOP], "Shop has no function solt: did you mean 'sold()'?"),
        ("only", 1, [SHOP], "Shop has no function only: check the address, or choose from buy, set, sold"),
        # The Outbox has such a function, but only its own address runs it.
        ("transfer", 2, [None], "no artifact has the code at this address or a function transfer: compile the project"),
    ],
)
def test_unknown_or_ambiguous_function_is_rejected_with_advice(text: str, count: int, owners: list, sentence: str) -> None:
    with pytest.raises(BadCall, match=re.escape(sentence)):
        find(text, count, *owners)


def test_mutability_is_read_from_the_flags_of_old_compilers() -> None:
    flags = [{"payable": True}, {"payable": False, "constant": True}, {"payable": False, "constant": False}, {}]
    assert [Function(each).mutability for each in flags] == ["payable", "view", "nonpayable", None]
