"""The block of a long view runs slow transactions after the ordinary ones, and gas estimates report those that are too slow for it."""

import msgspec

from primitives.hashing import keccak256
from shard.executor.call_simulation import CallSimulator
from shard.executor.reads import ShardReader
from shard.results import SlowWork
from tests.shard.executor.support import LOOP, Clock, context, make_executor, transfer
from tests.shard.executor.test_executor import GENESIS
from tests.shard.executor.test_reads import request

SLOW_GAS, ENDLESS_GAS = 8_000, 20_000_000
"""Gas that the loop needs to run for longer than an ordinary block allows, and for longer than any block does, on the tests' clock."""


def loop(sender, gas, nonce=0):
    return transfer(GENESIS, sender, nonce, LOOP, 0, 21_000 + gas)


def hashes(*candidates):
    return tuple(keccak256(raw) for raw, _ in candidates)


def build(candidates, postponed=(), cpu_limit_ms=400):
    executor = make_executor(GENESIS, clock=Clock(step=0.0001))
    long_view = msgspec.structs.replace(context(), slow_work=SlowWork(cpu_limit_ms, tuple(postponed)))
    return executor.build(executor.latest.result.hash, long_view, candidates, 1000)


def test_a_slow_transaction_and_its_successor_follow_the_ordinary_ones():
    slow, successor, other = loop(0, SLOW_GAS), transfer(GENESIS, 0, 1), transfer(GENESIS, 1, 0)
    built = build([slow, successor, other])
    assert built.result.transaction_hashes == hashes(other, slow, successor)
    assert built.too_slow == ()


def test_only_a_transaction_that_exceeds_the_limit_by_itself_is_too_slow():
    slow, endless = loop(0, SLOW_GAS), loop(1, ENDLESS_GAS)
    built = build([], [slow, endless])
    assert (built.result.transaction_hashes, built.too_slow, built.postponed) == (hashes(slow), (), hashes(endless))
    built = build([], [endless, slow])
    assert (built.result.transaction_hashes, built.too_slow, built.postponed) == ((), hashes(endless), ())


def test_ordinary_transactions_leave_room_for_the_oldest_slow_one():
    whole_block = transfer(GENESIS, 0, 0, gas=GENESIS.parameters.gas_limit)
    assert build([transfer(GENESIS, 1, 0)], [whole_block]).result.transaction_hashes == hashes(whole_block)


def test_an_estimate_over_the_limit_says_what_to_do():
    executor = make_executor(GENESIS, clock=Clock(step=0.01))
    estimate = CallSimulator(executor, ShardReader(executor)).estimate_gas("latest", request(LOOP), lambda: None)
    assert estimate.gas is None
    assert estimate.failure.error == (
        "execution too slow for this network: the transaction takes more than 2 s of processor time, "
        "so split its work into smaller transactions"
    )
