"""Snapshots of all chains, implemented as savepoints (marks) in their databases."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager

from node.backend.call_gate import CallGate
from node.core.records import HOLD_KEY
from node.driver.clock import Clock
from primitives.errors import ControlReason, InvalidControl
from shardnet.client.format import counted
from shardnet.dev.database import UndoDatabase
from shardnet.dev.driver import Driver
from shardnet.dev.fork.waiting import Waits
from shardnet.dev.journal import Journal, Step

SNAPSHOTS_MAX = 65_536
"""Maximum number of snapshots that exist at once. Many test suites take snapshots that they never restore."""


class MemorySnapshots:
    """Takes and restores snapshots of the in-memory dev network. Its methods must not run concurrently."""

    def __init__(
        self,
        databases: Sequence[UndoDatabase],
        driver: Driver,
        journal: Journal,
        clock: Clock,
        call_gate: CallGate,
        abort_calls: Callable[[], None],
        on_restore: Callable[[], None],
        waits: Waits,
        first_height: int,
        resumed_heights: Mapping[int, int],
    ) -> None:
        """Set up snapshots. `abort_calls` runs before each revert to stop slow calls, and `on_restore` runs after it.

        `first_height` is the height at which a new shard starts. No rollback goes below it.
        `resumed_heights` has the heights at which the shards were loaded from a state file, if they were.
        """
        self._first_height = first_height
        self._resumed_heights = resumed_heights
        self._abort_calls = abort_calls
        self._journal = journal
        self._clock = clock
        self._waits = waits
        self._databases = databases
        self._driver = driver
        self._call_gate = call_gate
        self._on_restore = on_restore
        self._ids: list[int] = []
        """The snapshot id of each database savepoint, in ascending order."""
        self._moments: list[tuple[int, list[Step]]] = []
        """For each snapshot, the wall time in ms and the undo log. A revert restores both."""
        self._last_id = 0

    async def take(self) -> int:
        if len(self._ids) >= SNAPSHOTS_MAX:
            raise InvalidControl(
                ControlReason.TOO_MANY_SNAPSHOTS, f"the limit of {SNAPSHOTS_MAX} snapshots is reached: dev_revert restores and deletes one"
            )
        await self._driver.rest()
        for database in self._databases:
            database.mark()
        self._last_id += 1
        self._ids.append(self._last_id)
        self._moments.append((self._clock().wall_ms, self._journal.save()))
        return self._last_id

    async def revert(self, id: int) -> bool:
        mark = bisect_left(self._ids, id)
        if self._ids[mark : mark + 1] != [id]:
            return False
        async with self._restoring():
            for database in self._databases:
                database.undo(mark)
            wall_ms, steps = self._moments[mark]
            self._journal.restore(steps)
            self._clock.move_to(wall_ms)
            record = self._clock.record()
            self._databases[-1].write_batch([(record.key, record.value)], sync=False)
            del self._ids[mark:], self._moments[mark:]
        return True

    async def reset(self) -> None:
        async with self._restoring():
            del self._ids[:], self._moments[:]
            self._resumed_heights = {}
            for database in self._databases:
                database.clear()
            self._journal.restore([])
        await self._driver.rest()

    def delete_last(self) -> None:
        """Delete the newest snapshot without restoring it. Use this only if no client knows its id, because the id will be reused."""
        del self._ids[-1], self._moments[-1]
        self._last_id -= 1
        for database in self._databases:
            database.unmark()

    def begin_block(self, shard: int, height: int) -> None:
        """Let a rollback of a shard's next block, at `height`, also undo the edits that are made from now on."""
        self._journal.begin(shard, height)

    def check_depth(self, shard: int, height: int, depth: int, forked_height: int) -> None:
        """Raise InvalidControl if the undo log does not reach `depth` blocks below a shard's head at `height`.

        `forked_height` is the height of the block that the shard was forked at, or 0.
        """
        lowest = self._journal.lowest_height(shard)
        floor = height if lowest is None else max(lowest, self._first_height)
        if depth <= height - floor:
            return
        if floor <= max(self._first_height, forked_height):
            why = f"the chain starts with block {floor}: choose a smaller depth"
        elif floor == self._resumed_heights.get(shard):
            why = f"the blocks up to {floor} come from the state file: choose a smaller depth, or start from genesis with anvil_reset"
        else:
            why = "the undo log ends there: for deeper rollbacks, call evm_snapshot in advance, then evm_revert"
        problem = f"the rollback depth {depth} exceeds the {counted(height - floor, 'blocks')} that this shard can undo"
        raise InvalidControl(ControlReason.TOO_MANY_BLOCKS, f"{problem}, because {why}")

    def check_upgrade(self, shard: int, height: int, version: int) -> None:
        """Raise InvalidControl unless a rollback can return to a shard's block at `height`, whose `version` an upgrade has ended."""
        if not self._journal.can_undo_upgrade(shard, height, version):
            raise InvalidControl(
                ControlReason.TOO_MANY_BLOCKS,
                f"the upgrade after block {height} can no longer be undone: choose a smaller depth, or use evm_snapshot and evm_revert",
            )

    async def roll_back(self, shard: int, height: int, depth: int, old_version: int | None) -> None:
        """Undo the last `depth` blocks of a shard whose head is at `height`, and all that depend on them. Call `check_depth` first.

        If they include an upgrade, `old_version` is the block version to return to. Call `check_upgrade` first.
        """
        async with self._restoring():
            hold = self._databases[-1].get(HOLD_KEY)
            self._journal.undo(shard, height - depth, old_version)
            self._databases[-1].write_batch([(HOLD_KEY, hold)], sync=False)
        await self._driver.rest()

    @asynccontextmanager
    async def _restoring(self) -> AsyncIterator[None]:
        """Wait until the databases are idle, then let the `with` block restore them. Reload the chains afterwards."""
        # The pause ends sends that wait for an endless exchange of messages.
        with self._waits.interrupted():
            async with self._driver.paused():
                self._abort_calls()
                async with self._call_gate.closed():
                    await self._driver.rest()
                    yield
                    self._on_restore()
