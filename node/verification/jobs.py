"""The queue of submissions. One job runs at a time, and clients take turns."""

from __future__ import annotations

import contextlib
import logging
import os
import secrets
import signal
import sys
from collections import deque
from collections.abc import Mapping
from typing import Literal, NamedTuple, Protocol

import msgspec
import trio

from node.executors.process import environment
from node.verification.limits import CLIENT_JOBS_QUEUED_MAX, JOBS_QUEUED_MAX, RESULTS_MAX, JobLimits
from node.verification.messages import Outcome, Submission, Task, VerificationError
from node.verification.records import Records
from primitives.hashing import keccak256
from primitives.support.log_events import LogEvent

COMMAND = (sys.executable, "-P", "-m", "node.verification.worker")
_SPARE_SECONDS = 120
"""A worker enforces the job's deadline itself. The node kills it this much later."""
_CLEANUP_SECONDS = 2
_LOG = logging.getLogger(__name__)


class Metrics(Protocol):
    """Counts finished jobs and exceeded limits."""

    def observe(self, name: str, labels: Mapping[str, str], value: float) -> None: ...

    def limit_hit(self, limit: str) -> None: ...


class Status(NamedTuple):
    """The state of a job. `known` means that the sources match, but the address keeps an earlier record with other sources."""

    result: Literal["pending", "exact", "partial", "known", "failed"]
    error: str = ""


class Jobs:
    """Runs submissions in worker processes, and stores the records of those that match."""

    def __init__(self, records: Records, metrics: Metrics, limits: JobLimits) -> None:
        self._records = records
        self._metrics = metrics
        self._limits = limits
        self._queues: dict[str | None, deque[tuple[str, Submission]]] = {}
        """The unfinished jobs of each client, in the order of the clients' turns."""
        self._unfinished = trio.Semaphore(0)
        self._finished: dict[str, Status] = {}

    def submit(self, submission: Submission, client: str | None) -> str:
        """Queue a job, and return its id. `client` is None for a local one. Raise `VerificationError` if the queue is full."""
        if client is not None and len(self._queues.get(client, ())) >= CLIENT_JOBS_QUEUED_MAX:
            message = f"busy: {CLIENT_JOBS_QUEUED_MAX} verifications from this client are pending, try again"
            raise VerificationError(message, "client_verifications_queued_max")
        if sum(map(len, self._queues.values())) >= JOBS_QUEUED_MAX:
            raise VerificationError(f"busy: {JOBS_QUEUED_MAX} verifications are pending, try again", "verifications_queued_max")
        guid = secrets.token_hex(25)
        self._queues.setdefault(client, deque()).append((guid, submission))
        self._unfinished.release()
        return guid

    def status(self, guid: str) -> Status:
        if any(guid == queued for queue in self._queues.values() for queued, _ in queue):
            return Status("pending")
        return self._finished.get(guid, Status("failed", "this node has no such job, or has restarted: submit the contract again"))

    async def run(self) -> None:
        """Run the queued jobs until cancelled."""
        while True:
            await self._unfinished.acquire()
            client, queue = next(iter(self._queues.items()))
            status = await self._verify(queue[0][1])
            self._finished[queue.popleft()[0]] = status
            del self._queues[client]
            if queue:
                self._queues[client] = queue
            if len(self._finished) > RESULTS_MAX:
                del self._finished[next(iter(self._finished))]
                self._metrics.limit_hit("verification_results_max")
            self._metrics.observe("verifications", {"result": status.result}, 1)

    async def _verify(self, submission: Submission) -> Status:
        code_hash = keccak256(submission.code)
        try:
            encoded = await run_worker(submission, self._limits)
            stored = await trio.to_thread.run_sync(self._records.add, code_hash, encoded, submission.target)
        except VerificationError as error:
            if error.limit:
                self._metrics.limit_hit(error.limit)
            return Status("failed", str(error))
        except (OSError, msgspec.DecodeError) as error:
            _LOG.warning(LogEvent("verification_fault", reason=error))
            return Status("failed", "the node could not finish the job: ask its operator to look for verification_fault in the log")
        if stored is None:
            return Status("known")
        record, path = stored
        _LOG.info(LogEvent("contract_verified", contract=record.name, match=record.match, record=path))
        return Status(record.match)


async def run_worker(submission: Submission, limits: JobLimits) -> bytes:
    """Return a submission's encoded record. Raise `VerificationError` if it has none, and `OSError` if the worker fails."""
    task = msgspec.msgpack.encode(Task(submission, limits, os.getpid()))
    with trio.move_on_after(limits.wall_seconds_max + _SPARE_SECONDS):
        done = await trio.run_process(
            COMMAND,
            stdin=task,
            capture_stdout=True,
            capture_stderr=True,
            check=False,
            deliver_cancel=_stop,
            start_new_session=True,
            env=environment(),
        )
        if done.returncode != 0:
            last_line = done.stderr.strip().rpartition(b"\n")[2][:500].decode(errors="replace")
            raise ChildProcessError(f"the job's process exited with {done.returncode}: {last_line}")
        outcome = msgspec.msgpack.decode(done.stdout, type=Outcome)
        if outcome.error:
            raise VerificationError(outcome.error, outcome.limit)
        return outcome.record
    raise TimeoutError("the job's process did not exit")


async def _stop(process: trio.Process) -> None:
    """End a worker and its compiler. The worker first gets time to remove its temporary folder."""
    _signal_group(process, signal.SIGTERM)
    try:
        with trio.move_on_after(_CLEANUP_SECONDS):
            await process.wait()
    finally:
        _signal_group(process, signal.SIGKILL)


def _signal_group(process: trio.Process, number: signal.Signals) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, number)
