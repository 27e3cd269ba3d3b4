"""Client of the sender recovery process, `node.admission.recoverer`.

Sender recovery is most of a node's work per transaction. In a thread it would compete with the event loop for the GIL.
"""

from __future__ import annotations

import logging
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence

import trio

from node.admission.recoverer import ADDRESS_BYTES, COUNT_BYTES, NO_SIGNER, SIGNED_BYTES, recover_all
from node.executors.process import environment
from primitives.support.log_events import LogEvent
from primitives.types import Address

_LOG = logging.getLogger(__name__)
RECOVERY_TIMEOUT_SECONDS = 5.0
"""Timeout for a response from the sender recovery process. On timeout the process is killed, and a thread does the work instead."""
RECOVERY_START_TIMEOUT_SECONDS = 30.0
"""Timeout for the recovery process's first response, which includes interpreter startup."""
KILL_TIMEOUT_SECONDS = 1.0
"""Time to wait for the killed recovery process to exit."""


class SenderRecovery:
    """Recovers transaction senders in a child process, which starts on first use. Requests are pipelined."""

    def __init__(self, observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._observe = observe
        self._process: trio.Process | None = None
        self._sending = trio.Lock()
        self._reading = trio.Lock()

    @property
    def pid(self) -> int | None:
        return None if self._process is None else self._process.pid

    async def signers(self, signed: Sequence[bytes]) -> list[Address | None]:
        """Return the signer of each item, or None for an invalid signature. An item is a hash followed by its signature."""
        joined = b"".join(signed)
        try:
            found = await self._request(joined)
        except (OSError, trio.BrokenResourceError, trio.ClosedResourceError, trio.TooSlowError) as error:
            reason = str(error) or type(error).__name__
            if isinstance(error, trio.TooSlowError):
                reason = "it timed out"
                self._observe("limit_hits", {"limit": "recovery_seconds_max"}, 1)
            _LOG.warning(LogEvent("recovery_process_lost", "the sender recovery process failed, and is restarted: {reason}", reason=reason))
            found = await trio.to_thread.run_sync(recover_all, joined)
        return [
            None if (signer := found[at : at + ADDRESS_BYTES]) == NO_SIGNER else Address(signer)
            for at in range(0, len(found), ADDRESS_BYTES)
        ]

    async def _request(self, joined: bytes) -> bytes:
        count = len(joined) // SIGNED_BYTES
        process = None
        try:
            async with self._sending:
                seconds = RECOVERY_TIMEOUT_SECONDS if self._process else RECOVERY_START_TIMEOUT_SECONDS
                process = self._process or await _start()
                self._process = process
                assert process.stdin is not None
                with trio.fail_after(seconds):
                    await process.stdin.send_all(count.to_bytes(COUNT_BYTES, "big") + joined)
                # Responses arrive in request order.
                await self._reading.acquire()
            try:
                if process is not self._process:
                    raise trio.BrokenResourceError("the signature recovery process was stopped before it responded")
                with trio.fail_after(seconds):
                    return await _read(process, count * ADDRESS_BYTES)
            finally:
                self._reading.release()
        except BaseException:
            # An unread response would be mistaken for that of the next request.
            if process is not None and process is self._process:
                await self.close()
            raise

    async def close(self) -> None:
        process = self._process
        self._process = None
        if process is not None:
            process.kill()
            with trio.CancelScope(shield=True):
                for stream in (process.stdin, process.stdout):
                    assert stream is not None
                    await stream.aclose()
                with trio.move_on_after(KILL_TIMEOUT_SECONDS):
                    await process.wait()


async def _start() -> trio.Process:
    command = [sys.executable, "-P", "-m", "node.admission.recoverer"]
    return await trio.lowlevel.open_process(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment())


async def _read(process: trio.Process, size: int) -> bytes:
    assert process.stdout is not None
    response = bytearray()
    while len(response) < size:
        part = await process.stdout.receive_some(size - len(response))
        if not part:
            raise trio.BrokenResourceError("the signature recovery process closed its output before it responded")
        response += part
    return bytes(response)
