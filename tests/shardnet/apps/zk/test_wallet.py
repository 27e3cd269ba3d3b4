"""Requests that a user's command refuses before it sends anything."""

import socket
import threading
from collections import deque

import pytest

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shard.database import MemoryDatabase
from shardnet.apps.http import Server
from shardnet.apps.zk.api import AccountQuery, Acknowledged, NextNonce, Submission
from shardnet.apps.zk.contract import FEE_WEI, WAITING_MAX
from shardnet.apps.zk.pool import Pool
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.rules.tree import ACCOUNTS_MAX
from shardnet.apps.zk.status import describe
from shardnet.apps.zk.wallet import Wallet
from shardnet.client.rpc import Unreachable
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.node import secret
from tests.shardnet.apps.zk.lab import ALICE, BOB, FREEZE_SECONDS, OPERATOR, Lab, funded_lab, transfer
from tests.shardnet.cli.test_commands import run

TO_BOB = "0x" + address(BOB).hex()


class Service:
    """A rollup whose pool listens on loopback. The test posts the batches."""

    def __init__(self):
        self.lab = Lab()
        self.alice = Wallet(self.lab.contract, secret(ALICE))
        self.lab.deposit(ALICE, key=self.alice.signer.key)
        self.lab.deposit(BOB)
        self.lab.post(*self.lab.requested())
        self.pool = Pool(MemoryDatabase(), self.lab.ledger.rollup, 4, FREEZE_SECONDS)
        self.follow()

    def follow(self):
        replica = Replica(self.lab.contract)
        self.pool.rebase(replica.ledger, replica.owners, self.lab.waiting(), replica.state.batches)


@pytest.fixture
def service(monkeypatch):
    monkeypatch.setattr("shardnet.apps.zk.wallet.POLL_SECONDS", 0)
    made = Service()
    with Server("127.0.0.1", 0, {"nonce": (AccountQuery, made.pool.next_nonce), "submit": (Submission, made.pool.add)}) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        made.url, made.handlers = server.url, server.handlers
        yield made
        server.shutdown()


def test_send_returns_once_its_transfer_is_posted(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    assert next(steps).name == "acknowledged"
    service.lab.post(*service.pool.next_batch(0))
    assert [step.name for step in steps] == ["proven"]
    assert describe(service.lab.contract, TO_BOB)[0]["account"]["balance"] == 11 * COIN


def test_wallet_delays_a_transfer_until_the_operator_has_synced_the_latest_batch(service, monkeypatch):
    service.lab.deposit(ALICE, key=service.alice.signer.key)
    service.lab.post(*service.lab.requested())
    monkeypatch.setattr("time.sleep", lambda _: service.follow())
    assert next(service.alice.send(service.url, TO_BOB, 15 * COIN)).name == "acknowledged"


def test_wallet_completes_a_transfer_despite_a_brief_node_outage(service):
    def fail():
        raise Unreachable("out of service")

    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.lab.post(*service.pool.next_batch(0))
    service.lab.node.meanwhile("call", fail)
    assert [step.name for step in steps] == ["advice", "proven"]


def test_wallet_reports_when_a_transfer_was_posted_too_long_ago_to_look_up(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.alice._replica.recent = deque(maxlen=1)
    service.lab.post(*service.pool.next_batch(0), transfer(1, BOB, ALICE))
    with pytest.raises(UserError, match="too old to look up"):
        next(steps)


def test_send_fails_if_another_operation_uses_its_nonce(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.lab.post(transfer(1))
    with pytest.raises(UserError, match="has used this operation's nonce"):
        next(steps)


def test_send_fails_if_the_operator_drops_its_transfer(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.lab.deposit(ALICE, key=5)
    service.lab.post(*service.lab.requested())
    service.follow()
    service.pool.drop_invalid()
    with pytest.raises(UserError, match=r"dropped the operation.*signature is invalid.*--force` voids it"):
        next(steps)


def test_send_fails_if_a_forced_withdrawal_overtakes_its_transfer(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.lab.must(ALICE, "force", value=FEE_WEI)
    service.lab.post(*service.lab.requested())
    service.follow()
    service.pool.drop_invalid()
    with pytest.raises(UserError, match="a forced withdrawal has voided the operation, so it moved no coins"):
        next(steps)


def test_overdraft_and_unknown_receiver_are_refused_before_any_proof(service):
    with pytest.raises(UserError, match="lower the amount or deposit more"):
        next(service.alice.withdraw(service.url, 10 * COIN))
    with pytest.raises(UserError, match="has no account in the rollup"):
        next(service.alice.send(service.url, "0x" + "77" * 20, 1))
    assert service.pool.next_batch(0) == []


def test_error_for_an_unreachable_operator_suggests_a_forced_withdrawal():
    wallet = Wallet(funded_lab().contract, secret(ALICE))
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        for url in (None, f"http://127.0.0.1:{silent.getsockname()[1]}"):
            with pytest.raises(UserError, match=r"--operator: (no operator|the operator URL).*zk withdraw --force"):
                next(wallet.withdraw(url, 1))


@pytest.mark.parametrize(
    ("change", "words"),
    [({"accounts": ACCOUNTS_MAX}, "rollup is full"), ({"queued": WAITING_MAX + 2}, "queue is full"), ({"is_frozen": True}, "zk exit")],
)
def test_deposit_into_a_full_or_frozen_rollup_is_not_sent(change, words, monkeypatch):
    contract = funded_lab().contract
    state = contract.state()._replace(**change)
    monkeypatch.setattr(contract, "state", lambda: state)
    with pytest.raises(UserError, match=words):
        next(Wallet(contract, secret(OPERATOR)).deposit(COIN))


@pytest.mark.parametrize("options", [(), ("--force", "--amount", 1)])
def test_withdraw_requires_either_an_amount_or_the_force_option(options, capsys):
    assert run("zk", "withdraw", "0x" + "11" * 20, *options) == 2
    assert "give either an amount, or --force" in capsys.readouterr().err


@pytest.mark.parametrize("nonce", [1, 2**55, 2**56])
def test_wallet_rejects_a_nonce_from_the_operator_that_it_cannot_verify(service, nonce):
    received = []
    service.handlers["nonce"] = (AccountQuery, lambda _: NextNonce(nonce, 1))
    service.handlers["submit"] = (Submission, lambda each: received.append(each) or Acknowledged())
    with pytest.raises(UserError, match="still holds an earlier operation"):
        next(service.alice.send(service.url, TO_BOB, COIN))
    assert received == []


def test_wallet_does_not_sign_an_overdraft_that_could_become_valid_after_a_later_deposit(service):
    received = []
    service.handlers["submit"] = (Submission, lambda each: received.append(each) or Acknowledged())
    with pytest.raises(UserError, match="lower the amount"):
        next(service.alice.send(service.url, TO_BOB, 50 * COIN))
    assert received == []


def test_wallet_can_send_a_second_operation_before_the_first_is_posted(service):
    assert [next(service.alice.send(service.url, TO_BOB, COIN)).details["nonce"] for _ in range(2)] == [0, 1]


def test_wallet_refuses_to_resend_a_transfer_that_the_operator_rejected_but_still_holds(service):
    def keep_and_refuse(submission):
        service.pool.add(submission)
        raise UserError("busy: try again")

    service.handlers["submit"] = (Submission, keep_and_refuse)
    with pytest.raises(UserError, match=r"busy: try again.*could still post it"):
        next(service.alice.send(service.url, TO_BOB, COIN))
    with pytest.raises(UserError, match="still holds an earlier operation"):
        next(service.alice.send(service.url, TO_BOB, COIN))
    assert len(service.pool.next_batch(0)) == 1


def test_wallet_suggests_a_forced_withdrawal_if_the_operator_withholds_an_operation(service, monkeypatch):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    pauses = iter(range(3))
    monkeypatch.setattr("shardnet.apps.zk.wallet.time.sleep", lambda _: next(pauses))
    monkeypatch.setattr("shardnet.apps.zk.wallet.WITHHELD_SECONDS", 0)
    assert "zk withdraw --force" in next(steps).sentence


def test_wallet_derives_its_rollup_key_without_signing_a_message(monkeypatch):
    monkeypatch.setattr("eth_keys.keys.PrivateKey.sign_msg_hash", lambda *_: pytest.fail("the key comes from a signature"))
    contract = Lab().contract
    keys = [Wallet(contract, secret(each)).signer.key for each in (ALICE, ALICE, BOB)]
    elsewhere = Wallet(contract, secret(ALICE))
    contract.address = "0x" + "11" * 20
    assert keys[0] == keys[1]
    assert len({*keys, elsewhere.signer.key}) == 3


def test_forced_withdrawal_voids_all_unposted_transfers_and_the_account_can_send_again(service):
    lab = service.lab
    for _ in range(3):
        next(service.alice.send(service.url, TO_BOB, COIN))
    lab.must(ALICE, "force", value=FEE_WEI)
    lab.deposit(ALICE, key=service.alice.signer.key)
    lab.post(service.pool.next_batch(0)[0], lab.ledger.requested(lab.waiting()[0].word, 0)._replace(amount=9 * COIN - FEE_WEI))
    lab.post(*lab.requested())
    service.follow()
    assert service.pool.next_batch(0) == []
    dropped = service.pool.drop_invalid()
    assert [each.operation.nonce for each in dropped] == [1, 2]
    for each in dropped:
        with pytest.raises(UserError, match="a forced withdrawal has voided the operation"):
            service.pool.add(each)
    steps = service.alice.send(service.url, TO_BOB, COIN)
    assert next(steps).details["nonce"] == 1_000_001
    lab.post(*service.pool.next_batch(0))
    assert [step.name for step in steps] == ["proven"]


def test_transfer_that_shares_a_batch_with_its_senders_forced_withdrawal_succeeds(service):
    steps = service.alice.send(service.url, TO_BOB, COIN)
    next(steps)
    service.lab.must(ALICE, "force", value=FEE_WEI)
    service.follow()
    service.lab.post(*service.pool.next_batch(0))
    service.follow()
    assert not service.pool.can_drop
    assert [step.name for step in steps] == ["proven"]


def test_wallet_signs_no_nonce_that_a_forced_withdrawal_would_leave_valid(service, monkeypatch):
    monkeypatch.setattr("shardnet.apps.zk.wallet.NONCES_AHEAD_MAX", 1)
    for _ in range(2):
        next(service.alice.send(service.url, TO_BOB, COIN))
    with pytest.raises(UserError, match="still holds an earlier operation"):
        next(service.alice.send(service.url, TO_BOB, COIN))


@pytest.mark.parametrize("version", [1, 2])
def test_forced_withdrawal_and_status_warn_only_under_the_first_circuit(version, monkeypatch):
    lab = funded_lab(version=version)
    lab.must(BOB, "force", value=FEE_WEI)
    monkeypatch.setattr("time.sleep", lambda _: lab.post(*lab.requested()))
    steps = list(Wallet(lab.contract, secret(BOB)).force())
    assert steps[-1].details["amount"] == 10 * COIN
    for sentences in ([step.sentence for step in steps], describe(lab.contract, TO_BOB)[1]):
        assert any("does not void signatures" in each for each in sentences) == (version == 1)
