"""Putting a block together: user transactions are executed as they come, until the block is sealed (PROTOCOL 5)."""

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
"""What an element of variable size costs a list besides itself."""
TRANSACTION_TIMEOUT_MS = 125
"""Wall-clock time that one transaction may take, or half of `build_budget_ms` where that is more."""
CPU_SHARE_DIVISOR = 2
"""A transaction that was stopped is too slow if the processor was its own for this fraction of its time; else others had the machine."""
CPU_READ_INTERVAL_MS = 1
"""The thread's processor time is read at least so often between transactions, not before each one: reading it is a system call."""
LIGHT_GAS = 100_000
"""So much gas is used up, and paid for, long before `TRANSACTION_MS_MAX`, however slow the code is."""
OVERRUNS_MAX = 2
"""Overruns in one block after which only light transactions are taken: the work is thrown out, and nobody pays for it."""
OPENING_BYTES = 36
"""What Mover reads of a call of `open`: whatever else is sent along makes no difference."""
TOO_SLOW_MESSAGE = "execution too slow for this network"

_TRANSIENT_REASONS = {
    TransactionReason.NONCE_TOO_HIGH, TransactionReason.FEE_BELOW_BASE, TransactionReason.STORAGE_MISSING, TransactionReason.REPLAY_TAKEN,
}  # fmt: skip
"""Reasons that pass by themselves: the transaction stays in the pool."""


class OpenBlock:
    """A block that takes user transactions until it is full, or `work` is not called any more.

    A sender one of whose transactions is left out has its later ones left out too: their nonces would not fit.

    Once a transaction has overrun its time, those with more than `LIGHT_GAS` wait until the others have had their turn, and then go by
    rising gas limit, until `OVERRUNS_MAX` have overrun theirs. If another one does nevertheless, only plain transfers are taken. However
    many endless loops pay better, and whatever their gas limits are, everybody else goes first.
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
        """Begins with a block whose inbound receipts are delivered.

        Args:
            execution: the block.
            gas_end: gas at which it is full.
            block_bytes: room for user transactions.
            work_ms_max: processor time after which it is full; None: no limit.
            transaction_ms_max: wall-clock time for one of them.
            decode: decodes and checks without state.
            monotonic: seconds.
            worked: seconds of processor time of this thread.
        """
        self.execution = execution
        self.transactions: list[bytes] = []
        """Signed bytes of what is in the block, in order."""
        self.worked_ms = 0.0
        """Processor time that its user transactions have taken, without those that overran theirs."""
        self._rejected: list[RejectedTransaction] = []
        self._too_slow: list[bytes] = []
        self._gas_end, self._bytes_left, self._work_ms_max = gas_end, block_bytes, work_ms_max
        self._decode, self._monotonic, self._cpu_time = decode, monotonic, worked
        self._transaction_timeout_ms = transaction_timeout_ms
        self._deadline = 0.0
        """Of the transaction that runs."""
        self._cpu_before, self._cpu_read_at = 0.0, 0.0
        """Processor time before the transaction that runs, and when it was read."""
        self._queue: deque[tuple[bytes, bytes]] = deque()
        self._heavy: list[tuple[int, bytes, bytes]] = []
        """(gas limit, signed bytes, sender) of what waits for the others."""
        self._gas_max: int | None = None
        """Gas limit above which transactions wait; None: they do not."""
        self._overruns = 0
        self._end = 0.0
        """When the time for the block is over; before it is due, no end is known."""
        self._skipped_senders: set[bytes] = set()
        self._calls_missing_storage: set[bytes] = set()
        """Calls of Mover that need storage which is not here. Nobody pays for trying them, so each is tried once, whoever sends it."""

    @property
    def waiting(self) -> int:
        """Transactions that were offered and have not had their turn."""
        return len(self._queue) + len(self._heavy)

    @property
    def is_full(self) -> bool:
        """Whether no other transaction is taken."""
        if self._work_ms_max is not None and self.worked_ms >= self._work_ms_max:
            return True
        return self.execution.gas_used + TRANSACTION_GAS > self._gas_end

    def offer(self, candidates: Sequence[tuple[bytes, bytes]]) -> None:
        """Queues (signed bytes, sender) of transactions, in the order to try."""
        self._queue.extend(candidates)

    def take_rejected(self) -> tuple[tuple[RejectedTransaction, ...], tuple[bytes, ...]]:
        """What was refused since this was last asked: with the reason, and hashes of what was too slow."""
        refused = tuple(self._rejected), tuple(self._too_slow)
        self._rejected.clear()
        self._too_slow.clear()
        return refused

    def work(self, budget_ms: float, *, leave: int = 0, is_last: bool = False) -> None:
        """Executes what waits, until only `leave` transactions do, the block is full, or the time is over; one that has begun ends.

        Where the block `is_last` worked on, it is due: after one has overrun its time, the others are stopped at the end.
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
            # A transaction without gas for an instruction is never slow by itself: if its time passes, the machine was busy.
            self.execution.apply(transaction, sender, self._check_time if gas > TRANSACTION_GAS else None)
        except InvalidTransaction as error:
            self._skipped_senders.add(sender)
            if error.reason is TransactionReason.REPLAY_TAKEN:
                # What it did until then is thrown out.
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
        """The meter of the transaction that runs. Its time stands still while Replay works, whose gas bounds its time."""
        now = self._monotonic()
        if now >= self._deadline:
            if not self.execution.is_replaying:
                raise Interrupted("build_budget_ms", TOO_SLOW_MESSAGE)
            self._deadline = now + self._transaction_timeout_ms / 1000
