"""A block under construction keeps to its limit on code gas. Transactions over the limit wait, and none is dropped."""

import msgspec

from primitives.hashing import keccak256
from primitives.rules import DRAFT, NEWEST
from shard.results import NO_ROOM
from tests.shard.executor import test_more_inbound as more
from tests.shard.executor.support import (
    COINBASE,
    LOGGER,
    LOOP,
    ROOM_MS,
    context,
    make_executor,
    make_genesis,
    outbox_transfer,
    reference,
    slow_work,
    transfer,
)

GENESIS = make_genesis(rules_version=NEWEST, rules_draft=DRAFT, gas_limit=150_000_000)


def loop(sender, code_gas):
    return transfer(GENESIS, sender, 0, LOOP, 0, 21_000 + code_gas)


def hashes(*pairs):
    return tuple(keccak256(raw) for raw, _ in pairs)


def build(candidates, code_gas_max, slow=None, **given):
    limited = msgspec.structs.replace(context(work_ms_max=ROOM_MS, **given), code_gas_max=code_gas_max, slow_work=slow)
    executor = make_executor(GENESIS)
    return executor.build(executor.latest.result.hash, limited, candidates, ROOM_MS)


def test_code_gas_leaves_out_intrinsic_gas_and_the_call_data_floor():
    padded = transfer(GENESIS, 1, 0, LOGGER, 0, 200_000, b"\1" * 1000)
    plain = transfer(GENESIS, 1, 0, LOGGER, 0, 200_000)
    creation = transfer(GENESIS, 2, 0, b"", 0, 200_000, bytes.fromhex("5f5f"))
    assert build([transfer(GENESIS, 0, 0), loop(1, 5000)], None).code_gas == 5000
    assert build([padded], None).code_gas == build([plain], None).code_gas == 1027
    assert build([creation], None).code_gas == 4


def test_transfer_to_another_shard_counts_as_code():
    message = outbox_transfer(GENESIS, 0, 0, 5)
    built = build([message], None)
    rebate = 20_400
    assert 21_000 < built.result.gas_used + rebate - built.code_gas < 22_000
    assert build([message], built.code_gas - 1).result.transaction_hashes == ()


def test_transactions_over_the_limit_are_left_out_and_only_large_ones_wait_for_a_long_view():
    first, small, large, plain = loop(0, 8000), loop(1, 3000), loop(2, 6000), transfer(GENESIS, 3, 0)
    built = build([first, small, large, plain], 10_000)
    assert (built.result.transaction_hashes, built.code_gas) == (hashes(first, plain), 8000)
    assert (built.postponed, built.too_slow, built.rejected) == (hashes(large), (), ())
    assert make_executor(GENESIS).execute(built.block, reference(), COINBASE).hash == built.result.hash


def test_high_gas_limit_alone_does_not_delay_a_transaction():
    quick = transfer(GENESIS, 0, 0, LOGGER, 0, 30_000_000)
    assert build([quick], 10_000).result.transaction_hashes == hashes(quick)


def test_long_view_passes_over_a_transaction_that_exceeds_its_extra_gas():
    huge, large = loop(0, 30_001), loop(1, 30_000)
    built = build([], 10_000, slow_work(2000, (huge, large), extra_code_gas=20_000))
    assert built.result.transaction_hashes == hashes(large)
    assert [(each.hash, each.code) for each in built.rejected] == [(*hashes(huge), NO_ROOM)]
    assert keccak256(huge[0]) not in built.too_slow


def test_optional_inbound_calls_stop_at_half_of_the_limit():
    sent = (*more.calls(LOGGER, 10), *more.calls(LOOP, 10, first=10))
    built = build([], 300_000, available={1: sent}, **more.inbound(sent))
    assert (built.received_more, built.code_gas) == (2, 2 * (more.GAS - 21_000))
