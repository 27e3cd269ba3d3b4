"""Synchronous request dispatch for one shard's executor. The caller provides one thread for each request queue (`Lane`)."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from node.executors.gate import Gate
from node.executors.guarded_builder import GuardedBuilder
from node.executors.handlers import Handlers, add_block_work, add_reads
from node.executors.requests import REQUESTS, work
from node.executors.requests.base import CLIENTS, Lane, Request, Result
from primitives.errors import Busy, Interrupted
from primitives.genesis import Genesis
from shard.database import Database, LevelDatabase
from shard.engine.interface import Meter
from shard.engine.native.loading import COMPILATION
from shard.engine.precompiles.self_check import check_precompiles
from shard.engines import make_engine, preload_engine
from shard.executor.blocks.crashes import CrashRecord
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.results import NEEDS_REBUILD, HeadInfo

ACCESS_TIMEOUT_SECONDS = 60.0
"""Maximum time that an operation waits for a closed database to reopen."""


class DatabaseGuard:
    """A readers-writer lock on a database. Normal operations share the lock, and a snapshot or revert takes it exclusively."""

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._at_work = 0
        self.is_closed = False
        """True while the database is closed for a snapshot or revert."""
        self.times_closed = 0
        """Number of times the database has been closed for a snapshot or revert."""

    @contextmanager
    def one(self, generation: int | None = None) -> Iterator[None]:
        """Hold the shared lock for one database operation. If a snapshot or revert has closed the database, wait for it to reopen.

        Raises:
            Busy: the database stayed closed for more than `ACCESS_TIMEOUT_SECONDS`.
            Interrupted: the database was closed after the caller saved the counter `self.times_closed` and passed it as `generation`.
        """
        with self._changed:
            if not self._changed.wait_for(lambda: not self.is_closed or self._is_over(generation), ACCESS_TIMEOUT_SECONDS):
                raise Busy("use_seconds_max", "busy: use_seconds_max reached during a snapshot or revert, try again")
            if self._is_over(generation):
                raise Interrupted("executor_stopping", "a snapshot or revert cancelled the call")
            self._at_work += 1
        try:
            yield
        finally:
            with self._changed:
                self._at_work -= 1
                self._changed.notify_all()

    def end(self) -> None:
        """Take the lock exclusively: block new database operations, and wait for the running ones to finish."""
        with self._changed:
            self.is_closed = True
            self.times_closed += 1
            self._changed.notify_all()
            self._changed.wait_for(lambda: not self._at_work)

    def begin(self) -> None:
        """Allow database operations again. This undoes `end`."""
        with self._changed:
            self.is_closed = False
            self._changed.notify_all()

    def _is_over(self, generation: int | None) -> bool:
        return generation is not None and generation != self.times_closed


class _Running(threading.local):
    lane = Lane.BLOCK
    """The queue of the request that this thread runs."""


class Service:
    """Runs requests on a shard's database. Only one request per queue (`Lane`) may run at a time.

    Client calls must go through `self.calls`. The constructor raises StartupRefused if the database or a precompile fails its check.
    """

    def __init__(
        self, genesis: Genesis, shard: int, database: Database, call_deadline_ms: int, engine_name: str, *, is_compact: bool = False
    ) -> None:
        check_precompiles()
        self.native_problem = preload_engine(engine_name)
        """The reason why the fast engine cannot run native code, or None."""
        self.cache_problem = COMPILATION.cache_problem
        self._genesis = genesis
        self._shard = shard
        self._database = database
        self._engine_name = engine_name
        self._is_compact = is_compact
        self._running = _Running()
        self._gate = Gate(call_deadline_ms, time.monotonic)
        self._guard = DatabaseGuard()
        self._handlers = Handlers()
        self.crashes = CrashRecord()
        self.calls = self._gate.calls
        self._handlers.on(work.WithdrawExecutions)(self._gate.withdraw_executions)
        self._handlers.on(work.Hold)(self._hold)
        self._handlers.on(work.Resume)(self._resume)
        self._open()
        assert self._handlers.types == set(REQUESTS.values()), "every request type has a handler"

    def _open(self) -> None:
        genesis = self._genesis
        shard = self._shard
        database = self._database
        engine = make_engine(self._engine_name, genesis.parameters, shard, StateReader(database))
        self._executor = ShardExecutor(
            database, genesis, shard, engine, time.monotonic, time.thread_time, crashes=self.crashes, is_compact=self._is_compact
        )
        if self._executor.store.rings is not None:
            self._executor.store.rings.reader.begin_rebuild = self._begin_rebuild
        add_block_work(self._handlers, self._executor, self._gate)
        add_reads(self._handlers, self._executor, self._gate)
        self._builder = GuardedBuilder(self._executor, self._handlers)

    def _begin_rebuild(self) -> Meter:
        """Return the meter for rebuilding an old state on the calling thread.

        A call's rebuild pauses for blocks and has the call's deadline. A quick read is refused, because others wait behind it.
        """
        if self._running.lane is Lane.CALL:
            if (call := self.calls.current.call) is not None:
                call.has_rebuilt = True
            return self._gate.current_meter()
        if self._running.lane is Lane.BLOCK:
            return lambda: None
        raise Busy(NEEDS_REBUILD)

    @property
    def times_held(self) -> int:
        """The number of times that a snapshot or revert has closed the database. Safe to read from any thread."""
        return self._guard.times_closed

    @property
    def is_held(self) -> bool:
        """True while the database is closed for a snapshot or revert. Safe to read from any thread."""
        return self._guard.is_closed

    def perform(self, request: Request[Result], generation: int) -> Result:
        """Run a request and return its result.

        `generation` is the value of the counter `times_held` when the request arrived. The counter changes at each snapshot or revert.
        If it has changed since, a slow client read is aborted, because the state that it needs may be gone.

        Raises:
            InvalidBlock, InvalidTransaction, InvalidQuery, Interrupted: see the request type.
            Busy: the database stayed closed for too long (limit `use_seconds_max`).
        """
        self._running.lane = request.lane
        if request.lane is Lane.CONTROL:
            return self._handlers.answer(request)
        with self._guard.one(generation if request.lane is Lane.CALL else None):
            if request.pauses_calls:
                with self._gate.block_work():
                    return self._handlers.answer(request)
            if request.lane is Lane.CALL:
                with self.calls.turn:
                    return self._read(request)
            return self._read(request) if request.lane in CLIENTS else self._handlers.answer(request)

    def _read(self, request: Request[Result]) -> Result:
        """Run a client's read request. Repeat it if pruning started meanwhile, because the data may have been partly deleted."""
        store = self._executor.store
        begins = store.begins
        try:
            result = self._handlers.answer(request)
        except Exception:
            if store.begins == begins:
                raise
        else:
            if store.begins == begins:
                return result
        return self._handlers.answer(request)

    def work_ahead(self) -> bool:
        """Execute a few more transactions of the block being built, while the executor is idle. Return False if there was nothing to do."""
        if self._guard.is_closed:
            return False
        try:
            with self._guard.one(self.times_held):
                return self._builder.work_ahead()
        except Interrupted:
            return False

    def _hold(self) -> None:
        self._gate.end()
        self._guard.end()
        self._executor.close()

    def _resume(self, moved_to: str = "") -> HeadInfo:
        if self._guard.is_closed:
            if moved_to:
                assert isinstance(self._database, LevelDatabase), "only a database on disk has a folder"
                self._database.set_path(Path(moved_to))
            self._database.reopen()
            self._open()
            self._gate.begin()
            self._guard.begin()
        return self._executor.head()

    def end_calls(self) -> None:
        """Abort slow client calls and cancellable block executions at shutdown. Any that start later are aborted too."""
        self._gate.end()

    def close(self) -> None:
        """Close the database. No request may follow."""
        self._executor.close()
