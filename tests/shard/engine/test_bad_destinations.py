"""Calls of every kind to misbehaving destinations have exact outcomes and conserve supply."""

from dataclasses import replace

import pytest

from primitives.receipts import CALL_KINDS, CrossShardReceipt, ReceiptKind, alias_of
from shard import system
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.shard.engine.callers import SINK, caller
from tests.shard.engine.support import GWEI, Shard

SENDER, REFUND_TO, PLAIN = b"\xb0" * 20, b"\xfe" * 20, b"\x99" * 20
REVERTING, SPINNING, LEAVING, FORWARDING, INVALID = (bytes([0xA0 + i]) * 20 for i in range(5))
CODES = {
    REVERTING: bytes.fromhex("60015f555f5ffd"),
    SPINNING: bytes.fromhex("5b5f56"),
    LEAVING: bytes.fromhex("73" + SINK.hex() + "ff"),
    FORWARDING: caller(b"\x00"),
    INVALID: b"\xfe",
}
GAS, AMOUNT = 200_000, 50
FEE = 3 * GWEI * GAS
KINDS = sorted(CALL_KINDS)


def call(to, kind, data=b"", refund_to=REFUND_TO, gas_limit=GAS):
    head = (30_000).to_bytes(8, "big") if kind == ReceiptKind.CALL_WITH_CALLBACK else b""
    return CrossShardReceipt(1, 0, 0, kind, SENDER, to, AMOUNT, gas_limit, 3 * GWEI * gas_limit, refund_to, head + data)


def deliver(shard, message):
    """Deliver a receipt. Return the outcome and the receipts sent back."""
    block = shard.begin()
    outcome = block.deliver(message)
    result = shard.finish(block)
    shard.audit()
    assert result.burned == outcome.gas_used * outcome.effective_gas_price
    back = [receipt for receipt in map(lambda log: system.receipt_of_log(log, 0), outcome.logs) if receipt and receipt.sender == OUTBOX]
    return outcome, back


@pytest.fixture
def shard():
    return Shard(CODES)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("to", "burns_all"), [(REVERTING, False), (SPINNING, True), (INVALID, True)])
def test_failed_call_refunds_amount_and_unused_fee_to_the_source_shard(shard, kind, to, burns_all):
    outcome, (back,) = deliver(shard, call(to, kind))
    assert (outcome.status, outcome.gas_used == GAS) == (0, burns_all)
    assert (back.destination, back.refund_to if kind == ReceiptKind.CALL_WITH_CALLBACK else back.to) == (1, REFUND_TO)
    assert back.amount == AMOUNT + FEE - outcome.gas_used * GWEI
    assert shard.balance(to) == 0
    assert shard.engine.storage(shard.root, to, 0) == 0


@pytest.mark.parametrize("kind", KINDS)
def test_destination_that_selfdestructs_forwards_the_amount_to_its_beneficiary(shard, kind):
    outcome, back = deliver(shard, call(LEAVING, kind))
    unused = FEE - outcome.gas_used * GWEI
    assert (outcome.status, shard.balance(SINK), shard.balance(LEAVING)) == (1, AMOUNT, 0)
    assert [receipt.amount for receipt in back] == ([] if kind == ReceiptKind.CALL_REFUND_THERE else [unused])
    assert shard.balance(REFUND_TO) == (unused if kind == ReceiptKind.CALL_REFUND_THERE else 0)


@pytest.mark.parametrize("kind", KINDS)
def test_destination_can_forward_value_through_the_outbox(shard, kind):
    """The destination's own receipt comes first, followed by the refund of the unused fee."""
    outcome, back = deliver(shard, call(FORWARDING, kind, OUTBOX_CONTRACT.encode_call("transfer", 2, PLAIN)))
    onward = system.receipt_of_log(outcome.logs[0], 0)
    assert outcome.status == 1
    assert (onward.sender, onward.destination, onward.to, onward.amount) == (FORWARDING, 2, PLAIN, AMOUNT)
    assert (shard.balance(FORWARDING), shard.balance(OUTBOX)) == (0, 0)
    assert len(back) == (kind != ReceiptKind.CALL_REFUND_THERE)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(
    ("method", "arguments"),
    [
        ("refund", (1, PLAIN)),
        ("result", (1, PLAIN, 0, PLAIN, bytes(33))),
        ("close", (bytes(32),)),
        ("fail", (bytes(32), bytes(32))),
        ("begin", ([1], [0])),
        ("end", (0, 0)),
    ],
)
def test_cross_shard_call_is_refunded_if_its_callee_invokes_a_system_only_outbox_method(shard, kind, method, arguments):
    outcome, (back,) = deliver(shard, call(FORWARDING, kind, OUTBOX_CONTRACT.encode_call(method, *arguments)))
    assert outcome.status == 0
    assert back.amount == AMOUNT + FEE - outcome.gas_used * GWEI
    assert (shard.balance(FORWARDING), shard.balance(OUTBOX), shard.balance(alias_of(1, SENDER))) == (0, 0, 0)


def test_refund_is_credited_without_running_the_recipients_code(shard):
    """Even a contract that reverts on every call is credited."""
    outcome, back = deliver(shard, call(PLAIN, ReceiptKind.CALL_REFUND_THERE, refund_to=REVERTING))
    assert (outcome.status, back) == (1, [])
    assert shard.balance(REVERTING) == FEE - outcome.gas_used * GWEI
    credit = replace(call(REVERTING, ReceiptKind.CREDIT), nonce=1, fee=0)
    before = shard.balance(REVERTING)
    assert deliver(shard, credit)[0].status == 1
    assert shard.balance(REVERTING) == before + AMOUNT


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("size", "status"), [(100, 1), (101, 0)])
def test_call_with_oversized_data_is_not_executed_and_is_fully_refunded(kind, size, status):
    shard = Shard(CODES, data_max=100)
    head = 8 if kind == ReceiptKind.CALL_WITH_CALLBACK else 0
    outcome, back = deliver(shard, call(PLAIN, kind, bytes(size - head)))
    assert outcome.status == status
    assert shard.balance(PLAIN) == (AMOUNT if status else 0)
    if not status:
        assert (outcome.gas_used, [receipt.amount for receipt in back]) == (21_000, [AMOUNT + FEE])
