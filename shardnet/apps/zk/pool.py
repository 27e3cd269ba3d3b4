"""Stores the operations that a zk rollup's operator has acknowledged, and selects the operations for each batch."""

from __future__ import annotations

import threading
from collections.abc import Mapping, Sequence

import msgspec

from primitives.errors import StorageFailed, UserError
from primitives.support.stored_values import from_json
from shard.database import Database
from shardnet.apps.zk.api import AccountQuery, Acknowledged, NextNonce, Submission
from shardnet.apps.zk.contract import FEE_WEI, Request
from shardnet.apps.zk.rules.ledger import InvalidOperation, Ledger
from shardnet.apps.zk.rules.operations import FORCED, TRANSFER, WITHDRAWAL, Operation
from shardnet.client.format import coins_text

PENDING_BATCHES_MAX = 8
"""The pool takes operations for this many batches. With the default exit time, all are proven before a later request is urgent."""
POSTED_MAX = 256
"""Number of posted operations that stay in the pool, to be posted again if the shard undoes their blocks."""
URGENT_PART = 12
"""Requests get their slots first after 1/12 of the exit time. The contract demands it after 1/6, which leaves time to prove and post."""


class PoolFull(UserError):
    """Raised when the operator's backlog is full, so that it accepts no more operations for now."""


class Pool:
    """A thread-safe pool of users' signed rollup operations, in order of arrival. It is saved to disk per rollup deployment."""

    def __init__(self, database: Database, domain: int, slots: int, exit_seconds: int) -> None:
        self._database = database
        self._key = domain.to_bytes(32)
        self._slots = slots
        self._urgent_seconds = exit_seconds // URGENT_PART
        self._lock = threading.Lock()
        try:
            self._stored = from_json(database.get(self._key) or b"[]", list[Submission])
        except ValueError as error:
            remedy = "restore the rollup's folder, or move it aside, which loses the transfers that are not posted yet"
            raise StorageFailed(f"the operator's list of pending operations is damaged: {remedy}") from error
        self._pending: list[Operation] = []
        """The stored operations that are not posted, and are valid in this order."""
        self._invalid: dict[Submission, str] = {}
        """The stored operations that the shard has invalidated, with the reasons."""
        self._posted = Ledger(domain)
        """The accounts on the shard."""
        self._promised = self._posted
        """The accounts after the pending operations."""
        self._batches = 0
        self._owners: Mapping[int, str] = {}
        self._waiting: Sequence[Request] = ()
        self._basis: int | None = None
        """The root against which the stored operations were last checked."""

    def next_nonce(self, query: AccountQuery) -> NextNonce:
        with self._lock:
            if query.domain != self._posted.rollup:
                raise InvalidOperation("this operator serves another rollup: use the address and URL that `zk start` prints")
            return NextNonce(self._promised.account(query.index).nonce, self._batches)

    def add(self, submission: Submission) -> Acknowledged:
        """Check an operation and sync it to disk. Raise UserError if it is invalid, if the pool is full or if the disk fails."""
        operation = submission.operation
        with self._lock:
            if submission in self._stored:
                return Acknowledged()
            if len(self._pending) + len(self._invalid) >= PENDING_BATCHES_MAX * self._slots:
                raise PoolFull(f"the operator's backlog is full ({PENDING_BATCHES_MAX} batches are waiting): try again in a minute")
            if operation.kind not in (TRANSFER, WITHDRAWAL) or operation.fee != FEE_WEI:
                raise InvalidOperation(f"the operation is not a transfer or withdrawal, or its fee is not {coins_text(FEE_WEI)}")
            if any(self._endangers(request, operation.sender) for request in self._waiting):
                raise InvalidOperation("the sender has a pending forced withdrawal or key change: wait for the batch that includes it")
            self._check(submission)
            self._save([*self._stored, submission])
            self._accept(operation)
        return Acknowledged()

    def rebase(self, ledger: Ledger, owners: Mapping[int, str], waiting: Sequence[Request], batches: int = 0) -> None:
        """Revalidate the pool against the current `ledger`, its `owners` (address by account index) and the contract's queue, `waiting`."""
        with self._lock:
            self._owners = owners
            self._waiting = waiting
            self._batches = batches
            if ledger.root == self._basis:
                return
            self._basis = ledger.root
            self._posted = ledger.copy()
            self._promised = ledger.copy()
            self._pending = []
            self._invalid = {}
            posted = []
            for each in self._stored:
                if each.operation.nonce < ledger.account(each.operation.sender).nonce and not ledger.is_void(each.operation):
                    posted.append(each)
                    continue
                try:
                    self._check(each)
                    self._accept(each.operation)
                except InvalidOperation as error:
                    self._invalid[each] = str(error)
            evicted = set(posted[:-POSTED_MAX])
            self._stored = [each for each in self._stored if each not in evicted]

    @property
    def can_drop(self) -> bool:
        """Whether the pool has invalid operations and may drop them now. It must wait while a queued deposit could make them valid."""
        return bool(self._invalid) and all(Operation.decode(request.word).kind == FORCED for request in self._waiting)

    def drop_invalid(self) -> dict[Submission, str]:
        """Remove the pending operations that a change on the shard has made invalid. Return them as {operation: reason}."""
        with self._lock:
            self._save([each for each in self._stored if each not in self._invalid])
            dropped = self._invalid
            self._invalid = {}
        return dropped

    def next_batch(self, now: float) -> list[Operation]:
        """Return the next batch's operations. Deposits and forced withdrawals go last, as they could invalidate signed operations."""
        with self._lock:
            # The contract looks at the first request that the batch leaves out.
            first = enumerate(self._waiting[: self._slots + 1], 1)
            urgent_count = max((count for count, request in first if now >= request.start + self._urgent_seconds), default=0)
            operations = self._pending[: max(0, self._slots - urgent_count)]
            ledger = self._posted.copy()
            for operation in operations:
                ledger.replay(operation)
            for request in self._waiting[: self._slots - len(operations)]:
                operations.append(ledger.requested(request.word, request.key))
                ledger.replay(operations[-1])
        return operations

    def _endangers(self, request: Request, sender: int) -> bool:
        """Return whether `request` is a forced withdrawal from account `sender`, or a deposit that would change that account's key."""
        if request.account != sender or sender not in self._posted.accounts:
            return False
        return Operation.decode(request.word).kind == FORCED or request.key != self._posted.account(sender).key

    def _check(self, submission: Submission) -> None:
        self._promised.check(submission.operation)
        if self._owners.get(submission.operation.receiver) != submission.receiver:
            raise InvalidOperation("the account index in the operation does not match the receiver's address: run `zk send` again")

    def _accept(self, operation: Operation) -> None:
        self._promised.replay(operation)
        self._pending.append(operation)

    def _save(self, submissions: list[Submission]) -> None:
        self._database.write_batch([(self._key, msgspec.json.encode(submissions))], sync=True)
        self._stored = submissions
