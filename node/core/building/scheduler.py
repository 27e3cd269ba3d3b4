"""What a shard's executor is asked to build and execute: one thing at a time, and nothing that nobody waits for any more.

If a block takes longer than a view, an executor that did everything it was asked for would never catch up. A dishonest proposer can also
make a block that takes minutes to execute. So an execution is withdrawn once its view is over without a certificate. This is no verdict:
the block is executed again if it is certified later. A time limit in place of this would stop slow machines for good, whereas views grow.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from node.core.building.pending_block import PendingBlock
from node.core.effects import Build, Execute


class ExecutorScheduler:
    """The work of one shard that is not given out yet: at most one execution per held block."""

    def __init__(self) -> None:
        self._running: Build | Execute | None = None
        self._is_withdrawn = False
        self._executions: dict[bytes, Execute] = {}

    def add(self, execution: Execute) -> None:
        """Takes up an execution."""
        self._executions[execution.root] = execution

    def on_done(self) -> None:
        """What was given out last is done, was withdrawn, or was lost."""
        self._running, self._is_withdrawn = None, False

    def withdraw(self, needed: Callable[[], Iterable[bytes]]) -> bytes | None:
        """The root of the execution that is out and that nobody waits for any more, once; a block that is final is never withdrawn.

        Args:
            needed: as for `next`.
        """
        running = self._running
        if not isinstance(running, Execute) or running.certified or self._is_withdrawn or running.root in needed():
            return None
        self._is_withdrawn = True
        return running.root

    def next(
        self, pending_block: PendingBlock | None, now_ms: int, needed: Callable[[], Iterable[bytes]], is_stored: Callable[[bytes], bool]
    ) -> Build | Execute | None:
        """Gives out work: an own block that is due first, then executions by `needed`, then an own block that is not due yet.

        Args:
            assembly: the block that is being put together for the running view.
            now_ms: monotonic.
            needed: roots of blocks that somebody waits for.
            is_held: whether a block is still held.

        Returns:
            None if there is nothing to do, or the executor is at work.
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
