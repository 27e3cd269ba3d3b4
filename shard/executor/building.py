"""Block building: user transactions are executed as they arrive, until the block is sealed."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Sequence
from operator import itemgetter

from primitives.errors import Interrupted, InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from shard.contracts import MOVER
from shard.engine.interface import BlockExecution
from shard.results import RejectedTransaction
from shard.transactions import Transaction
from shard.transactions.model import TRANSACTION_GAS

SSZ_OFFSET_BYTES = 4
"""Size of the offset that SSZ stores for each variable-size element of a list."""
TRANSACTION_TIMEOUT_MS = 125
"""Minimum wall-clock timeout for one transaction during block building. The actual timeout is max(this, `build_budget_ms` / 2)."""
CPU_SHARE_DIVISOR = 2
"""A timed-out transaction is banned as too slow only if its CPU time was at least the timeout divided by this number.

A transaction that used less CPU time timed out only because the machine was busy.
"""
CPU_READ_INTERVAL_MS = 1
"""Minimum interval between readings of the thread's CPU clock. Each reading is a system call, too slow to make per transaction."""
LIGHT_GAS = 100_000
"""Highest gas limit at which a transaction is assumed never to time out. Even the slowest code uses up this much gas before the timeout."""
OVERRUNS_MAX = 2
"""Number of transaction timeouts that a block tolerates. After that, it skips transactions with gas limits above `LIGHT_GAS`.

A timed-out transaction pays no fee, so without this limit anybody could waste the build time for free.
"""
OPENING_BYTES = 36
"""Length in bytes of a call to `Mover.open`: selector and move id. Only this prefix is compared to recognize repeated calls to Mover."""
TOO_SLOW_MESSAGE = "execution too slow for this network"

_TRANSIENT_REASONS = {
    TransactionReason.NONCE_TOO_HIGH, TransactionReason.FEE_BELOW_BASE, TransactionReason.STORAGE_MISSING, TransactionReason.REPLAY_TAKEN,
}  # fmt: skip
"""Temporary reasons for rejecting a transaction. It may be valid in a later block, so it stays in the pool."""


class OpenBlock:
    """A block under construction, which executes queued user transactions until it is full.

    If one of a sender's transactions is skipped, so are the later ones, whose nonces would not fit.

    Each timeout restricts the block, so that endless loops cannot crowd out other users, whatever their fees and gas limits. After the
    first, transactions with a gas limit above `LIGHT_GAS` run last, lowest limit first. After `OVERRUNS_MAX` timeouts, they are skipped.
    After one more, only plain transfers are accepted.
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
        """
        self.execution = execution
        self.transactions: list[bytes] = []
        """The signed transactions included so far, in order."""
        self.worked_ms = 0.0
        """CPU time spent on the block's user transactions and optional cross-shard receipts. Timed-out transactions do not count."""
        self._rejected: list[RejectedTransaction] = []
        self._too_slow: list[bytes] = []
        self._gas_end, self._bytes_left, self._work_ms_max = gas_end, block_bytes, work_ms_max
        self._decode, self._monotonic, self._cpu_time = decode, monotonic, worked
        self._transaction_timeout_ms = transaction_timeout_ms
        self._deadline = 0.0
        """Monotonic time at which the current transaction times out."""
        self._cpu_before, self._cpu_read_at = 0.0, 0.0
        """The CPU clock's latest reading, taken before the current transaction began, and the monotonic time of that reading."""
        self._queue: deque[tuple[bytes, bytes]] = deque()
        self._heavy: list[tuple[int, bytes, bytes]] = []
        """Transactions postponed to the end of the block because of their high gas limit, as (gas limit, signed bytes, sender)."""
        self._gas_max: int | None = None
        """Transactions with a gas limit above this are postponed or skipped. It is None (no limit) until a transaction times out."""
        self._overruns = 0
        self._end = 0.0
        """Monotonic time when block building must stop. It is infinite except in the final `work` call before sealing."""
        self._skipped_senders: set[bytes] = set()
        self._calls_missing_storage: set[bytes] = set()
        """Call data of Mover calls that failed because a contract's storage is not downloaded yet.

        This block skips further calls with the same data, because they would fail too and pay no fee.
        """

    @property
    def waiting(self) -> int:
        """Number of queued transactions that have not been tried yet."""
        return len(self._queue) + len(self._heavy)

    @property
    def is_full(self) -> bool:
        """True if the block has used up its gas or its CPU time."""
        if self._work_ms_max is not None and self.worked_ms >= self._work_ms_max:
            return True
        return self.execution.gas_used + TRANSACTION_GAS > self._gas_end

    def offer(self, candidates: Sequence[tuple[bytes, bytes]]) -> None:
        """Queue candidate transactions as (signed bytes, sender) pairs. They are tried in the given order."""
        self._queue.extend(candidates)

    def take_rejected(self) -> tuple[tuple[RejectedTransaction, ...], tuple[bytes, ...]]:
        """Return and clear the transactions rejected since the last call, and the hashes of those that were too slow."""
        refused = tuple(self._rejected), tuple(self._too_slow)
        self._rejected.clear()
        self._too_slow.clear()
        return refused

    def work(self, budget_ms: float, *, leave: int = 0, is_last: bool = False) -> None:
        """Execute queued transactions until only `leave` of them remain, the block is full or `budget_ms` has passed.

        A transaction that is running when the budget ends may normally finish. It is interrupted only if `is_last` is set, meaning that the
        block is sealed next, and an earlier transaction of the block has timed out.
        """
        now = self._monotonic()
        began, end = self._cpu_time(), now + budget_ms / 1000
        self._cpu_before, self._cpu_read_at = began, now
        self._end = end if is_last else math.inf
        while (len(self._queue) > leave or (self._heavy and not leave)) and not self.is_full:
            if not self._queue:
                self._heavy.sort(key=itemgetter(0))
                self._queue.extend((raw, sender) for _, raw, sender in self._heavy)
                self._skipped_senders -= {sender for _, _, sender in self._heavy}
                self._heavy, self._gas_max = [], None
            now = self._monotonic()
            if now >= end:
                break
            raw, sender = self._queue.popleft()
            if sender not in self._skipped_senders:
                self._try(raw, sender, now)
        self.worked_ms += 1000 * (self._cpu_time() - began)

    def _try(self, raw: bytes, sender: bytes, now: float) -> None:
        size = len(raw) + SSZ_OFFSET_BYTES
        try:
            transaction = self._decode(raw)
            gas = transaction.gas_limit
            if size > self._bytes_left or self.execution.gas_used + gas > self._gas_end:
                self._skipped_senders.add(sender)
                return
            if self._gas_max is not None and gas > self._gas_max:
                self._skipped_senders.add(sender)
                if self._overruns < OVERRUNS_MAX:
                    self._heavy.append((gas, raw, sender))
                return
            call = transaction.data[:OPENING_BYTES] if transaction.to == MOVER else b""
            if call in self._calls_missing_storage:
                self._skipped_senders.add(sender)
                return
            if now >= self._cpu_read_at + CPU_READ_INTERVAL_MS / 1000:
                self._cpu_before, self._cpu_read_at = self._cpu_time(), now
            self._deadline = full = now + self._transaction_timeout_ms / 1000
            if self._overruns:
                self._deadline = min(full, self._end)
            # A plain transfer is never slow by itself, so it is not metered: a timeout would only mean that the machine was busy.
            self.execution.apply(transaction, sender, self._check_time if gas > TRANSACTION_GAS else None)
        except InvalidTransaction as error:
            self._skipped_senders.add(sender)
            if error.reason is TransactionReason.REPLAY_TAKEN:
                # Its work so far is discarded unpaid, as after a timeout.
                self._note_overrun(raw, had_full_timeout=False)
            if error.reason is TransactionReason.STORAGE_MISSING:
                self._calls_missing_storage.add(call)
            if error.reason not in _TRANSIENT_REASONS:
                self._rejected.append(RejectedTransaction(keccak256(raw), error.reason.code, error.message))
        except Interrupted:
            self._skipped_senders.add(sender)
            self._note_overrun(raw, had_full_timeout=self._deadline >= full)
        else:
            self.transactions.append(raw)
            self._bytes_left -= size

    def _note_overrun(self, raw: bytes, *, had_full_timeout: bool) -> None:
        worked_ms = 1000 * (self._cpu_time() - self._cpu_before)
        self.worked_ms -= worked_ms
        if had_full_timeout and worked_ms >= self._transaction_timeout_ms / CPU_SHARE_DIVISOR:
            self._too_slow.append(keccak256(raw))
        self._overruns += 1
        self._gas_max = LIGHT_GAS if self._overruns <= OVERRUNS_MAX else TRANSACTION_GAS
        if self._overruns >= OVERRUNS_MAX:
            self._heavy.clear()

    def _check_time(self) -> None:
        """Raise `Interrupted` if the current transaction has timed out.

        A transaction that is re-executing a challenged rollup block gets more time instead, because gas already bounds that work.
        """
        now = self._monotonic()
        if now >= self._deadline:
            if not self.execution.is_replaying:
                raise Interrupted("build_budget_ms", TOO_SLOW_MESSAGE)
            self._deadline = now + self._transaction_timeout_ms / 1000
