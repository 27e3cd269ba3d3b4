"""Downloads a newer state beside a shard's database, and decides whether it replaces that database.

See docs/contributing/decisions/catching-up.md.

The core follows the shard on the old database throughout, and keeps requesting ranges of blocks. While those do not arrive, the old
database must not delay the download: a timeout does not stop it, and the node does not read gossip that it cannot use.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Protocol

from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.sync.ranges import is_far
from node.driver.block_work import ExecutorClient
from node.driver.peer_client import PAUSE_SECONDS
from node.driver.runtime import Runtime
from node.driver.state_sync import StateSync
from node.executors.requests.base import Request, Result
from primitives.receipts import Summary
from primitives.support.log_events import LogEvent
from shard.results import HeadInfo

RANGES_WAIT_SECONDS = 10.0
"""A download stops once blocks have been enough for this long. A peer with the old blocks also gets this long to offer them."""
FREE_BYTES_MIN = 256 * 1024 * 1024
"""A download pauses while the disk has less free space, because a full disk would stop the node. A state's size is not known in advance."""

_LOG = logging.getLogger("shardnet.node")


class DownloadHost(Protocol):
    """The second database of a shard, which receives a download."""

    async def open_download(self, shard: int) -> ExecutorClient:
        """Start an executor on the second database, and return it. The database is created, or resumed if it exists."""

    async def close_download(self, shard: int) -> None:
        """Stop the executor of a shard's second database, if it runs. This works in a cancelled task too."""

    async def discard_download(self, shard: int) -> None:
        """Close and delete a shard's second database, if there is one."""

    def set_gossip(self, shard: int, is_on: bool) -> None:
        """Subscribe to the gossip of a followed shard, or unsubscribe."""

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


@dataclass(slots=True)
class _Attempt:
    """One attempt to replace a shard's database. Times are in seconds."""

    chain: ShardChain
    began_at: float
    asked_at: float
    """The last time at which the planner asked to skip. It stops asking whenever a range is executing or its requests time out."""
    reached: tuple[int, int]
    """A value that changes whenever the old database downloads or executes final blocks."""
    advanced_at: float = float("-inf")
    is_muted: bool = False


def _reached(chain: ShardChain) -> tuple[int, int]:
    return chain.sync.ranges.last, chain.sync.executed_ms


class Replacement:
    """Prepares a new database for each shard that cannot catch up block by block."""

    def __init__(self, core: Core, host: DownloadHost, state_sync: StateSync, runtime: Runtime) -> None:
        self._core = core
        self._host = host
        self._state_sync = state_sync
        self._runtime = runtime
        self._attempts: dict[int, _Attempt] = {}

    def after_turn(self) -> None:
        """Track the shards that are being replaced. Unsubscribe from the gossip of those that are too far behind to use it."""
        now = self._runtime.now()
        for attempt in self._attempts.values():
            chain = attempt.chain
            if chain.sync.must_skip:
                attempt.asked_at = now
            if _reached(chain) != attempt.reached:
                attempt.reached = _reached(chain)
                attempt.advanced_at = now
            at = chain.position()
            self._mute(attempt, is_far(at.proven, at.final))

    def _mute(self, attempt: _Attempt, is_muted: bool) -> None:
        shard = attempt.chain.number
        if is_muted != attempt.is_muted and self._core.shards.get(shard) is attempt.chain:
            attempt.is_muted = is_muted
            self._host.set_gossip(shard, not is_muted)

    async def finish(self, shard: int) -> None:
        """Clean up after `prepare` and any switch: restore the gossip of a shard that keeps its database, and close the download."""
        if (attempt := self._attempts.pop(shard, None)) is not None:
            self._mute(attempt, False)
        await self._host.close_download(shard)

    async def prepare(self, chain: ShardChain, old: ExecutorClient, is_wanted: Callable[[], bool]) -> Outcome:
        """Download a newer state of a shard while `is_wanted()`. Return whether it replaces the database behind `old`. Then call `finish`.

        An unfinished download stays on disk. Otherwise a peer could keep restarting it by serving a few blocks.
        """
        shard = chain.number
        attempt = _Attempt(chain, self._runtime.now(), self._runtime.now(), _reached(chain))
        self._attempts[shard] = attempt

        def is_needed() -> bool:
            return is_wanted() and (chain.forks.is_outdated or not self._has_blocks(attempt))

        await self._wait_for_room(shard, is_needed)
        if not is_needed():
            return Outcome.KEEP
        link = await self._host.open_download(shard)
        head = await self.download(shard, link, is_needed, 0 if chain.forks.is_outdated else chain.tree.head.info.height)
        if head is None:
            _LOG.info(LogEvent("state_sync_stopped", shard=shard))
            return Outcome.KEEP
        unserved = await self._state_sync.outgoing.fetch(shard, link, Summary.decode(head.result.summary).outgoing, old)
        if await self._stays_stuck(attempt, head.result.number, is_wanted):
            return Outcome.REPLACE if unserved is None else Outcome.ARCHIVE
        _LOG.info(LogEvent("state_sync_stopped", shard=shard))
        await self._host.discard_download(shard)
        return Outcome.KEEP

    async def download(self, shard: int, link: ExecutorClient, is_wanted: Callable[[], bool], above: int = 0) -> HeadInfo | None:
        """Run `StateSync.bring`, and pause it whenever the disk is short of space."""
        throttled = _Throttled(link, partial(self._wait_for_room, shard, is_wanted))
        return await self._state_sync.bring(shard, throttled, is_wanted, above)

    def _has_blocks(self, attempt: _Attempt) -> bool:
        """Return whether the old database is catching up or has caught up. A planner that is merely silent proves neither."""
        since = self._runtime.now() - RANGES_WAIT_SECONDS
        at = attempt.chain.position()
        return attempt.asked_at <= since and (attempt.advanced_at > since or at.final >= at.proven)

    def _is_hopeless(self, attempt: _Attempt) -> bool:
        """Return whether every peer refuses the old database's next blocks, and no further peer is worth waiting for."""
        context = self._core.context
        has_all_peers = bool(context.expected_peers) and context.is_assembled
        has_waited = self._runtime.now() - attempt.began_at >= RANGES_WAIT_SECONDS
        return (has_all_peers or has_waited) and attempt.chain.sync.is_refused(attempt.chain.position())

    async def _stays_stuck(self, attempt: _Attempt, height: int, is_wanted: Callable[[], bool]) -> bool:
        """Wait until the old database is known to be stuck, and return True. Return False if it reaches `height` first.

        A peer that has just connected serves a small state sooner than the planner tries it for blocks. So unless all peers have refused,
        the planner gets time, and must then ask to skip again.
        """
        chain = attempt.chain
        earliest = self._runtime.now() + RANGES_WAIT_SECONDS
        while is_wanted():
            if chain.forks.is_outdated:
                return True
            if chain.tree.head.info.height >= height:
                return False
            if attempt.asked_at >= earliest or self._is_hopeless(attempt):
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
