"""Starts executor processes, and ties them to the node as their parent. This module is quick to import."""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import node
from primitives.support.hash_backend import ETH_HASH_BACKEND

COMMAND = (sys.executable, "-P", "-m", "node.executors.child")
"""Command line of an executor. -P makes it import this package, whatever the working directory contains."""
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36


def _prctl(option: int, value: int) -> bool:
    """Set an attribute of this process. Return False if the system lacks it. Only Linux has prctl."""
    prctl = getattr(ctypes.CDLL(None), "prctl", None)
    return prctl is not None and prctl(option, ctypes.c_ulong(value)) == 0


def die_with_parent() -> None:
    """Make Linux kill this process when its parent exits. Elsewhere an executor exits because its input closes."""
    _prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def adopt_orphans(is_on: bool) -> bool:
    """Choose whether this process becomes the parent of its orphaned descendants. Return False if the system does not support that."""
    return _prctl(PR_SET_CHILD_SUBREAPER, is_on)


def count_memory_kills() -> int:
    """Return how many processes the Linux OOM killer has killed since boot, or 0 if that count is unavailable."""
    try:
        lines = Path("/proc/vmstat").read_text(encoding="utf-8").splitlines()
    except OSError:
        lines = []
    return sum(int(line.split()[1]) for line in lines if line.startswith("oom_kill "))


class AdoptedProcess:
    """A `Popen`-like handle for an executor process that the launcher forked and that is now our child."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self._code: int | None = None

    def kill(self) -> None:
        if self._code is None:
            os.kill(self.pid, signal.SIGKILL)

    def wait(self) -> int:
        if sys.platform != "linux":
            raise AssertionError("only Linux adopts processes")
        if self._code is None:
            # Record the exit before releasing the process id, so that `kill` in another thread cannot hit a reused id.
            ended = os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOWAIT)
            assert ended is not None
            self._code = ended.si_status if ended.si_code == os.CLD_EXITED else -ended.si_status
            os.waitpid(self.pid, 0)
        return self._code


class Child(NamedTuple):
    """A new executor process that is not configured yet, and the node's pipes to it."""

    process: subprocess.Popen[bytes] | AdoptedProcess
    requests: int
    responses: int


def spawn() -> Child:
    """Start an executor in a new Python interpreter. On Linux, the executor is killed when the calling thread exits."""
    their_input, requests = os.pipe()
    responses, their_output = os.pipe()
    try:
        return Child(subprocess.Popen(COMMAND, stdin=their_input, stdout=their_output, env=environment()), requests, responses)
    finally:
        os.close(their_input)
        os.close(their_output)


def environment() -> dict[str, str]:
    """Return environment variables that make a child Python process import the same copy of this package as the parent."""
    root = str(Path(node.__file__).parent.parent)
    inherited = os.environ.get("PYTHONPATH")
    path = root if not inherited else root + os.pathsep + inherited
    # eth_hash picks a slow backend unless one is named.
    return {**os.environ, "PYTHONPATH": path, "ETH_HASH_BACKEND": ETH_HASH_BACKEND}
