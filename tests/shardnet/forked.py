"""A pytest plugin that starts shardnet's commands and executors without their imports, which often take longer than the test.

A server imports the modules once, and forks each process that a test asks `subprocess` for. The test's process adopts it, so signals,
pipes and exit codes work as for any child. Only Linux allows that.

A process starts as usual if a fork could behave differently, or if the test has the marker `real_start`.
"""

import inspect
import json
import os
import re
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from node.executors.process import COMMAND as EXECUTOR
from node.executors.process import adopt_orphans
from tests.shardnet import deadlines, fork_server

ROOT = Path(__file__).parents[2]
RESPONSE_BYTES_MAX = 20_000
PROGRAMS = {
    (sys.executable, "-m", "shardnet"): ("-m", "shardnet"),
    (sys.executable, "-P", "-m", "shardnet"): ("-m", "shardnet"),
    (sys.executable, "-P", deadlines.__file__): ("-P", deadlines.__file__),
    **{(script,): ("-P", script) for script in (str(Path(sys.executable).with_name(name)) for name in ("shardnet", "shardnet-anvil"))},
}
"""The beginnings of the command lines to fork, each with the module or the file that the server runs for it."""
NEVER_FORKED = ("node", "up")
"""Other commands find these processes by their command lines, and a fork has that of the server."""
STARTUP_VARIABLES = re.compile(r"PYTHON|LD_|LC_|LANG|TZ$")
"""Variables that the interpreter and the C library read."""
USUAL_OPTIONS = {"executable": None, "preexec_fn": None, "pass_fds": (), "uid": None, "gid": None, "umask": -1, "process_group": -1}
PIPES = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")

# Popen has no public way to replace the creation of the process.
_execute_child = subprocess.Popen._execute_child


def _program(words: tuple[str, ...], folder: Path) -> list[str] | None:
    """Return what the server runs for a command line in `folder`, or None if it is not one to fork."""
    # Without -P, the folder's own modules can hide ours.
    if words[1:2] == ("-m",) and folder != ROOT and any(any(folder.glob(pattern)) for pattern in ("*.py", "*/__init__.py")):
        return None
    if words == EXECUTOR:
        return list(words[2:])
    for start, program in PROGRAMS.items():
        arguments = words[len(start) :]
        if words[: len(start)] == start and not (arguments and arguments[0] in NEVER_FORKED):
            return [*program, *arguments]
    return None


def _inherited_state() -> list[str]:
    """Return the namespaces, limits and other attributes that a child of this thread inherits."""
    thread = Path("/proc/thread-self")
    status = [line for line in (thread / "status").read_text().splitlines() if line.startswith(("Umask", "Uid", "Cpus_allowed"))]
    return [*status, (thread / "limits").read_text(), os.readlink(thread / "ns/net"), os.readlink(thread / "ns/mnt")]


def _without_own_path(environment: Mapping[str, str]) -> dict[str, str]:
    """Return `environment` without a PYTHONPATH that only names this tree, from which the server imports anyway."""
    return {name: str(value) for name, value in environment.items() if (name, value) != ("PYTHONPATH", str(ROOT))}


class ForkServer:
    """The process of `tests.shardnet.fork_server`. It starts at its first use, as it would have when this object was created."""

    def __init__(self) -> None:
        self.is_wanted = True
        self._environment = _without_own_path(os.environ)
        self._state = _inherited_state()
        self._lock = threading.Lock()
        self._process: subprocess.Popen[bytes] | None = None

    def execute_child(self, popen: subprocess.Popen, *parameters: object) -> None:
        """Replace `Popen._execute_child`."""
        options = inspect.signature(_execute_child).bind(popen, *parameters).arguments
        pipes = [options[name] for name in PIPES]
        streams = [number if stream == -1 else stream for number, stream in enumerate((pipes[0], pipes[3], pipes[5]))]
        environment = dict(os.environ if options["env"] is None else options["env"])
        folder = Path(options["cwd"] or ".").absolute()
        program = _program(tuple(map(str, options["args"])), folder) if isinstance(options["args"], list | tuple) else None
        is_plain = all(options[name] == value for name, value in USUAL_OPTIONS.items()) and not any(map(os.isatty, streams))
        if not (self.is_wanted and program and is_plain and _inherited_state() == self._state and self._has_same_startup(environment)):
            _execute_child(popen, *parameters)
            return
        request = {"program": program, "folder": folder, "environment": environment, "has_new_session": options["start_new_session"]}
        popen.pid = self._fork(json.dumps(request, default=str).encode(), streams)
        popen._child_created = True
        popen._close_pipe_fds(*pipes)

    def stop(self) -> None:
        if self._process is not None:
            self._socket.close()
            self._process.kill()
            self._process.wait()
            self._process = None

    def _has_same_startup(self, environment: Mapping[str, str]) -> bool:
        """Return whether the interpreter and the server's imports would have read the same values from `environment`."""
        changed = {name for name, _ in _without_own_path(environment).items() ^ self._environment.items()}
        if any(map(STARTUP_VARIABLES.match, changed)):
            return False
        with self._lock:
            if self._process is None:
                self._start()
        return changed.isdisjoint(self._read_variables)

    def _start(self) -> None:
        self._socket, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            command = [sys.executable, "-P", fork_server.__file__]
            path = os.pathsep.join(filter(None, (str(ROOT), self._environment.get("PYTHONPATH"))))
            self._process = subprocess.Popen(command, stdin=theirs, stdout=subprocess.DEVNULL, env=self._environment | {"PYTHONPATH": path})
        self._read_variables = json.loads(self._receive())

    def _fork(self, request: bytes, streams: list[int]) -> int:
        """Start a process with these standard streams as a child of this process. Return its id."""
        with self._lock:
            try:
                assert adopt_orphans(True), "this kernel cannot adopt processes"
                socket.send_fds(self._socket, [request], streams)
                return int(self._receive())
            finally:
                adopt_orphans(False)

    def _receive(self) -> bytes:
        try:
            response = self._socket.recv(RESPONSE_BYTES_MAX)
            assert response, "the fork server has exited: see the captured stderr"
        except BaseException:
            self.stop()  # A late response must not reach the next test.
            raise
        return response

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Iterator[None]:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(subprocess.Popen, "_execute_child", lambda *parameters: self.execute_child(*parameters))
            try:
                return (yield)
            finally:
                self.stop()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self.is_wanted = item.get_closest_marker("real_start") is None


def pytest_collection_finish(session: pytest.Session) -> None:
    if sys.platform == "linux":
        session.config.pluginmanager.register(ForkServer())
