"""A block includes optional inbound calls beyond the required ones, as far as its leader has time."""

from primitives.blocks import ShardBlock
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, ReceiptKind
from primitives.rules import DRAFT, NEWEST
from tests.shard.executor.support import (
    COINBASE,
    GWEI,
    LOGGER,
    LOOP,
    Clock,
    address,
    build,
    make_executor,
    make_genesis,
    reference,
    transfer,
    without_time,
)

GAS = 100_000
GENESIS = make_genesis(rules_version=NEWEST, rules_draft=DRAFT, gas_limit=150_000_000)


def calls(to, count, first=0):
    return tuple(
        CrossShardReceipt(1, 0, nonce, ReceiptKind.CALL_REFUND_THERE, address(3), to, 0, GAS, 2 * GAS * GWEI, address(3), b"")
        for nonce in range(first, first + count)
    )


def inbound(sent):
    totals = [EMPTY_CHANNEL] * (GENESIS.parameters.shard_count + 1)
    totals[1] = EMPTY_CHANNEL.add(sent, GENESIS.parameters.receipt_form)
    return {"inbound": tuple(totals)}


def test_block_includes_extra_inbound_calls_when_they_are_cheap_to_execute():
    sent = calls(LOGGER, 200)
    built = build(make_executor(GENESIS), [transfer(GENESIS, 0, 0)], available={1: sent}, **inbound(sent))
    block = ShardBlock.decode(built.block)
    assert built.received_more == len(block.inbound) - 10
    assert len(block.inbound) >= 8 * GENESIS.parameters.inbound_call_gas_max // GAS
    assert len(block.transactions) == 1
    other = make_executor(GENESIS).execute(built.block, reference(**inbound(sent)), COINBASE, {1: sent})
    assert without_time(other) == without_time(built.result)


def test_optional_inbound_call_that_times_out_is_deferred_without_side_effects():
    sent = (*calls(LOGGER, 10), *calls(LOOP, 1, first=10), *calls(LOGGER, 5, first=11))
    built = build(make_executor(GENESIS, clock=Clock(step=0.05)), available={1: sent}, **inbound(sent))
    block = ShardBlock.decode(built.block)
    assert 10 <= len(block.inbound) < 16
    other = make_executor(GENESIS).execute(built.block, reference(**inbound(sent)), COINBASE, {1: sent})
    assert without_time(other) == without_time(built.result)
