"""A failed delivery and one without code are stored with their reason, and logged."""

import json

import msgspec

from node.core.chains.shard.observed_load import observed_load
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, ReceiptKind
from primitives.rules import DRAFT, NEWEST
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.queries.tracing import BlockTracer
from shard.executor.store.reports import LOGGED_DELIVERIES_MAX
from shard.executor.store.schema import StoredTransaction
from shard.results import FinalizedBlock, NotedDelivery
from shard.views import DeliveryNote, TraceConfig
from tests.shard.executor.support import GWEI, LOGGER, LOOP, build, make_executor, make_genesis

GENESIS = make_genesis()
FORM = GENESIS.parameters.receipt_form
NOBODY, PRECOMPILE = b"\x99" * 20, (4).to_bytes(20, "big")


def test_reason_for_a_failed_delivery_appears_in_the_receipt_and_the_node_log() -> None:
    calls = [(LOOP, GWEI), (LOGGER, 0), (NOBODY, GWEI), (LOGGER, GWEI), (PRECOMPILE, GWEI)] + [(NOBODY, GWEI)] * LOGGED_DELIVERIES_MAX
    sent = tuple(
        CrossShardReceipt(1, 0, nonce, ReceiptKind.CALL, NOBODY, to, 0, 25_000, 25_000 * price, NOBODY, b"")
        for nonce, (to, price) in enumerate(calls)
    )
    executor = make_executor(GENESIS)
    built = build(executor, available={1: sent}, inbound=(EMPTY_CHANNEL, EMPTY_CHANNEL.add(sent, FORM), EMPTY_CHANNEL))
    (block,) = executor.finalize(built.result.hash)
    assert [ShardReader(executor).receipt(receipt.identity(FORM)).note for receipt in sent[:5]] == [
        DeliveryNote("out of gas"),
        DeliveryNote("not run: the prepaid gas price is too far below the base fee"),
        DeliveryNote("", has_no_code=True),
        None,
        None,
    ]
    logged = [seen for seen in observed_load(0, block) if seen.name != "shard_gas"]
    assert [seen.name for seen in logged] == ["delivery_failed"] * 2 + ["delivery_without_code"] * 14 + ["limit_hits"]
    assert (logged[0].labels["id"], logged[-1].value) == ("0x" + sent[0].identity(FORM).hex(), 3)


def test_control_characters_are_removed_from_a_logged_revert_reason() -> None:
    data = bytes.fromhex("08c379a0" + f"{32:064x}{3:064x}") + b"a\x1bb".ljust(32, b"\0")
    noted = NotedDelivery(bytes(32), 1, ReceiptKind.RESULT, NOBODY, DeliveryNote("execution reverted", data))
    (seen,) = observed_load(0, FinalizedBlock(b"", 1, 1, (), 0, b"", 1, {}, noted=(noted,)))
    assert (seen.labels["kind"], seen.labels["reason"], seen.labels["data"]) == ("callback", "a b", "0x" + data.hex())


def test_transaction_stored_by_an_earlier_release_decodes_without_a_failure_note() -> None:
    record = msgspec.msgpack.encode([b"", b"", b"", None, 0, 0, 0, b"", None, 0, [], b""])
    assert msgspec.msgpack.decode(record, type=StoredTransaction).note is None


def test_trace_of_a_refused_contract_move_shows_a_reverted_call_to_arrive() -> None:
    genesis = make_genesis(rules_version=NEWEST, rules_draft=DRAFT)
    form, move = genesis.parameters.receipt_form, CrossShardReceipt(1, 0, 0, ReceiptKind.MOVE, MOVER, MOVER, 0, 0, 0, NOBODY, b"?")
    executor = make_executor(genesis)
    built = build(executor, available={1: (move,)}, inbound=(EMPTY_CHANNEL, EMPTY_CHANNEL.add([move], form), EMPTY_CHANNEL))
    (block,) = executor.finalize(built.result.hash)
    assert block.noted[0].note.error == "the move was refused"
    reader = ShardReader(executor)
    tracer = BlockTracer(executor, reader, CallSimulator(executor, reader))
    for name in ("callTracer", "erc7562Tracer"):
        frame = json.loads(tracer.transaction(move.identity(form), TraceConfig(name), lambda: None))
        assert (frame["input"][2:10], frame["error"]) == (MOVER_CONTRACT.methods["arrive"][0].hex(), "execution reverted")
