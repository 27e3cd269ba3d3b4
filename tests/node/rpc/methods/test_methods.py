"""The result of each JSON-RPC method."""

import re

import msgspec
import pytest

from node.executors.requests.reads import Account, Storage
from node.rpc.declarations import DECLARED
from node.rpc.methods.registry import ALIASES, SHARD
from node.rpc.render import DeliveryFormat, render_transaction
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from primitives.receipts import ReceiptForm
from shard.transactions import decode_transaction
from shard.views import LogFilter, TransactionView, big
from tests.node.rpc.fake import ALICE, BASE_FEE, CONTRACT, FORM, GENESIS_TIME, POOLED, RECEIPT, RECEIPT_ID, SIGNED, TOPIC, Client
from tools.references.methods import PAGE, render

WHO = "0x" + ALICE.hex()


async def test_identity_methods_return_version_chain_id_and_peer_count():
    client = Client()
    assert await client.result("web3_clientVersion") == "shardnet/test"
    assert await client.result("web3_sha3", "0x68656c6c6f") == "0x" + keccak256(b"hello").hex()
    assert await client.result("net_version") == "735700"
    assert await client.result("net_listening") is True
    assert await client.result("net_peerCount") == "0x3"
    assert await client.result("eth_chainId") == "0xb39d4"
    assert await client.result("eth_accounts") == []
    assert await client.result("eth_blockNumber") == "0xa"


async def test_eth_syncing_returns_progress_until_the_node_is_ready():
    client = Client()
    assert await client.result("eth_syncing") is False
    client.node.ready = False
    assert await client.result("eth_syncing") == {"startingBlock": "0xa", "currentBlock": "0xa", "highestBlock": "0x14"}
    client.node.claimed_height = lambda shard: 0x500
    assert (await client.result("eth_syncing"))["highestBlock"] == "0x500"


async def test_account_methods_read_balance_nonce_code_and_storage_at_a_block():
    client = Client()
    assert await client.result("eth_getBalance", WHO) == hex(10**18)
    assert await client.result("eth_getBalance", WHO.upper().replace("0X", "0x"), "finalized") == hex(10**18)
    assert await client.result("eth_getBalance", "0x" + "00" * 20, "pending") == "0x0"
    assert client.shard.asked == [Account("latest", ALICE), Account("finalized", ALICE), Account("latest", bytes(20))]
    assert await client.result("eth_getTransactionCount", WHO, {"blockHash": "0x" + client.shard.blocks[2].hash.hex()}) == "0x6"
    assert await client.result("eth_getTransactionCount", WHO, "pending") == "0x9"
    assert await client.result("eth_getTransactionCount", WHO, {"blockNumber": "pending"}) == "0x9"
    assert await client.result("eth_getCode", "0x" + CONTRACT.hex(), "0x3") == "0x6000"
    assert await client.result("eth_getCode", WHO) == "0x"
    assert await client.result("eth_getStorageAt", WHO, "0x05", "earliest") == "0x" + "38".rjust(64, "0")
    assert client.shard.asked[-1] == Storage("earliest", ALICE, b"\x05")


async def test_block_methods_find_blocks_by_number_and_hash():
    client = Client()
    block = await client.result("eth_getBlockByNumber", "0x5")
    assert block == await client.result("eth_getBlockByHash", block["hash"], False)
    assert block["number"] == "0x5"
    assert block["timestamp"] == hex(GENESIS_TIME + 5)
    assert block["baseFeePerGas"] == hex(BASE_FEE)
    assert block["transactions"][0] == "0x" + RECEIPT_ID.hex()
    assert len(block["transactions"]) == 6
    full = await client.result("eth_getBlockByNumber", "0x5", True)
    assert [t["hash"] for t in full["transactions"]] == block["transactions"]
    assert (await client.result("eth_getBlockByNumber", "finalized"))["number"] == "0x8"
    assert await client.result("eth_getBlockByNumber", "0xb") is None
    assert await client.result("eth_getBlockByHash", "0x" + "00" * 32) is None
    for suffix, argument in (("Number", "0x5"), ("Hash", block["hash"])):
        assert await client.result(f"eth_getBlockTransactionCountBy{suffix}", argument) == "0x6"
        assert await client.result(f"eth_getUncleCountByBlock{suffix}", argument) == "0x0"
        unknown = "0x64" if suffix == "Number" else "0x" + "00" * 32
        assert await client.result(f"eth_getBlockTransactionCountBy{suffix}", unknown) is None
        assert await client.result(f"eth_getUncleCountByBlock{suffix}", unknown) is None


async def test_get_transaction_renders_every_transaction_type():
    client = Client()
    found = {
        name: await client.result("eth_getTransactionByHash", "0x" + decode_transaction(raw).hash.hex()) for name, raw in SIGNED.items()
    }
    assert [t["type"] for t in found.values()] == ["0x0", "0x1", "0x2", "0x4", "0x2"]
    assert {t["from"] for t in found.values()} == {WHO}
    assert {t["chainId"] for t in found.values()} == {"0xb39d4"}
    assert [t["gasPrice"] for t in found.values()] == [hex(2 * BASE_FEE)] * 5
    assert found["legacy"]["v"] in (hex(35 + 2 * 735_700), hex(36 + 2 * 735_700))
    assert found["creation"]["to"] is None
    assert found["dynamic fee"]["accessList"] == [{"address": "0x" + "33" * 20, "storageKeys": ["0x" + "44" * 32]}]
    assert found["set code"]["authorizationList"][0]["address"] == "0x" + "55" * 20
    assert {t["blockTimestamp"] for t in found.values()} == {hex(GENESIS_TIME + 5)}
    assert len(client.shard.asked) == len(found)


async def test_pooled_transaction_has_no_block_and_unknown_transaction_is_null():
    client = Client()
    pooled = await client.result("eth_getTransactionByHash", "0x" + decode_transaction(POOLED).hash.hex())
    assert pooled["blockHash"] is pooled["blockNumber"] is pooled["transactionIndex"] is None
    assert pooled["gasPrice"] == hex(3 * BASE_FEE)
    assert await client.result("eth_getTransactionByHash", "0x" + "00" * 32) is None
    assert await client.result("eth_getTransactionReceipt", "0x" + "00" * 32) is None


async def test_delivered_message_has_all_standard_transaction_fields():
    delivered = await Client().result("eth_getTransactionByHash", "0x" + RECEIPT_ID.hex())
    assert delivered == {
        "type": "0x7d",
        "hash": "0x" + RECEIPT_ID.hex(),
        "from": "0x" + RECEIPT.sender.hex(),
        "to": "0x" + RECEIPT.to.hex(),
        "nonce": "0x4",
        "gas": "0x5208",
        "gasPrice": hex(BASE_FEE),
        "value": hex(1005),
        "input": "0x",
        "chainId": "0xb39d4",
        "v": "0x0",
        "r": "0x0",
        "s": "0x0",
        "sourceShard": "0x1",
        "receiptId": "0x" + RECEIPT_ID.hex(),
        "kind": "0x0",
        "channelPosition": "0x4",
        "blockNumber": "0x5",
        "blockHash": delivered["blockHash"],
        "blockTimestamp": hex(GENESIS_TIME + 5),
        "transactionIndex": "0x0",
    }


def test_delivered_message_is_rendered_as_a_legacy_transaction_under_rules_version_2():
    raw = RECEIPT.transaction_bytes(ReceiptForm(0x5A, 735_700))
    released = TransactionView(RECEIPT_ID, RECEIPT.transaction_bytes(FORM), RECEIPT.sender, 5, b"", 0, big(BASE_FEE), 0)
    form = DeliveryFormat(Parameters())
    shown = render_transaction(msgspec.structs.replace(released, raw=raw), form)
    assert shown == render_transaction(released, form) | {"type": "0x0", "v": hex(35 + 2 * 735_700), "r": "0x1", "s": "0x1"}


async def test_transaction_receipt_has_type_status_logs_and_contract_address():
    client = Client()
    receipt = await client.result("eth_getTransactionReceipt", "0x" + decode_transaction(SIGNED["creation"]).hash.hex())
    assert receipt["contractAddress"] == "0x" + CONTRACT.hex()
    assert receipt["to"] is None
    assert (receipt["type"], receipt["status"], receipt["logs"][0]["topics"]) == ("0x2", "0x1", ["0x" + TOPIC.hex()])
    assert (await client.result("eth_getTransactionReceipt", "0x" + RECEIPT_ID.hex()))["type"] == "0x7d"


async def test_get_logs_parses_ranges_addresses_and_topics():
    client = Client()
    topic, other = "0x" + "07" * 32, "0x" + "08" * 32
    logs = await client.result(
        "eth_getLogs", {"fromBlock": "0x1", "toBlock": "pending", "address": WHO, "topics": [None, topic, [topic, other], [None, topic]]}
    )
    assert len(logs) == 6
    assert client.shard.asked[-1].wanted == LogFilter(1, "latest", None, (ALICE,), ((), (b"\x07" * 32,), (b"\x07" * 32, b"\x08" * 32), ()))
    await client.result("eth_getLogs", {"blockHash": topic, "address": [WHO, WHO]})
    assert client.shard.asked[-1].wanted == LogFilter("latest", "latest", b"\x07" * 32, (ALICE, ALICE), ())


async def test_call_and_estimate_gas_pass_all_call_fields_to_the_executor():
    client = Client()
    call = {
        "from": WHO,
        "to": WHO,
        "gas": "0x5208",
        "value": "0x1",
        "data": "0x01",
        "input": "0x01",
        "chainId": "0xb39d4",
        "nonce": "0x0",
        "type": "0x2",
        "maxFeePerGas": hex(5 * BASE_FEE),
        "maxPriorityFeePerGas": "0x2",
        "authorizationList": [],
        "accessList": [{"address": WHO, "storageKeys": ["0x" + "07" * 32]}],
        "someFutureField": 1,
    }
    assert await client.result("eth_call", call, "latest", {}) == "0x2a"
    request = client.shard.asked[-1].request
    assert (request.sender, request.to, request.gas, request.data) == (ALICE, ALICE, 21_000, b"\x01")
    assert (request.gas_price, request.value) == (big(BASE_FEE + 2), big(1))
    assert request.access_list == ((ALICE, (b"\x07" * 32,)),)
    assert await client.result("eth_estimateGas", {}) == "0x5208"
    assert client.shard.asked[-1].request.to is None
    assert client.shard.asked[-1].request.gas_price == b""


async def test_fee_methods_return_gas_price_tip_and_history():
    client = Client()
    assert await client.result("eth_maxPriorityFeePerGas") == "0x3"
    assert await client.result("eth_gasPrice") == hex(BASE_FEE + 5 + 3)
    assert len(set(client.shard.asked)) == 1, "the backend caches the response to this request"
    history = await client.result("eth_feeHistory", "0x2", "0x5", [10, 50.5])
    assert history["oldestBlock"] == "0x4"
    assert history["baseFeePerGas"] == [hex(BASE_FEE)] * 2 + [hex(BASE_FEE + 5)]
    assert history["gasUsedRatio"] == [0, 500_000 / 30_000_000]
    assert history["reward"] == [["0x3", "0x3"]] * 2
    for count in (1000, "1000", "0x3e8"):
        assert len((await client.result("eth_feeHistory", count, "latest"))["gasUsedRatio"]) == 11
    assert (await client.result("eth_feeHistory", 0, "latest"))["gasUsedRatio"] == []


async def test_send_raw_transaction_submits_and_returns_the_hash():
    client = Client()
    assert await client.result("eth_sendRawTransaction", "0x" + POOLED.hex()) == "0x" + decode_transaction(POOLED).hash.hex()
    assert client.shard.submitted == [POOLED]


async def test_get_network_describes_the_beacon_chain_and_each_shard():
    client = Client()
    network = await client.result("shard_getNetwork", path="/beacon")
    assert network["shardCount"] == "0x2"
    assert network["beacon"] == {
        "chain": "0x2",
        "chainId": "0xb39d6",
        "endpoint": "/beacon",
        "head": {"number": "0xc", "hash": "0x" + "0b" * 32},
        "epoch": "0x1",
        "committee": ["0x0"],
    }
    shard = network["shards"][1]
    assert (shard["chainId"], shard["endpoint"], shard["hosted"], shard["pool"]) == (
        "0xb39d5",
        "/shard/1",
        True,
        {"pending": "0x3", "queued": "0x1"},
    )
    assert (shard["latest"]["number"], shard["finalized"]["number"], shard["baseFeePerGas"]) == ("0xa", "0x8", hex(BASE_FEE))


async def test_get_balances_sums_all_hosted_shards():
    client = Client()
    balances = await client.result("shard_getBalances", WHO)
    assert balances["total"] == hex(2 * 10**18)
    client.node.shards[0] = None
    balances = await client.result("shard_getBalances", WHO, "finalized")
    assert [entry["balance"] for entry in balances["shards"]] == [None, hex(10**18)]


async def test_get_supply_lists_every_term_of_the_supply_invariant():
    supply = await Client().result("shard_getSupply")
    assert supply["shards"] == ["0x3c", "0x27"]
    assert supply["inFlight"] == [{"source": "0x0", "destination": "0x1", "value": "0x1"}]
    assert supply["imbalance"] == "0x0"
    assert [link["number"] for link in supply["crosslinks"]] == ["0x5", "0x6"]
    assert set(supply) == {
        "beacon",
        "crosslinks",
        "shards",
        "inFlight",
        "stakes",
        "unclaimed",
        "feePool",
        "treasury",
        "genesis",
        "issued",
        "burned",
        "imbalance",
    }


def test_reference_page_lists_exactly_the_existing_methods():
    page, table = PAGE.read_text(), render()
    named = re.findall(r"`(\w+)`", table.partition("As in geth")[2].partition("\n|")[0])
    listed = [name for name in named if name not in ALIASES] + re.findall(r"`([\w.]+)\(", table)
    assert sorted(listed) == sorted(set(SHARD) - set(ALIASES))
    assert set(ALIASES) <= set(re.findall(r"`(\w+)`", table))
    assert set(re.findall(r"^### `([\w.]+)`", page, re.MULTILINE)) <= set(listed)


def test_every_method_has_a_summary():
    assert [name for name, declared in DECLARED.items() if not declared.summary] == []


def test_reference_page_examples_match_the_declared_result_types():
    kinds = {"{": "object", "[": "array", '"': "string", "t": "boolean", "f": "boolean", "n": "null"}
    kinds |= dict.fromkeys("0123456789", "number")
    examples = re.findall(r"^### `([\w.]+)`\n(?:(?!^#).*\n)*?.*?Example:\s`.*?`\s→\s`(.)", PAGE.read_text(), re.MULTILINE)
    assert len(examples) > 10
    wrong = [name for name, first in examples if kinds[first] not in DECLARED[name].result.split("|")]
    assert wrong == []


async def test_get_accounts_page_paginates_with_a_cursor():
    client = Client()
    first = await client.result("shard_getAccountsPage", "0x1", None, "0x2")
    assert first == {"accounts": "0x2", "sum": "0x3e8", "next": "0x" + "09" * 32}
    assert await client.result("shard_getAccountsPage", "0x1", first["next"]) == {"accounts": "0x3", "sum": "0x63", "next": None}


async def test_get_accounts_page_fails_on_the_beacon_endpoint_with_a_hint_to_use_a_shard():
    answer = await Client().post({"jsonrpc": "2.0", "id": 1, "method": "shard_getAccountsPage", "params": ["0x1"]}, path="/beacon")
    assert answer.json["error"] == {"code": -32000, "message": "this method is not available on the beacon chain: call it at /shard/N"}


@pytest.mark.parametrize("arguments", [("latest",), ("0x1", None, "0x0"), ("0x1", None, "0x3e9"), ("0x1", "0x12")])
async def test_get_accounts_page_rejects_invalid_arguments(arguments):
    code, _ = await Client().error("shard_getAccountsPage", *arguments)
    assert code == -32602
