"""Chooses the user transactions of a block by executing them as they arrive, until the block is sealed.

Gas does not bound the time that a transaction takes in a Python EVM, and validators abandon a proposal that comes late. So the proposer
must interrupt a transaction that runs too long. But an interrupted transaction pays no fee, which makes the wasted time free for an
attacker. And until it has run for seconds, an endless loop looks just like a valid, expensive call.

A block is therefore filled in two passes. `OrdinaryPass` gives each transaction a short timeout. It undoes one that times out, and reports
it as *postponed*, so that the pool keeps it out of later ordinary blocks. Every few seconds comes a *long view*, a consensus round in which
validators wait longer for the proposal. Only the block of such a view has a `SlowPass`. That pass runs last, and retries the postponed
transactions with seconds of CPU time. One that exceeds even this limit is reported as *too slow*, and the pool drops it.

These clocks measure only the proposer, whose engine may be much faster than those of the other validators. If they have proved slower,
the node also limits the gas that contract code may use in the block (`CodeGas`), because gas is the same on every engine. A transaction
over that limit is treated like one that timed out.

The passes decide only which transaction runs next, and for how long. Both hand it to `Body`, which executes it if `Capacity` has space.
`OutboxRoom` undoes one whose messages do not fit, which is then *deferred* to a later block.
`LeftOut` collects the reports for the pool. All of this is the proposer's policy: the validity of a block never depends on a clock.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from shard.engine.interface import BlockExecution
from shard.executor.blocks.crashes import CrashRecord
from shard.executor.blocks.timers import Clocks
from shard.executor.building.body import Body, Candidates, Checked, LeftOut
from shard.executor.building.capacity import Capacity
from shard.executor.building.code_gas import CodeGas
from shard.executor.building.ordinary_pass import OrdinaryPass
from shard.executor.building.outbox_room import OutboxRoom
from shard.executor.building.slow_pass import SlowPass
from shard.outbox import NO_SPACE, UserRoom
from shard.results import BlockResult, BuiltBlock, FillProgress, RejectedTransaction, SlowWork
from shard.transactions import Transaction


class OpenBlock:
    """A block under construction. Call `offer` and `work` any number of times, and `work_on_slow` once before sealing it."""

    def __init__(
        self,
        execution: BlockExecution,
        gas_end: int,
        block_bytes: int,
        work_ms_max: int | None,
        transaction_timeout_ms: float,
        decode: Callable[[bytes], Transaction],
        clocks: Clocks,
        slow_work: SlowWork | None = None,
        crashes: CrashRecord | None = None,
        code_gas: CodeGas | None = None,
        worked_ms: float = 0.0,
        outbox: OutboxRoom | None = None,
        target_bytes: int | None = None,
        unused_gas: int = 0,
    ) -> None:
        """Wrap a block execution whose inbound receipts are already delivered.

        Args:
            execution: the block being executed.
            gas_end: total gas at which the block is full.
            block_bytes: bytes available for user transactions.
            work_ms_max: CPU time at which the block is full, or None for no limit.
            transaction_timeout_ms: wall-clock timeout for one transaction.
            decode: decodes a transaction and runs the stateless checks.
            clocks: the wall clock and this thread's CPU clock.
            slow_work: the time limit and candidates for slow transactions, or None if the block has no time for those.
            crashes: tracks which transactions crash the executor, so that the block can reject them.
            code_gas: the gas that contract code has used so far, and its limit.
            worked_ms: CPU time that optional cross-shard receipts have taken.
            outbox: the block's room for messages, or None to defer no transaction.
            target_bytes: size of the user transactions at which the block is full, or None. One of them may go beyond it.
            unused_gas: the part of `gas_end` that transactions must leave unused.
        """
        self.execution = execution
        self.offered: list[tuple[bytes, bytes]] = []
        """Every transaction offered to the block, as (signed bytes, sender)."""
        self._code_gas = code_gas or CodeGas()
        self._capacity = Capacity(execution, gas_end, block_bytes, work_ms_max, worked_ms, target_bytes, unused_gas)
        self._left_out = LeftOut()
        self._body = Body(execution, self._capacity, self._code_gas, self._left_out, decode, crashes or CrashRecord(), outbox)
        self._outbox = outbox
        self._user_room = None if outbox is None else UserRoom(outbox.at_start, gas_end - execution.gas_used)
        if outbox is not None:
            outbox.reserve(turn=NO_SPACE if slow_work is None else slow_work.reserved_outbox)
        self._ordinary = OrdinaryPass(self._body, self._capacity, self._left_out, clocks, transaction_timeout_ms)
        self._slow = (
            None
            if slow_work is None
            else SlowPass(slow_work, self._body, self._capacity, self._code_gas, self._left_out, clocks, transaction_timeout_ms)
        )

    @property
    def transactions(self) -> Sequence[bytes]:
        """The signed transactions included so far, in order."""
        return self._body.transactions

    @property
    def has_work(self) -> bool:
        """True if transactions are queued, and the block is not full."""
        return self._ordinary.waiting > 0 and not self._capacity.is_full

    def offer(self, candidates: Candidates, checked: Checked = ()) -> None:
        """Queue transactions, which are tried in the given order. Those in `checked` are not decoded and checked again."""
        self._body.trust(checked)
        self._ordinary.offer(candidates)
        self.offered.extend(candidates)

    def work(self, budget_ms: float, *, leave: int = 0, is_last: bool = False) -> None:
        """Execute queued transactions for about `budget_ms`, but `leave` some queued. Pass `is_last` on the final call before sealing."""
        self._ordinary.work(budget_ms, leave=leave, is_last=is_last)

    def work_on_slow(self) -> None:
        """Retry the slow transactions, if this block has extra time for them."""
        if self._outbox is not None:
            self._outbox.release()
        if self._slow is not None:
            self._slow.work(self._ordinary.timed_out, self.offered)

    def take_rejected(self) -> tuple[tuple[RejectedTransaction, ...], tuple[bytes, ...], tuple[bytes, ...]]:
        """Return the transactions left out since the last report: invalid, too slow and postponed."""
        return self._left_out.take()

    def progress(self) -> FillProgress:
        """Return a report on the unfinished block. Each left-out transaction is in one report only."""
        left = None if self._outbox is None else self._outbox.left
        deferred = self._left_out.take_deferred()
        return FillProgress(self._ordinary.waiting, self._capacity.is_full, self._capacity.worked_ms, *self.take_rejected(), deferred, left)

    def built(self, body: bytes, result: BlockResult, received_more: int = 0, delivered: int = 0) -> BuiltBlock:
        """Return the report on the sealed block. It has `delivered` cross-shard receipts, of which `received_more` are optional."""
        deferred = self._left_out.take_deferred()
        return BuiltBlock(
            body,
            result,
            *self.take_rejected(),
            received_more,
            self._code_gas.used,
            self._capacity.worked_ms,
            deferred,
            user_room=self._user_room,
            evicted_needs=0 if self._outbox is None else self._outbox.evicted_needs,
            refusal_timeouts=self._ordinary.refusal_timeouts,
            delivered=delivered,
        )
