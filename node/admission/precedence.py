"""Makes the admission of a backlog wait for consensus (docs/contributing/decisions/overload.md).

A vote passes through many tasks, and trio has no priorities. If a large batch ran between any two of them, the vote would be late.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

import trio

from consensus.simplex.pacing import PROPOSAL_TIMER_DELTAS
from node.core.core import Core
from node.core.effects import Now

try:
    from trio._core import wait_all_tasks_blocked  # type: ignore[attr-defined]
except ImportError:  # The public module is only the second choice, because it imports pytest if that is installed.
    from trio.testing import wait_all_tasks_blocked

BULK_TRANSACTIONS = 32
"""Size from which a batch waits. Smaller ones take about as long as a vote."""
IDLE_WAIT_SECONDS_MAX = 0.04
"""Longest wait of a batch for an idle event loop, so that other requests cannot stop admission."""
PAUSE_EXCESS_MS_MAX = 1000
"""Time by which pauses may exceed the gaps between them. Otherwise chains that are late in turn would almost stop admission."""


class Precedence:
    """Lets large batches run one at a time, whenever the node has nothing more urgent to do."""

    def __init__(self, core: Core, now: Callable[[], Now], observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._core = core
        self._now = now
        self._observe = observe
        self._turn = trio.Lock()
        self._proposed: trio.Event | None = None
        """While a batch waits for a late proposal, the event that wakes it."""
        self._balanced_ms = 0
        """Monotonic time at which admission will have run for as long as it has paused."""

    def update(self) -> None:
        """End a pause if no proposal is late any more. Call this after each turn of the core."""
        if self._proposed is not None and not self._pause_ms():
            self._proposed.set()

    def _pause_ms(self) -> int:
        """Return how long to leave the processor to a late proposal, whose leader may share this machine. It is 0 if none is late.

        A pause ends with the shortest proposal timer, so neither a slow block nor a stalled chain stops admission.
        """
        now_ms = self._now().monotonic_ms
        delta_ms = self._core.context.parameters.delta_ms
        pause_ms = 0
        for chain in self._core.chains:
            engine = chain.engine
            if engine.due_ms is not None and not engine.has_proposal and now_ms >= engine.due_ms + (0 if engine.leads else delta_ms // 2):
                pause_ms = max(pause_ms, engine.due_ms + PROPOSAL_TIMER_DELTAS * delta_ms - now_ms)
        return pause_ms

    async def _pause(self, pause_ms: int) -> None:
        since_ms = self._now().monotonic_ms
        if self._balanced_ms - since_ms > PAUSE_EXCESS_MS_MAX:
            self._observe("limit_hits", {"limit": "pause_excess_ms_max"}, 1)
            return
        self._observe("limit_hits", {"limit": "late_proposal"}, 1)
        self._proposed = trio.Event()
        with trio.move_on_after(pause_ms / 1000):
            await self._proposed.wait()
        self._proposed = None
        self._balanced_ms = max(self._balanced_ms, since_ms) + 2 * (self._now().monotonic_ms - since_ms)

    async def wait(self, transactions: int) -> None:
        """Return when a batch of this size may take its next step."""
        if transactions < BULK_TRANSACTIONS or self._core.context.runs_all_validators:
            return
        async with self._turn:
            if pause_ms := self._pause_ms():
                await self._pause(pause_ms)
            with trio.move_on_after(IDLE_WAIT_SECONDS_MAX) as scope:
                await wait_all_tasks_blocked()
            if scope.cancelled_caught:
                self._observe("limit_hits", {"limit": "idle_wait_seconds_max"}, 1)
