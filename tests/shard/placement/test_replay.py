"""Replaying recorded load with contracts on other shards. Every expected figure follows from the gas prices."""

import pytest

from primitives.forks import GENESIS_VERSION
from primitives.parameters import Parameters
from primitives.receipts import ReceiptKind
from shard.contracts import OUTBOX
from shard.placement.names import name_of
from shard.placement.prices import CALL_SENT, CALL_TAKEN, RESULT_TAKEN, Limits
from shard.placement.record import BlockLoad, Gas, Run
from shard.placement.replay import join_blocks, replay

LIMITS = Limits.of(Parameters(), GENESIS_VERSION)
UPGRADED = Limits.of(Parameters(), 41)
CREDIT_SENT, CREDIT_TAKEN, REBATE = 50_000, 21_000, 20_400
ANN, ROUTER, POOL = b"\xa1" * 20, b"\x71" * 20, b"\x72" * 20
HERE, THERE = name_of(0, ROUTER), name_of(0, POOL)


def block(timestamp, runs, addresses, users=0, calls=0, limits=LIMITS):
    load = BlockLoad(0, timestamp, Gas(users, 0, calls), 0, sum(run.came is None for run in runs), 0, 0, addresses, tuple(runs), 0)
    return load, limits.rules


def test_replay_counts_a_local_call_as_cross_shard_if_its_callee_is_placed_on_another_shard():
    run = Run(0, 1, 50_000, ((1, 2, 2, 60_000),))
    recorded = join_blocks({0: [block(1, [run], (ANN, ROUTER, POOL), users=110_000)], 1: []}, 2)
    now = replay(recorded, {}, LIMITS)
    assert (now.gas, now.transactions, now.crossing, now.split) == ((110_000, 0), 1, 0, 0)
    apart = replay(recorded, {THERE: 1}, LIMITS)
    assert (apart.crossing, apart.split) == (1, 1)
    assert apart.gas == (50_000 + 2 * (CALL_SENT + RESULT_TAKEN), 2 * CALL_TAKEN + 60_000)
    assert (apart.fullest[1].limit, apart.fullest[1].used) == ("calls", 2 * CALL_TAKEN + 60_000)


def test_replay_counts_one_cross_shard_transfer_per_user_of_a_moved_contract():
    runs = [Run(0, 1, 50_000)] * 3
    recorded = join_blocks({0: [block(1, runs, (ANN, ROUTER), users=150_000)], 1: []}, 2)
    moved = replay(recorded, {HERE: 1}, LIMITS)
    assert (moved.crossing, moved.split) == (1, 0)
    assert moved.gas == (CREDIT_SENT, CREDIT_TAKEN + 150_000)


def test_moving_a_contract_to_the_shard_of_its_callers_removes_cross_shard_messages():
    sent = ((1, 7, int(ReceiptKind.CALL_REFUND_THERE), 0, 2, 200_000),)
    sends = [block(1, [Run(0, 1, 100_000, (), sent)], (ANN, OUTBOX, POOL), users=100_000)]
    takes = [block(4, [Run(0, 1, 80_000, (), (), (0, 7))], (b"\xff" * 20, POOL), calls=80_000)]
    recorded = join_blocks({0: sends, 1: takes}, 2)
    now = replay(recorded, {}, LIMITS)
    assert (now.crossing, now.split) == (1, 0)
    assert now.gas == (CALL_SENT + RESULT_TAKEN, CALL_TAKEN + 80_000)
    together = replay(recorded, {name_of(1, POOL): 0}, LIMITS)
    assert (together.crossing, together.gas) == (0, (80_000, 0))


def test_calls_to_contracts_deployed_on_all_shards_never_cross_shards():
    run = Run(0, 1, 50_000, ((1, 2, 1, 60_000),))
    recorded = join_blocks({0: [block(1, [run], (ANN, ROUTER, POOL), users=110_000)], 1: []}, 2)
    moved = replay(recorded, {HERE: 1}, LIMITS, frozenset({POOL}))
    assert (moved.split, moved.gas) == (0, (CREDIT_SENT, CREDIT_TAKEN + 110_000))


def test_under_rules_4_a_transaction_gets_one_rebate_and_calls_share_the_inbound_limit():
    run = Run(0, 1, 50_000, ((1, 2, 2, 60_000), (1, 2, 1, 0)))
    recorded = join_blocks({0: [block(1, [run], (ANN, ROUTER, POOL), users=110_000, limits=UPGRADED)], 1: []}, 2)
    apart = replay(recorded, {THERE: 1}, UPGRADED)
    assert apart.gas == (50_000 + 3 * (CALL_SENT + RESULT_TAKEN) - REBATE, 3 * CALL_TAKEN + 60_000)
    assert apart.fullest[1] == ("inbound", 3 * CALL_TAKEN + 60_000, Parameters().inbound_gas_max)
    assert replay(recorded, {HERE: 1, THERE: 1}, UPGRADED).gas == (CREDIT_SENT - REBATE, 10_500 + 110_000)


@pytest.mark.parametrize(("limits", "rebate"), [(LIMITS, 0), (UPGRADED, REBATE)], ids=["before the upgrade", "after it"])
def test_recorded_messages_are_taken_out_at_the_prices_of_their_block(limits, rebate):
    call = Run(0, 1, CALL_SENT - rebate, (), ((1, 7, int(ReceiptKind.CALL_REFUND_THERE), 0, 2, 200_000),))
    coins = Run(0, 1, CREDIT_SENT - rebate, (), ((1, 8, int(ReceiptKind.CREDIT), 0, 0, 0),))
    sends = [block(1, [call, coins], (ANN, OUTBOX, POOL), users=call.gas + coins.gas + 500_000, limits=limits)]
    takes = [block(4, [Run(0, 1, 80_000, (), (), (0, 7))], (b"\xff" * 20, POOL), calls=80_000, limits=limits)]
    recorded = join_blocks({0: sends, 1: takes}, 2)
    assert recorded.others == (500_000, 0)
    assert replay(recorded, {}, UPGRADED).gas == (500_000 + CALL_SENT - REBATE + RESULT_TAKEN, CALL_TAKEN + 80_000)
