"""The executors of a node, by shard. Which shards they are may change while the node runs (node/driver/shard_rotation.py)."""

from __future__ import annotations

import trio

from node.executors.executor import Executor
from node.executors.requests.base import Request, Result
from primitives.errors import ExecutorLost
from shard.results import HeadInfo


class Links(dict[int, Executor]):
    """An executor by shard; that of a shard which the node has given up refuses whatever is still under way."""

    def __missing__(self, shard: int) -> Executor:
        return _NotHosted(shard)


class _NotHosted(Executor):
    def __init__(self, shard: int) -> None:
        self._shard = shard

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        """Never called: it stands for one that has ended."""
        raise self._lost()

    async def stop(self) -> None:
        """It has stopped."""

    async def request(self, request: Request[Result]) -> Result:
        """Refuses, as one that was lost does."""
        raise self._lost()

    def _lost(self) -> ExecutorLost:
        return ExecutorLost(f"this node has given shard {self._shard} up: ask again, and another node answers")
