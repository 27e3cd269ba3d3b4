"""Cross-shard messages over JSON-RPC: their progress, pending receipts, and building the calls that send them."""

from dataclasses import replace

import msgspec
import pytest
import trio
from eth_abi import decode as abi_decode

from node.backend.values import PooledTransaction
from node.executors.requests.reads import Header
from node.rpc import limits
from node.rpc.errors import Unhosted
from node.rpc.history import unwrap
from node.rpc.methods.shard.messages import PEER_QUOTE_TIMEOUT_SECONDS
from node.rpc.transport.app import RpcRouter
from primitives.callbacks import Outcome
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import CLOSED, OUTBOX, OUTBOX_CONTRACT, RETURN_CLOSED
from shard.system import sent_log
from shard.transactions import decode_transaction
from shard.views import LogView, OutgoingReceipt, big
from tests.node.rpc.fake import ALICE, BASE_FEE, CHAIN_ID, CONTRACT, DYNAMIC, FORM, GENESIS, GENESIS_TIME, RECEIPT, RECEIPT_ID, Client, sign

TRANSACTION = b"\x55" * 32
REFUND = CrossShardReceipt(0, 1, 9, ReceiptKind.CREDIT, bytes(OUTBOX), RECEIPT.sender, 800, 0, 0, bytes(20), b"")
REFUND_ID = REFUND.identity(FORM)
TO = "0x" + "22" * 20


def sent(receipt, identity, shard, block=4, transaction=TRANSACTION):
    return OutgoingReceipt(
        identity,
        receipt.source,
        receipt.destination,
        receipt.nonce,
        receipt.kind,
        receipt.sender,
        receipt.to,
        big(receipt.amount),
        receipt.gas_limit,
        big(receipt.fee),
        receipt.refund_to,
        receipt.data,
        block,
        shard.blocks[block].hash,
        transaction,
    )


@pytest.fixture
def client():
    client = Client()
    source = client.node.shards[1]
    source.outgoing[RECEIPT_ID] = sent(RECEIPT, RECEIPT_ID, source)
    return client


async def life_of(client, identity=RECEIPT_ID):
    answer = await client.result("shard_getCrossShardTransaction", "0x" + identity.hex())
    assert len(answer["receipts"]) == 1
    return answer["receipts"][0]


async def test_cross_shard_transaction_lists_every_step_of_a_delivered_credit(client):
    by_id = await client.result("shard_getCrossShardTransaction", "0x" + RECEIPT_ID.hex())
    assert by_id == await client.result("shard_getCrossShardTransaction", "0x" + TRANSACTION.hex(), path="/beacon")
    life = by_id["receipts"][0]
    assert (life["state"], life["outcome"], life["returned"]) == ("delivered", "success", None)
    assert life["sent"]["timestamp"] == hex(GENESIS_TIME + 4)
    assert life["crosslink"] == {"block": {"number": "0x3", "hash": "0x" + "0c" * 32}, "timestamp": hex(GENESIS_TIME + 7), "final": None}
    assert life["bundle"] == {"timestamp": hex(GENESIS_TIME + 6), "timestampMs": hex(1000 * (GENESIS_TIME + 6) + 250)}
    delivery = life["delivery"]
    assert (delivery["block"]["number"], delivery["status"], delivery["finalized"]) == ("0x5", "0x1", True)
    assert (delivery["timestamp"], delivery["gasUsed"]) == (hex(GENESIS_TIME + 5), "0x5208")
    assert await client.result("shard_getCrossShardTransaction", "0x" + "00" * 32) is None


async def test_cross_shard_status_shows_when_this_node_saw_each_step(client):
    node, ms = client.node, 1000 * GENESIS_TIME
    life = await life_of(client)
    assert (life["queued"], life["sent"]["final"], life["crosslink"]["final"], life["delivery"]["final"]) == (None, None, None, None)
    node.queued[TRANSACTION] = ms + 3_100
    node.final |= {(1, 4): ms + 4_200, (2, 3): ms + 7_300, (0, 5): ms + 9_400}
    life = await life_of(client)
    moments = [life["queued"], life["sent"]["final"], life["crosslink"]["final"], life["delivery"]["final"]]
    assert [int(moment["timestampMs"], 16) - ms for moment in moments] == [3_100, 4_200, 7_300, 9_400]
    assert [int(moment["timestamp"], 16) - GENESIS_TIME for moment in moments] == [3, 4, 7, 9]


async def test_cross_shard_status_of_a_pooled_transaction_has_an_empty_receipt_list(client):
    waiting, other = (sign(nonce=5, gas=300_000, to=to, **DYNAMIC) for to in (OUTBOX, bytes([0x22]) * 20))
    hashes = [decode_transaction(raw).hash for raw in (waiting, other)]
    client.shard.pooled = {hash: PooledTransaction(raw, ALICE) for hash, raw in zip(hashes, (waiting, other), strict=True)}
    client.node.queued[hashes[0]] = 1000 * GENESIS_TIME
    told = await client.result("shard_getCrossShardTransaction", "0x" + hashes[0].hex())
    queued = {"timestamp": hex(GENESIS_TIME), "timestampMs": hex(1000 * GENESIS_TIME)}
    assert told == {"transactionHash": "0x" + hashes[0].hex(), "queued": queued, "receipts": []}
    assert await client.result("shard_getCrossShardTransaction", "0x" + hashes[1].hex()) is None


async def test_steps_that_a_cross_shard_message_has_not_reached_yet_are_null(client):
    del client.shard.receipts[RECEIPT_ID]
    life = await life_of(client)
    assert (life["state"], life["outcome"], life["delivery"], life["returned"]) == ("crosslinked", None, None, None)
    client.node.crossed = replace(client.node.crossed, crosslink=None, crosslink_timestamp=None, bundle_ms=None)
    life = await life_of(client)
    assert (life["state"], life["crosslink"], life["bundle"], life["sent"]["finalized"]) == ("sent", None, None, False)


async def test_messages_listed_per_transaction_are_limited(client):
    source = client.node.shards[1]
    for n in range(limits.MESSAGES_PER_TRANSACTION_MAX + 1):
        source.outgoing[bytes([n]) * 32] = sent(RECEIPT, bytes([n]) * 32, source, transaction=b"\x56" * 32)
    asked = source.asked = []
    answer = await client.result("shard_getCrossShardTransaction", "0x" + "56" * 32)
    assert len(answer["receipts"]) == limits.MESSAGES_PER_TRANSACTION_MAX
    assert {receipt["sent"]["timestamp"] for receipt in answer["receipts"]} == {hex(GENESIS_TIME + 4)}
    headers = [question for question in asked if isinstance(question, Header)]
    assert headers == [Header(source.blocks[4].hash)], "the block they are all in is looked at once"


def deliver_with(client, status, *logs):
    delivered = client.shard.receipts[RECEIPT_ID]
    views = tuple(
        LogView(log.address, log.topics, log.data, 5, delivered.transaction.block_hash, RECEIPT_ID, 0, i, 7) for i, log in enumerate(logs)
    )
    client.shard.receipts[RECEIPT_ID] = msgspec.structs.replace(delivered, status=status, logs=views)


@pytest.mark.parametrize(("status", "outcome"), [(0, "refunded"), (1, "success")])
async def test_refund_of_a_call_is_tracked_as_its_own_message(client, status, outcome):
    deliver_with(client, status, sent_log(REFUND, REFUND.identity(FORM)))
    client.shard.outgoing[REFUND_ID] = sent(REFUND, REFUND_ID, client.shard, 5, RECEIPT_ID)
    life = await life_of(client)
    assert (life["state"], life["outcome"], life["delivery"]["status"]) == ("delivered", outcome, hex(status))
    returned = life["returned"]
    assert (returned["id"], returned["amount"], returned["to"]) == ("0x" + REFUND_ID.hex(), hex(800), "0x" + RECEIPT.sender.hex())
    assert returned["sent"]["transactionHash"] == "0x" + RECEIPT_ID.hex()
    assert (returned["state"], returned["delivery"], returned["returned"]) == ("crosslinked", None, None)
    home = client.node.shards[1]
    home.receipts[REFUND_ID] = home.receipts[RECEIPT_ID]
    returned = (await life_of(client))["returned"]
    assert (returned["state"], returned["outcome"], returned["delivery"]["status"]) == ("delivered", "success", "0x1")
    assert returned == await life_of(client, REFUND_ID)


CALL = replace(RECEIPT, kind=ReceiptKind.CALL_WITH_CALLBACK, data=(50_000).to_bytes(8, "big") + b"\1")
RESULT = replace(
    REFUND,
    kind=ReceiptKind.RESULT,
    to=RECEIPT.sender,
    gas_limit=50_000,
    refund_to=b"\x77" * 20,
    data=Outcome(RECEIPT_ID, False, b"\7" * 4).encode(),
)
RESULT_ID = RESULT.identity(FORM)


@pytest.mark.parametrize(("status", "outcome"), [(0, "failed"), (1, "success")])
async def test_cross_shard_status_reports_the_callback_of_a_call(client, status, outcome):
    source = client.node.shards[1]
    assert (await life_of(client))["callback"] is None
    source.outgoing[RECEIPT_ID] = sent(CALL, RECEIPT_ID, source)
    unknown = {"callSucceeded": None, "returnData": None, "outcome": None, "block": None, "transactionHash": None}
    unknown |= {"error": None, "revertData": None, "revertReason": None, "noCode": False}
    assert (await life_of(client))["callback"] == {"gas": hex(50_000)} | unknown
    deliver_with(client, 0, sent_log(RESULT, RESULT.identity(FORM)))
    client.shard.outgoing[RESULT_ID] = sent(RESULT, RESULT_ID, client.shard, 5, RECEIPT_ID)
    told = unknown | {"gas": hex(50_000), "callSucceeded": False, "returnData": "0x07070707"}
    assert (await life_of(client))["callback"] == told
    source.receipts[RESULT_ID] = msgspec.structs.replace(source.receipts[RECEIPT_ID], status=status)
    life = await life_of(client)
    delivery = life["returned"]["delivery"]
    assert life["callback"] == told | {"outcome": outcome, "block": delivery["block"], "transactionHash": delivery["transactionHash"]}
    assert (life["outcome"], life["callback"]) == ("refunded", life["returned"]["callback"])


async def test_status_of_a_malformed_result_message_shows_no_callback(client):
    source = client.node.shards[1]
    source.outgoing[RECEIPT_ID] = sent(replace(RESULT, data=b"\1"), RECEIPT_ID, source)
    assert (await life_of(client))["callback"] is None


async def test_message_sent_by_the_callee_is_not_reported_as_the_refund(client):
    own = replace(REFUND, sender=b"\xcc" * 20)
    deliver_with(client, 1, sent_log(own, own.identity(FORM)))
    assert (await life_of(client))["returned"] is None


async def test_cross_shard_status_of_a_failed_call_shows_no_refund_if_none_was_sent(client):
    deliver_with(client, 0)
    life = await life_of(client)
    assert (life["outcome"], life["returned"]) == ("failed", None)


async def test_get_pending_receipts_lists_undelivered_receipts_and_channel_counts(client):
    pending = await client.result("shard_getPendingReceipts", "0x1", "0x0", path="/beacon")
    assert [(r["nonce"], r["state"], r["amount"]) for r in pending.pop("receipts")] == [
        ("0x2", "crosslinked", hex(102)),
        ("0x3", "crosslinked", hex(103)),
        ("0x4", "sent", hex(104)),
    ]
    counts = {"sent": "0x5", "crosslinked": "0x4", "delivered": "0x2"}
    assert pending == {"source": "0x1", "destination": "0x0", **counts, "closed": False, "next": None}
    client.node.channels.is_closed = True
    assert (await client.result("shard_getPendingReceipts", "0x1", "0x0"))["closed"] is True
    later = await client.result("shard_getPendingReceipts", "0x1", "0x0", "0x4")
    assert [r["id"] for r in later["receipts"]] == ["0x" + client.node.channels.found[4].identity(FORM).hex()]
    assert (await client.result("shard_getPendingReceipts", "0x1", "0x0", "0x0"))["receipts"][0]["nonce"] == "0x2"


async def test_pending_receipts_of_a_long_channel_come_in_pages(client, monkeypatch):
    monkeypatch.setattr("node.rpc.methods.shard.messages.BUNDLE_RECEIPTS_MAX", 2)
    page = await client.result("shard_getPendingReceipts", "0x1", "0x0")
    assert ([r["nonce"] for r in page["receipts"]], page["next"]) == (["0x2", "0x3"], "0x4")


async def test_get_pending_receipts_fails_when_neither_shard_is_hosted(client):
    client.node.channels.found = None
    code, message = await client.error("shard_getPendingReceipts", "0x1", "0x0")
    assert (code, message) == (-32000, "neither shard 1 nor shard 0 is hosted by this node: use a node that hosts one")


async def test_build_transfer_returns_an_outbox_transaction(client):
    built = await client.result("shard_buildTransfer", "0x0", "0x1", TO, "0x64")
    assert built == {
        "chainId": hex(CHAIN_ID),
        "to": "0x" + OUTBOX.hex(),
        "value": "0x64",
        "fee": "0x0",
        "data": "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, TO).hex(),
    }


async def test_build_transfer_pays_a_contract_with_a_call_that_can_be_refunded(client):
    transfer = ("0x0", "0x1", "0x" + CONTRACT.hex(), "0x64")
    call = await client.result("shard_buildCall", *transfer, "0x", hex(200_000), TO)
    del call["quote"]
    assert await client.result("shard_buildTransfer", *transfer, TO) == call
    assert "pass the address that gets the refund" in (await client.error("shard_buildTransfer", *transfer))[1]


@pytest.mark.parametrize(
    ("code", "words"), [("0x", "a contract on shard 0, but not on shard 1"), ("0x00", "gets the refund"), (7, "invalid code")]
)
async def test_build_transfer_reads_the_recipients_code_from_a_peer(client, code, words):
    class Peer:
        async def call(self, shard, name, calls, *, is_pruned_here=False):
            assert (shard, name) == (1, "eth_getCode")
            return [msgspec.Raw(msgspec.json.encode(code))]

    client.node.shards[1] = None
    client.app = RpcRouter(client.node, version="test", allowed_hosts=[], observe=client.observer, remote=Peer())
    assert words in (await client.error("shard_buildTransfer", "0x0", "0x1", "0x" + CONTRACT.hex(), "0x64"))[1]


@pytest.mark.parametrize("is_hosted", [True, False])
async def test_build_call_adds_the_quoted_fee_to_the_value(client, is_hosted):
    client.shard.word = big(BASE_FEE).rjust(32, b"\0")
    if not is_hosted:
        client.node.shards[0] = None
    built = await client.result("shard_buildCall", "0x0", "0x1", TO, "0x64", "0x1234", "0x186a0", TO, path="/beacon")
    quote = 2 * 100_000 * BASE_FEE
    assert (built["quote"], built["fee"], built["value"]) == (hex(quote), hex(quote * 5 // 4), hex(quote * 5 // 4 + 100))
    assert built["to"] == "0x" + OUTBOX.hex()
    selector, kinds = OUTBOX_CONTRACT.methods["send"]
    payload = bytes.fromhex(built["data"][2:])
    assert payload[:4] == selector
    assert abi_decode(kinds, payload[4:]) == (1, TO, 100, 100_000, TO, b"\x12\x34")


@pytest.mark.parametrize("is_hosted", [True, False])
async def test_cross_shard_call_builder_includes_the_callback_gas_in_the_fee(client, is_hosted):
    client.shard.word = big(BASE_FEE).rjust(32, b"\0")
    if not is_hosted:
        client.node.shards[0] = None
    built = await client.result("shard_buildCall", "0x0", "0x1", TO, "0x64", "0x1234", "0x186a0", TO, "0xc350", path="/beacon")
    own = BASE_FEE + 5 if is_hosted else BASE_FEE
    quote = 2 * 100_000 * BASE_FEE + 2 * 50_000 * own
    assert (built["quote"], built["fee"], built["value"]) == (hex(quote), hex(quote * 5 // 4), hex(quote * 5 // 4 + 100))
    selector, kinds = OUTBOX_CONTRACT.methods["sendWithCallback"]
    payload = bytes.fromhex(built["data"][2:])
    assert payload[:4] == selector
    assert abi_decode(kinds, payload[4:]) == (1, TO, 100_000, 50_000, TO, b"\x12\x34")


QUOTE = 2 * 100_000 * BASE_FEE
FEE = QUOTE * 5 // 4


async def build_call_beside(client, respond) -> tuple[int, ...]:
    """Return `quote`, `fee` and `value` from a node whose peer runs the source shard."""

    class Peer:
        async def call(self, shard, name, calls, *, is_pruned_here=False):
            assert (shard, name, calls[0][1]) == (0, "eth_call", "latest")
            return [msgspec.Raw(msgspec.json.encode(await respond()))]

    client.node.shards[0] = None
    client.app = RpcRouter(client.node, version="test", allowed_hosts=[], observe=client.observer, remote=Peer())
    built = await client.result("shard_buildCall", "0x0", "0x1", TO, "0x0", "0x1234", "0x186a0", TO, path="/beacon")
    return tuple(int(built[name], 16) for name in ("quote", "fee", "value"))


@pytest.mark.parametrize(("latest", "quote"), [(1, QUOTE), (QUOTE + 1, QUOTE + 1), (10**21, FEE), (2**256 - 1, FEE)])
async def test_peer_raises_the_quote_at_most_to_the_fee(client, latest, quote):
    async def respond():
        return f"0x{latest:064x}"

    assert await build_call_beside(client, respond) == (quote, FEE, FEE)


@pytest.mark.parametrize("response", [Unhosted("no peer"), "0xzz", 7])
async def test_build_call_needs_no_valid_response_from_a_peer(client, response):
    async def respond():
        return unwrap(response)

    assert await build_call_beside(client, respond) == (QUOTE, FEE, FEE)


async def test_build_call_does_not_wait_for_a_silent_peer(client, mock_clock):
    async def respond():
        mock_clock.jump(PEER_QUOTE_TIMEOUT_SECONDS)
        await trio.lowlevel.checkpoint()
        return f"0x{FEE:064x}"

    assert await build_call_beside(client, respond) == (QUOTE, FEE, FEE)
    assert client.observer.limits == ["peer_quote_timeout_seconds"]


async def test_build_methods_refuse_a_closed_channel(client):
    client.shard.word = (CLOSED | BASE_FEE).to_bytes(32, "big")
    expected = (-32000, "the channel from shard 0 to shard 1 is congested: try again later")
    assert await client.error("shard_buildTransfer", "0x0", "0x1", TO, "0x1") == expected
    assert await client.error("shard_buildCall", "0x0", "0x1", TO, "0x1", "0x", "0x5208", TO) == expected


async def test_build_call_refuses_a_callback_when_the_return_channel_is_closed(client):
    client.shard.word = (RETURN_CLOSED | BASE_FEE).to_bytes(32, "big")
    refused = await client.error("shard_buildCall", "0x0", "0x1", TO, "0x1", "0x", "0x5208", TO, "0xc350")
    assert refused == (-32000, "the reply channel from shard 1 to shard 0 is congested: try again later")
    built = await client.result("shard_buildCall", "0x0", "0x1", TO, "0x1", "0x", "0x5208", TO, path="/beacon")
    assert built["quote"] == hex(2 * 21_000 * BASE_FEE)


LONG = "0x" + "00" * (GENESIS.parameters.data_max + 1)
BAD = {
    "source": ("shard_getPendingReceipts", ["0x2", "0x1"], "invalid argument 0: no such shard, this network has shards 0 to 1"),
    "destination": ("shard_buildTransfer", ["0x0", "0x2", TO, "0x1"], "invalid argument 1: no such shard, this network has shards 0 to 1"),
    "itself": ("shard_buildTransfer", ["0x1", "0x1", TO, "0x1"], "invalid argument 1: source and destination are both shard 1"),
    "gas below": (
        "shard_buildCall",
        ["0x0", "0x1", TO, "0x0", "0x0102", "0x5208", TO],
        f"invalid argument 5: the gas limit is out of range, want 21080 to {GENESIS.parameters.receipt_gas_max}",
    ),
    "gas above": ("shard_buildCall", ["0x0", "0x1", TO, "0x0", "0x", "0x7fffffff", TO], "invalid argument 5: the gas limit is out"),
    "data": ("shard_buildCall", ["0x0", "0x1", TO, "0x0", LONG, "0x7fffff", TO], "invalid argument 4: the data has 4097 bytes"),
    "callback gas": (
        "shard_buildCall",
        ["0x0", "0x1", TO, "0x0", "0x", "0x5208", TO, "0x5207"],
        f"invalid argument 7: the callback gas limit is out of range, want 21000 to {GENESIS.parameters.receipt_gas_max}",
    ),
    "data beside a callback": (
        "shard_buildCall",
        ["0x0", "0x1", TO, "0x0", LONG[:-2], "0x7fffff", TO, "0x5208"],
        "invalid argument 4: the data has 4096 bytes, but the limit is 4088",
    ),
    "value": (
        "shard_buildCall",
        ["0x0", "0x1", TO, hex(2**256 - 1), "0x", "0x5208", TO],
        "invalid argument 3: amount and fee together exceed 256 bits",
    ),
}


@pytest.mark.parametrize("row", BAD)
async def test_cross_shard_methods_reject_invalid_params(row):
    method, params, words = BAD[row]
    code, message = await Client().error(method, *params)
    assert code == -32602
    assert message.startswith(words)
