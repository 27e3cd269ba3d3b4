"""Keeps reads apart from a shard's rollback. The executor undoes blocks before the head moves back, so `latest` is briefly missing."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Mapping
from typing import TypeVar

import trio

from node.admission.queue import SubmittedBatch
from primitives.errors import Busy, InvalidQuery

ROLLBACK_WAIT_SECONDS_MAX = 3.0
"""Maximum time that one rollback delays reads. After that they run, and may miss their block. It is below a peer's batch timeout."""
Found = TypeVar("Found")


class RollbackGate:
    """Delays a shard's reads during a rollback, and repeats a read that a rollback overtakes. A rollback never waits for reads."""

    def __init__(self, observe: Callable[[str, Mapping[str, str], float], None] = lambda *observation: None) -> None:
        self.changes, self.changed_at = 0, -math.inf
        """Number of times that a rollback has begun or ended, and the trio time of the last such change."""
        self.undone: SubmittedBatch | None = None
        """The transactions of the last undone blocks, which return to the pool."""
        self._observe, self._is_rolling_back, self._deadline, self._updated = observe, False, 0.0, trio.Event()

    def update(self, is_rolling_back: bool) -> None:
        """Record the shard's state after the core has handled a batch of events."""
        if is_rolling_back != self._is_rolling_back:
            self._is_rolling_back, self.changes, self.changed_at = is_rolling_back, self.changes + 1, trio.current_time()
            if is_rolling_back:
                self._deadline = self.changed_at + ROLLBACK_WAIT_SECONDS_MAX
        self._updated.set()
        self._updated = trio.Event()

    async def read(self, read: Callable[[], Awaitable[Found]], *, needs_pool: bool = True) -> Found:
        """Run `read`, at most twice. With `needs_pool`, a rollback lasts until the undone transactions are back in the pool."""
        await self._wait(needs_pool)
        changes = self.changes
        try:
            found = await read()
            if self.changes == changes:
                return found
        except (InvalidQuery, Busy):
            if self.changes == changes:
                raise
        await self._wait(needs_pool)
        return await read()

    async def _wait(self, needs_pool: bool) -> None:
        while self._is_rolling_back or (needs_pool and self.undone is not None and self.undone.left):
            if trio.current_time() >= self._deadline:
                self._observe("limit_hits", {"limit": "rollback_wait_seconds_max"}, 1)
                return
            with trio.move_on_at(self._deadline):
                await self._updated.wait()
