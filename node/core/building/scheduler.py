"""Scheduling of a shard's executor: one job at a time, and none that consensus no longer needs.

If blocks take longer than a view, an executor that ran every job would never catch up. A dishonest proposer can also build a block that
takes minutes. So an execution is cancelled when its view ends without a certificate. That is not a verdict: the block runs again if it is
certified later. A fixed time limit would stop slow machines for good, whereas view timeouts grow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from node.core.building.pending_block import PendingBlock
from node.core.effects import Build, Execute


class ExecutorScheduler:
    """Queue of one shard's build and execute jobs, with at most one execution per stored block. Runs one job at a time."""

    def __init__(self) -> None:
        self._running: Build | Execute | None = None
        self._is_withdrawn = False
        self._executions: dict[bytes, Execute] = {}

    def add(self, execution: Execute) -> None:
        """Queue a block for execution."""
        self._executions[execution.root] = execution

    def on_done(self) -> None:
        """Mark the executor as idle: its job has finished, was cancelled or was lost."""
        self._running, self._is_withdrawn = None, False

    def withdraw(self, needed: Callable[[], Iterable[bytes]]) -> bytes | None:
        """Return, only once, the root of the running execution if it is neither final nor in `needed` and should be cancelled."""
        running = self._running
        if not isinstance(running, Execute) or running.certified or self._is_withdrawn or running.root in needed():
            return None
        self._is_withdrawn = True
        return running.root

    def next(
        self, pending_block: PendingBlock | None, now_ms: int, needed: Callable[[], Iterable[bytes]], is_stored: Callable[[bytes], bool]
    ) -> Build | Execute | None:
        """Return the executor's next job, or None if it is busy or there is nothing to do.

        A due `pending_block` comes first, then executions in the order of the roots in `needed`, then a pending block that is not due yet.
        Queued executions of blocks for which `is_stored` is false are dropped. `now_ms` is monotonic.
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
