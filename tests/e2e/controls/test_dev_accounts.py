"""Accounts in `shardnet dev`: the node signs for the test accounts, and edits make no block."""

import gzip
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from eth_account import Account
from eth_account.messages import encode_defunct, encode_typed_data

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.client.rpc import CallRefused, Client
from tests.e2e.accounts import GWEI, known_account, new_account, sign
from tests.waiting import HANG_TIMEOUT_SECONDS

CHAIN_ID = 735_700
ALICE = known_account(0)
SOMEBODY, CONTRACT = "0x" + "6b" * 20, "0x" + "6c" * 20
RETURNS_SLOT_0 = "0x5f545f5260205ff3"
WORD = "0x" + "00" * 31 + "09"
TYPED = {
    "types": {
        "EIP712Domain": [{"name": "name", "type": "string"}, {"name": "chainId", "type": "uint256"}],
        "Order": [{"name": "items", "type": "Item[]"}, {"name": "note", "type": "bytes"}],
        "Item": [{"name": "to", "type": "address"}, {"name": "amount", "type": "uint256"}],
    },
    "primaryType": "Order", "domain": {"name": "Shop", "chainId": "0xb39d4"},
    "message": {"items": [{"to": SOMEBODY, "amount": "1000000000000000000000"}], "note": "0x01"},
}  # fmt: skip


@pytest.fixture
def client(dev_url):
    with closing(Client(dev_url, HANG_TIMEOUT_SECONDS)) as client:
        snapshot = client.call("evm_snapshot")
        yield client
        client.call("evm_setAutomine", True)
        assert client.call("evm_revert", snapshot)


def height(client):
    return int(client.call("eth_blockNumber"), 16)


def test_node_lists_the_test_accounts_and_refuses_to_sign_for_other_accounts(client):
    assert client.call("eth_accounts")[:10] == [account.address.lower() for account in TEST_ACCOUNTS]
    for call in (("eth_sendTransaction", {"from": SOMEBODY}), ("eth_sign", SOMEBODY, "0x"), ("eth_signTypedData_v4", SOMEBODY, TYPED)):
        with pytest.raises(CallRefused, match="is not a test account"):
            client.call(*call)


@pytest.mark.parametrize("kind", [0, 1, 2, 4])
def test_send_transaction_signs_exactly_like_a_wallet(client, kind):
    nonce = int(client.call("eth_getTransactionCount", ALICE.address, "latest"), 16)
    numbers = {"gasPrice": 9 * GWEI} if kind < 2 else {"maxFeePerGas": 9 * GWEI, "maxPriorityFeePerGas": 5}
    numbers |= {"gas": 90_000, "value": 3}
    common = {"to": known_account(2).address, "data": "0x12"} | (
        {"accessList": [{"address": "0x" + "11" * 20, "storageKeys": [WORD]}]} if kind else {}
    )
    ours, theirs = {name: hex(value) for name, value in numbers.items()} | common, numbers | common
    if kind == 4:
        signed = known_account(3).sign_authorization({"chainId": CHAIN_ID, "address": "0x" + "11" * 20, "nonce": 0})
        fields = {"chainId": CHAIN_ID, "nonce": 0, "yParity": signed.y_parity, "r": signed.r, "s": signed.s}
        ours["authorizationList"] = [{name: hex(value) for name, value in fields.items()} | {"address": "0x" + "11" * 20}]
        theirs["authorizationList"] = [signed]
    expected = ALICE.sign_transaction(theirs | {"chainId": CHAIN_ID, "nonce": nonce})
    assert client.call("eth_signTransaction", ours | {"from": ALICE.address}) == expected.raw_transaction.to_0x_hex()
    receipt = client.call("eth_getTransactionReceipt", client.call("eth_sendTransaction", ours | {"from": ALICE.address}))
    assert (receipt["transactionHash"], receipt["status"], receipt["type"]) == (expected.hash.to_0x_hex(), "0x1", hex(kind))


def test_concurrent_sends_of_one_account_get_different_nonces(client, dev_url):
    def send(_):
        with closing(Client(dev_url, HANG_TIMEOUT_SECONDS)) as own:
            return own.call("eth_sendTransaction", {"from": ALICE.address, "to": SOMEBODY, "value": "0x1"})

    with ThreadPoolExecutor(8) as threads:
        assert len(set(threads.map(send, range(8)))) == 8
    assert client.call("eth_getBalance", SOMEBODY, "latest") == "0x8"


def test_messages_and_typed_data_are_signed_exactly_like_a_wallet(client):
    expected = ALICE.sign_message(encode_defunct(b"hello")).signature.to_0x_hex()
    assert client.call("eth_sign", ALICE.address, "0x" + b"hello".hex()) == expected
    assert {client.call("personal_sign", message, ALICE.address) for message in ("hello", "0x" + b"hello".hex())} == {expected}
    for typed in (TYPED, json.dumps(TYPED), TYPED | {"types": TYPED["types"] | {"Unused": []}}):
        signature = client.call("eth_signTypedData_v4", ALICE.address, typed)
        assert Account.recover_message(encode_typed_data(full_message=TYPED), signature=signature) == ALICE.address
    for wrong in ("{", 7, {}, TYPED | {"primaryType": "Other"}, TYPED | {"message": {"items": 1}}, "[" * 100_000):
        with pytest.raises(CallRefused, match=r"invalid argument 1: (want|typed data exceeds)"):
            client.call("eth_signTypedData_v4", ALICE.address, wrong)


def test_account_edits_mine_no_block_and_are_visible_to_every_read(client):
    before, call = height(client), {"from": SOMEBODY, "to": CONTRACT, "value": "0x5"}
    client.call("eth_estimateGas", {"to": CONTRACT})  # fills the cache of pending states
    client.call("anvil_setBalance", SOMEBODY, "0x5")
    client.call("anvil_setStorageAt", CONTRACT, "0x0", WORD)
    client.call("anvil_setCode", CONTRACT, RETURNS_SLOT_0)
    assert height(client) == before
    assert {client.call("eth_call", call, tag) for tag in ("latest", "pending", hex(before))} == {WORD}
    assert int(client.call("eth_estimateGas", call), 16) > 23_000
    assert client.call("debug_traceCall", call, "latest", {"tracer": "callTracer"})["output"] == WORD
    assert client.call("eth_simulateV1", {"blockStateCalls": [{"calls": [call]}]})[0]["calls"][0]["returnData"] == WORD
    assert client.call("eth_getProof", CONTRACT, ["0x0"], "latest")["storageProof"][0]["value"] == "0x9"
    dump = json.loads(gzip.decompress(bytes.fromhex(client.call("anvil_dumpState")[2:])))
    assert dump["accounts"][CONTRACT]["storage"] == {"0x" + "00" * 32: WORD}
    sent = client.call("eth_sendTransaction", {"from": ALICE.address, "to": CONTRACT})
    block = client.call("eth_getBlockByNumber", "latest", False)
    assert (int(block["number"], 16), block["transactions"]) == (before + 1, [sent])
    assert client.call("debug_traceTransaction", sent, {"tracer": "callTracer"})["output"] == WORD
    assert client.call("eth_getBalance", SOMEBODY, hex(before)) == "0x5"


def test_account_edits_affect_the_pool_and_are_undone_by_a_revert(client):
    poor, fee = new_account(), client.call("eth_baseFee")
    raw = sign(poor, CHAIN_ID, 0, to=SOMEBODY)
    without = client.call("evm_snapshot")
    with pytest.raises(CallRefused, match="insufficient funds"):
        client.call("eth_sendRawTransaction", raw)
    client.call("anvil_setBalance", poor.address, hex(COIN))
    client.call("anvil_setNextBlockBaseFeePerGas", "0x7")
    funded = client.call("evm_snapshot")
    queued = client.call("eth_sendRawTransaction", sign(poor, CHAIN_ID, 5, to=SOMEBODY))
    client.call("anvil_setNonce", poor.address, "0x5")
    client.call("dev_settle")
    assert client.call("eth_getTransactionReceipt", queued)["status"] == "0x1"
    client.call("evm_revert", funded)
    assert (client.call("eth_getBalance", poor.address, "latest"), client.call("eth_baseFee")) == (hex(COIN), "0x7")
    client.call("evm_revert", without)
    assert (client.call("eth_getBalance", poor.address, "latest"), client.call("eth_baseFee")) == ("0x0", fee)
    with pytest.raises(CallRefused, match="insufficient funds"):
        client.call("eth_sendRawTransaction", raw)


def test_account_edits_too_large_for_one_block_are_all_applied(client):
    codes = {f"0x{0x70 + i:02x}" + "00" * 19: "0x" + f"{i:02x}" * 120_000 for i in range(8)}
    accounts = {address: {"nonce": 1, "balance": "0x0", "code": code, "storage": {}} for address, code in codes.items()}
    before = height(client)
    client.call("anvil_setNextBlockBaseFeePerGas", "0x7")
    client.call("anvil_loadState", "0x" + gzip.compress(json.dumps({"accounts": accounts}).encode()).hex())
    assert (height(client), client.call("eth_baseFee")) == (before + 1, "0x7")
    assert {address: client.call("eth_getCode", address, "latest") for address in codes} == codes


def test_loaded_account_without_code_loses_its_code(client):
    client.call("anvil_setCode", CONTRACT, "0x00")
    accounts = {address: {"nonce": 1, "balance": "0x0", "code": "0x"} for address in (CONTRACT, "0x" + "6f" * 20)}
    client.call("anvil_loadState", "0x" + json.dumps({"accounts": accounts}).encode().hex())
    assert client.call("eth_getCode", CONTRACT, "latest") == "0x"


def test_blockhash_reaches_exactly_256_blocks_back(client):
    client.call("anvil_setCode", CONTRACT, "0x5f354303405f5260205ff3")  # returns BLOCKHASH(NUMBER - calldata)
    oldest = client.call("eth_getBlockByNumber", "latest", False)["hash"]
    client.call("hardhat_mine", hex(256))
    hashes = [client.call("eth_call", {"to": CONTRACT, "data": f"0x{distance:064x}"}) for distance in (256, 257)]
    assert hashes == [oldest, "0x" + "00" * 32]
