"""Sends and calls that leave fields to the node, and the small methods and options that the peers' clients expect."""

import pytest

from node.rpc.params.calls import FEE_FIELDS
from primitives.hashing import keccak256
from tests.shardnet.dev.rpc.test_dialects import CONTRACT, HARDHAT, OTHER, caller
from tests.shardnet.dev.support import SENDER, running, running_anvil

HARDHAT_3 = "hardhat 3.18.0"
PRICE = hex(10**10)


@pytest.fixture(scope="module")
def urls():
    with running("--shards", "1") as dev, running_anvil() as anvil:
        yield dev.url, anvil


@pytest.fixture
def clients(urls):
    """A client for each dialect, on fresh chains."""
    dev, anvil = map(caller, urls)
    snapshots = [call("evm_snapshot") for call in (dev, anvil)]
    yield {"geth": dev, "anvil": anvil, "hardhat 2": caller(urls[0], HARDHAT), "hardhat 3": caller(urls[0], HARDHAT_3)}
    for call, snapshot in zip((dev, anvil), snapshots, strict=True):
        call("anvil_dropAllTransactions")
        call("evm_revert", snapshot)
        call("evm_setAutomine", True)


@pytest.fixture(params=["geth", "anvil", "hardhat 2", "hardhat 3"])
def call(clients, request):
    return clients[request.param]


@pytest.mark.parametrize("fees", [{}, {"gasPrice": PRICE}, {"maxFeePerGas": PRICE}])
def test_estimate_without_sender_needs_no_funds(call, fees):
    assert call("eth_estimateGas", {"to": OTHER, "value": hex(10**27)} | fees) == "0x5208"


@pytest.mark.parametrize("dialect", ["geth", "anvil"])
def test_estimate_with_sender_needs_funds(clients, dialect):
    assert isinstance(clients[dialect]("eth_estimateGas", {"from": OTHER, "to": CONTRACT, "value": "0x1", "data": "0x01"}), tuple)


def test_only_hardhats_calls_come_from_the_first_account_by_default(clients):
    clients["geth"]("anvil_setCode", CONTRACT, "0x335f5260205ff3")  # returns CALLER
    senders = [int(clients[dialect]("eth_call", {"to": CONTRACT}), 16) for dialect in ("geth", "hardhat 3")]
    assert senders == [0, int(SENDER, 16)]


@pytest.mark.parametrize("given", [{}, {"gasPrice": PRICE}, {"maxFeePerGas": PRICE}])
def test_filled_transaction_is_accepted_as_it_is(call, given):
    filled = call("eth_fillTransaction", {"from": SENDER, "to": OTHER, "value": "0x1"} | given)["tx"]
    assert (call("eth_estimateGas", filled), call("eth_call", filled)) == ("0x5208", "0x")
    assert call("eth_estimateGas", {name: filled.get(name) for name in ("from", "to", *FEE_FIELDS)}) == "0x5208"
    assert call("eth_estimateGas", filled | {"gasPrice": hex(2 * 10**10)}) == "0x5208"  # viem raises the fees that it was not given.
    assert call("eth_getTransactionReceipt", call("eth_sendTransaction", filled))["status"] == "0x1"


@pytest.mark.parametrize("dialect", ["hardhat 2", "hardhat 3"])
def test_underpriced_send_without_gas_waits_in_the_pool(clients, dialect):
    call = clients[dialect]
    call("evm_setAutomine", False)
    sent = call("eth_sendTransaction", {"from": SENDER, "to": OTHER, "gasPrice": "0x1"})
    assert [(each["hash"], each["gas"]) for each in call("eth_pendingTransactions")] == [(sent, "0x5208")]


@pytest.mark.parametrize("gas", [{}, {"gas": "0x10000"}])
@pytest.mark.parametrize(("code", "output"), [("0x602a5f5360015ffd", "0x2a"), ("0xfe", "0x")], ids=["revert", "halt"])
def test_hardhat_2_mines_a_failing_send_and_names_it_in_the_error(clients, gas, code, output):
    call = clients["hardhat 2"]
    call("hardhat_setCode", CONTRACT, code)
    error, data = call("eth_sendTransaction", {"from": SENDER, "to": CONTRACT} | gas)
    assert (error, data["data"], call("eth_getTransactionReceipt", data["txHash"])["status"]) == (3, output, "0x0")
    assert clients["hardhat 3"]("eth_sendTransaction", {"from": SENDER, "to": CONTRACT} | gas) == (3, output)
    assert call("eth_getTransactionCount", SENDER, "latest") == ("0x2" if gas else "0x1")


@pytest.mark.parametrize("sender", [SENDER, OTHER], ids=["signed", "impersonated"])
@pytest.mark.parametrize(("given", "kind"), [({"accessList": []}, "0x1"), ({}, "0x0")])
def test_gas_price_with_an_empty_access_list_gives_type_1(clients, sender, given, kind):
    call = clients["geth"]
    call("anvil_setBalance", OTHER, hex(10**18))
    call("anvil_impersonateAccount", OTHER)
    sent = call("eth_sendTransaction", {"from": sender, "to": CONTRACT, "gasPrice": PRICE} | given)
    assert call("eth_getTransactionReceipt", sent)["type"] == kind


def test_pending_transactions_are_listed_before_queued_ones(clients):
    call = clients["geth"]
    call("evm_setAutomine", False)
    sent = [call("eth_sendTransaction", {"from": SENDER, "to": OTHER, "nonce": hex(nonce)}) for nonce in (5, 0, 1)]
    assert [each["hash"] for each in call("eth_pendingTransactions")] == [*sent[1:], sent[0]]


def test_facts_about_the_node(call):
    assert call("eth_mining") is False
    assert call("eth_requestAccounts") == call("eth_accounts") != []
    assert call("anvil_getGenesisTime") == int(call("eth_getBlockByNumber", "0x0", False)["timestamp"], 16)


def test_noop_tracer_returns_an_empty_object(clients):
    call, noop, creation = clients["geth"], {"tracer": "noopTracer"}, {"from": SENDER, "data": "0x5f5fa0"}
    sent = call("eth_sendTransaction", creation)
    assert call("debug_traceTransaction", sent, noop) == call("debug_traceCall", creation, "latest", noop) == {}
    assert call("debug_traceBlockByNumber", "latest", noop) == [{"txHash": sent, "result": {}}]


@pytest.mark.parametrize(
    ("block", "words"), [({"timestamp": "0xffffffff", "blobBaseFee": "0x7"}, (2**32 - 1, 7)), ({"time": "0xffffffff"}, (2**32 - 1, 1))]
)
def test_calls_see_the_overridden_time_and_blob_base_fee(clients, block, words):
    call, request = clients["geth"], {"to": CONTRACT}
    call("anvil_setCode", CONTRACT, "0x425f524a60205260405ff3")  # returns TIMESTAMP and BLOBBASEFEE
    output = "0x" + "".join(f"{word:064x}" for word in words)
    assert call("eth_call", request, "latest", None, block) == output
    assert call("debug_traceCall", request, "latest", {"blockOverrides": block})["returnValue"] == output  # on the reference engine
    (simulated,) = call("eth_simulateV1", {"blockStateCalls": [{"blockOverrides": block, "calls": [request]}]})
    assert simulated["calls"][0]["returnData"] == output


def test_each_block_of_shardnet_anvil_has_its_own_random_value(clients):
    call = clients["anvil"]
    call("anvil_setCode", CONTRACT, "0x445f5fa100")  # logs PREVRANDAO
    for count in (1, 20, 5000):  # one block, a run of empty blocks, and skipped blocks
        first = int(call("eth_blockNumber"), 16) + 1
        call("anvil_mine", count)
        for number in {first, first + count // 2, first + max(0, count - 257), first + count - 1}:
            block = call("eth_getBlockByNumber", hex(number), False)
            assert block["mixHash"] == "0x" + keccak256(bytes.fromhex(block["parentHash"][2:])).hex()
    call("hardhat_setPrevRandao", "0x" + "07" * 32)
    for is_set in (True, False):
        pending = call("eth_getBlockByNumber", "pending", False)["mixHash"]
        (log,) = call("eth_getTransactionReceipt", call("eth_sendTransaction", {"from": SENDER, "to": CONTRACT}))["logs"]
        assert (log["topics"], pending == "0x" + "07" * 32) == ([pending], is_set)
