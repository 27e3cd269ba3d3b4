"""Rate limits: the token buckets checked against a simple model, and the table of remembered clients."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from node.rpc import rate_limits
from node.rpc.limits import CLIENT_CALLS_RATE, CLIENT_REFUSALS_RATE, CONNECTION_CALLS_RATE, CONNECTION_REFUSALS_RATE, OVERDRAFT_BURSTS_MAX
from node.rpc.rate_limits import Client, Clients, ConnectionQuota, TokenBucket, rpc_rates
from p2p.limits import Rate

RATES = st.builds(Rate, st.integers(1, 1000), st.integers(1, 5000))
STEPS = st.lists(st.tuples(st.integers(0, 4096), st.integers(1, 6000)), max_size=60)
"""Pairs of elapsed time, in sixteenths of a second, and the number of calls then requested."""


@given(RATES, STEPS)
def test_quota_never_admits_more_than_its_rate(rate, steps):
    quota = ConnectionQuota(Client("somebody", rpc_rates(), 0), 0)
    bucket = TokenBucket(rate, 0)
    quota._calls = (("x", "connection", bucket),)
    now, let_in, last = 0.0, 0.0, 0.0
    for passed, wanted in steps:
        now += passed / 16
        overrun = quota.take(wanted, now)
        if overrun is None:
            last = min(wanted, rate.burst)
            let_in += last
            assert let_in <= rate.burst + now * rate.per_second + last - 1 + 1e-6  # the last one may overdraw
        else:
            assert overrun.seconds > 0
            before = bucket.left(now)
            assert quota.take(1, now) is not None
            assert bucket.left(now) == before  # A refused call costs nothing.
            now += overrun.seconds + 1e-6
            assert quota.take(1, now) is None  # It is admitted after the stated delay.
            let_in += 1


@given(RATES, st.lists(st.tuples(st.integers(-64, 4096), st.integers(0, 20_000)), max_size=60))
def test_token_bucket_level_stays_between_its_overdraft_limit_and_its_burst_size(rate, steps):
    bucket, now = TokenBucket(rate, 0), 0.0
    for passed, cost in steps:
        now += passed / 16
        before = bucket.left(now)
        bucket.spend(cost, now)
        left = bucket.left(now)
        assert -OVERDRAFT_BURSTS_MAX * rate.burst <= left <= rate.burst
        assert left == max(before - cost, -OVERDRAFT_BURSTS_MAX * rate.burst)
        assert bucket.is_exhausted(now) == (left <= -OVERDRAFT_BURSTS_MAX * rate.burst)
    later = TokenBucket(rate, 0)
    later.spend(3 * rate.burst, 0)
    assert later.left(later.seconds_until(rate.burst, 0) + 1e-6) == rate.burst


def test_connection_and_client_have_separate_rate_limits():
    clients = Clients()
    quota, other = clients.enter("a", 0), clients.enter("a", 0)
    assert quota.take(10**9, 0) is None  # A single request is admitted whatever its size.
    overrun = quota.take(1, 0)
    assert (overrun.limit, overrun.rate) == ("connection_calls_rate", CONNECTION_CALLS_RATE)
    assert overrun.seconds == pytest.approx(1 / CONNECTION_CALLS_RATE.per_second)
    assert other.take(1, 0) is None
    taken = 0
    while (overrun := clients.enter("a", 0).take(CONNECTION_CALLS_RATE.burst, 0)) is None:
        taken += 1
    assert (overrun.limit, overrun.rate) == ("client_calls_rate", CLIENT_CALLS_RATE)
    assert taken == CLIENT_CALLS_RATE.burst / CONNECTION_CALLS_RATE.burst - 1
    assert clients.enter("b", 0).take(1, 0) is None


def test_client_is_marked_as_flooding_only_when_its_refused_requests_exceed_a_rate_limit():
    clients = Clients()
    patient = clients.enter("a", 0)
    for second in range(1000):
        for _ in range(int(CONNECTION_REFUSALS_RATE.per_second)):
            patient.count_refusal(second)
    assert patient.flood_limit is None
    flooder = clients.enter("b", 0)
    for _ in range(CONNECTION_REFUSALS_RATE.burst):
        flooder.count_refusal(0)
        assert flooder.flood_limit is None
    flooder.count_refusal(0)
    assert flooder.flood_limit == "connection_refusals_rate"
    last = None
    while last is None or last.flood_limit is None:
        last = last or clients.enter("b", 0)
        last.count_refusal(0)
        if last.flood_limit == "connection_refusals_rate":
            last = None
    assert last.flood_limit == "client_refusals_rate"
    assert clients.enter("b", 0) is None
    assert clients.enter("a", 0) is not None
    assert clients.enter("b", CLIENT_REFUSALS_RATE.burst) is not None


def test_connection_is_marked_as_flooding_when_it_overdraws_its_quota_too_far():
    quota = Clients().enter("a", 0)
    sent = 0
    while quota.spend(1, 0):
        sent += 1
        assert quota.flood_limit is None
    assert sent == CONNECTION_CALLS_RATE.burst * (1 + OVERDRAFT_BURSTS_MAX) - 1
    assert quota.flood_limit == "overdraft_bursts_max"


def test_opening_connections_counts_toward_the_client_rate():
    clients = Clients()
    opened = 0
    while clients.enter("a", 0) is not None:
        clients.leave("a", 0)
        opened += 1
    assert opened == CLIENT_CALLS_RATE.burst * (1 + OVERDRAFT_BURSTS_MAX) - 1
    clients.leave("a", 0)
    assert clients.enter("a", 1) is not None


def test_rate_limiter_remembers_a_limited_number_of_disconnected_clients(monkeypatch):
    monkeypatch.setattr(rate_limits, "CLIENTS_REMEMBERED_MAX", 3)
    clients = Clients()
    for name, asked in (("a", 3000), ("b", 1000), ("c", 4000), ("d", 2000)):
        quota = clients.enter(name, 0)
        for _ in range(asked // 1000):
            clients._connected[name].calls.spend(1000, 0)
        assert quota.flood_limit is None
        assert clients.leave(name, 0) == (name != "d")
    assert sorted(clients._disconnected) == ["a", "c", "d"]
    clients.enter("c", 0)
    assert clients._connected["c"].calls.left(0) == CLIENT_CALLS_RATE.burst - 4000 - 2
    assert clients.leave("c", 0)
    late = CLIENT_CALLS_RATE.burst
    clients.enter("e", late)
    assert clients.leave("e", late)
    assert list(clients._disconnected) == ["e"]  # Clients whose buckets have refilled are forgotten.


@given(st.lists(st.tuples(st.sampled_from("abcdefgh"), st.booleans(), st.integers(0, 64), st.integers(0, 9000)), max_size=80))
def test_client_table_stays_bounded_and_consistent(steps):
    most, rate_limits.CLIENTS_REMEMBERED_MAX = rate_limits.CLIENTS_REMEMBERED_MAX, 4
    try:
        clients, held, now = Clients(), [], 0.0
        for name, enters, passed, cost in steps:
            now += passed / 16
            if enters:
                clients.enter(name, now)
                clients._connected[name].calls.spend(cost, now)
                held.append(name)
            elif held:
                clients.leave(held.pop(cost % len(held)), now)
            assert {name: client.connections for name, client in clients._connected.items()} == {name: held.count(name) for name in held}
            assert clients._by_fullness == sorted((full_at, name) for name, (full_at, _) in clients._disconnected.items())
            assert len(clients._disconnected) <= 4
            assert len(clients) == len(clients._disconnected) + len(set(held))
            assert not clients._disconnected.keys() & clients._connected.keys()
    finally:
        rate_limits.CLIENTS_REMEMBERED_MAX = most


def test_concurrent_requests_that_paid_for_parsing_are_still_rejected_over_the_limit():
    client = Client("192.0.2.2", rpc_rates(), 0)
    quotas = [ConnectionQuota(client, 0) for _ in range(20)]
    assert [quota.take(201, 0) for quota in quotas] == [None] * 20
    served = [quota for quota in quotas if quota.take(1_000, 0, paid=201) is None]
    assert len(served) == 5  # 3,980 of the address's 8,000 calls were left, and the last request may overdraw
