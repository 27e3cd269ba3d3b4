"""Starts and stops hosting shards at runtime, as the node's validators join and leave shard committees.

The latest final beacon block decides which shards to host (docs/reference/protocol/beacon.md#epochs-and-committees). The node keeps an old
shard until a block from the next committee is crosslinked, which shows that the new members have the shard's state. If a new shard's chain
is long, the node downloads its state instead of replaying it (docs/reference/protocol/beacon.md#sync-and-restart).
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Protocol

import trio

from consensus.beacon.committees import has_successors, seated_shards
from consensus.beacon.state import BeaconState
from node.core.core import Core
from node.core.effects import Now
from node.core.history.bounds import shard_height_min
from node.driver.loop import CoreLoop
from node.driver.state_sync import StateSync
from node.executors.executor import Executor
from node.executors.links import Links
from node.executors.requests.work import Head
from node.hosting import folders
from primitives.errors import Unavailable
from primitives.log_events import LogEvent
from shard.pool import Pool
from shard.results import HeadInfo

POOL_TIMEOUT_SECONDS = 60.0
"""Timeout for fetching a newly hosted shard's pending transactions from peers, so that a slow peer cannot delay dropping the shard."""

_LOG = logging.getLogger("shardnet.node")


class ShardListener(Protocol):
    """A component that keeps per-shard state and must know when the node adds or drops a shard."""

    def host(self, shard: int) -> None:
        """Set up state for a shard that the node has started to host."""

    async def release(self, shard: int) -> None:
        """Release the state of a shard that the node is dropping."""


class ShardRotation:
    """Starts and stops hosting shards as the node's validators join and leave their committees."""

    def __init__(
        self, core: Core, links: Links, loop: CoreLoop, now: Callable[[], Now], listeners: tuple[ShardListener, ...],
        state_sync: StateSync, *, kept: frozenset[int], replay_blocks_max: int | None, make_link: Callable[[int], Executor],
        make_pool: Callable[[], Pool], folder_of: Callable[[int], Path], prunes: bool = False,
    ) -> None:  # fmt: skip
        """Create the component that adds and drops shards. It updates the executors in `links`, and notifies `listeners` of each change.

        Shards in `kept` are never dropped. A chain longer than `replay_blocks_max` is state-synced instead of replayed; None always
        replays. Unless the node `prunes`, it moves an outdated database aside instead of deleting it.
        """
        self._prunes = prunes
        self._core, self._links, self._loop, self._now, self._listeners, self._state_sync = core, links, loop, now, listeners, state_sync
        self._kept, self._replay_blocks_max = kept, replay_blocks_max
        self._make_link, self._make_pool, self._folder_of = make_link, make_pool, folder_of
        self._turned = trio.Event()
        self._changing: set[int] = set()
        """Shards that the node is currently adding, dropping or resyncing."""
        self._joining: dict[int, trio.CancelScope] = {}
        """The trio cancel scope of each shard's running state sync. If a sync is cancelled, the partly downloaded data is deleted."""
        self._lost: set[int] = set()
        """Shards whose local state has diverged from the crosslinked state. The node must download their state again from peers."""
        self._outdated: set[int] = set()
        """Shards whose next blocks no peer has any more. The node must download a newer state."""

    def after_turn(self) -> None:
        """Signal that the core has handled a batch of events, so that waiting tasks check the committee assignments again."""
        turned, self._turned = self._turned, trio.Event()
        turned.set()

    async def run(self, executors: trio.Nursery) -> None:
        """Add and drop shards as committee assignments change, until cancelled. New executors run in the `executors` nursery."""
        looked_at = None
        async with trio.open_nursery() as changes:
            while True:
                state = self._core.beacon.final_state
                is_due = state is not looked_at or any(chain.forks.is_outdated for chain in self._core.shards.values())
                if is_due and state is not None and self._core.has_caught_up(()):
                    looked_at = state
                    self._reconcile(state, changes, executors)
                await self._next_turn()

    def _reconcile(self, state: BeaconState, changes: trio.Nursery, executors: trio.Nursery) -> None:
        core, parameters = self._core, self._core.context.parameters
        wanted = self._kept
        if core.context.local:
            wanted |= seated_shards(state, core.context.local)
        for shard in range(parameters.shard_count):
            is_here = shard in core.shards
            if shard in self._changing:
                if shard not in wanted and shard in self._joining:
                    self._joining[shard].cancel()
            elif shard in wanted and not is_here:
                self._start(changes, shard, partial(self._add, shard, executors))
            elif is_here and core.shards[shard].is_lost:
                self._lost.add(shard)
                self._start(changes, shard, partial(self._drop, shard))
            elif is_here and core.shards[shard].forks.is_outdated:
                self._start(changes, shard, partial(self._replace, shard, executors if shard in wanted else None))
            elif shard in wanted and core.shards[shard].tree.head.info.height == 0 and self._is_long(shard):
                self._start(changes, shard, partial(self._resync, shard))
            elif shard not in wanted and is_here and has_successors(state, shard):
                self._start(changes, shard, partial(self._drop, shard))

    def _is_long(self, shard: int) -> bool:
        state = self._core.beacon.final_state
        return self._replay_blocks_max is not None and state.shards[shard].height > self._replay_blocks_max

    def _start(self, changes: trio.Nursery, shard: int, change: Callable[[], Awaitable[None]]) -> None:
        # The next turn may be reconciled before the new task first runs.
        self._changing.add(shard)
        changes.start_soon(self._change, shard, change)

    async def _change(self, shard: int, change: Callable[[], Awaitable[None]]) -> None:
        """Run `change`, a function that adds, drops or resyncs a shard. Other changes to that shard are blocked meanwhile.

        If the shard's executor fails, stop it but keep the data on disk. The node adds the shard again later if it is still needed.
        """
        try:
            await change()
        except Unavailable as error:
            _LOG.warning(LogEvent("shard_change_failed", shard=shard, reason=error))
            link = self._links.pop(shard, None)
            if link is not None:
                await link.stop()
        finally:
            self._changing.discard(shard)

    async def _next_turn(self) -> None:
        await self._turned.wait()

    async def _add(self, shard: int, executors: trio.Nursery) -> None:
        link = self._make_link(shard)
        head = await link.start(executors)
        self._links[shard] = link
        await self._host(shard, head)

    async def _resync(self, shard: int) -> None:
        """Download a hosted shard's state from peers. Used when the node has only the genesis block and the chain is too long to replay."""
        await self._release(shard, is_resync=True)
        await self._host(shard, await self._links[shard].request(Head()))

    async def _replace(self, shard: int, executors: trio.Nursery | None) -> None:
        """Remove an outdated shard's database, but keep the node's votes. With `executors`, host the shard again from a newer state."""
        archived_height = 0 if self._prunes else self._core.shards[shard].tree.head.info.height
        self._outdated.add(shard)
        await self._release(shard, is_resync=True)
        await self._remove(shard, archived_height)
        if executors is not None:
            await self._add(shard, executors)

    async def _host(self, shard: int, head: HeadInfo) -> None:
        needs_state = shard in self._lost or shard in self._outdated or shard_height_min(self._core.context.read, shard) > 0
        if head.result.number == 0 and (self._is_long(shard) or needs_state):
            joined = None
            with trio.CancelScope() as self._joining[shard]:
                joined = await self._state_sync.bring(shard, self._links[shard])
            del self._joining[shard]
            if joined is None:
                await self._remove(shard)
                return
            head = joined
            self._lost.discard(shard)
            self._outdated.discard(shard)
        self._loop.perform_soon(self._core.host(shard, head, self._make_pool(), self._now()))
        for listener in self._listeners:
            listener.host(shard)
        _LOG.info(LogEvent("shard_taken_up", shard=shard, height=head.result.number))
        with trio.move_on_after(POOL_TIMEOUT_SECONDS):
            await self._state_sync.fetch_pool(shard)

    async def _drop(self, shard: int) -> None:
        await self._release(shard)
        await self._remove(shard)
        _LOG.info(LogEvent("shard_given_up", shard=shard))

    async def _release(self, shard: int, *, is_resync: bool = False) -> None:
        for listener in self._listeners:
            await listener.release(shard)
        self._loop.perform_soon(self._core.release(shard, self._now(), is_resync=is_resync))
        # Wait for the current turn, then for the one that persists the shard's removal.
        await self._next_turn()
        self._loop.perform_soon([])
        await self._next_turn()

    async def _remove(self, shard: int, archived_height: int = 0) -> None:
        """Stop a shard's executor and delete its database.

        The database is moved aside instead if it diverged from the crosslinked state, or if its head's `archived_height` is given.
        """
        link = self._links.pop(shard, None)
        if link is not None:
            await link.stop()
        if archived_height:
            await trio.to_thread.run_sync(folders.archive, self._folder_of(shard), archived_height)
        else:
            await trio.to_thread.run_sync(folders.set_aside if shard in self._lost else folders.remove, self._folder_of(shard))
