"""Adds and removes a simulated node's executors and disks when the node starts or stops hosting a shard."""

from __future__ import annotations

from collections.abc import Callable
from typing import Protocol

from node.core import effects as fx
from node.core.core import Core
from shard.pool import Pool, PoolLimits
from shard.results import HeadInfo
from shardnet.simulator.executors import Disk, Executor
from shardnet.simulator.executors.link import Link
from shardnet.simulator.overload import Load
from shardnet.simulator.runtime import SimulatedRuntime, Wait


class HostedNode(Protocol):
    """The attributes and methods of `SimulatedNode` that are needed to change which shards the node hosts."""

    core: Core
    runtime: SimulatedRuntime
    load: Load
    disks: dict[int, Disk]
    downloads: dict[int, Disk]
    executors: dict[int, Executor]
    joining: dict[int, Executor]
    links: dict[int, Link]
    join_ms: int
    free_bytes: int | None

    def new_disk(self, shard: int) -> Disk: ...
    def clocks(self) -> fx.Now: ...
    def on_release(self, shard: int) -> None: ...
    def after_turn(self, turn: Callable[[], list[fx.Effect]], action: Callable[[], None]) -> None: ...


class SimulatedHost:
    """Opens and removes a simulated node's shards when its committees change. Implements `ShardHost`."""

    def __init__(self, node: HostedNode) -> None:
        self._node = node
        self._download_links: dict[int, Link] = {}
        self._unsubscribed: set[int] = set()
        node.load.unsubscribed = self._unsubscribed  # A task of an earlier start cannot change this set.

    async def open(self, shard: int) -> Link:
        node = self._node
        if shard not in node.links:
            await self._start_executor()
            if shard not in node.disks:
                node.disks[shard] = node.new_disk(shard)
            node.joining[shard] = node.disks[shard].open()
            node.links[shard] = Link(node.joining[shard])
        return node.links[shard]

    async def _start_executor(self) -> None:
        if self._node.join_ms:
            await self._node.runtime.sleep(self._node.join_ms / 1000)

    async def close(self, shard: int) -> None:
        self._node.joining.pop(shard, None)
        if shard in self._node.links:
            self._node.links.pop(shard).is_closed = True

    async def remove(self, shard: int, *, is_lost: bool, outdated_at: int) -> None:
        del self._node.disks[shard]

    async def open_download(self, shard: int) -> Link:
        node = self._node
        await self._start_executor()
        if shard not in node.downloads:
            node.downloads[shard] = node.new_disk(shard)
        self._download_links[shard] = Link(node.downloads[shard].open())
        return self._download_links[shard]

    async def close_download(self, shard: int) -> None:
        if shard in self._download_links:
            self._download_links.pop(shard).is_closed = True

    def set_gossip(self, shard: int, is_on: bool) -> None:
        if is_on:
            self._unsubscribed.discard(shard)
        else:
            self._unsubscribed.add(shard)

    async def discard_download(self, shard: int) -> None:
        await self.close_download(shard)
        self._node.downloads.pop(shard, None)

    async def free_bytes(self) -> int | None:
        return self._node.free_bytes

    async def switch(self, shard: int, *, outdated_at: int, must_archive: bool) -> None:
        node = self._node
        node.disks[shard] = node.downloads.pop(shard)
        node.joining[shard] = node.disks[shard].open()
        node.links[shard] = Link(node.joining[shard])

    async def follow(self, shard: int, head: HeadInfo) -> None:
        node = self._node

        def turn() -> list[fx.Effect]:
            node.executors[shard] = node.joining.pop(shard)
            self.set_gossip(shard, True)
            return node.core.host(shard, head, Pool(PoolLimits()), node.clocks())

        await self._turn(turn)

    async def release(self, shard: int, *, is_resync: bool) -> None:
        node = self._node

        def turn() -> list[fx.Effect]:
            node.joining[shard] = node.executors.pop(shard)
            node.on_release(shard)
            self.set_gossip(shard, False)
            return node.core.release(shard, node.clocks(), is_resync=is_resync)

        await self._turn(turn)

    async def _turn(self, turn: Callable[[], list[fx.Effect]]) -> None:
        """Run `turn`, a function that calls the node's state machine, and wait until the resulting writes are on disk."""
        await Wait(lambda resume: self._node.after_turn(turn, lambda: resume(None)))
