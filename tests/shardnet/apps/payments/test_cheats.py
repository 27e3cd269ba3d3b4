"""Payouts after old vouchers, wrong secrets and unresponsive parties."""

import hashlib
import threading

import pytest
from msgspec.structs import replace

from primitives.errors import UserError
from shardnet.apps.errors import Refused
from shardnet.apps.http import Server
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.rules import next_voucher
from shardnet.apps.payments.store import Claim, Store
from shardnet.apps.payments.terms import Lock, Voucher, close_digest, finish_digest, sign, voucher_digest
from shardnet.apps.payments.wire import Ack, Agreed, Bill, Finish, Locked, Offer, Pay, Secret
from shardnet.client.tracker import run_steps
from tests.ports import reserve_port
from tests.shardnet.apps.payments.chain import COIN, playing
from tests.shardnet.apps.payments.world import KEYS

ALICE, HUB, BOB = range(3)
FORWARDS = {"1": {"forwards": True}}
SECRET = b"s" * 32


@pytest.fixture
def play(tmp_path, monkeypatch):
    with playing(tmp_path, monkeypatch, **FORWARDS) as found:
        yield found


def lock(play, payer, id, coins, hash, seconds):
    """Return a lock message that the payer signed without any checks."""
    party = play.parties[payer]
    channel = party.store.channel(id)
    signed = party._sign(channel, next_voucher(channel, 0, play.home.now, lock=Lock(coins * COIN, hash, play.home.now + seconds)))
    party.store.put(replace(channel, given=signed))
    return Locked(id, signed, hash)


def bill(play, coins):
    return play.bob.promise(Bill(coins * COIN)).hash


def answers(play, monkeypatch, party, name, answer):
    """Replace a party's handler for the request `name`."""
    kind, _ = play.servers[party].handlers[name]
    monkeypatch.setitem(play.servers[party].handlers, name, (kind, answer))


def refuse(message):
    raise Refused("not now")


def ends(play, id):
    """Close the channel cooperatively and return the payouts."""
    known, amounts, signatures = play.parties[ALICE].finish(id)
    run_steps(play.home.finish("", known.terms, amounts, signatures))
    return play.coins()


# A payer that closes alone


def test_payee_claims_its_newest_voucher_after_the_payer_closes_unilaterally(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    play.closes(ALICE, id)
    assert any("claimed 30 coins" in said for said in play.look(BOB))
    play.settle(id, BOB)
    assert play.coins() == (70, 0, 30)


def test_payee_that_never_polls_the_chain_gets_nothing(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    play.closes(ALICE, id)
    play.settle(id)
    assert play.coins() == (100, 0, 0)


def test_payee_that_closes_unilaterally_is_paid_the_amount_of_its_newest_voucher(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    play.closes(BOB, id)
    play.look(BOB)
    play.settle(id)
    assert play.coins() == (70, 0, 30)


def test_replayed_old_voucher_changes_nothing(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 10))
    old = play.alice.store.channel(id).given
    list(play.alice.pay(id, COIN, 10))
    assert play.alice._peer(play.servers[BOB].url).request("pay", Pay(id, [old]), Ack) == Ack(20)
    play.closes(ALICE, id)
    play.look(BOB)
    play.settle(id, BOB)
    assert play.coins() == (80, 0, 20)


# Secrets


def test_payee_claims_on_chain_if_the_payer_does_not_pay_for_a_revealed_secret(play):
    id = play.open(ALICE, BOB)
    assert play.bob.open_lock(lock(play, ALICE, id, 40, bill(play, 40), 30)).secret
    play.look(BOB)
    assert not play.home.state(id).until
    play.home.pass_seconds(16)
    play.look(BOB)
    with pytest.raises(Refused, match="closing"):  # the payer cannot take the lock back with a newer voucher
        list(play.alice.pay(id, COIN))
    play.settle(id, BOB)
    assert play.coins() == (60, 0, 40)


def test_secret_is_withheld_when_its_lock_expires_too_soon(play):
    id = play.open(HUB, BOB)
    message = lock(play, HUB, id, 40, bill(play, 40), 30)
    play.bob.receive_payment(Pay(id, [message.signed]))
    play.home.pass_seconds(29)
    with pytest.raises(Refused, match="too soon"):
        play.bob.open_lock(message)
    play.home.pass_seconds(5)
    play.closes(HUB, id)
    play.look(BOB)
    assert not play.home.revealed([message.hash])
    play.settle(id, BOB)
    assert play.coins() == (0, 100, 0)


def test_secret_is_not_revealed_for_less_than_the_promised_amount(play):
    id = play.open(HUB, BOB)
    message = lock(play, HUB, id, 1, bill(play, 40), 30)
    with pytest.raises(Refused, match="the 40 coins that the payee requested"):
        play.bob.receive_payment(Pay(id, [message.signed]))
    play.home.pass_seconds(16)
    play.look(BOB)
    assert not play.home.revealed([message.hash])


@pytest.mark.parametrize("secret", [b"?" * 32, b"s" * 33, b"s" * 31, b""])
def test_payer_does_not_pay_for_a_wrong_secret(play, monkeypatch, secret):
    """The contract takes 32 bytes, so a longer one is wrong even if its hash is right."""
    id, hash = play.open(ALICE, BOB), hashlib.sha256(SECRET if secret[:1] == b"?" else secret).digest()
    answers(play, monkeypatch, BOB, "lock", lambda message: Secret(secret))
    with pytest.raises(Refused, match=r"wrong secret for the hash lock; 40 coins stay locked for 30 s"):
        play.alice.pay_locked(id, 40 * COIN, hash, play.home.now + 30)
    play.home.pass_seconds(60)
    assert ends(play, id) == (100, 0, 0)


# A hub between them


def test_hub_claims_on_chain_when_the_payer_does_not_settle_a_lock(play):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    message = lock(play, ALICE, first, 40, bill(play, 40), 90)
    assert play.hub.open_lock(replace(message, onward=play.bob.address)).secret
    assert play.bob.store.channel(second).balances() == (60 * COIN, 40 * COIN)
    play.home.pass_seconds(76)
    play.look(HUB)
    play.settle(first, HUB)
    assert play.coins() == (60, 40, 0)


def test_secret_revealed_only_on_chain_pays_payee_and_hub_once(play, monkeypatch):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    message = replace(lock(play, ALICE, first, 40, bill(play, 40), 90), onward=play.bob.address)

    def keep_silent(asked):
        play.bob.receive_payment(Pay(asked.channel, [asked.signed]))
        return refuse(asked)

    answers(play, monkeypatch, BOB, "lock", keep_silent)
    for _ in range(3):
        with pytest.raises(Refused, match="not now"):
            play.hub.open_lock(message)
    assert [each.amount for each in play.bob.store.channel(second).newest(0).locks] == [40 * COIN]
    play.home.pass_seconds(28 - 10)
    play.look(BOB)  # reveals
    play.home.pass_seconds(12)
    assert "learned a secret from the chain" in play.look(HUB)
    play.home.pass_seconds(50)
    play.look(HUB)
    play.settle(second, BOB)
    play.settle(first, HUB)
    assert play.coins() == (60, 40 + 60, 40)


def test_hub_claims_the_full_amount_even_if_another_payer_locks_less_with_the_same_hash(play, monkeypatch):
    """It has the same hash and a small amount, and the hub sees it first when it learns the secret."""
    other, first, second = play.open(BOB, HUB), play.open(ALICE, HUB), play.open(HUB, BOB)
    hash = bill(play, 40)
    play.hub.receive_payment(Pay(other, [lock(play, BOB, other, 1, hash, 90).signed]))
    answers(play, monkeypatch, BOB, "lock", refuse)
    message = replace(lock(play, ALICE, first, 40, hash, 90), onward=play.bob.address)
    with pytest.raises(Refused, match="not now"):
        play.hub.open_lock(message)
    run_steps(play.home.reveal("", play.bob.store.secret(hash)[0]))
    play.look(HUB)
    play.home.pass_seconds(76)
    play.look(HUB)
    play.settle(first, HUB)
    assert play.coins()[ALICE] == 60
    assert second


def test_outgoing_hash_lock_of_a_hub_expires_before_the_incoming_one(play, monkeypatch):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    answers(play, monkeypatch, BOB, "lock", refuse)
    message = replace(lock(play, ALICE, first, 40, bill(play, 40), 300), onward=play.bob.address)
    with pytest.raises(Refused, match="not now"):
        play.hub.open_lock(message)
    assert play.hub.store.channel(second).newest(0).locks[0].expiry == play.home.now + 30


def test_unresponsive_payee_costs_payer_and_hub_nothing(play, monkeypatch):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    answers(play, monkeypatch, BOB, "lock", refuse)
    with pytest.raises(Refused, match="40 coins stay locked for 90 s"):
        play.alice.send_through(first, 40 * COIN, play.servers[BOB].url)
    with pytest.raises(Refused, match="payment is still pending"):
        play.alice.finish(first)
    play.home.pass_seconds(101)
    play.look(HUB, BOB)
    assert ends(play, first) == (100, 0, 0)
    assert not play.home.state(second).until


def test_next_payment_settles_a_hash_lock_left_by_a_killed_command(play, monkeypatch):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    with monkeypatch.context() as killed:
        killed.setattr(play.alice.store, "add_secret", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            play.alice.send_through(first, 40 * COIN, play.servers[BOB].url)
    list(play.alice.pay(first, COIN))
    assert play.hub.store.channel(first).balances() == (59 * COIN, 41 * COIN)
    assert play.bob.store.channel(second).balances() == (60 * COIN, 40 * COIN)


def test_hub_does_not_forward_a_lock_that_expires_too_soon(play):
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    message = replace(lock(play, ALICE, first, 40, bill(play, 40), 70), onward=play.bob.address)
    with pytest.raises(Refused, match="too early"):
        play.hub.open_lock(message)
    with pytest.raises(Refused, match="too soon to be forwarded"):
        play.hub.pay_locked(second, COIN, b"h" * 32, play.home.now + 19)
    assert play.hub.store.channel(second).given is None


# Shards that stand still, and gas


def test_hash_lock_that_expires_during_a_shard_stall_refunds_the_payer(play):
    id = play.open(ALICE, BOB)
    play.bob.open_lock(lock(play, ALICE, id, 40, bill(play, 40), 30))
    play.home.is_still = True
    play.home.pass_seconds(16)
    assert any("stands still" in said for said in play.look(BOB))
    assert not play.look(BOB)  # told once
    play.home.pass_seconds(20)
    play.home.is_still = False
    play.closes(BOB, id)
    play.look(BOB)
    play.settle(id, BOB)
    assert play.coins() == (100, 0, 0)


def test_channel_monitor_does_not_claim_an_amount_below_the_gas_cost(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, 1))
    play.closes(ALICE, id)
    sent = play.home.sent
    play.look(BOB)
    play.home.pass_seconds(601)
    play.look(BOB)
    assert play.home.sent == sent


def test_broken_channel_does_not_stop_the_monitor_from_claiming_on_other_channels(play):
    bad, good = play.open(HUB, BOB), play.open(ALICE, BOB)
    list(play.hub.pay(bad, COIN, 30))
    list(play.alice.pay(good, COIN, 30))
    channel = play.bob.store.channel(bad)
    play.bob.store.put(replace(channel, taken=replace(channel.taken, signature=b"")))
    play.closes(HUB, bad)
    play.closes(ALICE, good)
    said = play.look(BOB)
    assert any("cannot be guarded" in each for each in said)
    assert any("claimed 30 coins" in each and good.hex() in each for each in said)


# Opening and closing


def test_payee_refuses_terms_with_a_wrong_shard_or_network(play):
    terms, bob = play.terms(play.open(ALICE, BOB)), play.alice._peer(play.servers[BOB].url)
    with pytest.raises(Refused, match="wrong payout shard for this server: use 0 instead of 7"):
        bob.request("offer", Offer(replace(terms, shards=(0, 7), salt=1)), Agreed)
    with pytest.raises(Refused, match="another network"):
        bob.request("offer", Offer(replace(terms, home=9, salt=1)), Agreed)
    with pytest.raises(UserError, match="no shard 9, this network has shards 0 to 0"):
        type(play.home).__mro__[1](play.home.client, 9)


def test_payment_during_a_cooperative_close_aborts_the_close(play, monkeypatch):
    id = play.open(ALICE, BOB)
    play.bob._change(id, url=play.servers[ALICE].url)
    list(play.alice.pay(id, COIN, 50))

    def pays_first(message):
        list(play.bob.pay(id, COIN, 20))
        return Agreed(sign(KEYS[BOB], finish_digest(play.terms(id), *message.amounts)))

    answers(play, monkeypatch, BOB, "finish", pays_first)
    with pytest.raises(Refused, match="a new payment changed the final balances"):
        play.alice.finish(id)


def test_third_party_cannot_close_a_payment_channel(play):
    id = play.open(ALICE, BOB)
    question = Finish(id, (100 * COIN, 0), sign(KEYS[HUB], close_digest(play.terms(id))))
    with pytest.raises(Refused, match="signed by the wrong account"):
        play.hub._peer(play.servers[BOB].url).request("finish", question, Agreed)
    assert list(play.alice.pay(id, COIN)) == [1]


def test_closed_payment_channel_is_not_reused(play):
    id = play.open(ALICE, BOB)
    play.closes(BOB, id)
    assert play.open(ALICE, BOB) != id


def test_reopening_a_channel_updates_the_peers_url(play):
    id = play.open(ALICE, BOB)
    play.alice.store.put(replace(play.alice.store.channel(id), url=f"http://127.0.0.1:{reserve_port()}"))
    assert play.open(ALICE, BOB) == id
    assert list(play.alice.pay(id, COIN)) == [1]


def test_payment_channel_with_oneself_is_refused(play):
    play.open(ALICE, BOB)
    with pytest.raises(Refused, match="have the same account"):
        play.alice.open(play.servers[ALICE].url, 0, 600)


def test_payee_can_pay_back_over_the_same_channel(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    with pytest.raises(Refused, match="run `pay open` with its URL"):
        list(play.bob.pay(id, COIN))
    assert play.bob.open(play.servers[ALICE].url, 0, 600).terms.id == id
    list(play.bob.pay(id, COIN, 10))
    assert ends(play, id) == (80, 0, 20)


# Several commands, and files


def test_concurrent_pay_commands_pay_the_exact_total(play, tmp_path):
    id = play.open(ALICE, BOB)
    others = [Party(KEYS[ALICE], 0, Store(tmp_path / "0.sqlite"), lambda _: play.home) for _ in range(3)]
    failures = []

    def pay(party):
        try:
            for _ in range(10):
                list(party.pay(id, COIN))
        except Exception as error:
            failures.append(error)

    threads = [threading.Thread(target=pay, args=(party,)) for party in others]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for party in others:
        party.close()
    assert failures == []
    assert play.bob.store.channel(id).balances() == (70 * COIN, 30 * COIN)


def test_payer_restored_from_an_old_backup_is_detected(play):
    id = play.open(ALICE, BOB)
    old = play.alice.store.channel(id)
    list(play.alice.pay(id, COIN, 10))
    play.alice.store.put(old)
    with pytest.raises(Refused, match=r"is out of date .* holds\): `pay close --silent`"):
        list(play.alice.pay(id, COIN))
    assert play.bob.store.channel(id).balances() == (90 * COIN, 10 * COIN)


def test_payee_that_lost_its_database_recovers_its_balance_with_the_next_payment(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 10))
    play.bob.store._rows("delete from channels")
    with pytest.raises(Refused, match="ask its payer to run `pay open` again"):
        list(play.alice.pay(id, COIN))
    play.alice.open(play.servers[BOB].url, 0, 600)
    list(play.alice.pay(id, COIN))
    assert play.bob.store.channel(id).balances() == (88 * COIN, 12 * COIN)


# A watchtower


def test_a_watchtower_claims_for_a_payee_that_is_offline(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    play.bob.open_lock(lock(play, ALICE, id, 40, bill(play, 40), 30))
    play.tower.accept_claim(play.bob.claim_of(play.bob.store.channel(id)))
    play.home.pass_seconds(21)
    assert any("claimed 30 coins" in said for said in play.tower.poll())
    play.home.pass_seconds(601)
    list(play.tower.poll())
    assert play.coins() == (30, 0, 70)
    list(play.tower.poll())
    assert play.tower._store.claims() == []


def test_payee_accepts_a_payment_only_after_its_watchtower_stored_it(tmp_path, monkeypatch):
    towers = []

    def keep(kept):
        return towers[0].accept_claim(kept) if towers else refuse(kept)

    server = Server("127.0.0.1", 0, {"keep": (Claim, keep)})
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    try:
        with playing(tmp_path, monkeypatch, **{"2": {"tower": server.url}}) as play:
            id = play.open(ALICE, BOB)
            with pytest.raises(Refused, match="not now; 5 of 5 payments are signed, and the next command delivers them"):
                list(play.alice.pay(id, COIN, 5))
            assert play.bob.store.channel(id).taken is None
            towers.append(play.tower)
            list(play.alice.pay(id, COIN, 5))
            play.closes(ALICE, id)
            list(play.tower.poll())
            play.settle(id)
            assert play.coins() == (90, 0, 10)
    finally:
        server.shutdown()
        server.server_close()
        thread.join()


def test_watchtower_rejects_claims_that_it_could_not_enforce(play):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    claim = play.bob.claim_of(play.bob.store.channel(id))
    with pytest.raises(Refused, match="a secret that matches none"):
        play.tower.accept_claim(replace(claim, secrets=(SECRET,)))
    with pytest.raises(Refused, match="not signed by both parties"):
        play.tower.accept_claim(replace(claim, taken=claim.signed.signature))
    terms, voucher = replace(claim.terms, salt=5), Voucher(0, 1, COIN)
    digest = voucher_digest(terms, terms.id, voucher)
    given = replace(claim.signed, voucher=voucher, signature=sign(KEYS[ALICE], digest))
    with pytest.raises(Refused, match="no deposit"):
        play.tower.accept_claim(Claim(terms, given, sign(KEYS[BOB], digest)))
    assert play.tower._store.claims() == []
