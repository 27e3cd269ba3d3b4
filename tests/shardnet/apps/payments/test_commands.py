"""`shardnet pay` without a network, including the commands that work when the other party is gone."""

import json
import shutil
import threading

import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from shardnet.apps.errors import Refused
from shardnet.apps.http import Server
from shardnet.apps.payments import home
from shardnet.apps.payments import watchtower as guard
from shardnet.apps.payments.terms import Voucher
from shardnet.apps.payments.wire import Agreed, Hello, Pay
from shardnet.cli.apps import pay as pay_module
from shardnet.client.rpc import Unreachable
from tests.shardnet.apps.payments.chain import COIN, playing
from tests.shardnet.apps.payments.test_cheats import bill, lock
from tests.shardnet.apps.payments.world import ADDRESSES, KEYS

ALICE, HUB, BOB = range(3)


@pytest.fixture
def play(tmp_path, monkeypatch):
    with playing(tmp_path, monkeypatch) as found:
        monkeypatch.setattr(pay_module, "open_client", lambda *_: found.home.client)
        monkeypatch.setattr(home, "Home", lambda client, shard: found.home)
        monkeypatch.setattr(guard.time, "sleep", lambda _: found.home.pass_seconds(100))
        yield found


def run(tmp_path, party, *words):
    """Run a command as `party` on a copy of its database, and return the output."""
    (tmp_path / "payments").mkdir(exist_ok=True)
    for end in ("", "-wal"):
        shutil.copy(tmp_path / f"{party}.sqlite{end}", tmp_path / "payments" / f"{ADDRESSES[party].hex()}.sqlite{end}")
    key = "0x" + KEYS[party].secret.hex()
    done = CliRunner().invoke(pay_module.pay, [*words, "--from", key, "--data-dir", str(tmp_path)])
    return f"{done.output}{done.exception or ''}"


def test_unilateral_close_by_the_payee_claims_its_balance(play, tmp_path):
    id = play.open(ALICE, BOB)
    list(play.alice.pay(id, COIN, 30))
    done = run(tmp_path, BOB, "close", "0x" + id.hex(), "--silent")
    assert "claimed 30 coins" in done
    assert "waiting for the period to end: 600 s and at least 20 blocks are left" in done
    assert play.coins() == (70, 0, 30)


def test_failed_payout_is_reported_and_listed_for_retry(play, tmp_path):
    play.alice.shard = 9
    id = "0x" + play.open(ALICE, BOB).hex()
    done = run(tmp_path, ALICE, "close", id)
    assert "100 coins cannot be paid to you on shard 9 now: run `pay close` again later" in done
    listed = run(tmp_path, ALICE, "list")
    assert f"{id}  over" in listed
    assert "100 coins could not be paid to shard 9: pay close tries it again" in listed


def serving(tmp_path, monkeypatch, party, command, meanwhile):
    """Run `serve` or `hub`, calling `meanwhile` with its party before its guard has polled the chain."""
    monkeypatch.setattr(pay_module, "_serve", lambda account, **_: meanwhile(account.party))
    return run(tmp_path, party, command)


def test_restarted_hub_forwards_nothing_for_a_channel_that_was_settled_meanwhile(play, tmp_path, monkeypatch):
    """The payer has its deposit back, and the payee is its second account."""
    first, second = play.open(ALICE, HUB), play.open(HUB, BOB)
    play.closes(ALICE, first)
    play.settle(first)
    message = replace(lock(play, ALICE, first, 100, bill(play, 100), 90), onward=play.bob.address)
    done = serving(tmp_path, monkeypatch, HUB, "hub", lambda hub: hub.open_lock(message))
    assert play.bob.store.channel(second).balances() == (100 * COIN, 0)
    assert "is closing" in done


def test_payee_refuses_payments_on_a_settled_channel_even_if_its_monitor_has_stalled(play, tmp_path, monkeypatch):
    id, read = play.open(ALICE, BOB), []
    state = play.home.read
    monkeypatch.setattr(play.home, "read", lambda *arguments: read.append(arguments) or state(*arguments))

    def pay(bob, version):
        bob.receive_payment(Pay(id, [play.alice._sign(play.alice.store.channel(id), Voucher(0, version, version * COIN))]))

    def meanwhile(bob):
        for version in range(1, 10):
            pay(bob, version)
        assert len(read) <= 2, "not every payment reads the contract"
        play.closes(ALICE, id)
        play.settle(id)
        pay(bob, 10)

    assert "is closing" in serving(tmp_path, monkeypatch, BOB, "serve", meanwhile)


@pytest.mark.parametrize(("coins", "count"), [(7, 10), (57, 120)])
@pytest.mark.parametrize("through_hub", [False, True])
def test_payment_series_larger_than_the_deposit_pays_nothing(play, tmp_path, coins, count, through_hub):
    id = play.open(ALICE, HUB, coins)
    onward = ("--to", play.servers[BOB].url) if through_hub else ()
    done = run(tmp_path, ALICE, "send", "0x" + id.hex(), "--amount", "1", "--count", str(count), *onward)
    left = "1 coin is" if int(coins) == 1 else f"{coins} coins are"
    assert f"nothing is paid: {left} left, enough for {coins} of {count} payments" in done
    assert play.hub.store.channel(id).balances() == (coins * COIN, 0)


def test_interrupted_payment_series_reports_how_many_were_paid(play, monkeypatch):
    monkeypatch.setattr(play.hub, "_forwards", True)
    id = play.open(ALICE, HUB)
    series = play.alice.pay(id, COIN, 60)
    next(series)
    list(play.alice.pay(id, 43 * COIN))
    with pytest.raises(Refused, match=r"50 of 60 payments were made.* 7 coins are left"):
        next(series)
    play.open(HUB, BOB, 2)
    with pytest.raises(Refused, match=r"2 of 3 payments were made.*the hub has no payment channel"):
        play.alice.send_through(id, COIN, play.servers[BOB].url, 3)


def test_payment_series_reports_how_many_were_paid_when_the_node_goes_away(play, monkeypatch):
    monkeypatch.setattr(play.hub, "_forwards", True)
    id = play.open(ALICE, HUB)
    play.open(HUB, BOB)
    backed = play.alice._backed

    def backed_until_paid(id):
        if play.hub.store.channel(id).balances()[1] >= 2 * COIN:
            raise Unreachable("the node does not respond")
        return backed(id)

    monkeypatch.setattr(play.alice, "_backed", backed_until_paid)
    with pytest.raises(Refused, match="the node does not respond; at least 2 of 3 payments were made"):
        play.alice.send_through(id, COIN, play.servers[BOB].url, 3)


def test_requested_dispute_period_is_applied_or_rejected_but_never_ignored(play, tmp_path, monkeypatch):
    monkeypatch.setattr(play.home, "deploy", lambda key: ())
    url = play.servers[BOB].url
    assert play.alice.open(url, 0, None).terms.period == 600  # and its deposit fails
    id = play.open(ALICE, BOB, period=30)
    assert play.terms(id).period == 30
    assert play.alice.open(url, 0, None).terms.id == play.alice.open(url, 0, 30).terms.id == id
    assert "has a period of 30 s, which cannot change" in run(tmp_path, ALICE, "open", url, "--deposit", "1", "--period", "600")
    assert "period of -5 s is out of range: choose 20 to" in run(tmp_path, ALICE, "open", url, "--deposit", "1", "--period", "-5")
    assert f"0x{id.hex()}  open, home shard 0, period 30 s;" in run(tmp_path, ALICE, "list")
    assert sorted(each["period"] for each in json.loads(run(tmp_path, ALICE, "list", "--json"))["channels"]) == [30, 600]


def test_mixing_up_the_watchtower_and_payee_urls_gives_a_specific_error(play):
    with Server("127.0.0.1", 0, play.tower.handlers) as tower:
        threading.Thread(target=tower.serve_forever, daemon=True).start()
        try:
            with pytest.raises(Refused, match="takes no payments: use the URL that pay serve or pay hub prints"):
                play.alice.open(tower.url, 0, None)
        finally:
            tower.shutdown()
    with pytest.raises(Refused, match="is not a watchtower: use the URL that pay watch prints"):
        play.alice._peer(play.servers[BOB].url).request("keep", Hello(), Agreed)
