"""Downloads a newer state beside a shard's database, and decides whether it replaces that database (docs/decisions/0032-catching-up.md).

The core follows the shard on the old database throughout, and keeps requesting ranges of blocks.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from enum import Enum
from functools import partial
from typing import Protocol

from node.core.chains.shard_chain import ShardChain
from node.core.core import Core
from node.driver.block_work import ExecutorClient
from node.driver.peer_client import PAUSE_SECONDS
from node.driver.runtime import Runtime
from node.driver.state_sync import StateSync
from node.executors.requests.base import Request, Result
from primitives.receipts import Summary
from primitives.support.log_events import LogEvent
from shard.results import HeadInfo

RANGES_WAIT_SECONDS = 10.0
"""A download stops once the planner has not asked for it for this long. A complete one waits this long for a peer with the old blocks."""
FREE_BYTES_MIN = 256 * 1024 * 1024
"""A download pauses while the disk has less free space, because a full disk would stop the node. A state's size is not known in advance."""

_LOG = logging.getLogger("shardnet.node")


class DownloadHost(Protocol):
    """The second database of a shard, which receives a download."""

    def download(self, shard: int) -> AbstractAsyncContextManager[ExecutorClient]:
        """Return a context in which an executor runs on the second database. That is created, or resumed if it exists."""

    async def discard_download(self, shard: int) -> None:
        """Delete a shard's closed second database, if there is one."""

    async def free_bytes(self) -> int | None:
        """Return the free space on the disk of the databases, or None if it is unknown."""


class Outcome(Enum):
    """The decision about a shard's old database."""

    KEEP = "keep"
    REPLACE = "replace"
    ARCHIVE = "archive"
    """Replace it, but never delete it: the new database lacks undelivered receipts, of which it may have the last copy."""


class _Throttled:
    """An executor whose requests first wait for `has_room`."""

    def __init__(self, link: ExecutorClient, has_room: Callable[[], Awaitable[None]]) -> None:
        self._link = link
        self._has_room = has_room

    async def request(self, request: Request[Result]) -> Result:
        await self._has_room()
        return await self._link.request(request)


class Replacement:
    """Prepares a new database for each shard that cannot catch up block by block."""

    def __init__(self, core: Core, host: DownloadHost, state_sync: StateSync, runtime: Runtime) -> None:
        self._core = core
        self._host = host
        self._state_sync = state_sync
        self._runtime = runtime
        self._asked_at: dict[int, float] = {}
        """The last time at which each shard's planner asked to skip. It stops asking whenever a range is executing."""

    def after_turn(self) -> None:
        for shard, chain in self._core.shards.items():
            if chain.sync.must_skip:
                self._asked_at[shard] = self._runtime.now()

    async def prepare(self, chain: ShardChain, old: ExecutorClient, is_wanted: Callable[[], bool]) -> Outcome:
        """Download a newer state of a shard while `is_wanted()`. Return whether it replaces the database behind `old`.

        An unfinished download stays on disk. Otherwise a peer could keep restarting it by serving a few blocks.
        """
        shard = chain.number

        def is_needed() -> bool:
            return is_wanted() and (chain.forks.is_outdated or self._runtime.now() - self._asked_at.get(shard, 0.0) < RANGES_WAIT_SECONDS)

        await self._wait_for_room(shard, is_needed)
        if not is_needed():
            return Outcome.KEEP
        async with self._host.download(shard) as link:
            head = await self.download(shard, link, is_needed, 0 if chain.forks.is_outdated else chain.tree.head.info.height)
            if head is None:
                _LOG.info(LogEvent("state_sync_stopped", shard=shard))
                return Outcome.KEEP
            unserved = await self._state_sync.outgoing.fetch(shard, link, Summary.decode(head.result.summary).outgoing, old)
        if await self._stays_stuck(chain, head.result.number, is_wanted):
            return Outcome.REPLACE if unserved is None else Outcome.ARCHIVE
        _LOG.info(LogEvent("state_sync_stopped", shard=shard))
        await self._host.discard_download(shard)
        return Outcome.KEEP

    async def download(self, shard: int, link: ExecutorClient, is_wanted: Callable[[], bool], above: int = 0) -> HeadInfo | None:
        """Run `StateSync.bring`, and pause it whenever the disk is short of space."""
        throttled = _Throttled(link, partial(self._wait_for_room, shard, is_wanted))
        return await self._state_sync.bring(shard, throttled, is_wanted, above)

    async def _stays_stuck(self, chain: ShardChain, height: int, is_wanted: Callable[[], bool]) -> bool:
        """Wait until the planner asks to skip again, and return True. Return False if the old database reaches `height` first.

        A peer that has just connected serves a small state sooner than the planner tries it for blocks. So the planner gets time first.
        """
        earliest = self._runtime.now() + RANGES_WAIT_SECONDS
        while is_wanted():
            if chain.forks.is_outdated:
                return True
            if chain.tree.head.info.height >= height:
                return False
            if self._asked_at.get(chain.number, 0.0) >= earliest:
                return True
            await self._runtime.sleep(PAUSE_SECONDS)
        return False

    async def _wait_for_room(self, shard: int, is_needed: Callable[[], bool]) -> None:
        """Wait until the disk has `FREE_BYTES_MIN` free, or the download is no longer needed."""
        paused = self._state_sync.paused
        while is_needed() and (free := await self._host.free_bytes()) is not None and free < FREE_BYTES_MIN:
            if shard not in paused:
                _LOG.warning(LogEvent("state_sync_paused", shard=shard, free_bytes=free, needed_bytes=FREE_BYTES_MIN))
            paused[shard] = f"the disk has {free // 10**6} MB free: free some space, until over {FREE_BYTES_MIN // 10**6} MB stay free"
            await self._runtime.sleep(PAUSE_SECONDS)
        paused.pop(shard, None)
