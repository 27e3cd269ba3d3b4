"""Starts and stops all executors of a node together."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import trio

from node.executors.executor import Links
from node.executors.launcher import Launcher
from node.executors.link import ExecutorLink
from shard.results import HeadInfo

SHUTDOWN_TIMEOUT_SECONDS = 4.5
"""Time for the executors to finish their work at shutdown before they are killed. Keeps the whole shutdown under ten seconds."""


async def start_all(links: Links, launcher: Launcher | None, executors: trio.Nursery, *, with_spares: bool = False) -> dict[int, HeadInfo]:
    """Start all executors concurrently, and return their heads by shard. `with_spares` also forks one idle process per executor."""
    heads: dict[int, HeadInfo] = {}
    if launcher is not None:
        processes = [link for link in links.values() if isinstance(link, ExecutorLink)]
        children = await launcher.fork(len(processes) * (2 if with_spares else 1))
        links.spares.add(children[len(processes) :])
        for link, child in zip(processes, children, strict=False):
            link.forked = child

    async def start(shard: int) -> None:
        heads[shard] = await links[shard].start(executors)

    async with trio.open_nursery() as nursery:
        for shard in links:
            nursery.start_soon(start, shard)
    return {shard: heads[shard] for shard in links}


@asynccontextmanager
async def stopping_all(links: Links) -> AsyncIterator[None]:
    """Stop all executors concurrently when the context exits."""
    try:
        yield
    finally:
        with trio.CancelScope(shield=True, deadline=trio.current_time() + SHUTDOWN_TIMEOUT_SECONDS):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(links.spares.close)
                for link in links.values():
                    nursery.start_soon(link.stop)
