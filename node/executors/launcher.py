"""Starts the first executors of a node by forking, so that the EVM is imported only once (docs/contributing/decisions/dev.md).

The launcher is a single-threaded helper process. It imports the executor's modules during node startup, and then forks the executors.
The node then kills the launcher and becomes the executors' parent. Only Linux allows this. On other systems, or if the launcher fails,
the node starts each executor with `node.executors.process.spawn`.
"""

from __future__ import annotations

import os
import socket
import subprocess
from contextlib import suppress

from node.executors.process import COMMAND, AdoptedProcess, Child, adopt_orphans, environment

LAUNCH_TIMEOUT_SECONDS = 60.0
"""Timeout for the launcher to import and fork. On timeout it is killed, and the node spawns the missing executors."""
_RESPONSE_BYTES_MAX = 32
_STANDARD_ERROR = 2


class Launcher:
    """The node's handle on the launcher, a process that forks executors. Call `fork` at most once, and always call `close`."""

    def __init__(self, engine: str) -> None:
        self._socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with theirs:
            self.process = subprocess.Popen([*COMMAND, engine], stdin=theirs.fileno(), stdout=subprocess.DEVNULL, env=environment())

    @classmethod
    def start(cls, engine: str) -> Launcher | None:
        """Start a launcher process, which preloads the named EVM engine and forks executors. Return None if unsupported here."""
        return cls(engine) if adopt_orphans(True) else None

    async def fork(self, count: int) -> list[Child]:
        """Fork `count` executor processes and return them. If forking fails, return fewer. In both cases, the launcher exits."""
        # Imported late: the launcher starts before the node's slow imports.
        import trio

        children: list[Child] = []
        try:
            with trio.move_on_after(LAUNCH_TIMEOUT_SECONDS), suppress(ConnectionError):
                while len(children) < count:
                    children.append(await self._fork_one())
        finally:
            self.close()
        return children

    async def _fork_one(self) -> Child:
        import trio

        their_input, requests = os.pipe()
        responses, their_output = os.pipe()
        try:
            # Standard error is sent too, because the node has redirected it to its log since the launcher started.
            socket.send_fds(self._socket, [b"."], [their_input, their_output, _STANDARD_ERROR])
            await trio.lowlevel.wait_readable(self._socket.fileno())
            if not (response := self._socket.recv(_RESPONSE_BYTES_MAX)):
                raise ConnectionError("the helper process that forks executors has exited")
        except BaseException:
            os.close(requests)
            os.close(responses)
            raise
        finally:
            os.close(their_input)
            os.close(their_output)
        return Child(AdoptedProcess(int(response)), requests, responses)

    def close(self) -> None:
        """Kill the launcher process. Its executors keep running as children of our process. Safe to call more than once."""
        self._socket.close()
        self.process.kill()
        self.process.wait()
        adopt_orphans(False)
