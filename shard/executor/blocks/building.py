"""Block building: user transactions are executed as they arrive, until the block is sealed."""

from __future__ import annotations

import math
from collections import Counter, deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from primitives.blocks import ExtraData
from primitives.errors import Interrupted, InvalidTransaction, OriginFailed, Reason, TransactionReason
from primitives.forks import TRANSACTION_GAS_CAP
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt, Summary
from shard.contracts import MOVER
from shard.engine.interface import BlockExecution, Meter, TransactionOutcome
from shard.executor.blocks.code_gas import CodeGas, TooMuchCodeGas
from shard.executor.blocks.crashes import CrashRecord
from shard.executor.blocks.terms import HeaderTerms
from shard.executor.blocks.timers import CpuTimer
from shard.pool import DropReason
from shard.results import NO_ROOM, BlockResult, BuildContext, BuiltBlock, RejectedTransaction, SlowWork
from shard.time_limits import LIGHT_GAS, cpu_allowance_ms, wall_allowance_ms
from shard.transactions import Transaction
from shard.transactions.handover import CheckedTransaction
from shard.transactions.model import TRANSACTION_GAS

SSZ_OFFSET_BYTES = 4
"""Size of the offset that SSZ stores for each variable-size element of a list."""
CPU_SHARE_DIVISOR = 2
"""A timeout is blamed on the transaction only if it used at least (timeout / this number) of CPU time.

With less CPU time, the cause was a busy machine, so the transaction is not reported as slow.
"""
CPU_READ_INTERVAL_MS = 1
"""Minimum interval between readings of the thread's CPU clock. Each reading is a system call, too slow to make per transaction."""
OVERRUNS_MAX = 6
"""Number of transaction timeouts that a block tolerates. After that, it skips transactions with gas limits above `LIGHT_GAS`.

A timed-out transaction pays no fee, so without this limit anybody could waste the build time for free.
"""
VERDICT_MARGIN_MS = 50
"""Time in ms beyond the CPU limit that a slow transaction may run after a short one, so that it can prove too slow."""
OPENING_BYTES = 36
"""Number of leading call data bytes that are compared to detect duplicate `Mover.open` calls: 4 for the selector, 32 for the move id."""

Candidates = Sequence[tuple[bytes, bytes]]
"""Transactions that are offered to a block, as (signed bytes, sender) pairs."""
Checked = Sequence[CheckedTransaction]
"""Candidates that the node has decoded and checked already."""

_TRANSIENT_REASONS = {
    TransactionReason.NONCE_TOO_HIGH,
    TransactionReason.FEE_BELOW_BASE,
    TransactionReason.STORAGE_MISSING,
    TransactionReason.REPLAY_TAKEN,
}
"""Temporary reasons for rejecting a transaction. It may be valid in a later block, so it stays in the pool."""


class _Overruns:
    """The transaction timeouts of one block, and the restrictions that follow from them."""

    def __init__(self) -> None:
        self.count = 0
        self.by_target: Counter[bytes | None] = Counter()
        self.gas_max: int | None = None
        """Highest gas limit that a transaction may have to run right away. None (no limit) until a transaction in this block times out."""
        self.heavy: list[tuple[Transaction, bytes, bytes]] = []
        """Transactions with high gas limits, which will run last in this block. Each is a (transaction, signed bytes, sender) tuple."""


class _SlowQueue:
    """The transactions that `OpenBlock.work_on_slow` retries."""

    def __init__(self, slow_work: SlowWork | None) -> None:
        self.pairs = [] if slow_work is None else [*slow_work.candidates, *slow_work.repeats]
        """The (signed bytes, sender) pairs of slow transactions, and of the later transactions of their senders."""
        self.initial_count = len(self.pairs)
        """Number of leading `pairs` that were chosen before this block started."""
        self.timed_out_senders: set[bytes] = set()


class OpenBlock:
    """A block under construction. It executes queued user transactions until it is full.

    If it skips a transaction, it also skips that sender's later ones, because their nonces would leave a gap.

    Endless loops must not crowd out other users, whatever they pay. So the rules tighten each time a transaction times out:
    - After one timeout, heavy transactions (code with a gas limit above `LIGHT_GAS`) run after the light ones, lowest gas limit first.
    - After two timeouts, heavy transactions to the contracts that caused the most timeouts run last.
    - After `OVERRUNS_MAX` timeouts, heavy transactions are skipped. After another timeout, only plain transfers are accepted.

    Some consensus rounds ("long views") have extra time, in which `work_on_slow` retries the transactions that timed out.
    A transaction that exceeds the limit on code gas counts as timed out, because it would time out on slower validators.
    """

    def __init__(
        self,
        execution: BlockExecution,
        gas_end: int,
        block_bytes: int,
        work_ms_max: int | None,
        transaction_timeout_ms: float,
        decode: Callable[[bytes], Transaction],
        monotonic: Callable[[], float],
        worked: Callable[[], float],
        slow_work: SlowWork | None = None,
        crashes: CrashRecord | None = None,
        code_gas: CodeGas | None = None,
    ) -> None:
        """Wrap a block execution whose inbound receipts are already delivered.

        Args:
            execution: the block being executed.
            gas_end: total gas at which the block is full.
            block_bytes: bytes available for user transactions.
            work_ms_max: CPU time at which the block is full, or None for no limit.
            transaction_timeout_ms: wall-clock timeout for one transaction.
            decode: decodes a transaction and runs the stateless checks.
            monotonic: wall clock, in seconds.
            worked: this thread's CPU clock, in seconds.
            slow_work: the time limit and candidates for slow transactions, or None if the block has no time for those.
            crashes: tracks which transactions crash the executor, so that the block can reject them.
            code_gas: the gas that contract code has used so far, and its limit.
        """
        self.execution = execution
        self.transactions: list[bytes] = []
        """The signed transactions included so far, in order."""
        self.worked_ms = 0.0
        """CPU time spent on the block's user transactions and optional cross-shard receipts. Timed-out transactions do not count."""
        self._rejected: list[RejectedTransaction] = []
        self._too_slow: list[bytes] = []
        self._postponed: list[bytes] = []
        self._gas_end = gas_end
        self._bytes_left = block_bytes
        self._work_ms_max = work_ms_max
        self._decode = decode
        self._checked: dict[bytes, CheckedTransaction] = {}  # by signed bytes
        self._monotonic = monotonic
        self._cpu_time = worked
        self._transaction_timeout_ms = transaction_timeout_ms
        self._deadline = 0.0
        """Monotonic time at which the current transaction times out."""
        self._cpu_before = 0.0
        """The latest reading of the CPU clock. It predates the current transaction."""
        self._cpu_read_at = 0.0
        """Monotonic time at which `_cpu_before` was read."""
        self._queue: deque[tuple[bytes, bytes]] = deque()
        self._outcome: TransactionOutcome | None = None
        """Outcome of the transaction that was included last."""
        self._overruns = _Overruns()
        self._end = 0.0
        """Monotonic deadline for building the block. It stays infinite until the last `work` call."""
        self._skipped_senders: set[bytes] = set()
        self._calls_missing_storage: set[bytes] = set()
        """Calls to Mover that failed because storage is still downloading. Repeats are skipped: they would fail too, and pay no fee."""
        self._slow_work = slow_work
        self._slow = _SlowQueue(slow_work)
        self.offered: list[tuple[bytes, bytes]] = []
        """Every transaction offered to the block, as (signed bytes, sender)."""
        self._crashes = crashes or CrashRecord()
        self._code_gas = code_gas or CodeGas()
        self._reserved_gas = 0
        """Gas reserved for the first slow transaction. It runs after the ordinary ones, which could otherwise fill the block."""
        self._reserved_bytes = 0
        self._reserve(slow_work)

    def _reserve(self, slow_work: SlowWork | None) -> None:
        if slow_work is None or not slow_work.reserved_gas:
            return
        raw = slow_work.candidates[0][0]
        if self._fits(raw, slow_work.reserved_gas):
            self._reserved_gas = slow_work.reserved_gas
            self._reserved_bytes = len(raw) + SSZ_OFFSET_BYTES
        else:
            self._rejected.append(RejectedTransaction(keccak256(raw), NO_ROOM, ""))

    def _fits(self, raw: bytes, gas: int) -> bool:
        has_gas = self.execution.gas_used_at_most(gas) <= self._gas_end - self._reserved_gas
        return has_gas and len(raw) + SSZ_OFFSET_BYTES <= self._bytes_left - self._reserved_bytes

    @property
    def waiting(self) -> int:
        """Number of queued transactions that the block has not tried to execute yet."""
        return len(self._queue) + len(self._overruns.heavy)

    @property
    def is_full(self) -> bool:
        """True if the block has used up its gas or its CPU time."""
        if self._work_ms_max is not None and self.worked_ms >= self._work_ms_max:
            return True
        return self.execution.gas_used + TRANSACTION_GAS > self._gas_end - self._reserved_gas

    def trust(self, checked: Checked) -> None:
        """Use these results of the node's admission when their transactions are tried, instead of decoding and checking them again."""
        self._checked.update({each.raw: each for each in checked})

    def offer(self, candidates: Candidates) -> None:
        """Queue candidate transactions as (signed bytes, sender) pairs. They are tried in the given order."""
        self._queue.extend(candidates)
        self.offered.extend(candidates)

    def take_rejected(self) -> tuple[tuple[RejectedTransaction, ...], tuple[bytes, ...], tuple[bytes, ...]]:
        """Return and clear three lists of transactions left out of the block: invalid, too slow and postponed."""
        refused = tuple(self._rejected), tuple(self._too_slow), tuple(self._postponed)
        self._postponed.clear()
        self._rejected.clear()
        self._too_slow.clear()
        return refused

    def built(self, body: bytes, result: BlockResult, received_more: int = 0) -> BuiltBlock:
        """Return the report on the sealed block. `received_more` is its number of optional cross-shard receipts."""
        return BuiltBlock(body, result, *self.take_rejected(), received_more, self._code_gas.used, self.worked_ms)

    def work(self, budget_ms: float, *, leave: int = 0, is_last: bool = False) -> None:
        """Execute queued transactions until the block is full, `budget_ms` has passed, or only `leave` transactions remain.

        Normally, a transaction that has started may run past the budget. Pass `is_last` on the final call before sealing the block:
        if the block has already had a timeout, the running transaction is then interrupted when the budget ends.
        """
        now = self._monotonic()
        began = self._cpu_time()
        end = now + budget_ms / 1000
        self._cpu_before = began
        self._cpu_read_at = now
        self._end = end if is_last else math.inf
        overruns = self._overruns
        while (len(self._queue) > leave or (overruns.heavy and not leave)) and not self.is_full:
            if not self._queue:
                overruns.heavy.sort(key=lambda each: (overruns.by_target[each[0].to] * (overruns.count > 1), each[0].gas_limit))
                self._queue.extend((raw, sender) for _, raw, sender in overruns.heavy)
                self._skipped_senders -= {sender for _, _, sender in overruns.heavy}
                overruns.heavy = []
                overruns.gas_max = None
            now = self._monotonic()
            if now >= end:
                break
            raw, sender = self._queue.popleft()
            if sender not in self._skipped_senders:
                self._try(raw, sender, now)
            elif sender in self._slow.timed_out_senders:
                self._slow.pairs.append((raw, sender))
        self.worked_ms += 1000 * (self._cpu_time() - began)

    def work_on_slow(self) -> None:
        """Retry the transactions that timed out, if this block has extra time for them. Call this just before sealing the block.

        Repeats of a flood's call run last, if at all, because they would use up all the time.
        """
        slow_work = self._slow_work
        if slow_work is None or not self._slow.pairs:
            return
        limit_ms = slow_work.cpu_limit_ms
        included = set(self.transactions)
        wall_end = self._monotonic() + wall_allowance_ms(limit_ms) / 1000
        self._skipped_senders.clear()
        self._reserved_gas = 0
        self._reserved_bytes = 0
        self._code_gas.gas_max += slow_work.extra_code_gas
        if slow_work.retries_all_left_out:
            initial = self._slow.pairs[: self._slow.initial_count]
            self._run_slow([pair for pair in dict.fromkeys([*initial, *self.offered]) if pair[0] not in included], slow_work, wall_end)
            return
        left_out = [pair for pair in dict.fromkeys(self._slow.pairs) if pair[0] not in included]
        has_time = self._run_slow([pair for pair in left_out if pair[1] not in slow_work.repeat_senders], slow_work, wall_end)
        if has_time and len(self.transactions) == len(included):
            self._run_slow([pair for pair in left_out if pair[1] in slow_work.repeat_senders], slow_work, wall_end)

    def _run_slow(self, pairs: Sequence[tuple[bytes, bytes]], slow_work: SlowWork, wall_end: float) -> bool:
        """Execute slow transactions until their CPU allowance is used up, or until the time `wall_end`. Return whether all were tried.

        Mark a transaction as too slow if it has used more than `limit_ms` of CPU time when it is interrupted. Detecting endless
        loops adds two more rules. A transaction that starts within half of `limit_ms` may run until it exceeds that limit. One that runs
        out of gas is marked too, because it may be an endless loop.

        A transaction that exceeds the limit on code gas only loses its turn. Gas does not prove that a slower validator cannot mine it.
        """
        limit_ms = slow_work.cpu_limit_ms
        first_began = self._cpu_time()
        was_replaying = False

        def check_time() -> None:
            nonlocal was_replaying
            was_replaying = was_replaying or self.execution.is_replaying
            timer.check()

        for raw, sender in pairs:
            began = self._cpu_time()
            used_ms = 1000 * (began - first_began)
            cpu_ms = cpu_allowance_ms(limit_ms) - used_ms
            if slow_work.detects_endless_loops and used_ms <= limit_ms / 2:
                cpu_ms = max(cpu_ms, limit_ms + VERDICT_MARGIN_MS)
            timer = CpuTimer(self._monotonic, self._cpu_time, cpu_ms, 1000 * (wall_end - self._monotonic()))
            was_replaying = False
            try:
                timer.check()
                if sender not in self._skipped_senders and (transaction := self._admit(raw, sender)) is not None:
                    is_included = self._apply(transaction, raw, sender, check_time) is None
                    self.worked_ms += 1000 * (self._cpu_time() - began) * is_included
                    if is_included and slow_work.detects_endless_loops and self._has_used_up_gas(transaction):
                        self._too_slow.append(transaction.hash)
            except TooMuchCodeGas:
                self._skipped_senders.add(sender)
                self._rejected.append(RejectedTransaction(keccak256(raw), NO_ROOM, ""))
            except Interrupted:
                # Re-executing a challenged rollup block has no time limit in an ordinary block, so a later block will include it.
                worked_ms = 1000 * (self._cpu_time() - began)
                if not was_replaying and worked_ms >= self._transaction_timeout_ms / CPU_SHARE_DIVISOR:
                    (self._too_slow if worked_ms > limit_ms else self._postponed).append(keccak256(raw))
                return False
        return True

    def _has_used_up_gas(self, transaction: Transaction) -> bool:
        # Under Amsterdam, running out of gas does not use up the reservoir above the cap.
        outcome = self._outcome
        return outcome is not None and not outcome.status and outcome.gas_used in (transaction.gas_limit, TRANSACTION_GAS_CAP)

    def _try(self, raw: bytes, sender: bytes, now: float) -> None:
        """Try to add a transaction to this block. If an earlier one has timed out, postpone or skip this one if its gas limit is high."""
        transaction = self._admit(raw, sender)
        if transaction is None:
            return
        gas_max = self._overruns.gas_max
        # Under Amsterdam, a transfer to a new account needs more than `LIGHT_GAS`.
        if gas_max is not None and transaction.gas_limit > gas_max and not self.execution.is_plain_transfer(transaction):
            self._skipped_senders.add(sender)
            if self._overruns.count < OVERRUNS_MAX:
                self._overruns.heavy.append((transaction, raw, sender))
            return
        if now >= self._cpu_read_at + CPU_READ_INTERVAL_MS / 1000:
            self._cpu_before = self._cpu_time()
            self._cpu_read_at = now
        full = now + self._transaction_timeout_ms / 1000
        self._deadline = full
        if self._overruns.count:
            self._deadline = min(full, self._end)
        try:
            reason = self._apply(transaction, raw, sender, self._check_time)
        except Interrupted as error:
            self._skipped_senders.add(sender)
            self._slow.timed_out_senders.add(sender)
            self._slow.pairs.append((raw, sender))
            self._overruns.by_target[transaction.to] += 1
            is_over_gas = isinstance(error, TooMuchCodeGas)
            self._note_overrun(raw, had_full_timeout=self._deadline >= full and not is_over_gas)
            if isinstance(error, TooMuchCodeGas) and error.is_large:
                self._postponed.append(keccak256(raw))
        else:
            if reason is TransactionReason.REPLAY_TAKEN:
                # Its work so far is discarded unpaid, as after a timeout.
                self._note_overrun(raw, had_full_timeout=False)

    def _admit(self, raw: bytes, sender: bytes) -> Transaction | None:
        """Decode a transaction for the block being built. Return None if the block cannot include it."""
        checked = self._checked.pop(raw, None)
        try:
            transaction = self._decode(raw) if checked is None else checked.restore()
        except InvalidTransaction as error:
            self._reject(raw, sender, error)
            return None
        if self._crashes.is_guilty(transaction.hash):
            self._skipped_senders.add(sender)
            self._rejected.append(RejectedTransaction(transaction.hash, DropReason.CRASHED.value, ""))
            return None
        if transaction.gas_limit > self._gas_end:
            # A developer has lowered the limit since. Left in the pool, the transaction would call for one empty block after another.
            self._reject(raw, sender, InvalidTransaction(TransactionReason.GAS_LIMIT, "exceeds block gas limit"))
            return None
        fits = self._fits(raw, transaction.gas_limit)
        if not fits or (self._calls_missing_storage and _mover_call(transaction) in self._calls_missing_storage):
            self._skipped_senders.add(sender)
            return None
        return transaction

    def _apply(self, transaction: Transaction, raw: bytes, sender: bytes, meter: Meter) -> Reason | None:
        """Execute a transaction and add it to the block. If it is invalid, return the rejection reason. `meter` may raise `Interrupted`."""
        self._crashes.set_running(transaction.hash)
        try:
            # A plain transfer is never slow by itself, so it is not metered: a timeout would only mean that the machine was busy.
            is_metered = transaction.gas_limit > TRANSACTION_GAS
            self._outcome = self.execution.apply(transaction, sender, meter if is_metered else None, self._code_gas.charge)
        except Interrupted:
            self._crashes.set_running(b"")
            raise
        except OriginFailed as failure:
            self._crashes.set_running(b"")
            self._skipped_senders.add(sender)
            self._rejected.append(RejectedTransaction(transaction.hash, DropReason.ORIGIN_FAILED.value, str(failure)))
            return None
        except InvalidTransaction as error:
            self._crashes.set_running(b"")
            if error.reason is TransactionReason.STORAGE_MISSING:
                self._calls_missing_storage.add(_mover_call(transaction))
            self._reject(raw, sender, error)
            return error.reason
        self._crashes.set_running(b"")
        self.transactions.append(raw)
        self._bytes_left -= len(raw) + SSZ_OFFSET_BYTES
        return None

    def _reject(self, raw: bytes, sender: bytes, error: InvalidTransaction) -> None:
        self._skipped_senders.add(sender)
        if error.reason not in _TRANSIENT_REASONS:
            self._rejected.append(RejectedTransaction(keccak256(raw), error.reason.code, error.message))

    def _note_overrun(self, raw: bytes, *, had_full_timeout: bool) -> None:
        worked_ms = 1000 * (self._cpu_time() - self._cpu_before)
        self.worked_ms -= worked_ms
        if had_full_timeout and worked_ms >= self._transaction_timeout_ms / CPU_SHARE_DIVISOR:
            self._postponed.append(keccak256(raw))
        self._overruns.count += 1
        self._overruns.gas_max = LIGHT_GAS if self._overruns.count <= OVERRUNS_MAX else TRANSACTION_GAS
        if self._overruns.count >= OVERRUNS_MAX:
            self._overruns.heavy.clear()

    def _check_time(self) -> None:
        """Raise `Interrupted` if the current transaction has timed out.

        The timeout does not apply while the transaction replays a disputed rollup block, because gas already limits that work.
        """
        now = self._monotonic()
        if now >= self._deadline:
            if not self.execution.is_replaying:
                raise Interrupted("build_budget_ms", "the transaction did not finish within the time budget for building this block")
            self._deadline = now + self._transaction_timeout_ms / 1000


def _mover_call(transaction: Transaction) -> bytes:
    """Return a key for detecting duplicate calls to the Mover contract: the selector and move id. Other transactions give empty bytes."""
    return transaction.data[:OPENING_BYTES] if transaction.to == MOVER else b""


@dataclass(slots=True)
class Draft:
    """The block that this executor is building, with all data needed to finish it and create its header."""

    parent: BlockResult
    parent_header: ShardHeader
    before: Summary
    context: BuildContext
    terms: HeaderTerms
    extra: ExtraData
    timestamp: int
    inbound: tuple[CrossShardReceipt, ...]
    required: int
    """Number of mandatory cross-shard receipts. They come first in `inbound`, and the rest are optional."""
    edits: tuple[bytes, ...]
    block: OpenBlock
    spent_seconds: float
    """Wall-clock time spent on building this block so far."""
