import pytest

from primitives.errors import InvalidTransaction, TransactionReason
from shard.pool import DropReason, Pool, PoolLimits
from shard.pool.draw import COMPARED_MIN
from shard.pool.heap import KeyedHeap
from shard.transactions import Transaction
from tests.shard.pool.making import ALICE, BOB, CAROL, RICH, address, make

R = TransactionReason


def pool(**limits) -> Pool:
    return Pool(PoolLimits(**limits))


def add(to: Pool, sender, nonce, fee=100, tip=None, *, account=(0, RICH), now=0, is_delegated=False, **more):
    return to.add(make(sender, nonce, fee, tip, **more), sender, *account, now, is_delegated=is_delegated)


def refusal(to: Pool, *arguments, **more) -> InvalidTransaction:
    before = to.counts(), to.size_bytes
    with pytest.raises(InvalidTransaction) as caught:
        add(to, *arguments, **more)
    assert (to.counts(), to.size_bytes) == before
    assert to.refusals[caught.value.reason] >= 1
    return caught.value


def order(of: Pool, base_fee=0, count=1000) -> list[tuple[bytes, int]]:
    return [(c.sender, c.transaction.nonce) for c in of.draw(base_fee).take(count)]


def test_pool_rejects_already_known_transaction() -> None:
    p = pool()
    assert add(p, ALICE, 0).is_pending
    error = refusal(p, ALICE, 0)
    assert (error.reason, error.message) == (R.ALREADY_KNOWN, "already known")


def test_pool_rejects_transaction_with_too_low_nonce() -> None:
    error = refusal(pool(), ALICE, 2, account=(3, RICH))
    assert (error.reason, error.message) == (R.NONCE_TOO_LOW, "nonce too low: next nonce 3, tx nonce 2")


def test_pool_requires_funds_for_all_transactions_of_a_sender() -> None:
    p = pool()
    cost = 21_000 * 100
    error = refusal(p, ALICE, 0, account=(0, cost - 1))
    assert error.message == f"insufficient funds for gas * price + value: balance {cost - 1}, tx cost {cost}, overshot 1"
    add(p, ALICE, 0, account=(0, 2 * cost - 1))
    error = refusal(p, ALICE, 1, account=(0, 2 * cost - 1))
    assert error.reason is R.INSUFFICIENT_FUNDS
    assert error.message.endswith(f"balance {2 * cost - 1}, queued cost {cost}, tx cost {cost}, overshot 1")
    add(p, ALICE, 1, account=(0, 2 * cost))


@pytest.mark.parametrize(("fee", "tip"), [(109, 20), (110, 10), (120, 10), (110, 9), (100, 11), (200, 10)])
def test_replacement_must_raise_both_fee_cap_and_tip(fee, tip) -> None:
    p = pool()
    add(p, ALICE, 0, 100, 10)
    error = refusal(p, ALICE, 0, fee, tip)
    assert (error.reason, error.message) == (R.REPLACEMENT_UNDERPRICED, "replacement transaction underpriced")


def test_pool_replaces_transaction_with_higher_priced_one_of_the_same_nonce() -> None:
    p = pool()
    add(p, ALICE, 0, 100, 10)
    add(p, ALICE, 1, 100, 10)
    old = p.draw(0).take(1)[0].hash
    added = add(p, ALICE, 0, 110, 11)
    assert added.replaced == old
    assert p.get(old) is None
    assert p.counts() == (2, 0)
    assert [c.transaction.max_fee_per_gas for c in p.draw(0).take(9)] == [110, 100]
    assert p.drops[DropReason.REPLACED] == 1


def test_replacement_does_not_need_funds_for_the_replaced_transaction() -> None:
    p = pool()
    add(p, ALICE, 0, 100, account=(0, 110 * 21_000))
    add(p, ALICE, 0, 110, account=(0, 110 * 21_000))


def test_transactions_after_a_nonce_gap_stay_queued_until_the_gap_is_filled() -> None:
    p = pool()
    assert not add(p, ALICE, 2).is_pending
    assert not add(p, ALICE, 1).is_pending
    assert p.counts() == (0, 2)
    assert p.pending_nonce(ALICE, 0) == 0
    assert order(p) == []
    assert not p.has_executable(0)
    assert add(p, ALICE, 0).is_pending
    assert p.counts() == (3, 0)
    assert p.pending_nonce(ALICE, 0) == 3
    assert order(p) == [(ALICE, 0), (ALICE, 1), (ALICE, 2)]


def test_pool_rejects_transactions_over_the_per_sender_limit() -> None:
    p = pool(transactions_per_sender_max=2)
    add(p, ALICE, 0)
    add(p, ALICE, 1)
    assert refusal(p, ALICE, 2).reason is R.SENDER_LIMIT
    add(p, ALICE, 1, 200)
    add(p, BOB, 0)


def test_pool_accepts_only_the_next_transaction_of_a_delegated_account() -> None:
    p = pool()
    add(p, ALICE, 3, account=(3, RICH), is_delegated=True)
    add(p, ALICE, 3, 200, account=(3, RICH), is_delegated=True)
    with pytest.raises(InvalidTransaction, match="an EIP-7702 delegated account") as caught:
        add(p, ALICE, 4, account=(3, RICH), is_delegated=True)
    assert caught.value.reason is R.SENDER_LIMIT
    assert p.refusals == {R.SENDER_LIMIT: 1}
    add(p, ALICE, 4, account=(4, RICH), is_delegated=True)
    assert p.counts() == (1, 0)


def test_full_pool_evicts_the_cheapest_transaction_and_rejects_underpriced_ones() -> None:
    p = pool(transactions_max=2)
    add(p, ALICE, 0, 100)
    add(p, BOB, 0, 50)
    assert refusal(p, CAROL, 0, 50).reason is R.UNDERPRICED
    bobs = p.content(BOB).pending[BOB][0].hash
    added = add(p, CAROL, 0, 51)
    assert added.evicted == (bobs,)
    assert p.drops[DropReason.EVICTED] == 1
    assert p.content().pending.keys() == {ALICE, CAROL}


def test_full_pool_rejects_a_non_executable_transaction() -> None:
    p = pool(transactions_max=1)
    add(p, ALICE, 0, 1)
    error = refusal(p, BOB, 1, 1000)
    assert (error.reason, error.message) == (R.POOL_FULL, "txpool is full")


def test_queued_transactions_are_evicted_before_pending_ones_regardless_of_fee() -> None:
    p = pool(transactions_max=3)
    add(p, ALICE, 5, 1000)
    add(p, ALICE, 9, 2000)
    add(p, BOB, 0, 1)
    add(p, CAROL, 0, 1)
    assert sorted(t.transaction.nonce for t in p.content(ALICE).queued[ALICE]) == [9]
    assert refusal(p, BOB, 7, 2000).reason is R.UNDERPRICED
    add(p, BOB, 7, 2001)
    assert p.content().queued.keys() == {BOB}


def test_a_few_high_paying_senders_cannot_evict_all_other_senders() -> None:
    p = pool(transactions_max=100, transactions_per_sender_protected=2)
    for number in range(20):
        add(p, address(100 + number), 0, 1)
    for nonce in range(50):
        for sender in (ALICE, BOB):
            if len(p) < 100 or nonce < 2:
                add(p, sender, nonce, 1000)
    assert refusal(p, ALICE, 40, 1000).reason is R.UNDERPRICED
    add(p, CAROL, 0, 1)
    assert p.content().pending.keys() == {ALICE, BOB, CAROL, *(address(100 + number) for number in range(20))}
    assert [len(p.content(sender).pending[sender]) for sender in (ALICE, BOB)] == [40, 39]


def test_eviction_removes_the_highest_nonce_of_a_sender_first() -> None:
    p = pool(transactions_max=4)
    for nonce, fee in enumerate([50, 10, 900]):
        add(p, ALICE, nonce, fee)
    add(p, BOB, 0, 20)
    add(p, CAROL, 0, 30)
    assert [t.transaction.nonce for t in p.content(ALICE).pending[ALICE]] == [0, 1]
    add(p, CAROL, 1, 30)
    assert [t.transaction.nonce for t in p.content(ALICE).pending[ALICE]] == [0]
    assert p.counts() == (4, 0)


def test_full_pool_evicts_a_high_fee_transaction_that_waits_behind_a_low_fee_nonce() -> None:
    p = pool(transactions_max=2)
    add(p, ALICE, 0, 1)
    add(p, ALICE, 1, 10**6)
    add(p, BOB, 0, 2)
    assert order(p) == [(BOB, 0), (ALICE, 0)]
    assert refusal(p, ALICE, 1, 10**6).reason is R.UNDERPRICED
    add(p, ALICE, 0, 10)
    assert refusal(p, CAROL, 0, 2).reason is R.UNDERPRICED
    assert add(p, CAROL, 0, 3).evicted == (make(BOB, 0, 2).hash,)


def test_pool_is_bounded_in_bytes_and_eviction_is_all_or_nothing() -> None:
    p = pool(bytes_max=1_000)
    for number, fee in enumerate([10, 11, 500, 12]):
        add(p, address(10 + number), 0, fee, size=250)
    assert refusal(p, ALICE, 0, 100, size=1_000).reason is R.UNDERPRICED
    assert p.drops[DropReason.EVICTED] == 0
    assert order(p) == [(address(12), 0), (address(13), 0), (address(11), 0), (address(10), 0)]
    assert [pooled.sender for pooled in p.by_arrival()] == [address(10 + number) for number in range(4)]
    assert len(add(p, ALICE, 0, 100, size=700).evicted) == 3
    assert p.size_bytes == 950


def test_selection_returns_the_best_transactions_without_ranking_every_sender(monkeypatch) -> None:
    p, looks, count = pool(), [], 4 * COMPARED_MIN
    for number in range(count):
        add(p, address(number + 1), 0, 100 + number, 1 + number % 7)
    tip = Transaction.effective_tip
    monkeypatch.setattr(Transaction, "effective_tip", lambda self, base_fee: looks.append(1) or tip(self, base_fee))
    draw = p.draw(110)
    best = draw.take(10)
    assert [c.transaction.max_priority_fee_per_gas for c in best] == [7] * 10
    assert len(looks) <= COMPARED_MIN + 20
    rest = []
    while draw:
        rest += draw.take(500)
    assert len({c.hash for c in (*best, *rest)}) == count - 10, "all but those below the base fee"


def test_selection_skips_nonces_already_included_in_blocks() -> None:
    p = pool()
    add(p, ALICE, 0, 10)
    add(p, ALICE, 1, 100)
    add(p, BOB, 0, 100)
    draw = p.draw(50, {ALICE: 1, BOB: 1, CAROL: 3})
    assert draw
    assert [(c.sender, c.transaction.nonce) for c in draw.take(9)] == [(ALICE, 1)]
    assert not draw


def test_candidates_are_ordered_by_tip_then_arrival_with_nonces_in_order() -> None:
    p = pool()
    add(p, ALICE, 0, 100, 1)
    add(p, ALICE, 1, 100, 50)
    add(p, BOB, 0, 100, 10)
    add(p, CAROL, 0, 100, 10)
    assert order(p) == [(BOB, 0), (CAROL, 0), (ALICE, 0), (ALICE, 1)]
    assert order(p) == [(BOB, 0), (CAROL, 0), (ALICE, 0), (ALICE, 1)]
    assert order(p, base_fee=95) == [(BOB, 0), (CAROL, 0), (ALICE, 0), (ALICE, 1)]
    assert order(p, base_fee=101) == []


def test_candidate_order_uses_the_effective_tip_at_the_current_base_fee() -> None:
    p = pool()
    add(p, ALICE, 0, 100, 100)
    add(p, BOB, 0, 1_000, 20)
    assert order(p, base_fee=70) == [(ALICE, 0), (BOB, 0)]
    assert order(p, base_fee=90) == [(BOB, 0), (ALICE, 0)]
    assert order(p, base_fee=101) == [(BOB, 0)]
    assert p.has_executable(1_000)
    assert not p.has_executable(1_001)


def test_selection_batch_stops_at_the_byte_limit(monkeypatch) -> None:
    monkeypatch.setattr("shard.pool.draw.TAKEN_BYTES_MAX", 1)
    p = pool()
    add(p, ALICE, 0, 100)
    add(p, ALICE, 1, 100)
    draw = p.draw(0)
    assert [[c.transaction.nonce for c in draw.take(9)] for _ in range(3)] == [[0], [1], []]


def test_selection_returns_each_transaction_once_and_includes_new_arrivals() -> None:
    p = pool()
    add(p, ALICE, 0, 100)
    add(p, ALICE, 1, 100)
    add(p, BOB, 0, 50)
    draw = p.draw(0)
    taken = [*draw.take(0), *draw.take(2)]
    assert [(c.sender, c.transaction.nonce) for c in taken] == [(ALICE, 0), (ALICE, 1)]
    add(p, ALICE, 1, 200)
    add(p, ALICE, 2, 100)
    add(p, CAROL, 1, 900)
    assert [(c.sender, c.transaction.nonce) for c in draw.take(9)] == [(ALICE, 2), (BOB, 0)]
    assert not draw
    add(p, CAROL, 0, 10)
    assert [(c.sender, c.transaction.nonce) for c in draw.take(9)] == [(CAROL, 0), (CAROL, 1)]


def test_selection_returns_replacements_and_skips_removed_transactions() -> None:
    p = pool()
    add(p, ALICE, 0, 100)
    add(p, BOB, 0, 100)
    draw = p.draw(0)
    dearer = make(ALICE, 0, 200)
    add(p, ALICE, 0, 200)
    p.on_block({BOB: (1, RICH)}, 1)
    assert [c.hash for c in draw.take(9)] == [dearer.hash]


def test_selection_skips_transactions_in_unfinalized_blocks() -> None:
    p = pool()
    for nonce in range(3):
        add(p, ALICE, nonce)
    add(p, BOB, 0)
    assert [(c.sender, c.transaction.nonce) for c in p.draw(0, {ALICE: 2, BOB: 1}).take(9)] == [(ALICE, 2)]


def test_new_block_removes_transactions_with_used_nonces() -> None:
    p = pool()
    for nonce in range(3):
        add(p, ALICE, nonce)
    add(p, BOB, 0)
    p.on_block({ALICE: (2, RICH), CAROL: (5, 0)}, 1)
    assert order(p) == [(ALICE, 2), (BOB, 0)]
    assert p.drops[DropReason.NONCE_USED] == 2
    p.on_block({ALICE: (9, RICH), BOB: (1, RICH)}, 1)
    assert len(p) == 0
    assert p.size_bytes == 0
    assert p.pending_nonce(ALICE, 9) == 9


def test_new_block_can_close_a_nonce_gap() -> None:
    p = pool()
    add(p, ALICE, 1)
    add(p, ALICE, 2)
    add(p, ALICE, 4)
    p.on_block({ALICE: (1, RICH)}, 1)
    assert p.counts() == (2, 1)
    p.on_block({ALICE: (4, RICH)}, 1)
    assert order(p) == [(ALICE, 4)]


def test_unaffordable_transaction_is_dropped_and_its_successors_are_queued() -> None:
    p = pool()
    add(p, ALICE, 0, 10)
    add(p, ALICE, 1, 10, value=10**9)
    add(p, ALICE, 2, 10)
    p.on_block({ALICE: (0, 10**9)}, 1)
    assert p.drops[DropReason.UNAFFORDABLE] == 1
    assert p.counts() == (1, 1)
    assert order(p) == [(ALICE, 0)]


def test_transactions_of_reverted_blocks_return_to_the_pool() -> None:
    p = pool()
    for nonce in range(4):
        add(p, ALICE, nonce)
    p.on_block({ALICE: (3, RICH)}, 1)
    p.on_block({ALICE: (1, RICH)}, 2)
    assert p.counts() == (0, 1)
    assert p.pending_nonce(ALICE, 1) == 1
    add(p, ALICE, 2, account=(1, RICH), now=2)
    add(p, ALICE, 1, account=(1, RICH), now=2)
    assert order(p) == [(ALICE, 1), (ALICE, 2), (ALICE, 3)]


def test_queued_transactions_expire_after_their_lifetime() -> None:
    p = pool(queued_lifetime_ms=100)
    add(p, ALICE, 0, now=0)
    add(p, ALICE, 2, now=0)
    add(p, BOB, 1, now=50)
    assert p.on_block({}, 100) == ()
    assert p.on_block({}, 101) == (make(ALICE, 2).hash,)
    assert p.on_block({}, 150) == ()
    assert p.on_block({}, 151) == (make(BOB, 1).hash,)
    assert p.on_block({}, 10**9) == ()
    assert p.drops[DropReason.EXPIRED] == 2
    assert order(p) == [(ALICE, 0)]


def test_queue_lifetime_starts_when_the_nonce_gap_opens() -> None:
    p = pool(queued_lifetime_ms=100)
    add(p, ALICE, 0)
    add(p, ALICE, 1)
    assert p.discard(make(ALICE, 0).hash, DropReason.INVALID, 500)
    assert p.on_block({}, 600) == ()
    assert p.on_block({}, 601) == (make(ALICE, 1).hash,)


def test_discarding_a_transaction_moves_the_later_nonces_of_its_sender_to_the_queue() -> None:
    p = pool()
    add(p, ALICE, 0)
    add(p, ALICE, 1)
    assert p.discard(make(ALICE, 0).hash, DropReason.INVALID, 0)
    assert not p.discard(make(ALICE, 0).hash, DropReason.INVALID, 0)
    assert p.counts() == (0, 1)
    assert p.drops[DropReason.INVALID] == 1


def test_banned_transaction_is_dropped_and_rejected() -> None:
    p, held, absent = pool(transactions_max=2), make(ALICE, 0), make(BOB, 0)
    p.add(held, ALICE, 0, RICH, 0)
    assert (p.ban(held.hash, 0), p.ban(absent.hash, 0)) == (True, False)
    assert p.why_dropped(held.hash).reason is DropReason.OPERATOR
    for transaction, sender in ((held, ALICE), (absent, BOB)):
        with pytest.raises(InvalidTransaction) as raised:
            p.add(transaction, sender, 0, RICH, 0)
        assert raised.value.reason is R.BANNED
    p.ban(b"evicts the oldest ban", 0)
    p.add(held, ALICE, 0, RICH, 0)


def test_transaction_marked_too_slow_is_rejected_until_its_record_is_evicted() -> None:
    p = pool(too_slow_hashes_max=2)
    add(p, ALICE, 0)
    add(p, ALICE, 1)
    p.reject_too_slow(make(ALICE, 0).hash, 0)
    assert p.counts() == (0, 1)
    error = refusal(p, ALICE, 0)
    assert (error.reason, error.message) == (R.TOO_SLOW, "execution too slow for this network")
    p.reject_too_slow(b"seen only in a block", 0)
    p.reject_too_slow(b"another", 0)
    assert add(p, ALICE, 0).is_pending


def test_pool_content_lists_pending_and_queued_transactions_by_sender() -> None:
    p = pool()
    add(p, ALICE, 0, now=3)
    add(p, ALICE, 2)
    add(p, BOB, 1)
    content = p.content()
    assert [t.transaction.nonce for t in content.pending[ALICE]] == [0]
    assert {sender: [t.transaction.nonce for t in queue] for sender, queue in content.queued.items()} == {ALICE: [2], BOB: [1]}
    assert p.content(BOB).pending == {}
    assert p.content(CAROL).queued == {}
    found = p.get(make(ALICE, 0).hash)
    assert found is not None
    assert (found.sender, found.arrival, found.arrived_ms) == (ALICE, 0, 3)


def test_full_pool_keeps_the_highest_paying_transactions() -> None:
    p = pool(transactions_max=1_000)
    refused = 0
    for number in range(3_000):
        try:
            add(p, address(100 + number), 0, fee=1 + number * 7919 % 2_999, tip=1)
        except InvalidTransaction as error:
            refused += error.reason is R.UNDERPRICED
    assert refused + p.drops[DropReason.EVICTED] == 2_000
    assert sorted(c.transaction.max_fee_per_gas for c in p.draw(0).take(1_000)) == list(range(2_000, 3_000))
    block = p.draw(0).take(400)
    p.on_block({c.sender: (1, RICH) for c in block}, 1)
    assert p.counts() == (600, 0)
    assert len(p.draw(0).take(1_000)) == 600


def test_keyed_heap_discards_stale_entries_after_priority_updates() -> None:
    heap: KeyedHeap[str] = KeyedHeap()
    for round_number in range(1_000):
        heap.set("a", (round_number,))
        heap.set("b", (-round_number,))
    assert len(heap) == 2
    assert len(heap._heap) < 200
    assert heap.pop() == ((-999,), "b")
    assert heap.pop() == ((999,), "a")
    assert heap.pop() is None


def test_pool_keeps_no_ranking_state_for_a_sender_without_transactions() -> None:
    p = pool()
    for nonce in range(10):
        add(p, ALICE, nonce, account=(nonce, RICH))
        p.on_block({ALICE: (nonce + 1, RICH)}, 0)
    assert not p._ranks._moved
