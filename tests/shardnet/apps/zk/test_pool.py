"""The operator's pool: admission, storage, and the choice of each batch."""

from contextlib import closing

import msgspec
import pytest

from primitives.dev_accounts import COIN
from primitives.errors import StorageFailed
from shard.database import LevelDatabase, MemoryDatabase
from shardnet.apps.zk import pool as module
from shardnet.apps.zk.api import AccountQuery, Submission
from shardnet.apps.zk.contract import FEE_WEI, Request
from shardnet.apps.zk.pool import PENDING_BATCHES_MAX, Pool, PoolFull
from shardnet.apps.zk.rules.ledger import InvalidOperation, Ledger
from shardnet.apps.zk.rules.operations import DEPOSIT, FORCED, Operation
from shardnet.apps.zk.rules.schnorr import Signature, Signer
from shardnet.apps.zk.rules.tree import Account
from tests.shardnet.apps.zk.lab import ALICE, BOB, transfer

DOMAIN, SIGNER, OWNERS = 77, Signer(b"alice"), {ALICE: "alice", BOB: "bob"}
URGENT_SECONDS = 300
FORCE = Request(Operation(FORCED, ALICE).word, 0, 0, FEE_WEI)


def deposit(key=SIGNER.key, start=0):
    return Request(Operation(DEPOSIT, receiver=ALICE, amount=10 * COIN).word, key, start, FEE_WEI)


def ledger(balance=10 * COIN, nonce=0):
    return Ledger(DOMAIN, {ALICE: Account(SIGNER.key, nonce, balance), BOB: Account(1, 0, 0)})


def signed(nonce=0, amount=COIN, to="bob", id=b"", **fields):
    return Submission(transfer(amount)._replace(nonce=nonce, **fields).signed(SIGNER, DOMAIN), to, id)


def new_pool(database=None, slots=2, domain=DOMAIN):
    pool = Pool(MemoryDatabase() if database is None else database, domain, slots, 3600)
    pool.rebase(ledger(), OWNERS, [])
    return pool


@pytest.mark.parametrize(
    ("submission", "words"),
    [
        (signed(1, 9 * COIN), "lower the amount"),
        (signed(2), "next one is 1"),
        (signed(0, id=b"second"), "next one is 1"),
        (signed(1, receiver=3), "receiver has no account"),
        (signed(1, to="carol"), "does not match the receiver's address"),
        (signed(1, fee=0), "its fee is not 0.001 coins"),
        (Submission(Operation(DEPOSIT, receiver=BOB, fee=FEE_WEI, amount=COIN), "bob", b""), "is not a transfer or withdrawal"),
        (Submission(signed(1).operation._replace(amount=1), "bob", b""), "signature is invalid"),
        (Submission(signed(1).operation._replace(signature=Signature(-1, 2**300, -5)), "bob", b""), "signature is invalid"),
        (Submission(signed(1).operation._replace(amount=-COIN), "bob", b""), "out of range"),
    ],
)
def test_pool_rejects_an_invalid_operation_and_keeps_the_others(submission, words):
    pool = new_pool()
    pool.add(signed())
    with pytest.raises(InvalidOperation, match=words):
        pool.add(msgspec.json.decode(msgspec.json.encode(submission), type=Submission))
    assert pool.next_batch(0) == [signed().operation]


def test_operation_submitted_twice_is_pooled_once():
    pool = new_pool()
    pool.add(signed())
    pool.add(signed())
    assert pool.next_nonce(AccountQuery(DOMAIN, ALICE)).nonce == len(pool.next_batch(0)) == 1
    with pytest.raises(InvalidOperation, match="another rollup"):
        pool.next_nonce(AccountQuery(DOMAIN + 1, ALICE))


def test_full_pool_accepts_operations_again_after_a_batch():
    pool = new_pool(slots=1)
    for nonce in range(PENDING_BATCHES_MAX):
        pool.add(signed(nonce, 1))
    with pytest.raises(PoolFull):
        pool.add(signed(PENDING_BATCHES_MAX, 1))
    pool.rebase(ledger(nonce=1), OWNERS, [])
    pool.add(signed(PENDING_BATCHES_MAX, 1))


def test_acknowledged_operation_survives_a_restart_but_not_a_chain_reset(tmp_path):
    with closing(LevelDatabase(tmp_path)) as database:
        new_pool(database).add(signed())
    with closing(LevelDatabase(tmp_path)) as database:
        assert new_pool(database).next_batch(0) == [signed().operation]
        assert new_pool(database, domain=DOMAIN + 1).next_batch(0) == []


def test_pool_rejects_an_operation_that_it_cannot_store(monkeypatch):
    def fail(*_, sync):
        assert sync
        raise StorageFailed("the disk is full")

    pool = new_pool()
    monkeypatch.setattr(MemoryDatabase, "write_batch", fail)
    for _ in range(2):
        with pytest.raises(StorageFailed):
            pool.add(signed())
    assert pool.next_batch(0) == []


def test_pool_restores_recently_posted_operations_when_their_batch_is_reverted(monkeypatch):
    monkeypatch.setattr(module, "POSTED_MAX", 1)
    pool = new_pool()
    pool.add(signed(0))
    pool.add(signed(1))
    pool.rebase(ledger(nonce=2), OWNERS, [])
    assert pool.next_batch(0) == []
    pool.rebase(ledger(nonce=1), OWNERS, [])
    assert pool.next_batch(0) == [signed(1).operation]
    pool.rebase(ledger(), OWNERS, [])
    assert pool.next_batch(0) == [], "the older one was evicted"


def test_pool_keeps_an_unfunded_transfer_only_while_a_deposit_is_pending():
    pool = new_pool()
    pool.add(signed())
    pool.rebase(ledger(0), OWNERS, [deposit()])
    assert not pool.can_drop
    assert [each.kind for each in pool.next_batch(0)] == [DEPOSIT]
    pool.rebase(ledger(), OWNERS, [])
    assert pool.next_batch(0) == [signed().operation]
    pool.rebase(ledger(0), OWNERS, [])
    assert pool.can_drop
    assert list(pool.drop_invalid()) == [signed()]
    pool.rebase(ledger(), OWNERS, [])
    assert pool.next_batch(0) == []


def test_batch_puts_a_pooled_transfer_before_its_senders_forced_withdrawal():
    pool = new_pool()
    pool.add(signed())
    pool.rebase(ledger(), OWNERS, [FORCE])
    assert pool.next_batch(0) == [signed().operation, Operation(FORCED, ALICE, amount=9 * COIN - FEE_WEI)]


@pytest.mark.parametrize("waiting", [FORCE, deposit(key=5)])
def test_pool_refuses_a_sender_whose_forced_withdrawal_or_key_change_is_pending(waiting):
    pool = new_pool()
    pool.rebase(ledger(), OWNERS, [waiting])
    with pytest.raises(InvalidOperation, match="wait for the batch"):
        pool.add(signed())
    pool.rebase(ledger(), OWNERS, [deposit()])
    pool.add(signed())


def test_on_chain_request_near_its_deadline_gets_priority_over_pooled_operations():
    pool = new_pool()
    pool.add(signed(0))
    pool.add(signed(1))
    pool.rebase(ledger(), OWNERS, [deposit()])
    assert [each.nonce for each in pool.next_batch(URGENT_SECONDS - 1)] == [0, 1]
    assert [each.kind == DEPOSIT for each in pool.next_batch(URGENT_SECONDS)] == [False, True]
    pool.rebase(ledger(), OWNERS, [deposit(start=1000), deposit()])
    assert [each.kind for each in pool.next_batch(URGENT_SECONDS)] == [DEPOSIT, DEPOSIT]


def test_urgent_deposit_does_not_let_a_later_forced_withdrawal_overtake_a_pooled_transfer():
    pool = new_pool()
    pool.add(signed())
    pool.rebase(ledger(), OWNERS, [deposit(), FORCE._replace(start=URGENT_SECONDS)])
    assert pool.next_batch(URGENT_SECONDS) == [signed().operation, Operation.decode(deposit().word, SIGNER.key)]
