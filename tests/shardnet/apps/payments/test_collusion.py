"""One person with two accounts, or with the same terms on two shards, against a hub, a payee or a watchtower."""

from contextlib import suppress
from itertools import count

import pytest
from msgspec.structs import replace

from shardnet.apps.errors import Refused
from shardnet.apps.payments import store
from shardnet.apps.payments.home import State
from shardnet.apps.payments.terms import Signed, Terms, Voucher, sign, voucher_digest
from shardnet.apps.payments.wire import Offer, Pay, Secret
from shardnet.client.tracker import run_steps
from tests.shardnet.apps.payments.chain import COIN, playing
from tests.shardnet.apps.payments.test_cheats import ALICE, BOB, FORWARDS, HUB, answers, bill, lock, refuse
from tests.shardnet.apps.payments.world import ADDRESSES, KEYS, OPEN, FakeHome, members


@pytest.fixture
def play(tmp_path, monkeypatch):
    with playing(tmp_path, monkeypatch, **FORWARDS) as found:
        yield found


@pytest.mark.parametrize("is_repeated", [True, False], ids=["repeated message", "slow answer"])
def test_a_hub_does_not_pay_for_a_secret_after_the_locks_have_expired(play, monkeypatch, is_repeated):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    message = replace(lock(play, ALICE, first, 40, bill(play, 40), 80), onward=play.bob.address)

    def late(asked):
        play.home.pass_seconds(0 if is_repeated else 85)
        return Secret(play.bob.store.secret(asked.hash)[0])

    if is_repeated:
        answers(play, monkeypatch, BOB, "lock", refuse)
        with pytest.raises(Refused, match="not now"):
            play.hub.open_lock(message)
        play.home.pass_seconds(200)
    answers(play, monkeypatch, BOB, "lock", late)
    with suppress(Refused):
        play.hub.open_lock(message)
    for party, id in ((ALICE, first), (BOB, second)):
        play.closes(party, id)
        play.look(HUB, BOB)
        play.settle(id)
    assert play.coins() == (100, 100, 0)


def test_deposit_does_not_fund_a_channel_with_the_same_id_on_another_shard(tmp_path, monkeypatch):
    """Both have the same id. The payer replaces its offer while the payee reads the deposit."""
    monkeypatch.setattr(store, "OFFERS_MAX", 2)
    funded, empty = homes = FakeHome(), FakeHome()
    empty.shard, empty.chain_id = 1, funded.chain_id + 1
    terms = Terms((ADDRESSES[ALICE], ADDRESSES[BOB]), (0, 0), 600, 0, 0, funded.chain_id, funded.address)
    twin = replace(terms, home=1, chain_id=empty.chain_id)
    empty.states[twin.id] = State((0, 0), (0, 0), 0, 0, False)
    with members(tmp_path) as all_:
        bob = all_.parties[BOB]
        bob.homes = homes.__getitem__
        bob.agree(Offer(terms))

        def meanwhile(id, tag="latest"):
            for each in (replace(terms, salt=1), replace(terms, salt=2), twin):
                bob.agree(Offer(each))
            return OPEN

        funded.state, voucher = meanwhile, Voucher(0, 1, 100)
        for each in (terms, twin):
            with pytest.raises(Refused):
                bob.receive_payment(Pay(each.id, [Signed(voucher, sign(KEYS[ALICE], voucher_digest(each, each.id, voucher)))]))


def test_watchtower_does_not_pay_gas_for_repeated_claims_on_one_channel(play):
    play.bob._rechecks = False  # Bob colludes, and accepts vouchers although the channel is closing.
    id = play.open(ALICE, BOB)
    play.closes(ALICE, id)
    sent = play.home.sent
    for _ in range(5):
        list(play.alice.pay(id, COIN))
        with suppress(Refused):
            play.tower.accept_claim(play.bob.claim_of(play.bob.store.channel(id)))
        list(play.tower.poll())
    assert play.home.sent == sent + 1


def test_payee_cannot_change_the_home_shard_of_a_channel_offer(play, monkeypatch):
    """The payer would deposit on one shard, and look for its coins on another."""
    other = FakeHome()
    other.shard, play.alice.homes = 1, (play.home, other).__getitem__
    there = {"home": 1, "chain_id": other.chain_id, "contract": other.address}
    answers(play, monkeypatch, BOB, "offer", lambda offer: play.alice.agree(Offer(replace(offer.terms, **there))))
    with pytest.raises(Refused, match="already exists on another shard"):
        play.alice.open(play.servers[BOB].url, 0, 600)


def test_a_watchtower_pays_no_gas_for_a_voucher_that_no_deposit_covers(play):
    terms, voucher = play.alice.open(play.servers[BOB].url, 0, 600).terms, Voucher(0, 1, 100 * COIN)
    run_steps(play.home.deposit("", terms, 0, 1, 0))
    given, taken = (sign(KEYS[each], voucher_digest(terms, terms.id, voucher)) for each in (ALICE, BOB))
    play.tower.accept_claim(store.Claim(terms, Signed(voucher, given), taken))
    play.closes(ALICE, terms.id)
    sent = play.home.sent
    assert list(play.tower.poll()) == []
    assert play.home.sent == sent


def test_channel_offers_evicted_during_a_poll_leave_no_state_or_output(play, monkeypatch):
    """Offers cost a stranger nothing, so they must fill neither the guard's memory nor its output."""
    monkeypatch.setattr(store, "OFFERS_MAX", 4)
    terms, salts, state = play.alice.open(play.servers[BOB].url, 0, 600).terms, count(), play.home.read

    def flooded(*arguments):
        for _ in range(4):
            play.bob.agree(Offer(replace(terms, salt=next(salts))))
        return state(*arguments)

    monkeypatch.setattr(play.home, "read", flooded)
    assert play.look(BOB, BOB, BOB) == []
    assert not play.guards[BOB]._reported
