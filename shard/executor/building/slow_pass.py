"""Retries slow transactions at the end of a block that has extra time for them (docs/contributing/decisions/slow-transactions.md)."""

from __future__ import annotations

from primitives.errors import Interrupted
from primitives.hashing import keccak256
from shard.executor.blocks.timers import Clocks, CpuTimer
from shard.executor.building.body import Body, Candidates, LeftOut
from shard.executor.building.capacity import Capacity
from shard.executor.building.code_gas import CodeGas, TooMuchCodeGas
from shard.executor.building.ordinary_pass import CPU_SHARE_DIVISOR
from shard.executor.building.outbox_room import Deferred
from shard.results import NO_ROOM, RejectedTransaction, SlowWork
from shard.time_limits import cpu_allowance_ms, wall_allowance_ms

VERDICT_MARGIN_MS = 50
"""Time in ms beyond the CPU limit that a slow transaction may run after a short one, so that it can prove too slow."""


class SlowPass:
    """The extra time of one block, which its slow transactions share."""

    def __init__(
        self,
        slow_work: SlowWork,
        body: Body,
        capacity: Capacity,
        code_gas: CodeGas,
        left_out: LeftOut,
        clocks: Clocks,
        transaction_timeout_ms: float,
    ) -> None:
        """Reserve space for the first candidate if `slow_work` requires it, because ordinary transactions could fill the block."""
        self._slow_work = slow_work
        self._body = body
        self._capacity = capacity
        self._code_gas = code_gas
        self._left_out = left_out
        self._monotonic, self._cpu_time = clocks
        self._transaction_timeout_ms = transaction_timeout_ms
        if slow_work.reserved_gas:
            raw = slow_work.candidates[0][0]
            if not capacity.reserve(raw, slow_work.reserved_gas):
                left_out.rejected.append(RejectedTransaction(keccak256(raw), NO_ROOM, ""))

    def work(self, timed_out: Candidates, offered: Candidates) -> None:
        """Run the slow transactions that were chosen before the block started, and then those that have `timed_out` in it.

        Repeats of a flood's call run last, if at all, because they would use up all the time. With `SlowWork.retries_all_left_out`,
        all `offered` transactions take the place of `timed_out`, and repeats keep their position.
        """
        slow_work = self._slow_work
        chosen = [*slow_work.candidates, *slow_work.repeats]
        if not chosen and not timed_out:
            return
        included = set(self._body.transactions)
        wall_end = self._monotonic() + wall_allowance_ms(slow_work.cpu_limit_ms) / 1000
        self._left_out.senders.clear()
        self._capacity.release()
        self._code_gas.gas_max += slow_work.extra_code_gas
        later = offered if slow_work.retries_all_left_out else timed_out
        pairs = [pair for pair in dict.fromkeys([*chosen, *later]) if pair[0] not in included]
        if slow_work.retries_all_left_out:
            self._run(pairs, wall_end)
            return
        has_time = self._run([pair for pair in pairs if pair[1] not in slow_work.repeat_senders], wall_end)
        if has_time and len(self._body.transactions) == len(included):
            self._run([pair for pair in pairs if pair[1] in slow_work.repeat_senders], wall_end)

    def _run(self, pairs: Candidates, wall_end: float) -> bool:
        """Execute slow transactions until their CPU allowance is used up, or until the time `wall_end`. Return whether all were tried.

        Mark a transaction as too slow if it has used more than `limit_ms` of CPU time when it is interrupted. Detecting endless
        loops adds two more rules. A transaction that starts within half of `limit_ms` may run until it exceeds that limit. One that runs
        out of gas is marked too, because it may be an endless loop.

        A transaction that exceeds the limit on code gas only loses its turn. Gas does not prove that a slower validator cannot mine it.
        """
        slow_work = self._slow_work
        limit_ms = slow_work.cpu_limit_ms
        first_began = self._cpu_time()
        was_replaying = False

        def check_time() -> None:
            nonlocal was_replaying
            was_replaying = was_replaying or self._body.execution.is_replaying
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
                if sender not in self._left_out.senders and (transaction := self._body.admit(raw, sender)) is not None:
                    is_included = self._body.apply(transaction, raw, sender, check_time) is None
                    self._capacity.worked_ms += 1000 * (self._cpu_time() - began) * is_included
                    if is_included and slow_work.detects_endless_loops and self._body.has_used_up_gas(transaction):
                        self._left_out.too_slow.append(transaction.hash)
            except Deferred:
                continue
            except TooMuchCodeGas:
                self._left_out.senders.add(sender)
                self._left_out.rejected.append(RejectedTransaction(keccak256(raw), NO_ROOM, ""))
            except Interrupted:
                # Re-executing a challenged rollup block has no time limit in an ordinary block, so a later block will include it.
                worked_ms = 1000 * (self._cpu_time() - began)
                if not was_replaying and worked_ms >= self._transaction_timeout_ms / CPU_SHARE_DIVISOR:
                    (self._left_out.too_slow if worked_ms > limit_ms else self._left_out.postponed).append(keccak256(raw))
                return False
        return True
