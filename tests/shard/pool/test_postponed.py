"""Slow transactions wait in the pool for a long view, in a queue that ignores their tips."""

from shard.pool import Pool, PoolLimits
from tests.shard.pool.making import ALICE, BOB, RICH, make


def pool_of(*sent, **limits):
    pool = Pool(PoolLimits(**limits))
    for sender, transaction in sent:
        pool.add(transaction, sender, 0, RICH, 0)
    return pool


def hashes(pooled):
    return [each.hash for each in pooled]


def candidates(pool, base_fee, nonces):
    return hashes(pool.slow.plan((0, 1), base_fee, nonces, 3).candidates)


def test_postponed_transaction_and_its_successors_move_to_the_slow_queue():
    alices, bobs = [make(ALICE, nonce) for nonce in range(3)], make(BOB, 0)
    pool = pool_of(*((ALICE, each) for each in alices), (BOB, bobs))
    pool.postpone(alices[1].hash, 0)
    assert hashes(pool.draw(0).take(10)) == hashes([alices[0], bobs])
    pool.postpone(bobs.hash, 0)
    assert candidates(pool, 0, {ALICE: 1}) == hashes([bobs, *alices[1:]])
    assert candidates(pool, 0, {ALICE: 2}) == [bobs.hash], "a block that is not final has Alice's slow transaction"
    assert hashes(pool.draw(0, {ALICE: 2}).take(10)) == [alices[2].hash]
    assert candidates(pool, bobs.max_fee_per_gas + 1, {}) == []
    pool.on_block({ALICE: (3, RICH), BOB: (1, RICH)}, 0, hashes([*alices, bobs]))
    assert not pool.may_have_slow


def test_postponed_transaction_is_not_selected_before_its_predecessor():
    first, second = make(ALICE, 0), make(ALICE, 1)
    pool = pool_of((ALICE, first), (ALICE, second))
    pool.postpone(second.hash, 0)
    assert candidates(pool, 0, {}) == [], "it would reserve the gas that its predecessor needs, and use up its attempts"
    pool.postpone(first.hash, 0)
    assert candidates(pool, 0, {}) == hashes([first, second])
