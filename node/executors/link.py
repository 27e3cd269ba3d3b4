"""Runs a shard executor in a child process and restarts it when it exits or hangs (docs/contributing/architecture.md#processes)."""

from __future__ import annotations

import logging
import os
import signal
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path

import trio
from msgspec.structs import replace

from node.executors import wire
from node.executors.connection import Connection
from node.executors.executor import Executor
from node.executors.gate import CALL_DEADLINE_MS, EXECUTION_WITHDRAWN
from node.executors.process import Child, count_memory_kills, spawn
from node.executors.requests.base import Lane, Request, Result
from node.executors.requests.work import Execute
from node.executors.watchdog import Cause, Stall, Watchdog
from primitives.errors import ExecutorLost, Interrupted, ShardnetError, StartupRefused
from primitives.genesis import Genesis
from primitives.support.log_events import LogEvent
from shard.database.level import REMEDY
from shard.engines import DEFAULT_ENGINE
from shard.executor.blocks.crashes import CrashRecord
from shard.results import HeadInfo

START_TIMEOUT_SECONDS = 120.0
"""Time for which a starting executor process may do no work. It is long because the process may wait for the interpreter's compiler."""
STOP_TIMEOUT_SECONDS = 4.0
"""Time for an executor process to exit cleanly before it is killed."""
RESTART_TIMEOUT_SECONDS = 30.0
"""Maximum time that a request waits for its executor process to restart."""
BACKOFF_SECONDS_MIN = 0.1
BACKOFF_SECONDS_MAX = 10.0
"""Cap on the exponential backoff for restarting an executor process. The backoff resets once a process has run for this long."""

_LOG = logging.getLogger(__name__)
_EXITED = "the executor of shard {shard} ended (exit code {exit_code}): starting it anew in {delay_seconds:g} s"
_START_FAILED = "the executor of shard {shard} does not start ({error}): trying again in {delay_seconds:g} s"
_HUNG = "executor_hung: the executor of shard {shard} (process {process}) is hung, because {cause}: replacing it; no response from: {parts}"


class _StartHung(ExecutorLost):
    """Raised when an executor process was killed because it hung before it was ready."""


class ExecutorLink(Executor):
    """An executor in a supervised child process, which is restarted with backoff when it exits or hangs."""

    def __init__(
        self,
        genesis: Genesis,
        shard: int,
        path: Path,
        *,
        call_deadline_ms: int = CALL_DEADLINE_MS,
        engine: str = DEFAULT_ENGINE,
        compresses: bool = True,
        remedy: str = REMEDY,
        is_compact: bool = False,
    ) -> None:
        self._shard = shard
        self._name = f"the executor of shard {shard}"
        self._opening = wire.Opening(
            genesis.model_dump_json().encode(),
            shard,
            str(path),
            call_deadline_ms,
            engine,
            os.getpid(),
            compresses=compresses,
            remedy=remedy,
            is_compact=is_compact,
        )
        self._connection: Connection | None = None
        self._up = trio.Event()
        self._may_open = trio.Event()
        """An event that must be set before the executor process may restart. It is unset during a snapshot or revert."""
        self._may_open.set()
        self._stopping = False
        self._scope: trio.CancelScope | None = None
        self._ended = trio.Event()
        self._watchdog = Watchdog()
        self._is_replacing = False
        """True from the kill of a hung process until another one is ready."""
        self.crashes = CrashRecord()
        self.restarts = 0
        self.forked: Child | None = None
        """A process for the next start to use. Without one, a new process is spawned."""

    @property
    def process_id(self) -> int | None:
        """The child's process id, or None while it is not running."""
        return None if self._connection is None else self._connection.process.pid

    @property
    def hang(self) -> str | None:
        if self._is_replacing:
            return f"{self._name} was hung, and is being replaced"
        problem = None if self._connection is None else self._watchdog.problem
        return problem and f"{self._name} {problem}"

    @property
    def problem(self) -> str | None:
        return self.hang or (f"{self._name} is not running" if self._connection is None else None)

    async def start(self, nursery: trio.Nursery) -> HeadInfo:
        """Start the child process and return the shard's head. The child exits when `nursery` ends."""
        try:
            connection, head = await self._open()
        except _StartHung:
            connection, head = await self._open()
        self._connection = connection
        self._up.set()
        self._scope = trio.CancelScope()
        nursery.start_soon(self._run, connection, self._scope)
        return head

    async def stop(self) -> None:
        """Stop the child process, killing it if it does not exit within `STOP_TIMEOUT_SECONDS`."""
        self._stopping = True
        if self._scope is None:
            return
        try:
            if self._connection is not None:
                self._connection.end_input()
                with trio.move_on_after(STOP_TIMEOUT_SECONDS):
                    await self._ended.wait()
        finally:
            self._scope.cancel()
        await self._ended.wait()

    async def hold(self) -> None:
        """Close the shard's database until `resume` is called. Meanwhile, an executor process that exits is not restarted."""
        self._may_open = trio.Event()
        with suppress(ExecutorLost):
            await super().hold()

    async def resume(self, moved_to: Path | None = None) -> HeadInfo:
        if moved_to is not None:
            self._opening = replace(self._opening, path=str(moved_to))
        self._may_open.set()
        return await super().resume(moved_to)

    async def request(self, request: Request[Result]) -> Result:
        connection = None
        try:
            connection = await self._connected()
            return await connection.request(request)
        except ExecutorLost as error:
            # The core gives up on a block whose execution is lost repeatedly. Only a crash on that block may count against it.
            is_crash = connection is not None and not connection.is_hung
            if is_crash or self._stopping or not isinstance(request, Execute):
                raise
            raise Interrupted(EXECUTION_WITHDRAWN, str(error)) from error

    async def _connected(self) -> Connection:
        if self._connection is None and not self._stopping:
            with trio.move_on_after(RESTART_TIMEOUT_SECONDS):
                await self._up.wait()
        if self._connection is None or self._stopping:
            raise ExecutorLost(f"{self._name} is not running")
        return self._connection

    async def _open(self) -> tuple[Connection, HeadInfo]:
        connection = Connection(self._name, self.forked or spawn())
        self.forked = None
        opened = None
        try:
            with trio.CancelScope() as scope:
                opened = await self._open_watched(connection, scope)
        finally:
            if opened is None:
                await connection.close()
        if opened is None:
            raise _StartHung(f"{self._name} hung while it started: check the disk, and start the node again")
        self._is_replacing = False
        self.note_native_problems(opened.native_problem, opened.cache_problem)
        connection.on_fallback = self.note_fallback
        return connection, opened.head

    async def _open_watched(self, connection: Connection, scope: trio.CancelScope) -> wire.Opened:
        """Return the result of `Connection.open`, or raise its error without an exception group. Cancel `scope` if the process hangs."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._watch, connection, scope, lambda: Stall("start"), START_TIMEOUT_SECONDS)
            try:
                return await connection.open(self._opening)
            except ShardnetError as error:
                failure = error
            finally:
                nursery.cancel_scope.cancel()
        raise failure

    async def _watch(
        self, connection: Connection, scope: trio.CancelScope, find_stall: Callable[[], Stall | None], idle_seconds_max: float | None = None
    ) -> None:
        """Wait until the process is hung. Then report that and cancel `scope`, whose owner kills the process."""
        process_id = connection.process.pid
        cause = await self._watchdog.await_hang(process_id, find_stall, idle_seconds_max)
        stalled = connection.probes.stalled
        parts = ", ".join(sorted(stalled)) or "start"
        _LOG.error(LogEvent("executor_hung", _HUNG, shard=self._shard, process=process_id, cause=cause.value, parts=parts))
        self.on_limit("executor_cpu_seconds_max" if cause is Cause.ENDLESS else "executor_idle_seconds_max")
        if cause is not Cause.STOPPED and Lane.BLOCK in stalled:
            self._note_crash(connection.running)
        self._watchdog.on_replaced(cause)
        self._is_replacing = True
        connection.is_hung = True
        scope.cancel()

    def _find_stall(self, connection: Connection) -> Stall | None:
        return connection.probes.find_stall(is_held=not self._may_open.is_set())

    async def _relay(self, connection: Connection) -> None:
        """Exchange frames with the process until it exits or is hung."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._watch, connection, nursery.cancel_scope, partial(self._find_stall, connection))
            await connection.run()
            nursery.cancel_scope.cancel()

    async def _run(self, connection: Connection, scope: trio.CancelScope) -> None:
        try:
            with scope:
                await self._keep_running(connection)
        finally:
            self._ended.set()

    async def _keep_running(self, connection: Connection) -> None:
        """Relay requests to the executor process, and restart the process whenever it exits or hangs, until `stop` is called."""
        backoff = BACKOFF_SECONDS_MIN
        while True:
            started = trio.current_time()
            memory_kills = count_memory_kills()
            try:
                await self._relay(connection)
            finally:
                self._connection = None
                self._up = trio.Event()
                code = await connection.close()
            if self._stopping:
                return
            if not connection.is_hung and (code != -signal.SIGKILL or count_memory_kills() > memory_kills):
                self._note_crash(connection.running)
            if trio.current_time() - started > BACKOFF_SECONDS_MAX:
                backoff = BACKOFF_SECONDS_MIN
            _LOG.error(LogEvent("executor_exited", _EXITED, shard=self._shard, exit_code=code, delay_seconds=backoff))
            connection, backoff = await self._reopen(backoff)
            self._connection = connection
            self.restarts += 1
            self._up.set()

    def _note_crash(self, running: bytes) -> None:
        """Record which transaction or message crashed the executor, so that the restarted executor can guard against it."""
        if running:
            self.crashes.add(running)
        self._opening = replace(self._opening, crash_counts=self.crashes.counts)

    async def _reopen(self, backoff: float) -> tuple[Connection, float]:
        while True:
            await trio.sleep(backoff)
            await self._may_open.wait()
            backoff = min(backoff * 2, BACKOFF_SECONDS_MAX)
            try:
                connection, _ = await self._open()
            except (ExecutorLost, StartupRefused) as error:
                _LOG.error(LogEvent("executor_start_failed", _START_FAILED, shard=self._shard, error=error, delay_seconds=backoff))
            else:
                return connection, backoff
