"""A shard executor as the node sees it, wherever it runs."""

from __future__ import annotations

from abc import ABC, abstractmethod

import trio

from node.executors.requests.base import Request, Result
from node.executors.requests.work import Hold, Resume
from shard.results import HeadInfo


class Executor(ABC):
    """One shard's executor. `node.executors.requests` lists everything it can be asked."""

    @abstractmethod
    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        """Opens the shard's database, or creates it from genesis. Background tasks run in `nursery`.

        Raises:
            StartupRefused: the database belongs to another network or shard, or is in use.
            StorageFailed: there is no room for it.
            ExecutorLost: the executor ended, or was not ready in time.
        """

    @abstractmethod
    async def stop(self) -> None:
        """Ends the executor, which may finish the running requests within a deadline. Later requests raise ExecutorLost."""

    @abstractmethod
    async def request(self, request: Request[Result]) -> Result:
        """Answers a request. Cancelling withdraws the request, unless its lane is `BLOCK` or `CONTROL`.

        Raises:
            Busy: the lane's queue is full (`block_queue_max`, `own_queue_max`, `read_queue_max`, `call_queue_max`).
            ExecutorLost: the executor ended before it answered, or did not restart in time. The request may be repeated.
            RequestCrashed: a client's request met a bug.
            StorageFailed: block work could not be stored. This ends the node.
            InvalidBlock, InvalidQuery, InvalidTransaction, Interrupted: see the request type.
        """

    async def hold(self) -> None:
        """Closes the database so that its files can be copied or replaced. This ends calls; other requests wait for `resume`."""
        await self.request(Hold())

    async def resume(self) -> HeadInfo:
        """Reopens the database, whose files may have been replaced. Returns its head."""
        return await self.request(Resume())
