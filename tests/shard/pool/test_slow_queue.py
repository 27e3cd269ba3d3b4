"""No flood drops or starves another slow transaction, and a flood of one call expires."""

from itertools import count

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from shard.pool import DropReason, Pool, PoolLimits
from shard.pool.draw import Draw
from shard.pool.repeats import FLOOD_COPIES_MIN, VERDICT_LIFETIME_MS, VERDICTS_MAX
from shard.pool.slow import OFFENDERS_MAX, SLOW_CANDIDATES_MAX
from shard.time_limits import LIGHT_GAS
from tests.shard.pool.making import RICH, address, make

VIEWS = count(1)
GAS, WAIT_MS = 10_000_000, 36_000
OTHER = b"\2" * 20


def send(pool, number, *, is_slow=True, gas=GAS, **fields):
    """Add a transaction of sender `number`, let it time out, and return its hash."""
    transaction = replace(make(address(number), 0, gas=gas), **fields)
    pool.add(transaction, address(number), 0, RICH, 0)
    if is_slow:
        pool.postpone(transaction.hash, 0)
    return transaction.hash


def flooded(count=FLOOD_COPIES_MIN, **limits):
    """Return a pool that has found one call too slow, and the hashes of `count` repeats of it."""
    pool = Pool(PoolLimits(**limits))
    pool.reject_too_slow(send(pool, 100), 0)
    return pool, [send(pool, 101 + i) for i in range(count)]


def plan(pool, view=None, **options):
    """Return the plan of the next long view, or of the given one."""
    return pool.slow.plan((0, view or next(VIEWS)), 0, {}, pool.limits.slow_attempts_max, **options)


def order(pool, view=None, **options):
    return [pooled.hash for pooled in plan(pool, view, **options).candidates]


def expired(pool, now_ms=WAIT_MS):
    return [pooled.hash for pooled, _ in reversed(pool.expire_repeats(now_ms, WAIT_MS))]


def test_newest_and_oldest_take_turns_and_only_the_oldest_reserves_gas():
    pool = Pool(PoolLimits())
    old, light, new = send(pool, 1), send(pool, 2, gas=GAS - 1), send(pool, 3)
    assert [order(pool) for _ in range(3)] == [[new, light, old], [old, new, light], [new, light, old]]
    assert [plan(pool).reserved_gas for _ in range(2)] == [GAS, 0]


def test_restarting_a_block_uses_up_no_turn_and_no_attempt():
    pool, view = Pool(PoolLimits()), next(VIEWS)
    old = send(pool, 1)
    assert order(pool, view) == [old]
    new = send(pool, 2)
    assert [order(pool, view) for _ in range(5)] == [[old, new]] * 5


def test_only_turns_as_the_oldest_count_as_attempts():
    pool = Pool(PoolLimits())
    old, new = send(pool, 1), send(pool, 2)
    assert not any(plan(pool).exhausted for _ in range(2 * pool.limits.slow_attempts_max))
    last = plan(pool)
    assert (last.exhausted, last.candidates) == ([pool.get(old)], [pool.get(new)])


def test_sender_of_a_too_slow_transaction_no_longer_overtakes_until_its_record_is_evicted():
    pool = Pool(PoolLimits())
    pool.reject_too_slow(send(pool, 3, hash=b"first try"), 0)
    old, middle, again = send(pool, 1), send(pool, 2), send(pool, 3)
    assert [order(pool), order(pool)] == [[middle, old, again], [old, middle, again]]
    for number in range(OFFENDERS_MAX):
        pool.reject_too_slow(send(pool, 10 + number, to=OTHER), 0)
    assert order(pool) == [again, middle, old]


def test_untried_transaction_joins_the_line_only_while_others_time_out():
    pool = Pool(PoolLimits())
    untried = send(pool, 1, is_slow=False)
    send(pool, 2, is_slow=False, gas=LIGHT_GAS)
    assert order(pool) == []
    pool.postpone(b"replaced before its timeout was reported", 0)
    assert [order(pool), order(pool)] == [[untried], []]


def test_untried_transaction_that_cannot_run_gives_up_its_turn_and_stays():
    pool = Pool(PoolLimits())
    untried, slow = send(pool, 1, is_slow=False), send(pool, 2)
    assert [order(pool) for _ in range(4)] == [[slow, untried], [untried, slow], [untried, slow], [slow, untried]]
    pool.discard(slow, DropReason.DROPPED, 0)
    for _ in range(4 * pool.limits.slow_attempts_max):
        pool.postpone(b"a flood that goes on", 0)
        assert order(pool) == [untried]


def test_untried_transactions_do_not_displace_a_timed_out_one():
    pool = Pool(PoolLimits())
    slow = send(pool, 1)
    untried = [send(pool, 10 + number, is_slow=False) for number in range(2 * SLOW_CANDIDATES_MAX)]
    assert order(pool) == [*untried[::-1][:SLOW_CANDIDATES_MAX], slow]


def test_development_node_keeps_the_order_of_sending():
    pool = Pool(PoolLimits())
    first, second, _ = send(pool, 1), send(pool, 2), send(pool, 3, is_slow=False)
    assert [order(pool, retries_in_order=True) for _ in range(2)] == [[first, second]] * 2


ABUSE = st.fixed_dictionaries(
    {
        "sender": st.integers(10, 30),
        "count": st.integers(1, 3),
        "to": st.sampled_from([b"\1" * 20, OTHER]),
        "data": st.sampled_from([b"", b"\1", b"\2"]),
        "gas": st.sampled_from([GAS // 2, GAS, 2 * GAS]),
        "is_tried": st.booleans(),
        "replaces": st.booleans(),
    }
)


class Abusers:
    """Senders who queue, replace and resend slow transactions."""

    def __init__(self, pool):
        self.pool, self.nonces, self.fees = pool, {}, {}

    def send(self, sender, count, to, data, gas, is_tried, replaces):
        sender = address(sender)
        nonce = self.nonces.get(sender, 0)
        first = nonce if replaces else self.pool.pending_nonce(sender, nonce)
        self.fees[sender] = 2 * self.fees.get(sender, 100)
        for each in range(first, first + count):
            transaction = replace(make(sender, each, self.fees[sender], gas=gas), to=to, data=data)
            self.pool.add(transaction, sender, nonce, 10**300, 0)
            if is_tried:
                self.pool.postpone(transaction.hash, 0)

    def run(self, pooled, is_mined):
        if is_mined:
            self.nonces[pooled.sender] = pooled.transaction.nonce + 1
            self.pool.on_block({pooled.sender: (self.nonces[pooled.sender], 10**300)}, 0, [pooled.hash])
        else:
            self.pool.reject_too_slow(pooled.hash, 0)


@given(
    before=st.lists(ABUSE, max_size=12),
    views=st.lists(st.tuples(st.lists(ABUSE, max_size=4), st.booleans()), min_size=1, max_size=6),
    is_tried=st.booleans(),
    is_offender=st.booleans(),
    passed_views=st.integers(0, 1),
)
def test_no_flood_drops_a_transaction_or_delays_it_beyond_two_long_views_per_sender_ahead(
    before, views, is_tried, is_offender, passed_views
):
    pool = Pool(PoolLimits(postponed_max=2))
    abusers = Abusers(pool)
    if is_offender:
        pool.reject_too_slow(send(pool, 1, hash=b"first try"), 0)
    for abuse in before:
        abusers.send(**abuse)
    for _ in range(passed_views):
        plan(pool)
    ahead = len(pool.content().pending)
    mine = send(pool, 1, is_slow=is_tried, data=b"mine")
    for number in range(2 * (ahead + 1)):
        arrivals, is_mined = views[number % len(views)]
        for abuse in arrivals:
            abusers.send(**abuse)
        # A new sender in every view always takes the newest's turn.
        abusers.send(1000 + number, 1, OTHER, bytes([number]) * 2, GAS, True, False)
        pool.expire_repeats(number * WAIT_MS // 2, WAIT_MS)
        planned = plan(pool)
        assert pool.get(mine) not in [None, *planned.exhausted]
        if planned.candidates[0].hash == mine:
            return
        abusers.run(planned.candidates[0], is_mined)
    pytest.fail("the transaction never ran first")


def test_repeats_get_no_turn_and_run_newest_first():
    pool, repeats = flooded()
    similar, lighter = send(pool, 1, data=b"\1"), send(pool, 2, gas=GAS - 1)
    send(pool, 3, is_slow=False)
    assert expired(pool, 0) == []
    assert plan(pool).repeat_senders == {address(3), *(pool.get(each).sender for each in repeats)}
    assert [order(pool), order(pool)] == [[similar, lighter], [lighter, similar]]
    assert [pooled.hash for pooled in plan(pool).repeats] == repeats[::-1]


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
    assert expired(flooded(FLOOD_COPIES_MIN - 1)[0]) == []


def test_identical_slow_transactions_stop_expiring_once_one_of_them_is_mined():
    pool, repeats = flooded(FLOOD_COPIES_MIN + 1)
    pool.on_block({address(101): (1, RICH)}, 0, repeats[:1])
    assert expired(pool) == []


def test_duplicates_of_an_out_of_gas_call_expire_unless_they_have_a_higher_gas_limit():
    pool = Pool(PoolLimits())
    first, *repeats = (send(pool, 100 + i) for i in range(FLOOD_COPIES_MIN + 1))
    send(pool, 1, gas=GAS + 1)
    pool.slow.repeats.convict(pool.get(first).transaction, 0, ran_out_of_gas=True)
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


def test_only_repeats_are_dropped_for_their_number():
    pool, repeats = flooded(FLOOD_COPIES_MIN + 1, postponed_max=FLOOD_COPIES_MIN)
    for number in range(10):
        send(pool, number, data=bytes([number]))
    assert expired(pool, 0) == repeats[:1]
    assert pool.why_dropped(repeats[0]).reason is DropReason.SLOW_QUEUE_FULL


def test_ordinary_blocks_do_not_walk_through_the_slow_transactions(monkeypatch):
    pool = Pool(PoolLimits())
    for number in range(1, 500):
        send(pool, number)
    assert pool.has_executable(0)
    quick, offered = send(pool, 1000, is_slow=False), []
    monkeypatch.setattr(Draw, "offer", lambda draw, account, offer=Draw.offer: (offered.append(account), offer(draw, account)))
    assert [pooled.hash for pooled in pool.draw(0).take(10)] == [quick]
    assert len(offered) < 100
