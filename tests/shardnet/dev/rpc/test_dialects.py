"""Each dialect of `dev`, without its peer. tests/shardnet/dev/differential compares them with anvil and Hardhat's node."""

import json
import urllib.request

import pytest

from tests.shardnet.dev.support import SENDER, running, running_anvil

CONTRACT, OTHER = "0x" + "7c" * 20, "0x" + "7d" * 20
HARDHAT = "hardhat 2.28.0"


def caller(url, agent=""):
    """Return a function that sends a request, and returns its result or its error's (code, data)."""

    def call(method, *arguments):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": arguments}).encode()
        request = urllib.request.Request(url, body, {"content-type": "application/json", "user-agent": agent})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            reply = json.load(response)
        return reply["result"] if "result" in reply else (reply["error"]["code"], reply["error"].get("data"))

    return call


@pytest.fixture(scope="module")
def started():
    with running("--shards", "1") as dev:
        yield dev


@pytest.fixture
def url(started):
    snapshot = started("evm_snapshot")
    yield started.url
    started("evm_revert", snapshot)
    started("evm_setAutomine", True)


@pytest.mark.parametrize("code", ["0xfe", "0x5b5f56"], ids=["invalid opcode", "out of gas"])
def test_only_hardhat_clients_see_an_exceptional_halt_as_a_revert_without_data(url, code):
    call, sent = caller(url), {"from": SENDER, "to": CONTRACT, "gas": "0x10000"}
    call("anvil_setCode", CONTRACT, code)
    assert [caller(url, "hardhat 3.0.0")(method, sent) for method in ("eth_call", "eth_sendTransaction")] == [(3, "0x")] * 2
    assert call("eth_call", sent) == (-32000, None)


def test_dev_account_with_code_can_send(url):
    call = caller(url)
    call("anvil_setCode", SENDER, "0x600100")
    receipt = call("eth_getTransactionReceipt", call("eth_sendTransaction", {"from": SENDER, "to": OTHER, "value": "0x1"}))
    assert (receipt["status"], receipt["from"]) == ("0x1", SENDER.lower())


@pytest.mark.parametrize(
    ("kind", "good", "bad"),
    [
        ("string", "", None),
        ("string", "1", 1),
        ("bytes", "0x", None),
        ("bytes", "0x12", "text"),
        ("bytes2", "0x1234", 1),
        ("bytes4", "0x12345678", "0x12"),
        ("bool", False, "no"),
        ("uint8[2]", [1, 2], [1]),
        ("Part", {"note": ""}, None),
        ("Part[]", [{"note": ""}], [{}]),
        ("bytes", [1, 255], [256]),
    ],
)
def test_typed_data_with_missing_or_mistyped_value_is_refused(url, kind, good, bad):
    types = {"Order": [{"name": "field", "type": kind}], "Part": [{"name": "note", "type": "string"}]}
    typed = {"types": types, "primaryType": "Order", "domain": {"name": "Shop"}}
    signed, refused = (caller(url)("eth_signTypedData_v4", SENDER, typed | {"message": {"field": value}}) for value in (good, bad))
    assert (len(signed), refused) == (132, (-32602, None))


def test_typed_data_signing_infers_the_domain_fields_if_none_are_listed(url):
    types = {"Order": [{"name": "size", "type": "uint8"}]}
    typed = {"primaryType": "Order", "domain": {"name": "Shop"}, "message": {"size": 1}}
    empty, whole = (
        caller(url)("eth_signTypedData_v4", SENDER, typed | {"types": types | {"EIP712Domain": fields}})
        for fields in ([], [{"name": "name", "type": "string"}])
    )
    assert (empty, len(empty)) == (whole, 132)


def test_only_hardhat_clients_get_a_null_contract_address_for_a_failed_deployment(url):
    failed, created = (caller(url)("eth_sendTransaction", {"from": SENDER, "data": code, "gas": "0x10000"}) for code in ("0xfe", "0x00"))
    assert caller(url, HARDHAT)("eth_getTransactionReceipt", failed)["contractAddress"] is None
    assert caller(url, HARDHAT)("eth_getTransactionReceipt", created)["contractAddress"] is not None
    assert caller(url)("eth_getTransactionReceipt", failed)["contractAddress"] is not None


@pytest.mark.parametrize(("agent", "pending"), [(HARDHAT, "0x1"), ("", "0x0")])
def test_revert_restores_pooled_transactions_only_for_hardhat_clients(url, agent, pending):
    call, transfer = caller(url, agent), {"from": SENDER, "to": OTHER}
    call("evm_setAutomine", False)
    call("eth_sendTransaction", transfer)
    snapshot = call("evm_snapshot")
    call("eth_sendTransaction", transfer)
    call("evm_revert", snapshot)
    assert call("txpool_status")["pending"] == pending


def test_shardnet_anvil_returns_anvils_result_types_and_error_codes_but_dev_does_not(url):
    def outcomes(call):
        unpaid = {"from": SENDER, "to": OTHER, "value": hex(10**27), "gas": "0x5208"}
        return call("anvil_setBalance", OTHER, "0x1"), type(call("evm_increaseTime", 60)), call("eth_sendTransaction", unpaid)

    assert outcomes(caller(url)) == (True, str, (-32000, None))
    with running_anvil() as other:
        assert outcomes(caller(other)) == (None, int, (-32003, None))


def test_call_at_an_old_block_uses_that_blocks_base_fee(url):
    call = caller(url)
    call("anvil_setCode", CONTRACT, "0x3a5f5260205ff3")  # returns GASPRICE
    call("anvil_mine", 3)
    old = call("eth_getBlockByNumber", "0x2", False)["baseFeePerGas"]
    assert int(call("eth_call", {"from": SENDER, "to": CONTRACT, "maxFeePerGas": hex(10**10)}, "0x2"), 16) == int(old, 16)


def test_revert_restores_all_pooled_transactions_of_a_delegated_account(url):
    call = caller(url, HARDHAT)
    call("anvil_setCode", SENDER, "0xef0100" + CONTRACT[2:])
    call("evm_setAutomine", False)
    for _ in range(2):
        call("eth_sendTransaction", {"from": SENDER, "to": OTHER})
    call("evm_revert", call("evm_snapshot"))
    assert call("txpool_status")["pending"] == "0x2"


def test_access_lists_and_fills_follow_anvil_only_in_its_dialect(url):
    def results(call):
        call("anvil_setCode", CONTRACT, "0x365f5f37365ffd")  # reverts with its input
        failing = call("eth_createAccessList", {"to": CONTRACT, "data": "0x12"})
        cheap = call("eth_createAccessList", {"from": SENDER, "to": OTHER, "gasPrice": "0x1"})
        unfunded = call("eth_fillTransaction", {"from": OTHER, "data": "0x00"})
        return failing, cheap, unfunded, call("eth_fillTransaction", {"to": OTHER, "gas": "0x5208"})["tx"]["from"]

    failing, cheap, unfunded, sender = results(caller(url))
    assert (failing["error"], cheap[0], unfunded[0], int(sender, 16)) == ("execution reverted", -32000, -32000, 0)
    with running_anvil() as anvil:
        failing, cheap, unfunded, sender = results(caller(anvil))
    assert (failing, cheap["gasUsed"], unfunded["tx"]["nonce"], sender) == ((3, "0x12"), "0x5208", "0x0", SENDER.lower())


def test_failed_send_of_hardhat_2_is_mined_and_nests_its_revert_data(url):
    call = caller(url, HARDHAT)
    call("anvil_setCode", CONTRACT, "0x60015ffd")
    before = int(call("eth_getTransactionCount", SENDER, "latest"), 16)
    for gas in ({}, {"gas": "0x10000"}):
        _, data = call("eth_sendTransaction", {"from": SENDER, "to": CONTRACT} | gas)
        assert data["data"] == "0x00"
    assert int(call("eth_getTransactionCount", SENDER, "latest"), 16) == before + 2
