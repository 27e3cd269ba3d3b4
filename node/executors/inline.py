"""A shard executor that runs in the node's worker threads, for tests and minimal setups."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from functools import partial

import trio

from node.executors.call_scheduler import CallScheduler
from node.executors.executor import Executor
from node.executors.gate import CALL_DEADLINE_MS
from node.executors.requests.base import QUEUE_MAX, Lane, Request, Result, queue_limit
from node.executors.requests.work import Head
from node.executors.service import Service
from primitives.errors import Busy, ExecutorLost
from primitives.genesis import Genesis
from shard.database import Database
from shard.engines import DEFAULT_ENGINE
from shard.results import HeadInfo


async def run_call(calls: CallScheduler, job: Callable[[], Result], block_seconds: float = 0) -> Result:
    """Run a job on a `CallScheduler` and return its result. Cancelling the caller cancels the job.

    If the job can start at once, first wait synchronously for up to `block_seconds`. A quick job then needs no task switch.
    """
    is_busy = calls.is_busy
    call = calls.submit(job)
    with suppress(TimeoutError):
        call.future.exception(0 if is_busy else block_seconds)
    if not call.future.done():
        token = trio.lowlevel.current_trio_token()
        done = trio.Event()

        def report(_: object) -> None:
            with suppress(trio.RunFinishedError):
                token.run_sync_soon(done.set)

        call.future.add_done_callback(report)
        try:
            await done.wait()
        except trio.Cancelled:
            calls.withdraw(call)
            raise
    result: Result = call.future.result()
    return result


class InlineExecutor(Executor):
    """An executor that runs requests in the node's own threads, instead of in a separate process.

    It owns its database, and closes it in `stop`, or when `start` fails.
    """

    def __init__(
        self,
        genesis: Genesis,
        shard: int,
        database: Database,
        *,
        call_deadline_ms: int = CALL_DEADLINE_MS,
        engine: str = DEFAULT_ENGINE,
        is_compact: bool = False,
    ) -> None:
        self._genesis = genesis
        self._shard = shard
        self._database = database
        self._call_deadline_ms = call_deadline_ms
        self._engine = engine
        self._is_compact = is_compact
        self._service: Service | None = None
        self._limiters = {lane: trio.CapacityLimiter(1) for lane in Lane}
        self._held: Counter[Lane] = Counter()

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        del nursery
        try:
            self._service = await trio.to_thread.run_sync(self._open)
        except BaseException:
            self._database.close()
            raise
        self.note_native_problems(self._service.native_problem, self._service.cache_problem)
        return await self.request(Head())

    async def stop(self) -> None:
        service = self._service
        self._service = None
        if service is None:
            return
        service.end_calls()
        async with AsyncExitStack() as stack:
            for limiter in self._limiters.values():
                await stack.enter_async_context(limiter)
            await trio.to_thread.run_sync(service.calls.await_idle)
            service.close()

    async def request(self, request: Request[Result]) -> Result:
        lane = request.lane
        if lane is Lane.CALL and self._service is not None:
            return await run_call(self._service.calls, partial(self._perform, request, self._service.times_held))
        if self._held[lane] > QUEUE_MAX[lane]:
            raise Busy(queue_limit(lane))
        self._held[lane] += 1
        try:
            generation = 0 if self._service is None else self._service.times_held
            return await trio.to_thread.run_sync(self._perform, request, generation, limiter=self._limiters[lane])
        finally:
            self._held[lane] -= 1

    def _open(self) -> Service:
        return Service(self._genesis, self._shard, self._database, self._call_deadline_ms, self._engine, is_compact=self._is_compact)

    def _perform(self, request: Request[Result], generation: int) -> Result:
        service = self._service
        if service is None:
            raise ExecutorLost(f"the executor of shard {self._shard} has stopped")
        return service.perform(request, generation)
