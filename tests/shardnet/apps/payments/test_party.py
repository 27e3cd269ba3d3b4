"""Payments between parties are stored on arrival, repeated when lost, and never paid twice."""

import hashlib
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from shardnet.apps.errors import Refused
from shardnet.apps.http import Peer
from shardnet.apps.payments.terms import Signed, Voucher
from shardnet.apps.payments.wire import Ack, Agreed, Bill, Offer, Pay, Secret
from tests.ports import reserve_port
from tests.shardnet.apps.payments.world import NOW, OPEN, members

HUB = {"1": {"forwards": True}}


@pytest.fixture(autouse=True)
def stopped_clock(monkeypatch):
    monkeypatch.setattr("shardnet.apps.payments.party.time", SimpleNamespace(monotonic=lambda: 0))


def test_payments_arrive_and_are_stored(tmp_path):
    with members(tmp_path) as all_:
        id = all_.open(0, 2)
        assert list(all_.parties[0].pay(id, 1, 70)) == [50, 70]
        assert all_.balances(0, id) == all_.balances(2, id) == (30, 70)
        with pytest.raises(Refused, match="the deposit is too small"):
            list(all_.parties[0].pay(id, 31))
        assert all_.balances(0, id) == (30, 70)


def test_shortest_periods_suffice_if_each_hop_is_a_second_behind(tmp_path):
    with members(tmp_path, **HUB) as all_:
        first, second = all_.open(0, 1, period=180), all_.open(1, 2, period=60)
        for lag, party in enumerate(all_.parties):
            party._now = lambda *_, lag=lag, **__: NOW - lag
        all_.parties[0].send_through(first, 5, all_.servers[2].url)
        assert all_.balances(2, second) == (95, 5)


def test_payment_through_a_hub_leaves_the_total_balance_of_the_hub_unchanged(tmp_path):
    with members(tmp_path, **HUB) as all_:
        first, second = all_.open(0, 1), all_.open(1, 2)
        all_.parties[0].send_through(first, 40, all_.servers[2].url)
        assert all_.balances(0, first) == all_.balances(1, first) == (60, 40)
        assert all_.balances(1, second) == all_.balances(2, second) == (60, 40)
        assert not any(party.store.channel(id).newest(0).locks for party, id in zip(all_.parties, (first, second, second), strict=True))


def test_hub_without_a_channel_to_the_payee_accepts_no_payment(tmp_path):
    with members(tmp_path, **HUB) as all_:
        first = all_.open(0, 1)
        with pytest.raises(Refused, match="the hub has no payment channel"):
            all_.parties[0].send_through(first, 40, all_.servers[2].url)
        assert all_.balances(1, first) == (100, 0)
        assert not all_.parties[1].store.channel(first).newest(0).locks


def test_only_a_hub_forwards_payments(tmp_path):
    with members(tmp_path) as all_:
        first = all_.open(0, 1)
        with pytest.raises(Refused, match="does not forward"):
            all_.parties[0].send_through(first, 40, all_.servers[2].url)


def test_payer_does_not_pay_for_a_wrong_secret(tmp_path, monkeypatch):
    with members(tmp_path) as all_:
        id = all_.open(0, 2)
        kind, _ = all_.servers[2].handlers["lock"]
        monkeypatch.setitem(all_.servers[2].handlers, "lock", (kind, lambda message: Secret(b"?" * 32)))
        with pytest.raises(Refused, match="sent a wrong secret"):
            all_.parties[0].pay_locked(id, 40, hashlib.sha256(b"s").digest(), NOW + 30)
        assert all_.balances(2, id) == (100, 0)


def test_payment_with_a_lost_response_is_reconciled_by_the_next_payment(tmp_path, monkeypatch):
    with members(tmp_path) as all_:
        id, ask = all_.open(0, 2), Peer.request

        def lose(peer, name, question, kind):
            answer = ask(peer, name, question, kind)
            if name == "pay":
                raise Refused("the line broke")
            return answer

        monkeypatch.setattr(Peer, "request", lose)
        with pytest.raises(Refused, match="the line broke"):
            list(all_.parties[0].pay(id, 10))
        monkeypatch.setattr(Peer, "request", ask)
        list(all_.parties[0].pay(id, 5))
        assert all_.balances(0, id) == all_.balances(2, id) == (85, 15)


def test_repeated_payment_message_pays_once(tmp_path):
    with members(tmp_path) as all_:
        id = all_.open(0, 2)
        list(all_.parties[0].pay(id, 10))
        message = Pay(id, [all_.parties[0].store.channel(id).given])
        assert all_.parties[0]._peer(all_.servers[2].url).request("pay", message, Ack) == Ack(1)
        assert all_.balances(2, id) == (90, 10)


def test_payee_refuses_payments_once_the_channel_is_closing_on_chain(tmp_path):
    with members(tmp_path) as all_:
        id = all_.open(0, 2)
        all_.home.states[id] = replace(OPEN, until=5)
        all_.parties[2].refresh(id)
        with pytest.raises(Refused, match="the payment channel is closing"):
            list(all_.parties[0].pay(id, 10))


def test_cooperative_close_is_signed_by_both_and_blocks_further_payments(tmp_path):
    with members(tmp_path) as all_:
        id = all_.open(0, 2)
        list(all_.parties[0].pay(id, 10))
        _, amounts, signatures = all_.parties[0].finish(id)
        assert amounts == (90, 10)
        assert len(set(signatures)) == 2
        with pytest.raises(Refused, match="closing"):
            list(all_.parties[0].pay(id, 1))


def test_invalid_payment_requests_are_refused_with_a_reason(tmp_path):
    with members(tmp_path) as all_:
        id, alice = all_.open(0, 2), all_.parties[0]
        voucher = alice._sign(alice.store.channel(id), Voucher(0, 1, 1))
        bob = alice._peer(all_.servers[2].url)
        with pytest.raises(Refused, match="there is no payment channel"):
            alice._peer(all_.servers[1].url).request("pay", Pay(id, [voucher]), Ack)
        with pytest.raises(Refused, match="has 0 vouchers: send 1 to 256"):
            bob.request("pay", Pay(id, []), Ack)
        with pytest.raises(Refused, match="last accepted version is 0"):
            bob.request("pay", Pay(id, [Signed(Voucher(1, 1, 1), b"")]), Ack)
        with pytest.raises(Refused, match="out of range"):
            bob.request("offer", Offer(replace(alice.store.channel(id).terms, salt=-1)), Agreed)
        with pytest.raises(Refused, match="missing required field"):
            bob.request("pay", Bill(1), Ack)
        with pytest.raises(Refused, match="takes no payments"):
            bob.request("steal", Bill(1), Ack)


def test_error_for_an_unreachable_peer_says_that_it_does_not_answer():
    with pytest.raises(Refused, match="does not answer"):
        Peer(f"http://127.0.0.1:{reserve_port()}").request("hello", Bill(1), Ack)
