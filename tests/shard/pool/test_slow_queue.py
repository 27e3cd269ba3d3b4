"""A flood of endless transactions yields to other slow transactions and expires, without causing any other transaction to expire."""

import pytest
from msgspec.structs import replace

from shard.pool import DropReason, Pool, PoolLimits
from shard.pool.slow import CROWD_MIN, VERDICT_LIFETIME_MS, VERDICTS_MAX, Turn
from tests.shard.pool.making import RICH, address, make

GAS, WAIT_MS = 10_000_000, 36_000
OTHER = b"\2" * 20


def send(pool, number, *, is_slow=True, gas=GAS, **fields):
    """Add a transaction of sender `number`, let it time out, and return its hash."""
    transaction = replace(make(address(number), 0, gas=gas), **fields)
    pool.add(transaction, address(number), 0, RICH, 0)
    if is_slow:
        pool.postpone(transaction.hash, 0)
    return transaction.hash


def flooded(count=CROWD_MIN, **limits):
    """Return a pool that has found one call too slow, and the hashes of `count` repeats of it."""
    pool = Pool(PoolLimits(**limits))
    pool.reject_too_slow(send(pool, 100), 0)
    return pool, [send(pool, 101 + i) for i in range(count)]


def order(pool, turn=Turn.RANK):
    return tuple([pooled.hash for pooled in group] for group in pool.slow.candidates(0, {}, turn))


def expired(pool, now_ms=WAIT_MS):
    return [pooled.hash for pooled in pool.expire_repeats(now_ms, WAIT_MS)]


def test_slow_queue_can_be_ordered_by_gas_limit_or_by_age():
    pool = Pool(PoolLimits())
    old, light, new = send(pool, 1), send(pool, 2, gas=GAS - 1), send(pool, 3)
    assert order(pool) == ([light, old, new], [])
    assert order(pool, Turn.OLDEST) == ([old, light, new], [])
    assert order(pool, Turn.NEWEST) == ([new, light, old], [])


def test_slow_queue_puts_a_flood_of_similar_calls_behind_calls_to_other_contracts():
    pool = Pool(PoolLimits())
    crowd, other = [send(pool, 10 + i) for i in range(CROWD_MIN)], send(pool, 1, gas=2 * GAS, to=OTHER)
    assert order(pool) == ([other], crowd)
    assert order(pool, Turn.OLDEST) == ([crowd[0], other], crowd[1:])
    lighter = send(pool, 2, gas=GAS - 1)
    assert order(pool) == ([lighter, other], crowd)
    assert expired(pool) == []


def test_slow_queue_puts_duplicates_of_a_timed_out_call_last():
    pool, repeats = flooded()
    similar, lighter = send(pool, 1, data=b"\1"), send(pool, 2, gas=GAS - 1)
    assert order(pool, Turn.NEWEST) == ([lighter], [similar, *reversed(repeats)])
    assert order(pool) == ([lighter], [similar])
    assert order(pool, Turn.OLDEST)[0] == [similar, lighter], "a flood that expires gets no turn"


def test_flood_of_transactions_that_duplicate_a_timed_out_call_expires():
    pool, repeats = flooded()
    assert expired(pool, WAIT_MS - 1) == []
    assert expired(pool) == repeats
    assert pool.why_dropped(repeats[0]).reason is DropReason.SLOW_REPEAT
    assert send(pool, 101) == repeats[0]


@pytest.mark.parametrize("difference", [{"to": OTHER}, {"data": b"\1"}, {"value": 1}, {"gas": GAS - 1}, {"is_slow": False}])
def test_unrelated_transaction_stays_in_the_pool_when_a_flood_of_slow_calls_expires(difference):
    pool, repeats = flooded()
    innocent = send(pool, 1, **difference)
    assert expired(pool) == repeats
    assert pool.get(innocent) is not None


def test_duplicates_of_a_timed_out_call_do_not_expire_below_the_flood_threshold():
    assert expired(flooded(CROWD_MIN - 1)[0]) == []


def test_identical_slow_transactions_stop_expiring_once_one_of_them_is_mined():
    pool, repeats = flooded(CROWD_MIN + 1)
    pool.on_block({address(101): (1, RICH)}, 0, repeats[:1])
    assert expired(pool) == []


def test_duplicates_of_an_out_of_gas_call_expire_unless_they_have_a_higher_gas_limit():
    pool = Pool(PoolLimits())
    first, *repeats = (send(pool, 100 + i) for i in range(CROWD_MIN + 1))
    send(pool, 1, gas=GAS + 1)
    pool.slow.convict(pool.get(first).transaction, 0, ran_out_of_gas=True)
    pool.on_block({address(100): (1, RICH)}, 0, [first], GAS)
    assert expired(pool) == repeats


def test_records_of_timed_out_calls_are_bounded_in_age_and_number():
    pool, _ = flooded()
    pool.on_block({}, VERDICT_LIFETIME_MS)
    assert expired(pool) == []
    pool, _ = flooded()
    for number in range(VERDICTS_MAX):
        pool.reject_too_slow(send(pool, 200 + number, data=bytes([number])), 0)
    assert expired(pool) == []


@pytest.mark.parametrize("difference", [{"to": OTHER, "gas": 2 * GAS}, {"gas": GAS - 1}])
def test_full_slow_queue_evicts_a_spam_duplicate_to_admit_an_unrelated_transaction(difference):
    pool, repeats = flooded(postponed_max=CROWD_MIN)
    innocent = send(pool, 1, **difference)
    assert innocent in pool.slow.entries
    assert pool.why_dropped(repeats[-1]).reason is DropReason.SLOW_QUEUE_FULL
