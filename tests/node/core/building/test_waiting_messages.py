"""A block's work does not grow with the transactions that wait for room in Outbox, and local transactions pass them."""

import pytest
from msgspec.structs import replace

from node.core.building.pending_block import SENDING_EXTRA_MAX, PendingBlock
from shard.contracts import OUTBOX
from shard.outbox import ONE_TRANSFER, Space
from shard.pool import Draw, Pool, PoolLimits
from shard.results import FillProgress
from tests.node.core.building.test_pending_block import context
from tests.shard.executor.proposer import TRANSFER
from tests.shard.pool.making import RICH, address, make

LIMIT = Space(500, 200_000)
LOCAL = address(10**6)


def add(pool, sender, nonce, **fields):
    transaction = replace(make(sender, nonce), **fields)
    pool.add(transaction, sender, 0, RICH, 0)
    return transaction.hash


def jammed(senders, each):
    pool = Pool(PoolLimits())
    for nonce in range(each):
        for sender in range(senders):
            add(pool, address(sender), nonce, to=OUTBOX, data=TRANSFER)
    add(pool, LOCAL, 0)
    return pool


def work_of_block(pool):
    """Return the number of times that the draw of one block looks at a sender."""
    visits, offer = [], Draw.offer
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Draw, "offer", lambda draw, account: (visits.append(account), offer(draw, account)))
        block = PendingBlock(0, b"p", context(), pool.draw(0), LIMIT)
        assert len(block.next(0).candidates) == LIMIT.messages + SENDING_EXTRA_MAX
        block.filled(FillProgress(0, False, 0, (), (), outbox_left=Space(0, 8000)))
        assert [sender for _, sender in block.next(0).candidates] == [LOCAL]
        block.seal_by(100)
        assert block.next(0).is_sealed
    return len(visits)


@pytest.mark.parametrize(("small", "large"), [((10, 100), (10, 2000)), ((10_000, 1), (20_000, 1))])
def test_work_of_a_block_is_independent_of_the_waiting_transfers(small, large):
    assert work_of_block(jammed(*small)) == work_of_block(jammed(*large))


def test_overdue_block_takes_local_transactions_without_a_report():
    block = PendingBlock(0, b"p", context(), jammed(10, 100).draw(0), LIMIT)
    block.seal_by(0)
    assert [sender for _, sender in block.next(0).candidates[LIMIT.messages + SENDING_EXTRA_MAX :]] == [LOCAL]


def test_many_large_transactions_do_not_keep_a_small_one_from_a_nearly_empty_outbox():
    pool = Pool(PoolLimits())
    for sender in range(2000):
        pool.defer(add(pool, address(sender), 0), LIMIT, LIMIT)
    small = add(pool, LOCAL, 0, to=OUTBOX, data=TRANSFER)
    draw = pool.draw(0)
    draw.set_outbox_left(LIMIT - ONE_TRANSFER, LIMIT)
    assert [pooled.hash for pooled in draw.take(4096)] == [small]


def test_search_for_a_message_that_fits_counts_its_limit():
    pool = jammed(2000, 1)
    work_of_block(pool)
    assert pool.deferred.limit_hits == {"outbox_skipped_max": 1}


def test_pool_that_builds_no_blocks_knows_which_transactions_wait():
    pool = jammed(1, 500)
    waiting = {add(pool, address(0), 500, to=OUTBOX, data=TRANSFER), add(pool, address(0), 501)}
    add(pool, address(0), 600, to=OUTBOX, data=TRANSFER)
    assert pool.waiting_for_outbox(LIMIT) == waiting


def test_first_nonce_does_not_count_as_waiting_because_it_arrived_last():
    pool = Pool(PoolLimits())
    hashes = [add(pool, LOCAL, nonce, to=OUTBOX, data=TRANSFER) for nonce in (1, 2, 0)]
    assert pool.waiting_for_outbox(Space(2, 1024)) == {hashes[1]}


def test_deferred_call_of_a_contract_waits_with_its_successors():
    pool = Pool(PoolLimits())
    hashes = [add(pool, LOCAL, nonce) for nonce in range(3)]
    pool.defer(hashes[1], ONE_TRANSFER, LIMIT)
    assert (pool.waiting_for_outbox(LIMIT), pool.has_executable(0)) == (set(hashes[1:]), True)
