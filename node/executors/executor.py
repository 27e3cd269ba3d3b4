"""The common interface of shard executors that run in a process or in threads. Also has the registry of a node's executors."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from pathlib import Path

import trio

from node.executors.requests.base import Request, Result
from node.executors.requests.work import Hold, Resume
from node.executors.spares import Spares
from primitives.errors import ExecutorLost
from shard.engine.native.loading import FALLBACK, warn_of_cache, warn_once
from shard.results import HeadInfo


class Executor(ABC):
    """Executes one shard's blocks and serves reads of its database. `node.executors.requests` lists the operations."""

    _native_problem: str | None = None
    _cache_problem: str | None = None
    on_limit: Callable[[str], None] = staticmethod(lambda _: None)
    """Receives the name of the limit for which a hung executor is replaced."""
    prints_calls = False
    """True if running a call has an effect, because its console logs and its revert are printed. Calls are then never cached."""

    @property
    def hang(self) -> str | None:
        """A sentence for the operator while the executor does not respond, or its replacement is starting. Otherwise None."""
        return None

    @property
    def problem(self) -> str | None:
        """A sentence that says why the executor cannot serve requests now, or None."""
        return self.hang

    @property
    def lacks_native_code(self) -> bool:
        """True if the executor should run the native interpreter, but has fallen back to py-evm, at its start or since."""
        return (self._native_problem or FALLBACK.problem) is not None

    @property
    def warnings(self) -> tuple[str, ...]:
        """Sentences for the operator about problems with the native interpreter."""
        problem = self._native_problem or FALLBACK.problem
        fallback = problem and f"contracts run on the slower reference engine, because {problem}"
        return tuple(warning for warning in (fallback, self._cache_problem) if warning)

    @abstractmethod
    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        """Open the shard's database, or create it from genesis, and return its head. Background tasks run in `nursery`.

        Raises:
            StartupRefused: the database belongs to another network or shard, or is in use.
            StorageFailed: the disk is full.
            ExecutorLost: the executor exited, or hung repeatedly.
        """

    @abstractmethod
    async def stop(self) -> None:
        """Stop the executor, giving running requests a short time to finish. Later requests raise ExecutorLost."""

    @abstractmethod
    async def request(self, request: Request[Result]) -> Result:
        """Run a request and return its result. Cancelling the caller cancels a read, but not a write or a control request.

        Raises:
            Busy: the queue for this kind of request is full (`block_queue_max`, `own_queue_max`, `read_queue_max`, `call_queue_max`).
            ExecutorLost: the executor exited before responding, or did not restart in time. The request may be repeated.
            RequestCrashed: a client's request hit a bug.
            StorageFailed: a write to the shard's database failed. This stops the node.
            InvalidBlock, InvalidQuery, InvalidTransaction, Interrupted: see the request type.
        """

    async def hold(self) -> None:
        """Close the database until `resume` is called, so that its files can be copied or replaced.

        This aborts slow client reads and cancellable block executions. All other requests wait until the database reopens.
        """
        await self.request(Hold())

    async def resume(self, moved_to: Path | None = None) -> HeadInfo:
        """Reopen the database, whose files may have been replaced, or whose folder was renamed to `moved_to`. Return its head."""
        return await self.request(Resume("" if moved_to is None else str(moved_to)))

    def note_native_problems(self, problem: str | None, cache_problem: str | None) -> None:
        """Record why native code cannot run in this executor, and why it is not cached. All executors of a process share one warning."""
        self._native_problem = problem
        self._cache_problem = cache_problem
        if problem is not None:
            warn_once(problem)
        if cache_problem is not None:
            warn_of_cache(cache_problem)

    def note_fallback(self, problem: str) -> None:
        """Record why native code has become unavailable in the executor's process."""
        self.note_native_problems(problem, self._cache_problem)


class Links(dict[int, Executor]):
    """Maps each shard to its executor. A shard that this node does not host gets a stub that raises ExecutorLost."""

    def __init__(self, links: Mapping[int, Executor] | None = None) -> None:
        super().__init__(links or {})
        self.spares = Spares()

    def __missing__(self, shard: int) -> Executor:
        return _NotHosted(shard)


class _NotHosted(Executor):
    def __init__(self, shard: int) -> None:
        self._shard = shard

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        raise self._lost()

    async def stop(self) -> None:
        """Do nothing: the shard's executor has already stopped."""

    async def request(self, request: Request[Result]) -> Result:
        raise self._lost()

    def _lost(self) -> ExecutorLost:
        return ExecutorLost(f"this node no longer hosts shard {self._shard}: try again, and the request is forwarded")
