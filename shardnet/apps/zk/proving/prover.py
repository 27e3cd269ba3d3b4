"""Client of the prover's process, `shardnet.apps.zk.proving.worker`."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import msgspec
import trio

from node.executors.process import environment
from primitives.errors import Unavailable
from shardnet.apps.zk.proving.key_file import UnusableKey
from shardnet.apps.zk.proving.worker import Report, Request
from shardnet.apps.zk.rules.batch import Batch
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION


class ProverLost(Unavailable):
    """Raised when the prover's process exits before responding. The next request starts a new process."""


class Prover(trio.abc.AsyncResource):
    """Generates proofs in a child process, one at a time. Cancelling a request kills the process.

    The proving key is in `folder`. `on_progress` is called with the task ("setup" or "proof") and its progress from 0 to 1.
    """

    def __init__(
        self, folder: Path, slots: int, on_progress: Callable[[str, float], None] = lambda task, share: None, version: int = CIRCUIT_VERSION
    ) -> None:
        self._folder = folder
        self._slots = slots
        self._version = version
        self._on_progress = on_progress
        self._process: trio.Process | None = None
        self._lock = trio.Lock()
        self.costs: dict[str, Report] = {}
        """The last report of each task, with its processor time and peak memory."""

    @property
    def pid(self) -> int | None:
        return None if self._process is None else self._process.pid

    async def setup(self) -> list[bytes]:
        """Create the proving key unless its file exists, and load it. Return the verifying key."""
        await self._request("setup", Request(is_setup=True))
        return await self.load()

    async def load(self) -> list[bytes]:
        """Load the proving key, and return the verifying key. Raise UnusableKey if the file is missing or damaged."""
        return await self._request("load", Request())

    async def prove(self, batch: Batch, *, is_lie: bool = False) -> bytes:
        """Return the proof of a batch. Set `is_lie` to allow an invalid batch, whose proof will fail verification."""
        assert len(batch.steps) == self._slots
        assert batch.version == self._version
        [proof] = await self._request("proof", Request(batch=batch, is_lie=is_lie))
        return proof

    async def aclose(self) -> None:
        """Kill the prover's process. A later request starts a new process."""
        process = self._process
        self._process = None
        if process is not None:
            process.kill()
            with trio.CancelScope(shield=True):
                for stream in (process.stdin, process.stdout):
                    assert stream is not None
                    await stream.aclose()
                await process.wait()

    async def _request(self, task: str, request: Request) -> list[bytes]:
        async with self._lock:
            try:
                report = await self._exchange(task, request)
            except BaseException as error:
                # An unread response would be mistaken for that of the next request.
                await self.aclose()
                if isinstance(error, OSError | trio.BrokenResourceError | trio.ClosedResourceError):
                    raise ProverLost("the prover's process exited: if that repeats, free some memory or lower --slots") from error
                raise
            if request.is_setup:
                await self.aclose()  # The setup's secrets may still be in the memory of the process.
        if report.result is None:
            raise UnusableKey(report.key_error)
        self.costs[task] = report
        return report.result

    async def _exchange(self, task: str, request: Request) -> Report:
        if self._process is None:
            arguments = map(str, (self._folder, self._slots, self._version))
            command = [sys.executable, "-P", "-m", "shardnet.apps.zk.proving.worker", *arguments]
            # In a session of its own, the process does not get the terminal's Ctrl-C.
            self._process = await trio.lowlevel.open_process(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment(), start_new_session=True
            )
        requests = self._process.stdin
        reports = self._process.stdout
        pending = b""
        assert requests is not None
        assert reports is not None
        await requests.send_all(msgspec.json.encode(request) + b"\n")
        async for data in reports:
            *lines, pending = (pending + data).split(b"\n")
            for line in lines:
                report = msgspec.json.decode(line, type=Report)
                if report.result is not None or report.key_error:
                    return report
                self._on_progress(task, report.share)
        raise trio.BrokenResourceError
