"""eth_fillTransaction, and the other reads that see the pool, on a real backend, pool and executor."""

import pytest

from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from tests.needs import NEEDS_VECTORS
from tests.node.rpc import test_pending
from tests.node.rpc.test_pending import APPROVAL, CODES, NOBODY, SLOT, call, text
from tests.node.rpc.test_schemas import problems, ref
from tests.shard.executor.support import GWEI, address

node = test_pending.node
NEXT_BASE_FEE = GWEI * 7 // 8
AUTHORIZATION = {"chainId": "0x0", "address": text(SLOT), "nonce": "0x0", "yParity": "0x0", "r": "0x1", "s": "0x1"}


@NEEDS_VECTORS
async def test_filled_transaction_matches_the_specification_schema(node):
    assert problems(await node.result("eth_fillTransaction", call(SLOT)), ref("FillTransactionResult")) == []


async def test_missing_fields_are_those_that_separate_requests_return(node):
    node.pool(0, 0, NOBODY)
    filled = await node.result("eth_fillTransaction", call(SLOT))
    tx = filled["tx"]
    assert (tx["nonce"], tx["chainId"], tx["maxFeePerGas"]) == ("0x1", await node.result("eth_chainId"), await node.result("eth_gasPrice"))
    assert tx["maxPriorityFeePerGas"] == await node.result("eth_maxPriorityFeePerGas")
    assert tx["gas"] == await node.result("eth_estimateGas", call(SLOT))
    assert (tx["r"], tx["s"], tx["blockHash"], tx["hash"]) == ("0x0", "0x0", None, text(keccak256(bytes.fromhex(filled["raw"][2:]))))
    assert await node.result("eth_fillTransaction", tx) == filled


async def test_gas_is_estimated_with_the_filled_fees(node):
    stores_gas_price = {"from": text(address(0)), "data": "0x3a5f55"}
    gas = int((await node.result("eth_fillTransaction", stores_gas_price))["tx"]["gas"], 16)
    assert gas > await node.estimate(stores_gas_price) + 15_000


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({"gasPrice": "0x1", "gas": "0x5", "nonce": "0x9"}, {"type": "0x0", "gasPrice": "0x1", "gas": "0x5", "nonce": "0x9"}),
        ({"type": "0x0"}, {"type": "0x0", "gasPrice": hex(NEXT_BASE_FEE + GWEI)}),
        ({"type": "0x1"}, {"type": "0x1", "gasPrice": hex(NEXT_BASE_FEE + GWEI), "accessList": []}),
        ({"gasPrice": hex(GWEI), "accessList": []}, {"type": "0x1"}),
        ({"maxPriorityFeePerGas": "0x0"}, {"type": "0x2", "maxPriorityFeePerGas": "0x0", "maxFeePerGas": hex(NEXT_BASE_FEE)}),
        ({"maxFeePerGas": hex(9 * GWEI)}, {"maxPriorityFeePerGas": hex(GWEI), "maxFeePerGas": hex(9 * GWEI)}),
        ({"authorizationList": [AUTHORIZATION]}, {"type": "0x4", "authorizationList": [AUTHORIZATION]}),
    ],
)
async def test_given_fields_are_kept_and_choose_the_type(node, given, expected):
    tx = (await node.result("eth_fillTransaction", call(NOBODY, **given)))["tx"]
    assert {name: tx[name] for name in expected} == expected


@pytest.mark.parametrize(
    ("given", "code", "message"),
    [
        ({"to": text(APPROVAL)}, 3, "execution reverted"),
        ({"from": text(NOBODY), "value": "0x1"}, -32000, "insufficient funds"),
        ({"chainId": "0x1"}, -32000, "chainId does not match"),
        ({"maxFeePerGas": "0x5", "gas": "0x5208"}, -32000, "max priority fee per gas higher"),
        ({"gasPrice": "0x5", "maxFeePerGas": "0x6"}, -32000, "both gasPrice"),
        ({"to": None, "authorizationList": [AUTHORIZATION]}, -32000, "cannot create a contract"),
        ({"nonce": hex(2**64 - 1), "gas": "0x5208"}, -32000, "nonce"),
        ({"data": "0x" + "00" * 200_000, "gas": "0x5208"}, -32000, "oversized data"),
        ({"type": "0x3"}, -32602, "field type"),
    ],
)
async def test_transaction_that_cannot_be_filled_is_rejected(node, given, code, message):
    error = await node.error("eth_fillTransaction", call(NOBODY) | given)
    assert error[0] == code
    assert message in error[1]


async def test_pooled_transactions_are_found_by_sender_and_nonce(node):
    hashes = {nonce: node.pool(0, nonce, NOBODY) for nonce in (0, 2)}
    for nonce, sent in hashes.items():
        found = await node.result("eth_getTransactionBySenderAndNonce", text(address(0)), nonce)
        assert found == await node.result("eth_getTransactionByHash", text(sent)) is not None
    assert await node.result("eth_getTransactionBySenderAndNonce", text(address(0)), "0x1") is None


async def test_whole_accounts_match_their_proofs_and_see_the_next_block(node):
    proof = await node.result("eth_getProof", text(SLOT), [], "latest")
    expected = {"nonce": "0x1", "balance": "0x0", "storageRoot": text(EMPTY_TRIE_ROOT), "codeHash": proof["codeHash"]}
    node.pool(0, 0, SLOT, 5)
    assert await node.result("eth_getAccount", text(SLOT)) == expected
    pending = await node.result("eth_getAccount", text(SLOT), "pending")
    assert (pending["balance"], pending["storageRoot"] == expected["storageRoot"]) == ("0x5", False)
    assert await node.result("eth_getAccountInfo", text(SLOT), "pending") == {"balance": "0x5", "nonce": "0x1", "code": "0x" + CODES[SLOT]}
    assert (await node.result("eth_getAccountInfo", text(address(0)), "pending"))["nonce"] == "0x1"
    assert await node.result("eth_getAccountInfo", text(NOBODY), "safe") == {"balance": "0x0", "nonce": "0x0", "code": "0x"}
    for method in ("eth_getAccount", "eth_getAccountInfo"):
        assert await node.error(method, text(SLOT), "0x9") == (-32000, "header not found")
