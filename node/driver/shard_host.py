"""Starts and stops the shards that the daemon hosts, including their executor processes and database folders."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol

import trio

from node.core.core import Core
from node.core.effects import Now
from node.driver.inbox import Inbox
from node.executors.executor import Executor, Links
from node.executors.link import ExecutorLink
from node.hosting import folders
from primitives.errors import StartupRefused, Unavailable
from shard.pool import Pool
from shard.results import HeadInfo


class ShardListener(Protocol):
    """A component that keeps per-shard state and must know when the node adds or drops a shard."""

    def host(self, shard: int) -> None:
        """Set up state for a shard that the node has started to host."""

    async def release(self, shard: int) -> None:
        """Release the state of a shard that this node stops hosting."""


@dataclass
class ProcessHost:
    """Starts and stops shards on a real (not simulated) node, as `node.driver.shard_rotation` directs."""

    core: Core
    links: Links
    inbox: Inbox
    now: Callable[[], Now]
    listeners: tuple[ShardListener, ...]
    executors: trio.Nursery
    make_link: Callable[[int, Path], Executor]
    make_pool: Callable[[], Pool]
    folder_of: Callable[[int], Path]
    prunes: bool
    """True if an outdated database is deleted. Otherwise it is moved aside, because it holds history."""
    subscribe: Callable[[int, bool], None]
    """A function (shard, is_on) that subscribes to a shard's gossip, or unsubscribes."""
    _downloads: dict[int, Executor] = field(default_factory=dict)
    _turned: trio.Event = field(default_factory=trio.Event)

    def after_turn(self) -> None:
        """Signal that the core has handled a batch of events, and that the resulting records are on disk."""
        turned = self._turned
        self._turned = trio.Event()
        turned.set()
        if self.links.spares and self.core.has_caught_up(self.core.shards):
            self.executors.start_soon(self.links.spares.close)

    async def open(self, shard: int) -> Executor:
        if shard not in self.links:
            link = self.make_link(shard, self.folder_of(shard))
            await link.start(self.executors)
            self.links[shard] = link
        return self.links[shard]

    async def close(self, shard: int) -> None:
        link = self.links.pop(shard, None)
        if link is not None:
            await link.stop()

    async def remove(self, shard: int, *, is_lost: bool, outdated_at: int) -> None:
        if outdated_at and not is_lost and not self.prunes:
            await trio.to_thread.run_sync(folders.archive, self.folder_of(shard), outdated_at)
        else:
            await trio.to_thread.run_sync(folders.set_aside if is_lost else folders.remove, self.folder_of(shard))

    async def open_download(self, shard: int) -> Executor:
        try:
            link = self.make_link(shard, folders.download_of(self.folder_of(shard)))
            if isinstance(link, ExecutorLink):
                link.forked = self.links.spares.take()
            await link.start(self.executors)
        except StartupRefused as error:
            await self.discard_download(shard)
            raise Unavailable(f"the unfinished state download of shard {shard} cannot be opened, so it starts again") from error
        self._downloads[shard] = link
        return link

    async def close_download(self, shard: int) -> None:
        link = self._downloads.pop(shard, None)
        if link is not None:
            with trio.CancelScope(shield=True):
                await link.stop()

    def set_gossip(self, shard: int, is_on: bool) -> None:
        self.subscribe(shard, is_on)

    async def discard_download(self, shard: int) -> None:
        await self.close_download(shard)
        await trio.to_thread.run_sync(folders.discard_download, self.folder_of(shard))

    async def free_bytes(self) -> int | None:
        try:
            # A network file system may never respond.
            usage = await trio.to_thread.run_sync(shutil.disk_usage, self.folder_of(0).parent, abandon_on_cancel=True)  # type: ignore[call-arg]
        except OSError:
            return None
        return int(usage.free) if usage.total else None

    async def switch(self, shard: int, *, outdated_at: int, must_archive: bool) -> None:
        archives = must_archive or not self.prunes
        link = self._downloads[shard]
        await link.hold()
        await trio.to_thread.run_sync(folders.switch, self.folder_of(shard), outdated_at if archives else 0)
        await link.resume(self.folder_of(shard))
        self.links[shard] = self._downloads.pop(shard)

    async def follow(self, shard: int, head: HeadInfo) -> None:
        self.inbox.perform_soon(self.core.host(shard, head, self.make_pool(), self.now()))
        for listener in self.listeners:
            listener.host(shard)

    async def release(self, shard: int, *, is_resync: bool) -> None:
        for listener in self.listeners:
            await listener.release(shard)
        self.inbox.perform_soon(self.core.release(shard, self.now(), is_resync=is_resync))
        # Wait for the current turn, then for the one that persists the shard's removal.
        await self._turned.wait()
        self.inbox.perform_soon([])
        await self._turned.wait()
