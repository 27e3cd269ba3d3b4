"""Schedules the jobs of a shard's executor, one at a time, and cancels those that consensus no longer needs.

A block's execution is cancelled when its view ends without a certificate. Otherwise a dishonest proposer could build up a backlog
of slow blocks. A cancelled block is not marked invalid, and runs again if it is certified later.

Execution has no fixed time limit, because a slow machine might never meet it. View timeouts grow until blocks finish in time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from node.core.building.pending_block import PendingBlock
from node.core.effects import Build, Execute


class ExecutorScheduler:
    """Queue of one shard's jobs for building and executing blocks. It runs one job at a time, and queues each block only once."""

    def __init__(self) -> None:
        self._running: Build | Execute | None = None
        self._is_withdrawn = False
        self._executions: dict[bytes, Execute] = {}

    def add(self, execution: Execute) -> None:
        self._executions[execution.root] = execution

    def on_done(self) -> None:
        """Mark the executor as idle, because its job finished, was cancelled, or ended with an executor crash."""
        self._running = None
        self._is_withdrawn = False

    def withdraw(self, needed: Callable[[], Iterable[bytes]]) -> bytes | None:
        """Return the root of the block being executed if its execution should be cancelled, otherwise None.

        `needed` returns the roots of the blocks that consensus still needs. Certified blocks are never cancelled, and others only once.
        """
        running = self._running
        if not isinstance(running, Execute) or running.certified or self._is_withdrawn or running.root in needed():
            return None
        self._is_withdrawn = True
        return running.root

    def next(
        self, pending_block: PendingBlock | None, now_ms: int, needed: Callable[[], Iterable[bytes]], is_stored: Callable[[bytes], bool]
    ) -> Build | Execute | None:
        """Return the executor's next job, or None if it is busy or there is nothing to do. `now_ms` is monotonic.

        In order of priority: finish `pending_block` if its proposal is due; execute a queued block whose root `needed` returns;
        build `pending_block` ahead of time. Queued blocks for which `is_stored` returns False are dropped.
        """
        # A hung executor stays busy for many views, and each queued job holds the body of a block.
        self._executions = {root: execution for root, execution in self._executions.items() if is_stored(root)}
        if self._running is not None:
            return None
        work: Build | Execute | None = None
        if pending_block is not None and pending_block.is_due:
            work = pending_block.next(now_ms)
        if work is None and self._executions:
            root = next((root for root in needed() if root in self._executions), None)
            work = None if root is None else self._executions.pop(root)
        if work is None and pending_block is not None:
            work = pending_block.next(now_ms)
        self._running = work
        return work
