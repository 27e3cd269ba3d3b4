"""Adds and removes a simulated node's executors and disks when the node starts or stops hosting a shard."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from node.core import effects as fx
from node.core.core import Core
from shard.pool import Pool, PoolLimits
from shard.results import HeadInfo
from shardnet.simulator.executors import Disk, Executor
from shardnet.simulator.executors.link import Link
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.node.folder import Folder
from shardnet.simulator.node.turns import Turns
from shardnet.simulator.overload import Load
from shardnet.simulator.runtime import Wait


class OpenShards:
    """The executors that a node's process has opened, by shard. At its start, it follows every shard that has a disk."""

    def __init__(self, disks: Mapping[int, Disk]) -> None:
        self.followed: dict[int, Executor] = {shard: disk.open() for shard, disk in disks.items()}
        """The executors of the shards that the core follows."""
        self.joining: dict[int, Executor] = {}
        """The executors that are downloading their shard's state. They have a disk, but the core does not follow them yet."""
        self.links = {shard: Link(executor) for shard, executor in self.followed.items()}
        """The connections to both kinds of executor."""
        self.unsubscribed: set[int] = set()
        """The shards whose gossip the process has unsubscribed from."""


class SimulatedHost:
    """Opens and removes a simulated node's shards when its committees change. Implements `ShardHost`."""

    def __init__(
        self, core: Core, shards: OpenShards, folder: Folder, turns: Turns, clock: NodeClock, load: Load, on_release: Callable[[int], None]
    ) -> None:
        """Create the host. It calls `on_release(shard)` just before the core stops following a shard."""
        self._core = core
        self._shards = shards
        self._folder = folder
        self._turns = turns
        self._clock = clock
        self._load = load
        self._on_release = on_release
        self._download_links: dict[int, Link] = {}

    async def open(self, shard: int) -> Link:
        if shard not in self._shards.links:
            await self._start_executor()
            if shard not in self._folder.disks:
                self._folder.disks[shard] = self._folder.new_disk(shard)
            self._shards.joining[shard] = self._folder.disks[shard].open()
            self._shards.links[shard] = Link(self._shards.joining[shard])
        return self._shards.links[shard]

    async def _start_executor(self) -> None:
        if self._load.join_ms:
            await Wait(lambda resume: self._clock.later(self._load.join_ms, resume, None))

    async def close(self, shard: int) -> None:
        self._shards.joining.pop(shard, None)
        if shard in self._shards.links:
            self._shards.links.pop(shard).is_closed = True

    async def remove(self, shard: int, *, is_lost: bool, outdated_at: int) -> None:
        del self._folder.disks[shard]

    async def open_download(self, shard: int) -> Link:
        await self._start_executor()
        if shard not in self._folder.downloads:
            self._folder.downloads[shard] = self._folder.new_disk(shard)
        self._download_links[shard] = Link(self._folder.downloads[shard].open())
        return self._download_links[shard]

    async def close_download(self, shard: int) -> None:
        if shard in self._download_links:
            self._download_links.pop(shard).is_closed = True

    def set_gossip(self, shard: int, is_on: bool) -> None:
        if is_on:
            self._shards.unsubscribed.discard(shard)
        else:
            self._shards.unsubscribed.add(shard)

    async def discard_download(self, shard: int) -> None:
        await self.close_download(shard)
        self._folder.downloads.pop(shard, None)

    async def free_bytes(self) -> int | None:
        return self._folder.free_bytes

    async def switch(self, shard: int, *, outdated_at: int, must_archive: bool) -> None:
        self._folder.disks[shard] = self._folder.downloads.pop(shard)
        self._shards.joining[shard] = self._folder.disks[shard].open()
        self._shards.links[shard] = Link(self._shards.joining[shard])

    async def follow(self, shard: int, head: HeadInfo) -> None:
        def turn() -> list[fx.Effect]:
            self._shards.followed[shard] = self._shards.joining.pop(shard)
            self.set_gossip(shard, True)
            return self._core.host(shard, head, Pool(PoolLimits()), self._clock.now())

        await self._turn(turn)

    async def release(self, shard: int, *, is_resync: bool) -> None:
        def turn() -> list[fx.Effect]:
            self._shards.joining[shard] = self._shards.followed.pop(shard)
            self._on_release(shard)
            self.set_gossip(shard, False)
            return self._core.release(shard, self._clock.now(), is_resync=is_resync)

        await self._turn(turn)

    async def _turn(self, turn: Callable[[], list[fx.Effect]]) -> None:
        """Run `turn`, a function that calls the node's state machine, and wait until the resulting writes are on disk."""
        await Wait(lambda resume: self._turns.take_then(turn, lambda: resume(None)))
