"""Runs the transactions offered to a block, each under a short timeout.

A transaction that times out pays no fee, but endless loops must not crowd out other users. So the rules tighten with each timeout:

- After one timeout, heavy transactions (code with a gas limit above `LIGHT_GAS`) run after the light ones, lowest gas limit first.
- After two timeouts, heavy transactions to the contracts that caused the most timeouts run last.
- After `OVERRUNS_MAX` timeouts, heavy transactions are skipped. After another timeout, only plain transfers are accepted.

A transaction that Outbox refuses pays no fee either. Such runs are added up, and count as a timeout whenever they have lasted as long.
An honest burst must not stop other calls that way. So after two timeouts, the functions that keep finding Outbox nearly full are skipped.
"""

from __future__ import annotations

import math
from collections import Counter, deque

from primitives.errors import Interrupted, TransactionReason
from primitives.hashing import keccak256
from shard.executor.blocks.timers import Clocks
from shard.executor.building.body import Body, Candidates, LeftOut
from shard.executor.building.capacity import Capacity
from shard.executor.building.code_gas import TooMuchCodeGas
from shard.executor.building.outbox_room import Deferred
from shard.time_limits import LIGHT_GAS
from shard.transactions import Transaction
from shard.transactions.model import TRANSACTION_GAS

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
REFUSED_MS_MIN = 1
"""Least time that a run counts for if Outbox refuses it. So the number of such runs in a block is bounded on any machine."""
BURST_OVERRUNS = 2
"""Number of timeouts from refused runs after which a block skips bursts. The runs until then measure about half an Outbox of calls."""
BURST_REFUSALS = 4
"""Number of refusals by a nearly full Outbox that make the calls of one function a burst."""


class _Overruns:
    """The transaction timeouts of one block, and the restrictions that follow from them."""

    def __init__(self) -> None:
        self.count = 0
        self.refused_ms = 0.0
        """CPU time of the runs that Outbox has refused, since they last counted as a timeout."""
        self.from_refusals = 0
        """The part of `count` that refused runs have caused."""
        self.refusals: Counter[tuple[bytes | None, bytes]] = Counter()
        """Number of runs that a nearly full Outbox has refused, by address and selector."""
        self.by_target: Counter[bytes | None] = Counter()
        self.gas_max: int | None = None
        """Highest gas limit that a transaction may have to run right away. None (no limit) until a transaction in this block times out."""
        self.heavy: list[tuple[Transaction, bytes, bytes]] = []
        """Transactions with high gas limits, which will run last in this block. Each is a (transaction, signed bytes, sender) tuple."""

    def add(self) -> None:
        """Count a timeout, and tighten the restrictions."""
        self.count += 1
        self.gas_max = LIGHT_GAS if self.count <= OVERRUNS_MAX else TRANSACTION_GAS
        if self.count >= OVERRUNS_MAX:
            self.heavy.clear()

    def is_in_burst(self, transaction: Transaction) -> bool:
        """Return whether to skip a transaction, because Outbox would likely refuse it too."""
        return self.from_refusals >= BURST_OVERRUNS and self.refusals[transaction.to, transaction.data[:4]] >= BURST_REFUSALS

    def take_heavy(self) -> Candidates:
        """Return the heavy transactions in the order in which they should run. Lift the limit on gas until the next timeout."""
        heavy = sorted(self.heavy, key=lambda each: (self.by_target[each[0].to] * (self.count > 1), each[0].gas_limit))
        self.heavy = []
        self.gas_max = None
        return [(raw, sender) for _, raw, sender in heavy]


class OrdinaryPass:
    """The queue of a block's candidates, and the timer of the one that is running."""

    def __init__(self, body: Body, capacity: Capacity, left_out: LeftOut, clocks: Clocks, transaction_timeout_ms: float) -> None:
        self._body = body
        self._capacity = capacity
        self._left_out = left_out
        self._monotonic, self._cpu_time = clocks
        self._transaction_timeout_ms = transaction_timeout_ms
        self._queue: deque[tuple[bytes, bytes]] = deque()
        self._overruns = _Overruns()
        self.timed_out: list[tuple[bytes, bytes]] = []
        """The (signed bytes, sender) pairs of the transactions that timed out, and of the later transactions of their senders."""
        self._timed_out_senders: set[bytes] = set()
        self._deadline = 0.0
        """Monotonic time at which the current transaction times out."""
        self._cpu_before = 0.0
        """The latest reading of the CPU clock. It predates the current transaction."""
        self._cpu_read_at = 0.0
        """Monotonic time at which `_cpu_before` was read."""
        self._end = math.inf
        """Monotonic deadline for building the block. It stays infinite until the last `work` call."""

    @property
    def waiting(self) -> int:
        """Number of queued transactions that the block has not tried to execute yet."""
        return len(self._queue) + len(self._overruns.heavy)

    @property
    def refusal_timeouts(self) -> int:
        """Number of timeouts that the runs refused by Outbox have counted as."""
        return self._overruns.from_refusals

    def offer(self, candidates: Candidates) -> None:
        self._queue.extend(candidates)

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
        capacity = self._capacity
        skipped_senders = self._left_out.senders
        while (len(self._queue) > leave or (overruns.heavy and not leave)) and not capacity.is_full:
            if not self._queue:
                heavy = overruns.take_heavy()
                self._queue.extend(heavy)
                skipped_senders.difference_update(sender for _, sender in heavy)
            now = self._monotonic()
            if now >= end:
                break
            raw, sender = self._queue.popleft()
            if sender not in skipped_senders:
                self._try(raw, sender, now)
            elif sender in self._timed_out_senders:
                self.timed_out.append((raw, sender))
        capacity.worked_ms += 1000 * (self._cpu_time() - began)

    def _try(self, raw: bytes, sender: bytes, now: float) -> None:
        """Try to add a transaction to this block. If an earlier one has timed out, postpone or skip this one if its gas limit is high."""
        transaction = self._body.admit(raw, sender)
        if transaction is None:
            return
        if self._overruns.is_in_burst(transaction):
            self._left_out.senders.add(sender)
            return
        gas_max = self._overruns.gas_max
        # Under Amsterdam, a transfer to a new account needs more than `LIGHT_GAS`.
        if gas_max is not None and transaction.gas_limit > gas_max and not self._body.execution.is_plain_transfer(transaction):
            self._left_out.senders.add(sender)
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
            reason = self._body.apply(transaction, raw, sender, self._check_time)
        except Deferred as deferred:
            self._note_deferred(transaction, deferred)
        except Interrupted as error:
            self._left_out.senders.add(sender)
            self._timed_out_senders.add(sender)
            self.timed_out.append((raw, sender))
            self._overruns.by_target[transaction.to] += 1
            is_over_gas = isinstance(error, TooMuchCodeGas)
            self._note_overrun(raw, had_full_timeout=self._deadline >= full and not is_over_gas)
            if isinstance(error, TooMuchCodeGas) and error.is_large:
                self._left_out.postponed.append(keccak256(raw))
        else:
            if reason is TransactionReason.REPLAY_TAKEN:
                # Its work so far is discarded unpaid, as after a timeout.
                self._note_overrun(raw, had_full_timeout=False)

    def _note_deferred(self, transaction: Transaction, deferred: Deferred) -> None:
        if not deferred.has_run:
            return
        now = self._cpu_time()
        worked_ms = 1000 * (now - self._cpu_before)
        self._cpu_before = now
        self._capacity.worked_ms -= worked_ms
        overruns = self._overruns
        overruns.by_target[transaction.to] += 1
        overruns.refusals[transaction.to, transaction.data[:4]] += deferred.is_small
        overruns.refused_ms += max(worked_ms, REFUSED_MS_MIN)
        if overruns.refused_ms >= self._transaction_timeout_ms:
            overruns.refused_ms %= self._transaction_timeout_ms
            overruns.from_refusals += 1
            overruns.add()

    def _note_overrun(self, raw: bytes, *, had_full_timeout: bool) -> None:
        worked_ms = 1000 * (self._cpu_time() - self._cpu_before)
        self._capacity.worked_ms -= worked_ms
        if had_full_timeout and worked_ms >= self._transaction_timeout_ms / CPU_SHARE_DIVISOR:
            self._left_out.postponed.append(keccak256(raw))
        self._overruns.add()

    def _check_time(self) -> None:
        """Raise `Interrupted` if the current transaction has timed out.

        The timeout does not apply while the transaction replays a disputed rollup block, because gas already limits that work.
        """
        now = self._monotonic()
        if now >= self._deadline:
            if not self._body.execution.is_replaying:
                raise Interrupted("build_budget_ms", "the transaction did not finish within the time budget for building this block")
            self._deadline = now + self._transaction_timeout_ms / 1000
