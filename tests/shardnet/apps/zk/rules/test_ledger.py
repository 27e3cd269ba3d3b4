"""The ledger against a plain model, against the circuit, and on bad input."""

import pytest
from eth_abi import encode
from hypothesis import given, settings
from hypothesis import strategies as st

from primitives.hashing import keccak256
from shardnet.apps.zk.rules.circuit import trace_of
from shardnet.apps.zk.rules.constraints import FIELD
from shardnet.apps.zk.rules.ledger import InvalidOperation, Ledger, check_room
from shardnet.apps.zk.rules.operations import DEPOSIT, FORCED, TRANSFER, WITHDRAWAL, Operation
from shardnet.apps.zk.rules.poseidon import poseidon
from shardnet.apps.zk.rules.schnorr import Signature, Signer
from shardnet.apps.zk.rules.tree import ACCOUNTS_MAX, LEAF_TAG, NODE_TAG, Account
from tests.shardnet.apps.zk.rules.accounts import ACCOUNTS, ALICE, BALANCE, MALLORY, ROLLUP, SIGNERS, funded, signed

INDICES = (1, 2, 17, ACCOUNTS_MAX)
KEYS = (Signer(b"first"), Signer(b"second"))


class Model:
    """The rules without a tree, words or signatures. An account is a list of key, nonce and balance."""

    def __init__(self):
        self.accounts, self.coins = {}, 0

    def deposit(self, index, amount, key):
        account = self.accounts.setdefault(index, [0, 0, 0])
        account[0], account[2], self.coins = key, account[2] + amount, self.coins + amount

    def force(self, index):
        self.accounts[index][1] += 1_000_000
        self.coins -= self.accounts[index][2]
        self.accounts[index][2] = 0

    def spend(self, sender, receiver, amount, fee, nonce, key):
        """Return whether the payment is allowed. A withdrawal has the receiver 0."""
        account = self.accounts[sender]
        if account[:2] != [key, nonce] or amount + fee > account[2] or receiver not in (0, *self.accounts):
            return False
        account[1:] = nonce + 1, account[2] - amount - fee
        self.coins -= fee if receiver else amount + fee
        if receiver:
            self.accounts[receiver][2] += amount
        return True


def draw_operation(draw, model, ledger):
    """Apply a random operation to the model. Return it, and whether the model allows it."""
    kind = draw(st.sampled_from([TRANSFER, DEPOSIT, WITHDRAWAL, TRANSFER, FORCED])) if len(model.accounts) > 1 else DEPOSIT
    if kind == DEPOSIT:
        index, amount, key = draw(st.tuples(st.sampled_from(INDICES), st.integers(0, 2**91), st.sampled_from(KEYS)))
        model.deposit(index, amount, key.key)
        return ledger.requested(DEPOSIT | index << 24 | amount << 104, key.key), True
    sender = draw(st.sampled_from(sorted(model.accounts)))
    if kind == FORCED:
        model.force(sender)
        return ledger.requested(FORCED | sender << 8, 0), True
    key, nonce, balance = model.accounts[sender]
    fault = draw(st.sampled_from(["", "", "", "", "overdraft", "nonce", "key"]))
    fee = draw(st.integers(0, min(balance, 2**64 - 1)))
    amount = balance - fee + 1 if fault == "overdraft" else draw(st.just(balance - fee) | st.integers(0, balance - fee))
    nonce += draw(st.sampled_from([1, -1] if nonce else [1])) if fault == "nonce" else 0
    signer = next(each for each in KEYS if (each.key == key) != (fault == "key"))
    receiver = draw(st.sampled_from([*sorted(model.accounts), *INDICES])) if kind == TRANSFER else 0
    operation = Operation(kind, sender, receiver, fee, amount, nonce=nonce).signed(signer, ROLLUP)
    return operation, model.spend(sender, receiver, amount, fee, nonce, signer.key)


def root_of(index, account, path):
    node = poseidon(LEAF_TAG, account)
    for children in path:
        index, place = divmod(index, 4)
        assert children[place] == node
        node = poseidon(NODE_TAG, children)
    return node


@pytest.mark.parametrize("examples", [4, pytest.param(20, marks=pytest.mark.release)])
def test_ledger_and_circuit_match_a_simple_model_on_random_operations(examples):
    @settings(max_examples=examples)
    @given(st.data())
    def run(data):
        model, ledger, words, keys = Model(), Ledger(ROLLUP), [], []
        for _ in range(10):
            operation, is_allowed = draw_operation(data.draw, model, ledger)
            if is_allowed:
                batch = ledger.batch([operation], 1)
                assert not trace_of(batch).broken()
                words += batch.words
                keys += [operation.key] if operation.kind in (DEPOSIT, FORCED) else []
            else:
                with pytest.raises(InvalidOperation):
                    ledger.apply(operation)
                # An unknown receiver is for the contract to reject.
                if operation.receiver in (0, *model.accounts):
                    assert trace_of(ledger.copy().batch([operation], 1, is_checked=False)).broken()
            assert {index: list(account) for index, account in ledger.accounts.items()} == model.accounts
            assert sum(account.balance for account in ledger.accounts.values()) == model.coins
        rebuilt = Ledger(ROLLUP)
        rebuilt.replay_words(words, iter(keys))
        assert rebuilt.accounts == ledger.accounts
        assert {root_of(index, *rebuilt.open(index)) for index in (0, *INDICES)} == {ledger.root}

    run()


def test_batch_with_dependent_operations_and_padding_satisfies_circuit():
    ledger = funded()
    operations = [
        signed(TRANSFER, ALICE, MALLORY, amount=BALANCE - 1, fee=1),
        signed(TRANSFER, MALLORY, MALLORY, amount=2 * BALANCE - 1),
        Operation(FORCED, MALLORY, amount=2 * BALANCE - 1),
    ]
    assert not trace_of(ledger.batch(operations, 4)).broken()
    assert ledger.account(ALICE).balance == ledger.account(MALLORY).balance == 0


@pytest.mark.parametrize("key", [0, 1, 2, FIELD - 1])
def test_deposit_and_forced_withdrawal_satisfy_the_circuit_for_any_public_key(key):
    ledger = Ledger(ROLLUP)
    for word, each in ((DEPOSIT | 1 << 24 | 2**96 - 1 << 104, key), (FORCED | 1 << 8, 0), (FORCED | 1 << 8, 0)):
        assert not trace_of(ledger.batch([ledger.requested(word, each)], 1)).broken()
    assert ledger.accounts == {1: Account(key, 2_000_000, 0)}


GOOD = signed(TRANSFER, ALICE, MALLORY, amount=5)
REJECTED = {
    "001 coins, but the balance is 1:": signed(TRANSFER, ALICE, MALLORY, amount=BALANCE, fee=1),
    "next one is 0": signed(WITHDRAWAL, ALICE, nonce=1),
    "receiver has no account": signed(TRANSFER, ALICE, 5),
    "must deposit before": signed(TRANSFER, ALICE, 0),
    "sender has no account": GOOD._replace(sender=ALICE + 4096),
    "rollup is full": Operation(DEPOSIT, receiver=ACCOUNTS_MAX + 1),
    "signature is invalid": GOOD._replace(amount=6),
    "sign for this rollup": GOOD.signed(SIGNERS[ALICE], ROLLUP + 1),
    "amount is out of range": GOOD._replace(amount=-1),
    "fee is out of range": GOOD._replace(fee=2**64),
    "key is out of range": Operation(DEPOSIT, receiver=1, key=FIELD),
    "unknown kind 7": GOOD._replace(kind=7),
    "sets the key field": GOOD._replace(key=1),
    "sets the fee field": Operation(fee=1),
    "sets the receiver field": signed(WITHDRAWAL, ALICE, MALLORY),
    "sets the signature field": Operation(FORCED, ALICE, amount=BALANCE, signature=Signature(0)),
    "whole balance": Operation(FORCED, ALICE, amount=1),
    "would overflow": Operation(DEPOSIT, receiver=ALICE, amount=2**96 - BALANCE),
}


@pytest.mark.parametrize("text", REJECTED)
def test_invalid_operation_raises_a_short_error_and_no_part_of_the_batch_applies(text):
    ledger = funded()
    with pytest.raises(InvalidOperation, match=text) as caught:
        ledger.batch([signed(WITHDRAWAL, MALLORY, amount=1), REJECTED[text]], 2)
    assert ". " not in str(caught.value)
    assert ledger.accounts == ACCOUNTS


def test_ledger_has_room_for_the_maximum_number_of_accounts():
    check_room(ACCOUNTS_MAX)


def test_ledger_replays_any_operation_that_the_circuit_accepts():
    """Users must be able to rebuild the accounts after a dishonest operator too."""
    ledger, rebuilt = funded(), funded()
    batch = ledger.batch([signed(TRANSFER, ALICE, 5, amount=9), signed(WITHDRAWAL, MALLORY, 6, amount=1)], 2, is_checked=False)
    assert not trace_of(batch).broken()
    rebuilt.replay_words(batch.words, iter(()))
    assert rebuilt.root == batch.after


def test_changing_a_ledger_copy_does_not_change_the_original():
    ledger = funded()
    other = ledger.copy()
    other.apply(GOOD)
    assert other.root != ledger.root == funded().root


def test_evaluation_point_is_the_keccak_hash_of_the_abi_encoded_digest_and_statement():
    batch = funded().batch([GOOD], 1)
    digest, point, _ = batch.inputs()
    assert point == int.from_bytes(keccak256(encode(("uint256", "uint256[]"), (digest, batch.statement)))) % FIELD
