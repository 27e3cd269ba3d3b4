"""Starts and stops hosting shards as committees change. Also replaces a shard's database if it cannot catch up block by block.

The latest final beacon block decides which shards to host (docs/reference/protocol/beacon.md#epochs-and-committees).
After leaving a shard's committee, a node keeps serving the shard until the new committee's first crosslink proves that it has synced.
The daemon and the simulator share this module. Each supplies its own `ShardHost`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import partial
from typing import Protocol

from consensus.beacon.committees import has_successors, seated_shards
from node.core.core import Core
from node.core.history.bounds import shard_height_min
from node.driver.block_work import ExecutorClient
from node.driver.runtime import TRIO, Runtime, Work
from node.driver.state_sync import StateSync
from node.executors.requests.work import Head
from primitives.errors import Unavailable
from primitives.support.log_events import LogEvent
from shard.results import HeadInfo

RETRY_SECONDS = 1.0
"""Delay before a failed change of a shard is tried again."""

_LOG = logging.getLogger("shardnet.node")


class ShardHost(Protocol):
    """The executors and database folders of a node."""

    async def open(self, shard: int) -> ExecutorClient:
        """Return a shard's executor, starting it if necessary. Create the shard's database if it does not exist."""

    async def close(self, shard: int) -> None:
        """Stop a shard's executor, if it runs."""

    async def remove(self, shard: int, *, is_lost: bool, outdated_at: int) -> None:
        """Delete a shard's closed database, or move it aside if it may still be useful.

        `is_lost` means that it conflicts with a crosslink. `outdated_at` is its height if it is too far behind to catch up, or else 0.
        """

    async def follow(self, shard: int, head: HeadInfo) -> None:
        """Make the consensus core follow a shard from block `head` on. The shard's executor must be running."""

    async def release(self, shard: int, *, is_resync: bool) -> None:
        """Stop following a shard, and wait until this change is saved. Keep our stored votes if the shard will be synced again."""


class ShardRotation:
    """Starts, stops and replaces the shards that this node hosts. Each shard has at most one change in progress."""

    def __init__(
        self,
        core: Core,
        host: ShardHost,
        state_sync: StateSync,
        spawn: Callable[[Work], object],
        kept: frozenset[int],
        runtime: Runtime = TRIO,
    ) -> None:
        """Set up shard rotation. `spawn` starts a background task. `kept` lists the shards that are always hosted."""
        self._core = core
        self._host = host
        self._state_sync = state_sync
        self._spawn = spawn
        self._runtime = runtime
        self.kept = kept
        self._wanted = kept
        self._looked_at: object = None
        """The last beacon state for which all required shard changes have been started."""
        self._changing: set[int] = set()
        self._needs_state: set[int] = set()
        """Shards whose database was discarded. They restart with a state sync, however short their chain is."""

    def after_turn(self) -> None:
        """Start adding, dropping or replacing this node's shards as needed. Call this after each batch of consensus events."""
        core = self._core
        state = self._core.beacon.final_state
        is_stranded = any(chain.forks.is_outdated or chain.is_lost or chain.sync.must_skip for chain in core.shards.values())
        if (state is self._looked_at and not is_stranded) or not core.has_caught_up(()):
            return
        self._looked_at = state
        self._wanted = self.kept | seated_shards(state, core.context.local)
        for shard in range(state.beacon):
            if shard not in self._changing and (change := self._change_of(shard)) is not None:
                self._changing.add(shard)
                self._spawn(partial(self._run, shard, change))

    def _change_of(self, shard: int) -> Work | None:
        chain = self._core.shards.get(shard)
        is_wanted = shard in self._wanted
        if chain is None:
            return partial(self._add, shard) if is_wanted else None
        if chain.is_lost or chain.forks.is_outdated:
            return partial(self._give_up, shard, chain.is_lost, chain.tree.head.info.height)
        if not is_wanted and has_successors(self._core.beacon.final_state, shard):
            return partial(self._drop, shard)
        return partial(self._confirm_skip, shard) if chain.sync.must_skip else None

    async def _run(self, shard: int, change: Work) -> None:
        """Start, stop or restart hosting one shard. If its executor fails, close the shard and allow a later retry."""
        try:
            await change()
        except Unavailable as error:
            _LOG.warning(LogEvent("shard_change_failed", shard=shard, reason=error))
            await self._host.close(shard)
            await self._runtime.sleep(RETRY_SECONDS)
        self._changing.discard(shard)
        self._looked_at = None

    async def _add(self, shard: int) -> None:
        link = await self._host.open(shard)
        head: HeadInfo | None = await link.request(Head())
        if head is not None and head.result.number == 0 and self._must_download(shard):
            head = await self._state_sync.bring(shard, link, lambda: shard in self._wanted)
        if head is None:
            await self._remove(shard)
            return
        self._needs_state.discard(shard)
        await self._host.follow(shard, head)
        _LOG.info(LogEvent("shard_taken_up", shard=shard, height=head.result.number))
        self._spawn(partial(self._state_sync.fetch_pool, shard))

    def _must_download(self, shard: int) -> bool:
        """Return whether a shard with an empty database needs state sync, because it cannot replay all blocks from genesis."""
        state = self._core.beacon.final_state
        is_given_up = shard in self._needs_state and state.shards[shard].height > 0
        return is_given_up or shard_height_min(self._core.context.read, state, shard) > 0

    async def _confirm_skip(self, shard: int) -> None:
        """Check that a peer can serve a newer state of the shard. If so, mark the local database for replacement; if not, retry later."""
        chain = self._core.shards[shard]
        height = self._core.beacon.final_state.shards[shard].height
        if await self._state_sync.is_available(shard, await self._host.open(shard)) and chain.tree.head.info.height < height:
            chain.forks.mark_outdated()
        else:
            chain.sync.postpone_skip()
            await self._runtime.sleep(RETRY_SECONDS)

    async def _give_up(self, shard: int, is_lost: bool, height: int) -> None:
        """Discard a shard's database because it has diverged or cannot catch up. Resync the shard if this node still needs it."""
        self._needs_state.add(shard)
        await self._host.release(shard, is_resync=not is_lost)
        if is_lost or height or shard not in self._wanted:
            await self._remove(shard, is_lost=is_lost, outdated_at=height)
        if shard in self._wanted:
            await self._add(shard)

    async def _drop(self, shard: int) -> None:
        await self._host.release(shard, is_resync=False)
        await self._remove(shard)
        _LOG.info(LogEvent("shard_given_up", shard=shard))

    async def _remove(self, shard: int, *, is_lost: bool = False, outdated_at: int = 0) -> None:
        await self._host.close(shard)
        await self._host.remove(shard, is_lost=is_lost, outdated_at=outdated_at)
