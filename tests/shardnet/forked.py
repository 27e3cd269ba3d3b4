"""Starts `shardnet` commands without their imports, which often take longer than the test.

A server imports the modules once, and forks each command. The test's process adopts it, so signals, pipes and exit codes work as for any
child. Only Linux allows that. Tests of a command's own startup use `subprocess` instead.
"""

import atexit
import json
import os
import socket
import subprocess
import sys
import threading

from node.executors.process import adopt_orphans
from tests.shardnet import fork_server

RESPONSE_BYTES_MAX = 32


class ForkServer:
    """The process of `tests.shardnet.fork_server`. It restarts when the environment changes, because imports may read variables."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._environment: dict[str, str] | None = None
        """The environment of the running server, or None if none runs."""

    def fork(self, arguments: list[str], folder: str, streams: list[int]) -> int:
        """Start Python with these arguments and standard streams as a child of this process. Return its id."""
        environment = {name: value for name, value in os.environ.items() if name != "PYTEST_CURRENT_TEST"}
        with self._lock:
            try:
                if environment != self._environment:
                    self._restart(environment)
                assert adopt_orphans(True), "this kernel cannot adopt processes"
                socket.send_fds(self._socket, [json.dumps([folder, arguments]).encode()], streams)
                process_id = int(self._receive())
                self._receive()
                return process_id
            except BaseException:
                self.stop()  # A late response must not reach the next test.
                raise
            finally:
                adopt_orphans(False)

    def stop(self) -> None:
        if self._environment is not None:
            self._environment = None
            self._socket.close()
            self._process.kill()
            self._process.wait()

    def _restart(self, environment: dict[str, str]) -> None:
        self.stop()
        self._socket, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            command = [sys.executable, "-P", fork_server.__file__]
            self._process = subprocess.Popen(command, stdin=theirs, stdout=subprocess.DEVNULL, env=environment)
        self._environment = environment
        self._receive()

    def _receive(self) -> bytes:
        response = self._socket.recv(RESPONSE_BYTES_MAX)
        assert response, "the fork server has exited: see the captured stderr"
        return response


_SERVER = ForkServer()
atexit.register(_SERVER.stop)


class ForkedCommand(subprocess.Popen):
    """A `Popen` of `python -m MODULE ...` or `python -P FILE ...`, without input.

    It starts as usual with `env`, outside Linux, and if the test observes its imports.
    """

    def __init__(self, args, *, cwd=None, env=None, stdout=None, stderr=None) -> None:
        super().__init__(args, cwd=cwd, env=env, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr)

    def _execute_child(self, *parameters) -> None:
        # Popen has no public way to replace the creation of the process.
        args, _, _, _, _, cwd, env = parameters[:7]
        if env is not None or "PYTHONPROFILEIMPORTTIME" in os.environ or sys.platform != "linux":
            super()._execute_child(*parameters)
            return
        pipes = parameters[10:16]
        stdin, _, _, stdout, _, stderr = pipes
        streams = [number if stream == -1 else stream for number, stream in enumerate((stdin, stdout, stderr))]
        self.pid = _SERVER.fork([str(word) for word in args[1:]], os.path.abspath(cwd or "."), streams)
        self._child_created = True
        self._close_pipe_fds(*pipes)
