"""Makes the admission of a backlog wait for consensus (docs/decisions/0056-overload.md).

A vote passes through many tasks, and trio has no priorities. If a large batch ran between any two of them, the vote would be late.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

import trio
from trio.testing import wait_all_tasks_blocked

from node.core.core import Core

BULK_TRANSACTIONS = 32
"""Size from which a batch waits. Smaller ones take about as long as a vote."""
IDLE_WAIT_SECONDS_MAX = 0.04
"""Longest wait of a batch for an idle event loop, so that other requests cannot stop admission."""


class Precedence:
    """Lets large batches run one at a time, whenever the node has nothing more urgent to do."""

    def __init__(self, core: Core, observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._core = core
        self._observe = observe
        self._turn = trio.Lock()
        self._proposed: trio.Event | None = None
        """While other nodes wait for a block of this node, the event that ends this."""
        self._pause_end = 0.0

    def update(self) -> None:
        """Note whether a proposal is overdue. It pauses admission for one network delay at most, as a slow block takes seconds."""
        blocks = [chain.builder.pending_block for chain in self._core.shards.values()]
        is_overdue = any(block is not None and block.is_due and not block.is_early for block in blocks)
        if is_overdue and self._proposed is None:
            self._proposed = trio.Event()
            self._pause_end = trio.current_time() + self._core.context.parameters.delta_ms / 1000
        elif not is_overdue and self._proposed is not None:
            self._proposed.set()
            self._proposed = None

    async def wait(self, transactions: int) -> None:
        """Return when a batch of this size may take its next step."""
        if transactions < BULK_TRANSACTIONS or self._core.context.runs_all_validators:
            return
        async with self._turn:
            if self._proposed is not None:
                with trio.move_on_at(self._pause_end):
                    await self._proposed.wait()
            with trio.move_on_after(IDLE_WAIT_SECONDS_MAX) as scope:
                await wait_all_tasks_blocked()
            if scope.cancelled_caught:
                self._observe("limit_hits", {"limit": "idle_wait_seconds_max"}, 1)
