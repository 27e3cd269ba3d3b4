"""Reads from the operating system what the threads of a process are doing. This needs no help from the process, which may be hung."""

from __future__ import annotations

import ctypes
import struct
import sys
from contextlib import suppress
from enum import Enum, auto
from os import sysconf
from pathlib import Path
from typing import NamedTuple

import psutil

from node.executors.process_table import PROCESS_ERRORS

WHOLE_PROCESS = 0
"""Thread id of the single entry that stands for all threads, on a system that does not report them separately."""


class State(Enum):
    """The scheduling state of a thread."""

    RUNNABLE = auto()
    """The thread runs, or waits for a processor."""
    DISK = auto()
    ASLEEP = auto()
    """The thread waits for something else, such as a lock or a request."""
    STOPPED = auto()


class Thread(NamedTuple):
    """One thread's state, and its counters since it started."""

    state: State
    cpu_seconds: float
    sleeps: int = 0
    """Number of times that the thread gave up its processor voluntarily. Only Linux reports it."""


_LINUX_STATES = {"R": State.RUNNABLE, "D": State.DISK, "T": State.STOPPED, "t": State.STOPPED}
_MACOS_STATES = {1: State.RUNNABLE, 2: State.STOPPED, 4: State.DISK}
_PROC_PIDTHREADID64INFO = 15
_PROC_PIDLISTTHREADIDS = 28
_MACOS_THREAD = struct.Struct("=QQ8xi84x")
"""`struct proc_threadinfo`: user time and system time in nanoseconds, and the run state."""
_MACOS_THREADS_MAX = 1024


def read_threads(process_id: int) -> dict[int, Thread]:
    """Return a process's threads by native id, or no threads if it has exited. May block."""
    with suppress(*PROCESS_ERRORS):
        threads = _macos_threads(process_id) if sys.platform == "darwin" else _linux_threads(process_id)
        if threads and sys.platform != "darwin":
            return threads
        process = psutil.Process(process_id)
        is_stopped = process.status() == psutil.STATUS_STOPPED
        threads = threads or {WHOLE_PROCESS: Thread(State.ASLEEP, sum(process.cpu_times()[:2]))}
        return {number: thread._replace(state=State.STOPPED) for number, thread in threads.items()} if is_stopped else threads
    return {}


def _linux_threads(process_id: int) -> dict[int, Thread]:
    threads = {}
    for task in Path(f"/proc/{process_id}/task").glob("*"):
        with suppress(OSError):  # The thread has just exited.
            fields = (task / "stat").read_bytes().rpartition(b")")[2].decode().split()
            sleeps = (task / "status").read_bytes().partition(b"\nvoluntary_ctxt_switches:")[2].split()
            cpu_seconds = (int(fields[11]) + int(fields[12])) / sysconf("SC_CLK_TCK")
            threads[int(task.name)] = Thread(_LINUX_STATES.get(fields[0], State.ASLEEP), cpu_seconds, int(sleeps[0]) if sleeps else 0)
    return threads


def _macos_threads(process_id: int) -> dict[int, Thread]:
    """Use libproc, because psutil needs a debugger's rights for another process's threads."""
    read = ctypes.CDLL(None).proc_pidinfo
    numbers = (ctypes.c_uint64 * _MACOS_THREADS_MAX)()
    size = read(process_id, _PROC_PIDLISTTHREADIDS, ctypes.c_uint64(0), numbers, ctypes.sizeof(numbers))
    threads = {}
    info = ctypes.create_string_buffer(_MACOS_THREAD.size)
    for number in numbers[: max(0, size) // ctypes.sizeof(ctypes.c_uint64)]:
        if read(process_id, _PROC_PIDTHREADID64INFO, ctypes.c_uint64(number), info, len(info)) == len(info):
            user_ns, system_ns, state = _MACOS_THREAD.unpack(info.raw)
            threads[number] = Thread(_MACOS_STATES.get(state, State.ASLEEP), (user_ns + system_ns) / 1e9)
    return threads
