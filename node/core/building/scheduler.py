"""Scheduling of a shard's executor: one job at a time, and none that consensus no longer needs.

If blocks take longer than a view, an executor that ran every job would never catch up. A dishonest proposer can also build a block that
takes minutes. So an execution is cancelled when its view ends without a certificate. The block is not marked invalid, and runs again if it
is certified later. A fixed time limit would stop slow machines for good, whereas view timeouts grow until blocks fit.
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
        self._running, self._is_withdrawn = None, False

    def withdraw(self, needed: Callable[[], Iterable[bytes]]) -> bytes | None:
        """Return the root of the block whose running execution should be cancelled, or None. Each execution is returned only once.

        An execution is cancelled if its block is neither final nor among the roots that `needed` returns.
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

        The priorities are: finish a block that is due to be proposed, execute the blocks that `needed` returns, then build ahead of time.
        A queued execution is dropped if `is_stored` says that its block is gone.
        """
        if self._running is not None:
            return None
        work: Build | Execute | None = None
        if pending_block is not None and pending_block.is_due:
            work = pending_block.next(now_ms)
        if work is None and self._executions:
            self._executions = {root: execution for root, execution in self._executions.items() if is_stored(root)}
            root = next((root for root in needed() if root in self._executions), None)
            work = None if root is None else self._executions.pop(root)
        if work is None and pending_block is not None:
            work = pending_block.next(now_ms)
        self._running = work
        return work
