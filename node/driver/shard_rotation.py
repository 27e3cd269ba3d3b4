"""The shards of a node change while it runs: it follows the seats of its validators, and joins long chains from a snapshot.

Which shards a node runs follows from the newest final beacon block (PROTOCOL 3). It takes up its next shards, and gives up those that
others have taken over. A shard without blocks here that is long elsewhere comes from a snapshot (PROTOCOL 8).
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
"""For peers to tell which transactions wait. Until then the shard cannot be given up."""

_LOG = logging.getLogger("shardnet.node")


class ShardListener(Protocol):
    """A part of the node that has something for each shard that runs here."""

    def host(self, shard: int) -> None:
        """The node has taken a shard up."""

    async def release(self, shard: int) -> None:
        """The node gives a shard up."""


class ShardRotation:
    """Changes the shards of one node while it runs."""

    def __init__(
        self, core: Core, links: Links, loop: CoreLoop, now: Callable[[], Now], listeners: tuple[ShardListener, ...], state_sync: StateSync, *,
        kept: frozenset[int], replay_blocks_max: int | None, make_link: Callable[[int], Executor], make_pool: Callable[[], Pool],
        folder_of: Callable[[int], Path],
    ) -> None:  # fmt: skip
        """Makes what `run` needs.

        Args:
            core: of the node.
            links: the executors, which are changed here.
            loop: drives the core.
            now: the clocks.
            followers: told of each change; of a shard that is given up before its executor ends.
            joiner: fetches snapshots.
            kept: shards that run here whatever the seats are.
            replay_blocks_max: a longer chain is joined from a snapshot. None: none is.
            make_link: makes a shard's executor.
            make_pool: makes an empty pool.
            folder_of: where a shard's database is.
        """
        self._core, self._links, self._loop, self._now, self._listeners, self._state_sync = core, links, loop, now, listeners, state_sync
        self._kept, self._replay_blocks_max = kept, replay_blocks_max
        self._make_link, self._make_pool, self._folder_of = make_link, make_pool, folder_of
        self._turned = trio.Event()
        self._changing: set[int] = set()
        """Shards that are on their way here or away."""
        self._joining: dict[int, trio.CancelScope] = {}
        """Of those, the ones whose state is being fetched. Cancelling gives them up."""
        self._lost: set[int] = set()
        """Shards whose blocks lead here to another state than the one that counts: they need that from others, however short they are."""

    def after_turn(self) -> None:
        """The core has taken a turn."""
        turned, self._turned = self._turned, trio.Event()
        turned.set()

    async def run(self, executors: trio.Nursery) -> None:
        """Follows the seats until cancelled; executors live in their own nursery."""
        looked_at = None
        async with trio.open_nursery() as changes:
            while True:
                state = self._core.beacon.final_state
                if state is not looked_at and state is not None and self._core.has_caught_up(()):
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
                changes.start_soon(self._change, shard, partial(self._add, shard, executors))
            elif is_here and core.shards[shard].is_lost:
                self._lost.add(shard)
                changes.start_soon(self._change, shard, partial(self._drop, shard))
            elif shard in wanted and core.shards[shard].tree.head.info.height == 0 and self._is_long(shard):
                changes.start_soon(self._change, shard, partial(self._resync, shard))
            elif shard not in wanted and is_here and has_successors(state, shard):
                changes.start_soon(self._change, shard, partial(self._drop, shard))

    def _is_long(self, shard: int) -> bool:
        state = self._core.beacon.final_state
        return self._replay_blocks_max is not None and state.shards[shard].height > self._replay_blocks_max

    async def _change(self, shard: int, change: Callable[[], Awaitable[None]]) -> None:
        """Runs one change of a shard; no other begins meanwhile.

        If its executor is lost, the shard stays as it is on disk, and is taken up again with the next beacon block.
        """
        self._changing.add(shard)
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
        """A shard that stands at genesis here, and is long elsewhere, comes from a snapshot."""
        await self._release(shard, is_resync=True)
        await self._host(shard, await self._links[shard].request(Head()))

    async def _host(self, shard: int, head: HeadInfo) -> None:
        if head.result.number == 0 and (self._is_long(shard) or shard in self._lost):
            joined = None
            with trio.CancelScope() as self._joining[shard]:
                joined = await self._state_sync.bring(shard, self._links[shard])
            del self._joining[shard]
            if joined is None:
                await self._remove(shard)
                return
            head = joined
            self._lost.discard(shard)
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
        # the turn that has begun, and the one that writes that the shard is gone
        await self._next_turn()
        self._loop.perform_soon([])
        await self._next_turn()

    async def _remove(self, shard: int) -> None:
        """Ends the executor of a shard and removes its folder, or sets it aside if the shard is lost."""
        link = self._links.pop(shard, None)
        if link is not None:
            await link.stop()
        await trio.to_thread.run_sync(folders.set_aside if shard in self._lost else folders.remove, self._folder_of(shard))
