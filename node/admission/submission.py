"""Validates transactions from clients and peers, and passes them to the node's core.

Each shard's transactions are validated in batches, so one executor request can read the accounts of all senders.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Mapping, Sequence
from functools import partial

import trio

from node.admission.head_cache import HeadCache
from node.admission.impersonated import Impersonated
from node.admission.precedence import Precedence
from node.admission.queue import AdmissionQueue, Outcome, SubmittedBatch
from node.admission.rollback_gate import RollbackGate
from node.admission.senders import read_senders
from node.admission.stateless import StatelessValidator, ValidationJob, ValidationResult
from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.effects import Admit, Effect, Now, Submission
from node.core.production.developer.production import DeveloperProduction
from node.executors.executor import Executor
from node.executors.requests.reads import Storage
from primitives.errors import Busy, ExecutorLost, Fault, InvalidTransaction, Reason, TransactionReason, Unavailable
from primitives.forks import PRAGUE, Fork
from primitives.hashing import keccak256
from primitives.types import Address
from shard.contracts import DEVELOPER
from shard.operations import BlockField, block_slot
from shard.pool import Dropped, DropReason
from shard.transactions import Transaction, check_against_account
from shard.transactions.fork_checks import ForkChecks
from shard.views import AccountView, big, small

RESTORE_BATCH_MAX = 512
"""Number of saved transactions queued at a time when the pools are restored after a restart."""
RESTORE_RETRY_SECONDS = 0.5
_LOST_REASONS: Mapping[Reason, DropReason] = {
    TransactionReason.INSUFFICIENT_FUNDS: DropReason.UNAFFORDABLE,
    TransactionReason.REPLACEMENT_UNDERPRICED: DropReason.REPLACED,
    TransactionReason.TOO_SLOW: DropReason.TOO_SLOW,
    TransactionReason.UNDERPRICED: DropReason.EVICTED,
    TransactionReason.POOL_FULL: DropReason.EVICTED,
    TransactionReason.BANNED: DropReason.OPERATOR,
}
"""Maps a validation error to the drop reason shown to the sender when a transaction cannot re-enter the pool. The default is INVALID."""
_MAYBE_NOT_LOST = (TransactionReason.ALREADY_KNOWN, TransactionReason.NONCE_TOO_LOW)
"""Validation errors that do not prove a transaction was lost: it may have been mined in a block that this node does not store."""

_Batch = tuple[Sequence[tuple[SubmittedBatch, int]], Mapping[bytes, ValidationJob]]
"""Transactions under validation, as a pair: each one's (`SubmittedBatch`, index), and a map from raw transaction to validation job."""


class Admission:
    """Validates incoming transactions and adds them to the node's pools. Every transaction enters through here."""

    def __init__(
        self,
        core: Core,
        links: Mapping[int, Executor],
        now: Callable[[], Now],
        perform: Callable[[list[Effect]], None],
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
        pooled: Callable[[int, Transaction, Address], None],
        impersonated: Impersonated | None = None,
    ) -> None:
        self._impersonated = impersonated or Impersonated()
        self._core = core
        self._now = now
        self._perform = perform
        self._observe = observe
        self._penalize = penalize
        self._pooled = pooled
        self._acknowledged: Container[bytes] = ()
        """While the journal is replayed, the hashes of its transactions."""
        parameters = core.context.parameters
        genesis_timestamp = core.context.genesis.timestamp
        self._fork_checks = [ForkChecks(parameters.chain_config(shard), genesis_timestamp) for shard in range(parameters.shard_count)]
        self._validator = StatelessValidator(parameters, self._fork_checks, self._next_fork, observe)
        self._precedence = Precedence(core, now, observe)
        self._links = links
        self.gates = {shard: RollbackGate(observe) for shard in range(core.context.parameters.shard_count)}
        self.caches = {shard: HeadCache(observe) for shard in self.gates}
        self._waiting: dict[int, AdmissionQueue] = {}
        self._clients: dict[int, set[SubmittedBatch]] = {}
        """The batches of submitted transactions that a caller is still waiting on, by shard."""
        self._running: dict[int, tuple[trio.CancelScope, trio.Event]] = {}
        self._nursery: trio.Nursery | None = None
        for shard in links:
            self.host(shard)

    def host(self, shard: int) -> None:
        """Start admitting transactions for a shard. Its executor must already exist."""
        self._waiting[shard] = AdmissionQueue()
        self._clients[shard] = set()
        if self._nursery is not None:
            self._nursery.start_soon(self._run_shard, shard, self._nursery)

    async def release(self, shard: int) -> None:
        """Stop admitting transactions for a shard and fail its pending submissions. Return once the shard's tasks have stopped."""
        if shard in self._running:
            scope, ended = self._running[shard]
            scope.cancel()
            await ended.wait()
            del self._running[shard]
        for submitted in self._clients.pop(shard):
            submitted.fail_remaining(_not_hosted(shard))
        del self._waiting[shard]
        self.caches[shard].clear()
        self.gates[shard].undone = None
        self.gates[shard].update(False)

    def after_turn(self) -> None:
        self._precedence.update()
        for shard, chain in self._core.shards.items():
            self.gates[shard].update(chain.forks.is_rolling_back)

    def _chain(self, shard: int) -> ShardChain:
        return self._core.shards[shard]

    def _next_fork(self, shard: int) -> Fork:
        """Return the fork of a shard's next block. A validation can outlast the hosting of its shard; nobody reads its result then."""
        chain = self._core.shards.get(shard)
        return PRAGUE if chain is None else chain.next_fork(self._now().wall_ms)

    async def submit(self, shard: int, raws: Sequence[bytes]) -> list[Outcome]:
        """Add a client's transactions to a shard's pool. Return the hash or the error of each, in order.

        A returned error is InvalidTransaction, or Unavailable if the sender's account cannot be read now. Any other error is a bug.

        Raises:
            Busy: the validation queue is full (submitted_waiting_max, submitted_waiting_bytes_max).
            ExecutorLost: the node no longer hosts the shard.
        """
        if shard not in self._waiting:
            raise _not_hosted(shard)
        return await self._outcomes_of(shard, SubmittedBatch(raws))

    async def _outcomes_of(self, shard: int, submitted: SubmittedBatch) -> list[Outcome]:
        self._waiting[shard].put_submitted(submitted)
        assert submitted.done is not None
        clients = self._clients[shard]
        clients.add(submitted)
        try:
            await submitted.done.wait()
        finally:
            submitted.is_abandoned = True
            clients.discard(submitted)
        return [outcome for outcome in submitted.outcomes if outcome is not None]

    async def restore(self, saved: Mapping[int, Sequence[bytes]], acknowledged: Container[bytes] = ()) -> None:
        """Put the transactions saved before a restart back into the pools, without gossiping them.

        `acknowledged` holds the hashes that this node returned to its clients. An unsigned transaction is restored only if it is listed.
        """
        self._acknowledged = acknowledged
        incarnation = self._core.context.incarnation
        for shard, raws in saved.items():
            for first in range(0, len(raws), RESTORE_BATCH_MAX):
                left = raws[first : first + RESTORE_BATCH_MAX]
                # A revert empties the pools, so it also ends this.
                while left and shard in self._waiting and incarnation == self._core.context.incarnation:
                    if left := await self._restore_batch(shard, left):
                        await trio.sleep(RESTORE_RETRY_SECONDS)
        self._acknowledged = ()

    async def _restore_batch(self, shard: int, raws: Sequence[bytes]) -> list[bytes]:
        """Put saved transactions back into the pool. Return those to retry, because the queue or executor was unavailable."""
        submitted = SubmittedBatch(raws)
        submitted.is_local = False
        submitted.was_accepted = True
        try:
            outcomes = await self._outcomes_of(shard, submitted)
        except Busy as error:
            self._observe("limit_hits", {"limit": error.limit}, 1)
            return list(raws)
        return [raw for raw, outcome in zip(raws, outcomes, strict=True) if isinstance(outcome, Unavailable)]

    def enqueue(self, admit: Admit) -> None:
        """Queue transactions from gossip or from reverted blocks for validation. Gossip that does not fit in the queue is dropped."""
        waiting = self._waiting.get(admit.shard)
        submitted = SubmittedBatch(admit.transactions, admit.peer, is_gossiped=True)
        # Transactions of reverted blocks are gossiped again.
        submitted.is_local = admit.peer is None
        submitted.was_accepted = admit.peer is None
        if waiting is not None and not waiting.put_gossiped(submitted):
            self._observe("limit_hits", {"limit": "gossiped_transactions_max"}, 1)
        elif waiting is not None and submitted.was_accepted:
            self.gates[admit.shard].undone = submitted

    async def run(self) -> None:
        """Admit transactions until cancelled."""
        try:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                for shard in self._waiting:
                    nursery.start_soon(self._run_shard, shard, nursery)
                await trio.sleep_forever()  # The node may host no shard for a while.
        finally:
            await self._validator.close()

    async def _run_shard(self, shard: int, validating: trio.Nursery) -> None:
        """Run a shard's admission pipeline: validate one batch of transactions while the previous one enters the pool.

        Validation runs in a separate nursery, so that it is not cancelled when the node stops hosting the shard.
        """
        send, receive = trio.open_memory_channel[_Batch](0)
        validated: dict[bytes, ValidationJob] = {}
        scope = trio.CancelScope()
        ended = trio.Event()
        self._running[shard] = scope, ended
        with scope:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._validate_batches, shard, validating, validated, send)
                nursery.start_soon(self._admit_all, shard, validated, receive)
        ended.set()

    async def _validate_batches(
        self, shard: int, nursery: trio.Nursery, validated: dict[bytes, ValidationJob], send: trio.MemorySendChannel[_Batch]
    ) -> None:
        """Loop forever, starting validation of each queued batch. Skip transactions that are pooled or already being validated."""
        while True:
            places = await self._waiting[shard].take()
            await self._precedence.wait(len(places))
            pool = self._chain(shard).pool
            raws = dict.fromkeys(submitted.raws[index] for submitted, index in places)
            job = ValidationJob({raw: name for raw in raws if raw not in validated and pool.get(name := keccak256(raw)) is None})
            validated.update(dict.fromkeys(job.hashes, job))
            nursery.start_soon(self._validator.run, shard, job)
            await send.send((places, {raw: validated[raw] for raw in raws if raw in validated}))

    async def _admit_all(self, shard: int, validated: dict[bytes, ValidationJob], receive: trio.MemoryReceiveChannel[_Batch]) -> None:
        async for places, jobs in receive:
            for job in set(jobs.values()):
                await job.done.wait()
            await self._precedence.wait(len(places))
            outcomes = {raw: job.outcomes[raw] for raw, job in jobs.items()}
            for (submitted, index), outcome in zip(places, await self._admit(shard, places, outcomes), strict=True):
                if submitted.done is None:
                    self._score_gossip(submitted.peer, outcome)
                if isinstance(outcome, InvalidTransaction) and submitted.was_accepted:
                    self._record_lost(shard, outcomes.get(submitted.raws[index]), outcome)
                submitted.settle(index, outcome)
            for raw in outcomes:
                validated.pop(raw, None)

    def _record_lost(self, shard: int, validated: ValidationResult | None, error: InvalidTransaction) -> None:
        """Record why a transaction was rejected when it tried to re-enter the pool, after a restart or after its block was reverted."""
        if validated is None or isinstance(validated, Exception) or error.reason in _MAYBE_NOT_LOST:
            return
        transaction, sender = validated
        reason = _LOST_REASONS.get(error.reason, DropReason.INVALID)
        self._chain(shard).pool.dropped.add(transaction.hash, Dropped(sender, transaction.nonce, reason, error.message))

    def _score_gossip(self, peer: str | None, outcome: Outcome) -> None:
        """Penalize the peer that gossiped an invalid transaction, if the peer could have detected the error itself."""
        match outcome:
            case InvalidTransaction():
                if outcome.fault is Fault.PEER and peer is not None:
                    self._penalize(peer, outcome.reason)
            case Unavailable():
                self._observe("limit_hits", {"limit": outcome.limit if isinstance(outcome, Busy) else "executor_unavailable"}, 1)
            case Exception():
                raise outcome
            case bytes():
                pass

    async def _admit(
        self, shard: int, places: Sequence[tuple[SubmittedBatch, int]], validated: Mapping[bytes, ValidationResult]
    ) -> list[Outcome]:
        """Check transactions against their senders' accounts and add them to the pool. Return the hash or error of each, in order.

        `validated` holds the results of the earlier, stateless checks. It omits transactions that were already in the pool.
        """
        if isinstance(self._core.production, DeveloperProduction):
            validated = await self._within_gas_limit(shard, validated)
        while True:
            senders = {found[1] for found in validated.values() if not isinstance(found, Exception)}
            read = partial(read_senders, partial(self._chain, shard), self._links[shard], self.caches[shard], senders)
            accounts, failure = await self.gates[shard].read(read, needs_pool=False)
            known = {raw for submitted, index in places if (raw := submitted.raws[index]) not in validated}
            gone = [raw for raw in known if self._chain(shard).pool.get(keccak256(raw)) is None]
            if not gone:
                break
            # These left the pool in the meantime.
            validated = {**validated, **dict(zip(gone, await self._validator.validate(shard, gone), strict=True))}
        # No await from here to the pool, so the accounts match the current head.
        head = self._chain(shard).tree.head
        base_fee = small(head.executed.result.next_base_fee)
        checks = self._fork_checks[shard]
        fork = self._next_fork(shard)

        def check(raw: bytes, is_local: bool) -> Submission | Exception:
            found = validated.get(raw) or InvalidTransaction(TransactionReason.ALREADY_KNOWN, "already known")
            if isinstance(found, Exception):
                return found
            account = accounts.get(found[1]) or failure
            assert account is not None, "an account is known, or there is a reason why not"
            return account if isinstance(account, Exception) else self._checked(*found, account, base_fee, checks, fork, is_local=is_local)

        checked = [check(submitted.raws[index], submitted.is_local) for submitted, index in places]
        results = iter(self._add_to_pool(shard, head.info.root, [each for each in checked if isinstance(each, Submission)]))
        return [next(results) if isinstance(each, Submission) else each for each in checked]

    async def _within_gas_limit(self, shard: int, validated: Mapping[bytes, ValidationResult]) -> Mapping[bytes, ValidationResult]:
        """Return a copy of the validation results, with an error for each transaction that exceeds the next block's gas limit."""
        wanted = {raw: found[0].gas_limit for raw, found in validated.items() if not isinstance(found, Exception)}
        if max(wanted.values(), default=0) <= self._core.context.parameters.gas_limit_min:
            return validated
        try:
            limit = await self._gas_limit(shard)
        except Unavailable:  # The block builder drops what slips through.
            return validated
        errors = {
            raw: InvalidTransaction(TransactionReason.GAS_LIMIT, "exceeds block gas limit", gas=gas, limit=limit)
            for raw, gas in wanted.items()
            if limit < gas
        }
        return {**validated, **errors}

    async def _gas_limit(self, shard: int) -> int:
        """Return the gas limit that a developer has set, or else that of genesis."""
        word = await self._links[shard].request(Storage("latest", DEVELOPER, big(block_slot(BlockField.GAS_LIMIT, 0))))
        stored = int.from_bytes(word or b"", "big")
        return stored - 1 if stored else self._core.context.parameters.gas_limit

    def _checked(
        self,
        transaction: Transaction,
        sender: Address,
        account: AccountView,
        base_fee: int,
        checks: ForkChecks,
        fork: Fork,
        *,
        is_local: bool,
    ) -> Submission | InvalidTransaction:
        is_impersonated = transaction.is_impersonated
        balance = small(account.balance)
        if is_impersonated and not self._may_be_unsigned(transaction, sender, is_local=is_local):
            return InvalidTransaction(TransactionReason.BAD_SIGNATURE, f"invalid sender: 0x{sender.hex()} is not impersonated on this node")
        try:
            checks.check(transaction, sender, fork)
            check_against_account(
                transaction,
                nonce=account.nonce,
                balance=balance,
                sender_has_code=account.has_contract_code and not is_impersonated,
                base_fee=base_fee,
                allow_nonce_gap=True,
                allow_fee_below_base=True,
            )
        except InvalidTransaction as error:
            return error
        return Submission(transaction, sender, account.nonce, balance, is_local and not is_impersonated, account.is_delegated)

    def _may_be_unsigned(self, transaction: Transaction, sender: Address, *, is_local: bool) -> bool:
        if is_local:
            return self._impersonated.may_send(sender, transaction.hash)
        return sender != DEVELOPER and transaction.hash in self._acknowledged

    def _add_to_pool(self, shard: int, root: bytes, submissions: Sequence[Submission]) -> list[Outcome]:
        if not submissions:
            return []
        results, effects = self._core.submit(shard, root, submissions, self._now())
        self._perform(effects)
        outcomes: list[Outcome] = []
        for submission, result in zip(submissions, results, strict=True):
            if isinstance(result, InvalidTransaction):
                outcomes.append(result)
                continue
            transaction = submission.transaction
            sender = submission.sender
            outcomes.append(transaction.hash)
            self._pooled(shard, transaction, sender)
        return outcomes


def _not_hosted(shard: int) -> ExecutorLost:
    return ExecutorLost(f"this node no longer hosts shard {shard}: send the transaction again, and it is forwarded")
