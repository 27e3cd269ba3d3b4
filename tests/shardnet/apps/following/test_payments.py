"""The shared suite for `pay serve` and `pay hub`. Their work is to claim from payers who close unilaterally."""

import re
from contextlib import closing

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.apps.errors import Refused
from shardnet.apps.payments.wire import Bill, Locked, Pay
from shardnet.client.tracker import run_steps
from tests.shardnet.apps.following.suite import Application, OnStage, Suite
from tests.shardnet.apps.payments.users import BANK, PERIOD_SECONDS, Users

OWNER = TEST_ACCOUNTS[3]
LOCK_SECONDS = 290
"""Lifetime of the payers' hash locks. It may be at most half of the dispute period."""


class Payee(Application):
    account, command, paid = OWNER.address, "serve", 3 * COIN

    def __init__(self, stage):
        super().__init__(stage)
        self.users = Users(stage.client, stage.folder / "users")
        self.owner = self.users.party(OWNER.key, stage.folder / ".shardnet" / "payments")  # The same file that its other commands use.
        self.channels = []
        """The payer and the terms of each channel that the chain should have."""

    def start(self):
        process = self.stage.start("pay", self.command, "--from", 3, "--port", 0, "--rpc", self.stage.provider.url, ready="payments at")
        self.url = re.search(r"payments at (\S+)", process.output)[1]

    def pay(self, payer, terms):
        list(payer.pay(terms.id, COIN, 3))

    def open(self):
        payer = self.users.party()
        terms = self.users.open(payer, self.url)
        self.pay(payer, terms)
        self.channels.append((payer, terms))

    def begin_work(self):
        self.open()
        payer, terms = self.channels[-1]
        self.users.close_silently(payer, terms)

    def is_done(self):
        return all(
            self.users.home.state(terms.id).versions[0] == payer.store.channel(terms.id).newest(0).version for payer, terms in self.channels
        )

    def work_across_jump(self, seconds):
        """Payers need a running payee, so only the close comes while it is down. The jump leaves part of the dispute period."""
        self.open()
        self.kill()
        self.users.close_silently(*self.channels[-1])
        self.stage.jump(min(seconds, PERIOD_SECONDS // 6))
        self.start()
        self.stage.wait_for("the work", self.is_done)

    def work_to_undo(self):
        self.open()

    def check_after_undo(self):
        payer, terms = self.channels.pop()
        with pytest.raises(Refused, match=r"refuses: the deposit .* is not on the node's chain"):
            self.users.force(payer, terms, 1)
        assert self.owner.store.channel(terms.id).taken == payer.store.channel(terms.id).given, "the refused channel is kept"
        self.work()

    def check_after_reset(self):
        self.channels = self.channels[-1:]
        self.check_after_undo()

    def check_balances(self):
        users = self.users
        users.pass_period()
        self.stage.wait_for("settlement", lambda: all(users.home.state(terms.id).is_over for _, terms in self.channels))
        for payer, terms in self.channels:
            assert users.home.payouts(terms.id) == (10 * COIN - self.paid, self.paid)
            assert users.balance(payer.address) == 10 * COIN - self.paid
        assert users.balance(users.home.address) == 0


class Hub(Payee):
    """Each payer pays twice. The payee reveals the secret of the second payment only on the chain."""

    command = "hub"

    def __init__(self, stage):
        super().__init__(stage)
        self.onward = []

    def pay(self, payer, terms):
        users, bob = self.users, self.users.party()
        now = users.home.clock.now()
        bob._now = lambda *_, **__: now  # The hub's short lock leaves its payee only a few seconds to accept it.
        hash = bob.promise(Bill(2 * COIN)).hash

        def open_lock(message):
            if message.hash != hash:
                return bob.open_lock(message)
            bob.receive_payment(Pay(message.channel, [message.signed]))
            raise Refused("see the chain")

        url = users.serve({**bob.handlers, "lock": (Locked, open_lock)})
        self.onward.append((bob, users.open(self.owner, url), hash))
        payer.send_through(terms.id, COIN, url)
        with pytest.raises(Refused, match="see the chain"):
            payer.pay_locked(terms.id, 2 * COIN, hash, now + LOCK_SECONDS, bob.address)
        run_steps(users.home.reveal(BANK, bob.store.secret(hash)[0]))

    def is_done(self):
        return super().is_done() and self.owner.store.secret(self.onward[-1][2]) is not None

    def check_balances(self):
        users = self.users
        users.chain.call("evm_setAutomine", True)
        onward = [(bob, terms) for bob, terms, _ in self.onward if any(users.home.state(terms.id).deposits)]
        for bob, terms in onward:
            claim = bob.claim_of(bob.store.channel(terms.id))
            run_steps(users.home.claim(BANK, terms, claim.signed, claim.taken))
        users.pass_period()
        self.stage.wait_for("settlement", lambda: all(users.home.state(terms.id).is_over for _, terms in onward))
        assert len(onward) == len(self.channels)
        # On a slow machine, the payee's short lock may expire before it is revealed.
        assert all(users.balance(bob.address) in (COIN, self.paid) for bob, _ in onward)
        super().check_balances()


class OnPaymentStage(OnStage):
    @pytest.fixture
    def application(self, stage, monkeypatch):
        monkeypatch.setattr("shardnet.apps.payments.payer.FIRST_LOCK_SECONDS", LOCK_SECONDS)
        application = self.adapter(stage)
        with closing(application.users):
            yield application
            application.kill()


@pytest.mark.release
class TestPayeeWithEveryFault(OnPaymentStage, Suite):
    adapter = Payee


class TestPayee(OnPaymentStage):
    adapter = Payee
    test_chain_reset = Suite.test_after_a_chain_reset_the_application_either_recovers_or_refuses_to_continue


@pytest.mark.release
class TestHubWithEveryFault(OnPaymentStage, Suite):
    adapter = Hub


class TestHub(OnPaymentStage):
    adapter = Hub
    test_jumps_in_time = Suite.test_application_works_on_an_old_clock_and_after_jumps_in_time

    def test_payment_server_imports_no_module_after_it_starts_serving(self, stage, application, monkeypatch):
        monkeypatch.setenv("PYTHONPROFILEIMPORTTIME", "1")
        application.start()
        application.work()
        before, _, after = stage.output.partition("payments at")
        assert "eth_account" in before
        assert "import time" not in after
