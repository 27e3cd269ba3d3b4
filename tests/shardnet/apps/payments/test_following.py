"""Channels on a real chain that is reset, reverted, short of history, or crowded with other claims."""

import re
import sqlite3
import stat
from contextlib import closing
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from msgspec.structs import replace

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.apps.errors import Refused
from shardnet.apps.payments import agenda
from shardnet.apps.payments.home import Home
from shardnet.apps.payments.rules import Channel
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.terms import LOCKS_MAX, Lock, Voucher
from shardnet.apps.payments.watchtower import Watchtower
from shardnet.apps.payments.wire import Bill
from shardnet.cli.apps.pay import pay
from shardnet.client.clock import ChainClock
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import run_steps
from tests.shardnet.apps.following.provider import providing
from tests.shardnet.apps.payments.users import BANK, Users
from tests.shardnet.dev.support import running, wait_until

pytestmark = pytest.mark.long

GUARD = TEST_ACCOUNTS[5]
UNBACKED = "deposit of this payment channel is not on the node's chain"


@pytest.fixture(scope="module")
def dev():
    with running() as found:
        yield found


@pytest.fixture
def users(dev, tmp_path, monkeypatch):
    """Two parties and a guard. Their clock stands still, so that no hash lock expires early."""
    dev("anvil_reset")
    now = ChainClock(ShardClient(dev.client, 0)).now()
    for method in ("now", "recent"):
        monkeypatch.setattr(ChainClock, method, lambda _: now)
    monkeypatch.setattr("shardnet.apps.payments.party.time", SimpleNamespace(monotonic=lambda: 0))
    dev("evm_setAutomine", True)
    with closing(Users(dev.client, tmp_path / "payments")) as found:
        found.alice, found.bob = found.party(TEST_ACCOUNTS[1].key), found.party()
        found.url = found.serve(found.bob.handlers)
        found.guard = Watchtower(GUARD.key, lambda _: found.home, found.bob.store, found.bob)
        yield found


def look(guard):
    return "\n".join(guard.poll())


def command(dev, tmp_path, *words):
    done = CliRunner().invoke(pay, [*words, "--from", "1", "--rpc", dev.url, "--data-dir", str(tmp_path)])
    return f"{done.output}{done.exception or ''}"


def as_released(party):
    """Remove what release 253bf59 did not write."""
    with closing(sqlite3.connect(party.store._path)) as db, db:
        db.execute("delete from marks")
        db.execute("update channels set body = cast(json_remove(cast(body as text), '$.held') as blob)")


@pytest.mark.parametrize("is_released", [False, True], ids=["new files", "files that name no chain"])
def test_channel_refuses_payments_after_a_chain_reset_until_the_deposit_is_restored(dev, users, tmp_path, is_released):
    terms = users.open(users.alice, users.url)
    list(users.alice.pay(terms.id, COIN))
    dev("anvil_reset")
    for party in (users.alice, users.bob) if is_released else ():
        as_released(party)
    with pytest.raises(Refused, match=f"refuses: the {UNBACKED}"):
        users.force(users.alice, terms, 3)
    with pytest.raises(Refused, match=f"^the {UNBACKED}"):
        list(users.alice.pay(terms.id, COIN))
    assert "takes no payments" in look(users.guard)
    assert re.search(r"you hold 0 coins, and 0x\w+ holds 0\b", command(dev, tmp_path, "list"))
    assert "nothing to pay out" in command(dev, tmp_path, "close", terms.id.hex())
    assert users.open(users.alice, users.url).id != terms.id, "a new deposit must not pay for old vouchers"
    run_steps(users.home.deposit(BANK, terms, 0, 10 * COIN, 0))
    list(users.alice.pay(terms.id, 2 * COIN))
    assert users.bob.store.channel(terms.id).balances() == (7 * COIN, 3 * COIN)
    assert stat.S_IMODE(users.bob.store._path.stat().st_mode) == 0o600


def test_channel_close_pays_out_only_the_deposit_that_survived_a_chain_revert(dev, users, tmp_path):
    terms, snapshot = users.open(users.alice, users.url), dev("evm_snapshot")
    users.open(users.alice, users.url)
    list(users.alice.pay(terms.id, 15 * COIN))
    dev("evm_revert", snapshot)
    with pytest.raises(Refused, match=UNBACKED):
        users.force(users.alice, terms, 1)
    told = command(dev, tmp_path, "close", terms.id.hex()).lower()
    alice, bob = users.alice.address.hex(), users.bob.address.hex()
    assert f"is over: 0 coins went to you (0x{alice}) on shard 0, and 10 coins went to 0x{bob} on shard 0" in told
    assert users.balance(users.bob.address) == 10 * COIN


@pytest.mark.parametrize("by_tower", [False, True], ids=["payee", "watchtower"])
def test_channel_is_claimed_again_after_a_chain_revert_undoes_its_settlement(dev, users, tmp_path, by_tower):
    terms = users.open(users.alice, users.url)
    list(users.alice.pay(terms.id, 3 * COIN))
    with closing(Store(tmp_path / "tower.sqlite")) as store:
        tower = Watchtower(GUARD.key, lambda _: users.home, store, None)
        tower.accept_claim(users.bob.claim_of(users.bob.store.channel(terms.id)))
        guard = tower if by_tower else users.guard
        for _ in range(2):
            snapshot = dev("evm_snapshot")
            users.close_silently(users.alice, terms)
            assert "claimed 3 coins" in look(guard)
            users.pass_period()
            assert "settled" in look(guard)
            look(guard)
            assert not store.claims() if by_tower else users.bob.store.channel(terms.id).is_over
            assert users.balance(users.bob.address) == 3 * COIN
            dev("evm_revert", snapshot)


def test_channel_monitor_settles_a_claim_whose_block_was_pruned(dev, users, monkeypatch):
    terms, hash = users.open(users.alice, users.url), users.bob.promise(Bill(COIN)).hash
    monkeypatch.setattr(users.alice.store, "add_secret", lambda *_: 1 / 0)  # the payer gets the secret, and does not pay
    with pytest.raises(ZeroDivisionError):
        users.alice.pay_locked(terms.id, COIN, hash, users.home.clock.now() + 250)
    users.close_silently(users.alice, terms)
    look(users.guard)
    users.pass_period()
    with providing(dev.url) as provider, closing(Client(provider.url)) as client:
        provider.first_block, late = users.home.head().number - 5, Home(client, 0)
        with pytest.raises(NotCompleted, match="use a node that keeps old blocks"):
            run_steps(late.settle(BANK, terms))
        assert "settled" in look(Watchtower(GUARD.key, lambda _: late, users.bob.store, users.bob))
    assert users.balance(users.bob.address) == COIN


def test_claim_with_the_maximum_number_of_hash_locks_fits_its_gas_limit(users):
    terms = users.open(users.alice, users.url)
    locks = tuple(Lock(COIN - 1, bytes([255 - i]) * 32, 2**32 - 1) for i in range(LOCKS_MAX))
    channel = replace(users.bob.store.channel(terms.id), taken=users.alice._sign(Channel(terms, 0), Voucher(0, 1, COIN, locks)))
    claim = users.bob.claim_of(channel)
    run_steps(users.home.claim(BANK, terms, claim.signed, claim.taken))
    assert users.home.state(terms.id).versions == (1, 0)


def test_hub_refuses_to_forward_a_hash_lock_whose_secret_is_already_public(users):
    hub = users.party(forwards=True)
    first, second = users.open(users.alice, users.serve(hub.handlers)), users.open(hub, users.url)
    hash = users.bob.promise(Bill(COIN)).hash
    run_steps(users.home.reveal(BANK, users.bob.store.secret(hash)[0]))
    with pytest.raises(Refused, match="public already"):
        users.alice.pay_locked(first.id, COIN, hash, users.home.clock.now() + 90, users.bob.address)
    assert hub.store.channel(second.id).given is None


def test_channels_closed_by_strangers_do_not_delay_an_urgent_claim(dev, users, monkeypatch):
    monkeypatch.setitem(agenda.RUNNING_MAX, "claim", 3)
    payers = [*(users.party() for _ in range(4)), users.alice]
    channels = [users.open(payer, users.url, period=300 if payer is users.alice else 600) for payer in payers]
    for payer, terms in zip(payers, channels, strict=True):
        list(payer.pay(terms.id, COIN if payer is users.alice else 2 * COIN))
        users.close_silently(payer, terms)
    dev("evm_setAutomine", False)
    nonce = lambda: int(dev("eth_getTransactionCount", GUARD.address, "pending"), 16)  # noqa: E731
    list(users.guard.poll(waits=False))
    wait_until("three pending claims", lambda: nonce() == 3, dev.process)
    dev("anvil_mine")
    assert users.home.state(channels[-1].id).versions == (1, 0)
    dev("evm_setAutomine", True)
    dev("anvil_mine")
    look(users.guard)
    assert [users.home.state(terms.id).versions for terms in channels] == [(1, 0)] * 5
    assert nonce() == 5
