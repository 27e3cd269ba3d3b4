"""A shard executor that runs in the node's worker threads, for tests and minimal setups."""

from __future__ import annotations

import os
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from functools import partial
from itertools import count

import trio

from node.executors.call_scheduler import CallScheduler
from node.executors.executor import Executor
from node.executors.gate import CALL_DEADLINE_MS
from node.executors.rebuild_time import count_rebuild_since
from node.executors.requests.base import QUEUE_MAX, Lane, Request, Result, queue_limit
from node.executors.requests.work import Head
from node.executors.service import Service
from node.executors.watchdog import Stall, Watchdog
from primitives.errors import Busy, ExecutorLost
from primitives.genesis import Genesis
from shard.database import Database
from shard.engines import DEFAULT_ENGINE
from shard.results import HeadInfo

UNFINISHED: set[Service] = set()
"""Services whose threads did not end while their executor stopped. Python would wait for such a thread at its exit."""


async def run_call(calls: CallScheduler, job: Callable[[], Result], block_seconds: float = 0) -> Result:
    """Run a job on a `CallScheduler` and return its result. Cancelling the caller cancels the job.

    If the job can start at once, first wait synchronously for up to `block_seconds`. A quick job then needs no task switch.
    """
    began = trio.current_time()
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
    if call.has_rebuilt:
        count_rebuild_since(began)
    result: Result = call.future.result()
    return result


class InlineExecutor(Executor):
    """An executor that runs requests in the node's own threads, instead of in a separate process.

    It owns its database, and closes it in `stop`, or when `start` fails.

    A thread cannot be killed, so a hang can only be reported. `is_watched` enables that, and lets a cancelled caller leave its
    thread behind, so that a hung thread does not block the shutdown.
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
        is_watched: bool = False,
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
        self._is_watched = is_watched
        self._watchdog = Watchdog()
        self._watching = trio.CancelScope()
        self._job_ids = count()
        self._jobs: dict[int, tuple[Lane, threading.Thread]] = {}
        """The running requests by id."""
        self._checked_id = 0
        """Requests with lower ids began before the previous check."""

    @property
    def hang(self) -> str | None:
        problem = self._watchdog.problem
        return problem and f"the executor of shard {self._shard} {problem}; an inline executor cannot be replaced, so restart the node"

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        try:
            self._service = await trio.to_thread.run_sync(self._open)
        except BaseException:
            self._database.close()
            raise
        self.note_native_problems(self._service.native_problem, self._service.cache_problem)
        head = await self.request(Head())
        if self._is_watched:
            nursery.start_soon(self._watch, self._service)
        return head

    async def stop(self) -> None:
        self._watching.cancel()
        service = self._service
        self._service = None
        if service is None:
            return
        service.end_calls()
        UNFINISHED.add(service)
        async with AsyncExitStack() as stack:
            for limiter in self._limiters.values():
                await stack.enter_async_context(limiter)
            await trio.to_thread.run_sync(service.calls.await_idle, abandon_on_cancel=self._is_watched)  # type: ignore[call-arg]
            UNFINISHED.remove(service)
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
            return await trio.to_thread.run_sync(  # type: ignore[call-arg]
                self._perform, request, generation, limiter=self._limiters[lane], abandon_on_cancel=self._is_watched
            )
        finally:
            self._held[lane] -= 1

    def _open(self) -> Service:
        return Service(self._genesis, self._shard, self._database, self._call_deadline_ms, self._engine, is_compact=self._is_compact)

    def _perform(self, request: Request[Result], generation: int) -> Result:
        service = self._service
        if service is None:
            raise ExecutorLost(f"the executor of shard {self._shard} has stopped")
        job_id = next(self._job_ids)
        self._jobs[job_id] = request.lane, threading.current_thread()
        try:
            return service.perform(request, generation)
        finally:
            del self._jobs[job_id]

    async def _watch(self, service: Service) -> None:
        with self._watching:
            await self._watchdog.report_only(os.getpid(), partial(self._find_stall, service))

    def _find_stall(self, service: Service) -> Stall | None:
        """Return the stall of the requests that have run since the previous check, if any."""
        stalled = {job_id: job for job_id, job in self._jobs.copy().items() if job_id < self._checked_id}
        self._checked_id = next(self._job_ids)
        # Requests wait for a closed database on purpose.
        if not stalled or (service.is_held and all(lane is not Lane.CONTROL for lane, _ in stalled.values())):
            return None
        # The threads that Python does not know are the database's.
        others = {thread.native_id for thread in threading.enumerate()} - {thread.native_id for _, thread in stalled.values()}
        return Stall(min(stalled), lambda thread: thread not in others)
