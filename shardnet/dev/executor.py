"""A shard's executor inside the process of `shardnet dev`."""

from __future__ import annotations

import time
from functools import partial

import trio

from node.executors.executor import Executor
from node.executors.gate import CALL_DEADLINE_MS, Gate
from node.executors.handlers import Handlers, add_block_work, add_reads
from node.executors.requests.base import QUEUE_MAX, Lane, Request, Result, queue_limit
from primitives.errors import Busy
from primitives.genesis import Genesis
from shard.engine.engines import DEFAULT_ENGINE, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.schema import StateReader
from shard.results import HeadInfo
from shardnet.dev.database import UndoDatabase
from shardnet.dev.output.engine import RecordingEngine, Sink
from shardnet.dev.worker import Worker


class DevExecutor(Executor):
    """Serves quick reads on the event loop, without yielding. Calls and block work each have a `Worker`."""

    def __init__(self, genesis: Genesis, shard: int, database: UndoDatabase, output: Sink | None = None) -> None:
        """Open the shard. `output` receives the records for the terminal. Without it, nothing is recorded."""
        self._genesis, self._shard, self._database = genesis, shard, database
        reader = StateReader(database)
        self._recorder = None if output is None else RecordingEngine(genesis.parameters, shard, reader, output)
        self._engine = self._recorder or make_engine(DEFAULT_ENGINE, genesis.parameters, shard, reader)
        self._gate, self._handlers = Gate(CALL_DEADLINE_MS, time.monotonic), Handlers()
        self.blocks, self._calls = Worker(), Worker()
        self._running: object = None
        """Token of the call that runs now."""
        self._open()

    def _open(self) -> None:
        self._executor = ShardExecutor(
            self._database, self._genesis, self._shard, self._engine, time.monotonic, time.thread_time, counts_lazily=True
        )
        self._rewinds = self._database.rewinds
        add_block_work(self._handlers, self._executor, self._gate)
        add_reads(self._handlers, self._executor, self._gate)

    def head(self) -> HeadInfo:
        return self._executor.head()

    def rewind(self) -> bool:
        """Adopt the database's contents after a revert, and return whether they have changed. The engine keeps its translated code."""
        has_changed = self._rewinds != self._database.rewinds
        if has_changed:
            self._open()
        return has_changed

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        return self.head()

    async def stop(self) -> None:
        self._gate.end()

    def perform(self, request: Request[Result]) -> Result:
        """Run a request in the calling thread, and return its result."""
        return self._handlers.answer(request) if self._recorder is None else self._recorder.report(request, self._handlers.answer)

    async def request(self, request: Request[Result]) -> Result:
        if request.lane is Lane.CALL:
            return await self._call(request)
        if request.lane is Lane.BLOCK and self.blocks.pending:
            return await self.blocks.run(partial(self.perform, request))
        return self.perform(request)

    async def _call(self, request: Request[Result]) -> Result:
        """Run a slow read. Cancelling the caller aborts it."""
        if self._calls.pending > QUEUE_MAX[Lane.CALL]:
            raise Busy(queue_limit(Lane.CALL))
        is_cancelled = False

        def job() -> Result:
            self._gate.admit()
            self._running = job
            if is_cancelled:
                self._gate.withdraw()
            return self.perform(request)

        try:
            return await self._calls.run(job)
        except trio.Cancelled:
            is_cancelled = True
            if self._running is job:
                self._gate.withdraw()
            raise
