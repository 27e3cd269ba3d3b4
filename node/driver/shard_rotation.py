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
from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.history.bounds import shard_height_min
from node.driver.block_work import ExecutorClient
from node.driver.replacement import DownloadHost, Outcome, Replacement
from node.driver.runtime import TRIO, Runtime, Work
from node.driver.state_sync import StateSync
from node.executors.requests.work import Head
from primitives.errors import Unavailable
from primitives.support.log_events import LogEvent
from shard.results import HeadInfo

RETRY_SECONDS = 1.0
"""Delay before a failed change of a shard is tried again."""

_LOG = logging.getLogger("shardnet.node")


class ShardHost(DownloadHost, Protocol):
    """The executors and database folders of a node."""

    async def open(self, shard: int) -> ExecutorClient:
        """Return a shard's executor, starting it if necessary. Create the shard's database if it does not exist."""

    async def close(self, shard: int) -> None:
        """Stop a shard's executor, if it runs."""

    async def remove(self, shard: int, *, is_lost: bool, outdated_at: int) -> None:
        """Delete a shard's closed database, or move it aside if it may still be useful.

        `is_lost` means that it conflicts with a crosslink. `outdated_at` is its height if it is too far behind to catch up, or else 0.
        """

    async def switch(self, shard: int, *, outdated_at: int, must_archive: bool) -> None:
        """Put a shard's complete download in the place of its database, which must be closed and has the height `outdated_at`.

        The download's executor becomes the shard's, because starting another one takes long on a busy machine.
        The old database is deleted if it has no blocks or the node prunes, unless `must_archive`. A crash leaves one of the two in place.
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
        self._may_replay = set(core.context.archived_shards)
        """Shards that are replayed if their database diverges. Each gets one try, because no replay passes an invalid crosslinked block."""
        self._replacement = Replacement(core, host, state_sync, runtime)
        self._downloads = set(range(core.context.parameters.shard_count))
        """Shards that may have an unfinished download on disk. At the start, all may."""
        self._checked: dict[int, ShardChain] = {}
        """The followed chains whose outgoing receipts have been checked, or are being fetched."""

    def after_turn(self) -> None:
        """Start adding, dropping or replacing this node's shards as needed. Call this after each batch of consensus events."""
        core = self._core
        state = self._core.beacon.final_state
        self._replacement.after_turn()
        is_stranded = any(chain.forks.is_outdated or chain.is_lost or chain.sync.must_skip for chain in core.shards.values())
        if core.production.is_sole_producer and not is_stranded and self._wanted <= core.shards.keys():
            return  # Its snapshots need a fixed set of shards, so it only finishes catching up.
        if (state is self._looked_at and not is_stranded) or not core.has_caught_up(()):
            return
        self._looked_at = state
        self._wanted = self.kept | seated_shards(state, core.context.local)
        for shard in range(state.beacon):
            if shard not in self._changing and (change := self._change_of(shard)) is not None:
                self._changing.add(shard)
                self._spawn(partial(self._run, shard, change))
        for chain in core.shards.values():
            if self._checked.get(chain.number) is not chain:
                self._spawn(partial(self._complete_outgoing, chain))
        self._checked = dict(core.shards)

    def _change_of(self, shard: int) -> Work | None:
        chain = self._core.shards.get(shard)
        is_wanted = shard in self._wanted
        if chain is None:
            return partial(self._add, shard) if is_wanted else self._cleanup_of(shard)
        state = self._core.beacon.final_state
        height = chain.tree.head.info.height
        if chain.is_lost or (chain.forks.is_outdated and not (height and is_wanted)):
            return partial(self._give_up, shard, chain.is_lost, height)
        if not is_wanted:
            # A database that is newer than the beacon state may hold final blocks that the successors in that state never had.
            return partial(self._drop, shard) if has_successors(state, shard) and not chain.validation.lacks_head_reference else None
        if chain.forks.is_outdated or chain.sync.must_skip:
            return partial(self._replace, chain)
        return self._cleanup_of(shard) if height >= state.shards[shard].height else None

    def _cleanup_of(self, shard: int) -> Work | None:
        return partial(self._discard_download, shard) if shard in self._downloads else None

    async def _discard_download(self, shard: int) -> None:
        await self._host.discard_download(shard)
        self._downloads.discard(shard)

    def _follows(self, chain: ShardChain) -> bool:
        return self._core.shards.get(chain.number) is chain

    async def _complete_outgoing(self, chain: ShardChain) -> None:
        if self._follows(chain):
            await self._state_sync.outgoing.complete(chain.number, await self._host.open(chain.number), partial(self._follows, chain))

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
            head = await self._replacement.download(shard, link, lambda: shard in self._wanted)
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

    async def _replace(self, chain: ShardChain) -> None:
        """Download a newer state beside a shard's database. Switch to it once it is complete, unless ranges have helped meanwhile."""
        shard = chain.number

        def is_wanted() -> bool:
            return self._follows(chain) and not chain.is_lost and shard in self._wanted

        self._downloads.add(shard)
        try:
            outcome = await self._prepare(chain, is_wanted)
            if outcome is not Outcome.KEEP:
                chain.forks.mark_outdated()
                await self._host.release(shard, is_resync=True)
                await self._host.close(shard)
                await self._host.switch(shard, outdated_at=chain.tree.head.info.height, must_archive=outcome is Outcome.ARCHIVE)
        finally:
            await self._replacement.finish(shard)
        if outcome is Outcome.KEEP:
            await self._runtime.sleep(RETRY_SECONDS)
        else:
            await self._add(shard)

    async def _prepare(self, chain: ShardChain, is_wanted: Callable[[], bool]) -> Outcome:
        try:
            return await self._replacement.prepare(chain, await self._host.open(chain.number), is_wanted)
        except Unavailable as error:
            # The core still follows the shard, so its executor must stay open.
            _LOG.warning(LogEvent("shard_change_failed", shard=chain.number, reason=error))
            return Outcome.KEEP

    async def _give_up(self, shard: int, is_lost: bool, height: int) -> None:
        """Stop following a shard whose database has diverged, or is outdated and empty or unneeded. Resync the shard if it is needed."""
        if is_lost and shard in self._may_replay:
            self._may_replay.remove(shard)
        else:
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
