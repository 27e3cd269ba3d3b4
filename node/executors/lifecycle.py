"""Starts and stops all executors of a node together."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager

import trio

from node.executors.executor import Executor
from node.executors.launcher import Launcher
from node.executors.link import ExecutorLink
from shard.results import HeadInfo

SHUTDOWN_TIMEOUT_SECONDS = 4.5
"""Time for the executors to finish their work at shutdown before they are killed. Keeps the whole shutdown under ten seconds."""


async def start_all(links: Mapping[int, Executor], launcher: Launcher | None, executors: trio.Nursery) -> dict[int, HeadInfo]:
    """Start all executors concurrently, and return their heads by shard."""
    heads: dict[int, HeadInfo] = {}
    if launcher is not None:
        processes = [link for link in links.values() if isinstance(link, ExecutorLink)]
        for link, child in zip(processes, await launcher.fork(len(processes)), strict=False):
            link.forked = child

    async def start(shard: int) -> None:
        heads[shard] = await links[shard].start(executors)

    async with trio.open_nursery() as nursery:
        for shard in links:
            nursery.start_soon(start, shard)
    return {shard: heads[shard] for shard in links}


@asynccontextmanager
async def stopping_all(links: Mapping[int, Executor]) -> AsyncIterator[None]:
    """Stop all executors concurrently when the context exits."""
    try:
        yield
    finally:
        with trio.CancelScope(shield=True, deadline=trio.current_time() + SHUTDOWN_TIMEOUT_SECONDS):
            async with trio.open_nursery() as nursery:
                for link in links.values():
                    nursery.start_soon(link.stop)
