"""The zk rollup's accounts and their state transition rules. Any operation that passes `Ledger.check` can be proven."""

from __future__ import annotations

import copy
from collections.abc import Iterable, Iterator, Mapping, Sequence

from primitives.errors import UserError
from shardnet.apps.zk.rules.batch import Batch, Step
from shardnet.apps.zk.rules.constraints import FIELD
from shardnet.apps.zk.rules.operations import (
    AMOUNT_BITS,
    CREDITS,
    DEPOSIT,
    EMPTY,
    FEE_BITS,
    FORCED,
    SIGNED,
    TRANSFER,
    WITHDRAWAL,
    Operation,
)
from shardnet.apps.zk.rules.poseidon import RATE
from shardnet.apps.zk.rules.schnorr import is_signed
from shardnet.apps.zk.rules.tree import ACCOUNTS_MAX, LEVELS, TOP_LEVELS, Account, Opening, Tree
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION, VOIDED_NONCES, stand_in
from shardnet.client.format import coins_text, show_coins

_FIELDS = {
    EMPTY: (),
    DEPOSIT: ("receiver", "amount", "key"),
    FORCED: ("sender", "amount"),
    WITHDRAWAL: ("sender", "fee", "amount", "nonce", "signature"),
    TRANSFER: ("sender", "receiver", "fee", "amount", "nonce", "signature"),
}
"""The fields that each kind uses. All others keep their defaults."""


class InvalidOperation(UserError):
    """Raised when an operation breaks a rule of the rollup."""


def check_room(index: int) -> None:
    """Raise InvalidOperation if a new account's index would exceed the capacity of the account tree."""
    if index > ACCOUNTS_MAX:
        raise InvalidOperation(f"the rollup is full ({ACCOUNTS_MAX:,} accounts): use an existing account, or start another rollup")


def _check_form(operation: Operation) -> None:
    if operation.kind not in _FIELDS:
        raise InvalidOperation(f"the operation has the unknown kind {operation.kind}: send a transfer or a withdrawal")
    for name, default in Operation._field_defaults.items():
        if name not in ("kind", *_FIELDS[operation.kind]) and getattr(operation, name) != default:
            raise InvalidOperation(f"the operation sets the {name} field, which its kind does not use: leave that field out")
    for name, limit in (("fee", 2**FEE_BITS), ("amount", 2**AMOUNT_BITS), ("key", FIELD)):
        if not 0 <= getattr(operation, name) < limit:
            raise InvalidOperation(f"the {name} is out of range: use a number from 0 to {limit - 1}")


class Ledger:
    """The accounts of a zk rollup. Anybody can rebuild them from the operations that the contract has published.

    `rollup` is the rollup's unique id. It keeps signatures and proofs from being replayed on another contract or chain.
    `version` is that of the rollup's circuit.
    """

    def __init__(self, rollup: int, accounts: Mapping[int, Account] | None = None, version: int = CIRCUIT_VERSION) -> None:
        self.rollup = rollup
        self.version = version
        self._tree = Tree(stand_in(version))
        self._voided: dict[int, tuple[range, ...]] = {}
        """The nonces that forced withdrawals have skipped, by account."""
        for index, account in (accounts or {}).items():
            self._tree.put(index, account)

    @property
    def accounts(self) -> Mapping[int, Account]:
        """All accounts that have ever been credited, by index."""
        return self._tree.accounts

    @property
    def root(self) -> int:
        """The root of the tree. Reading it hashes every node that has changed, which takes seconds for thousands of accounts."""
        return self._tree.node(LEVELS, 0)

    def account(self, index: int) -> Account:
        """Return an account, which is all zeros if it was never opened."""
        return self._tree.get(index)

    def open(self, index: int) -> Opening:
        """Return an account with its Merkle path, which the owner needs to withdraw from a frozen rollup."""
        return self._tree.open(index)

    def copy(self) -> Ledger:
        other = copy.copy(self)
        other._tree = self._tree.copy()
        other._voided = dict(self._voided)
        return other

    def is_void(self, operation: Operation) -> bool:
        """Return whether a forced withdrawal has skipped the nonce of a signed operation, which thus never was and never will be posted."""
        return any(operation.nonce in nonces for nonces in self._voided.get(operation.sender, ()))

    def requested(self, word: int, key: int) -> Operation:
        """Decode a request from the contract's queue: a deposit with its public `key`, or a forced withdrawal of the account's balance."""
        operation = Operation.decode(word, key)
        return operation._replace(amount=self.account(operation.sender).balance) if operation.kind == FORCED else operation

    def check(self, operation: Operation) -> None:
        """Raise InvalidOperation unless the operation can be applied now."""
        _check_form(operation)
        if operation.kind == DEPOSIT:
            check_room(operation.receiver)
            if operation.receiver < 1 or self.account(operation.receiver).balance + operation.amount >= 2**AMOUNT_BITS:
                raise InvalidOperation("the deposit names an invalid account, or would overflow the account's balance")
        elif operation.kind != EMPTY:
            self._check_debit(operation)

    def apply(self, operation: Operation) -> None:
        """Check an operation and apply it. A rejected one changes nothing."""
        self.check(operation)
        self.replay(operation)

    def replay(self, operation: Operation) -> None:
        """Apply an operation that is known to be valid, without a check."""
        self._debit(operation)
        self._credit(operation)

    def replay_words(self, words: Iterable[int], keys: Iterator[int]) -> None:
        """Apply the encoded operations of an accepted batch. `keys` must yield one public key for each deposit or forced withdrawal."""
        for operation in map(Operation.decode, words):
            self.replay(operation._replace(key=next(keys)) if operation.kind in (DEPOSIT, FORCED) else operation)

    def batch(self, operations: Sequence[Operation], slots: int, *, is_checked: bool = True) -> Batch:
        """Apply the operations, and return them as a batch padded to `slots` entries. If any operation is invalid, apply none."""
        assert len(operations) <= slots
        before = self.root
        draft = self.copy()
        steps = []
        tops = [self._tree.node(LEVELS - TOP_LEVELS, position) for position in range(RATE**TOP_LEVELS)]
        for operation in [*operations, *[Operation()] * (slots - len(operations))]:
            if is_checked:
                draft.check(operation)
            sender = draft.open(operation.sender)
            draft._debit(operation)
            steps.append(Step(operation, sender, draft.open(operation.receiver)))
            draft._credit(operation)
        self._tree = draft._tree
        self._voided = draft._voided
        return Batch(self.rollup, before, self.root, tops, steps, self.version)

    def _check_debit(self, operation: Operation) -> None:
        if operation.sender not in self.accounts:
            raise InvalidOperation(
                "the sender has no account in the rollup: deposit first, and wait for the batch that includes the deposit"
            )
        key, nonce, balance = self.accounts[operation.sender]
        if operation.kind == FORCED:
            if operation.amount != balance:
                raise InvalidOperation(f"the amount of a forced withdrawal is not the whole balance: set its amount to {balance} wei")
            return
        if operation.kind == TRANSFER and operation.receiver not in self.accounts:
            raise InvalidOperation("the receiver has no account in the rollup: it must deposit before it can receive")
        if self.is_void(operation):
            raise InvalidOperation("a forced withdrawal has voided the operation: deposit, and sign it again")
        if operation.nonce != nonce:
            raise InvalidOperation(f"the nonce is {operation.nonce}, but the account's next one is {nonce}: sign again with that nonce")
        if (cost := operation.amount + operation.fee) > balance:
            raise InvalidOperation(
                f"amount plus fee is {coins_text(cost)}, but the balance is {show_coins(balance)}: lower the amount or deposit more"
            )
        if not is_signed(key, self.rollup, operation.message, operation.signature):
            raise InvalidOperation("the signature is invalid: sign for this rollup, with the key from the account's latest deposit")

    def _debit(self, operation: Operation) -> None:
        if operation.kind & (SIGNED | FORCED):
            key, nonce, balance = self.account(operation.sender)
            if operation.kind & FORCED and (count := VOIDED_NONCES[self.version]):
                self._voided[operation.sender] = (*self._voided.get(operation.sender, ()), range(nonce, nonce + count))
                nonce += count
            self._tree.put(operation.sender, Account(key, nonce + (operation.kind & SIGNED), balance - operation.amount - operation.fee))

    def _credit(self, operation: Operation) -> None:
        if operation.kind & CREDITS:
            key, nonce, balance = self.account(operation.receiver)
            self._tree.put(
                operation.receiver, Account(key if operation.kind & SIGNED else operation.key, nonce, balance + operation.amount)
            )
