"""The node's connection to one executor process: its pipes and its pending requests."""

from __future__ import annotations

import logging
import os
import select
import signal
from collections.abc import Callable
from contextlib import suppress
from itertools import count

import msgspec
import trio

from node.executors import wire
from node.executors.probes import Probes
from node.executors.process import Child
from node.executors.rebuild_time import count_rebuild_since
from node.executors.requests.base import Lane, Request, Result, result_decoder
from primitives.errors import ExecutorLost, InvalidEncoding, ShardnetError
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger(__name__)
CHUNK_BYTES = 64 * 1024
"""Size of one read from the executor's pipe, which is the capacity of a pipe on Linux."""
OUTBOX_FRAMES_MAX = 16
"""Maximum number of frames queued for the executor's pipe. Further requests wait."""
KILL_TIMEOUT_SECONDS = 5.0
"""Time to wait for a killed process to exit. One that is stuck in the kernel, as on a failed disk, must not block the node."""


class _Pending:
    def __init__(self, frame: bytes) -> None:
        self.frame = frame
        self.done = trio.Event()
        self.response: wire.ResponseFrame | None = None
        self.is_sent = False
        self.is_withdrawn = False


class Connection:
    """Multiplexes requests to an executor process. Call `open` to initialize it, then `run` to relay frames."""

    def __init__(self, name: str, child: Child) -> None:
        self._name = name
        self.process = child.process
        self._output = trio.lowlevel.FdStream(child.requests)
        self._input = trio.lowlevel.FdStream(child.responses)
        self._buffer = bytearray()
        self._outbox, self._to_send = trio.open_memory_channel[_Pending | None](OUTBOX_FRAMES_MAX)
        self._urgent = bytearray()
        """Encoded cancellations and probes that are waiting to be sent to the executor process. They go out ahead of the next request."""
        self._ids = count(wire.OPENING_ID + 1)
        self._pending: dict[int, _Pending] = {}
        self.probes = Probes(self._send_urgent)
        self.is_hung = False
        """True if the node has killed the process because it was hung."""
        self.running = b""
        """Key of the transaction or message that the child is executing (`CrashRecord.running`), if the child reports that."""
        self.on_fallback: Callable[[str], None] = lambda _: None
        """Receives the reason if native code becomes unavailable in the child."""

    async def open(self, opening: wire.Opening) -> wire.Opened:
        """Send the child process its startup settings, wait until it is ready, and return its response.

        Raises:
            StartupRefused: the child refused to start.
            ExecutorLost: the child exited before it was ready.
        """
        try:
            await self._output.send_all(wire.frame(opening))
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            raise self._lost() from None
        try:
            data = await self._frame()
            response = None if data is None else wire.decode_response(data)
            if response is None:
                raise self._lost()
            if response.failure is not None:
                raise wire.error_of(response.failure)
            return msgspec.msgpack.decode(response.result, type=wire.Opened)
        except (InvalidEncoding, msgspec.MsgspecError) as error:
            raise ExecutorLost(f"{self._name} sent an invalid response: {error}") from error

    async def run(self) -> None:
        """Exchange frames with the executor until it exits or sends an invalid frame. Pending requests fail only in `close`."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._send_frames)
            try:
                while (data := await self._frame()) is not None:
                    self._deliver(wire.decode_response(data))
            except (InvalidEncoding, msgspec.MsgspecError) as error:
                _LOG.error(
                    LogEvent(
                        "executor_response_invalid",
                        "{process} sent an invalid response, so the node is stopping it: {error}",
                        process=self._name,
                        error=error,
                    )
                )
            nursery.cancel_scope.cancel()

    async def request(self, request: Request[Result]) -> Result:
        """Send a request to the executor process and return its result. Cancelling the caller cancels a read, but not a write.

        Raises:
            ExecutorLost: the child exited before responding.
            ShardnetError: see the request type.
        """
        began = trio.current_time()
        number = next(self._ids)
        pending = _Pending(wire.request_frame(number, request))
        self._pending[number] = pending
        try:
            await trio.lowlevel.checkpoint_if_cancelled()
            if not self._write_directly(pending):
                await self._enqueue(pending)
            await pending.done.wait()
        except trio.Cancelled:
            if request.lane not in (Lane.BLOCK, Lane.CONTROL):
                self._withdraw(number, pending)
            raise
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            raise self._lost() from None
        finally:
            self._pending.pop(number, None)
        if pending.response is None:
            raise self._lost()
        if pending.response.has_rebuilt:
            count_rebuild_since(began)
        try:
            refusal = None if pending.response.failure is None else wire.error_of(pending.response.failure)
            if refusal is None:
                result: Result = result_decoder(type(request)).decode(pending.response.result)
                return result
        except (InvalidEncoding, msgspec.MsgspecError) as error:
            self.process.kill()
            raise ExecutorLost(f"{self._name} sent an invalid response to {type(request).__name__}: {error}") from error
        raise refusal

    def _write_directly(self, pending: _Pending) -> bool:
        """Write a lone request into the pipe, and return whether that worked. Concurrent requests are cheaper to write together."""
        is_writer_idle = len(self._pending) == 1 and self._to_send.statistics().tasks_waiting_receive > 0
        if not is_writer_idle or len(pending.frame) > select.PIPE_BUF:
            return False
        try:
            os.write(self._output.fileno(), pending.frame)  # A frame of this size is written in full or not at all.
        except OSError:
            return False
        pending.is_sent = True
        return True

    async def _enqueue(self, pending: _Pending) -> None:
        """Queue a request for the writer. Yield only if the queue is full."""
        try:
            self._outbox.send_nowait(pending)
        except trio.WouldBlock:
            await self._outbox.send(pending)

    def end_input(self) -> None:
        """Close the child's input once the queued frames are sent, so that it exits cleanly."""
        self._outbox.close()

    async def close(self) -> int:
        """Kill the child if it still runs, close its pipes and fail the pending requests. Return its exit code."""
        with trio.CancelScope(shield=True):
            self.process.kill()
            code: int = -signal.SIGKILL
            with trio.move_on_after(KILL_TIMEOUT_SECONDS):
                code = await trio.to_thread.run_sync(self.process.wait, abandon_on_cancel=True)  # type: ignore[call-arg]
            self._outbox.close()
            self._to_send.close()
            await self._input.aclose()
            await self._output.aclose()
        for pending in self._pending.values():
            pending.done.set()
        return code

    def _withdraw(self, number: int, pending: _Pending) -> None:
        if not pending.is_sent:
            pending.is_withdrawn = True
            return
        self._send_urgent(wire.withdrawal(number))

    def _send_urgent(self, frame: bytes) -> None:
        self._urgent += frame
        # None wakes the writer. If the outbox is full, the frame goes out with the next queued frame.
        with suppress(trio.WouldBlock, trio.BrokenResourceError, trio.ClosedResourceError):
            self._outbox.send_nowait(None)

    async def _send_frames(self) -> None:
        try:
            async for first in self._to_send:
                if frames := self._take_frames(first):
                    await self._output.send_all(frames)
        except (trio.BrokenResourceError, trio.ClosedResourceError):
            return
        await self._output.aclose()

    def _take_frames(self, first: _Pending | None) -> bytes:
        """Return what to write next: the urgent frames, `first`, and as many further queued requests as fill the pipe."""
        frames = self._urgent
        self._urgent = bytearray()
        pending = first
        with suppress(trio.WouldBlock, trio.EndOfChannel):
            while True:
                if pending is not None and not pending.is_withdrawn:
                    pending.is_sent = True
                    frames += pending.frame
                    pending.frame = b""
                if len(frames) >= CHUNK_BYTES:
                    break
                pending = self._to_send.receive_nowait()
        return bytes(frames)

    async def _frame(self) -> bytes | None:
        prefix = await self._exactly(wire.LENGTH_BYTES)
        return None if prefix is None else await self._exactly(wire.frame_length(prefix))

    async def _exactly(self, size: int) -> bytes | None:
        while len(self._buffer) < size:
            try:
                # The stream would try to read first, which nearly always fails.
                await trio.lowlevel.wait_readable(self._input.fileno())
                data = os.read(self._input.fileno(), CHUNK_BYTES)
            except BlockingIOError:
                continue
            except (OSError, trio.ClosedResourceError):
                return None
            if not data:
                return None
            self._buffer += data
        taken = bytes(self._buffer[:size])
        del self._buffer[:size]
        return taken

    def _deliver(self, response: wire.ResponseFrame) -> None:
        if response.id == wire.RUNNING_ID:
            self.running = msgspec.msgpack.decode(response.result, type=bytes)
        elif response.id == wire.FALLBACK_ID:
            self.on_fallback(msgspec.msgpack.decode(response.result, type=str))
        pending = self._pending.get(response.id)
        if pending is not None:
            pending.response = response
            pending.done.set()
        elif response.id in wire.PROBED:
            self.probes.on_response(response)

    def _lost(self) -> ShardnetError:
        if self.is_hung:
            return ExecutorLost(f"{self._name} was hung and is being replaced: try again")
        return ExecutorLost(f"{self._name} ended before it answered")
