"""Keeps reads apart from a shard's rollback. The executor undoes blocks before the head moves back, so `latest` is briefly missing.

It also keeps clients from a pool that is still being restored, after a restart or a state sync.
"""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable, Mapping
from typing import TypeVar

import trio

from node.admission.queue import SubmittedBatch
from primitives.errors import Busy, InvalidQuery

ROLLBACK_WAIT_SECONDS_MAX = 3.0
"""Maximum time that one rollback delays reads. After that they run, and may miss their block. It is below a peer's batch timeout."""
RESTORE_WAIT_SECONDS_MAX = 3.0
"""Maximum time that a request waits for a pool to be restored. It then fails as "busy"."""
READ_ATTEMPTS_MAX = 8
"""Maximum number of times that a read or a call runs if rollbacks keep overtaking it."""
Found = TypeVar("Found")


class RollbackGate:
    """Delays a shard's reads during a rollback, and repeats a read that a rollback overtakes. A rollback never waits for reads."""

    def __init__(self, observe: Callable[[str, Mapping[str, str], float], None] = lambda *observation: None) -> None:
        self.changes = 0
        """Number of times that a rollback has begun or ended."""
        self.changed_at = -math.inf
        """Trio time at which a rollback last began or ended."""
        self.undone: SubmittedBatch | None = None
        """The transactions of the last undone blocks, which return to the pool."""
        self.is_rolling_back = False
        self.restored = trio.Event()
        """Unset while saved transactions return to the pool."""
        self.restored.set()
        self._observe = observe
        self._deadline = 0.0
        self._updated = trio.Event()

    def update(self, is_rolling_back: bool) -> None:
        """Record the shard's state after the core has handled a batch of events."""
        if is_rolling_back != self.is_rolling_back:
            self.is_rolling_back = is_rolling_back
            self.changes += 1
            self.changed_at = trio.current_time()
            if is_rolling_back:
                self._deadline = self.changed_at + ROLLBACK_WAIT_SECONDS_MAX
        self._updated.set()
        self._updated = trio.Event()

    async def read(self, read: Callable[[], Awaitable[Found]], *, needs_pool: bool = True) -> Found:
        """Run `read` until no rollback overtakes it, at most `READ_ATTEMPTS_MAX` times. Return its last result."""
        for _ in range(READ_ATTEMPTS_MAX - 1):
            await self.wait(needs_pool=needs_pool)
            changes = self.changes
            try:
                found = await read()
                if self.changes == changes:
                    return found
            except (InvalidQuery, Busy):
                if self.changes == changes:
                    raise
        await self.wait(needs_pool=needs_pool)
        return await read()

    async def wait(self, *, needs_pool: bool = True) -> None:
        """Wait until a rollback ends or times out. With `needs_pool`, it lasts until the undone transactions are back in the pool."""
        while self.is_rolling_back or (needs_pool and self.undone is not None and self.undone.left):
            if trio.current_time() >= self._deadline:
                self._observe("limit_hits", {"limit": "rollback_wait_seconds_max"}, 1)
                return
            with trio.move_on_at(self._deadline):
                await self._updated.wait()

    async def wait_until_restored(self) -> None:
        """Wait until the pool has its saved transactions again, because a pending nonce would ignore them. Raise Busy after a timeout."""
        if not self.restored.is_set():
            with trio.move_on_after(RESTORE_WAIT_SECONDS_MAX):
                await self.restored.wait()
        if not self.restored.is_set():
            raise Busy("restore_wait_seconds_max", "busy: the node is restoring its pending transactions, try again")
