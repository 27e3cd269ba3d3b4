"""Reads the machine's processes, any of which may exit or be unreadable at any time."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

import psutil

T = TypeVar("T")

PROCESS_ERRORS = (psutil.Error, OSError, RuntimeError, SystemError)
"""The errors of reading a process. On macOS, psutil does not convert all failures of its C code to its own exceptions."""


def scan_processes(read: Callable[[psutil.Process], T]) -> Iterator[tuple[psutil.Process, T]]:
    """Yield each process that `read` can read, with the result, in the order of process ids."""
    for process_id in psutil.pids():
        try:
            process = psutil.Process(process_id)
            result = read(process)
        except PROCESS_ERRORS:
            continue
        yield process, result


def family_of(process_id: int) -> list[psutil.Process]:
    """Return a process and its descendants, or nothing if it has exited."""
    try:
        process = psutil.Process(process_id)
        return [process, *process.children(recursive=True)]
    except psutil.NoSuchProcess:
        return []
    except PROCESS_ERRORS:
        # `children` reads the parent of every process on the machine, and fails if it cannot read one of them.
        return _scan_family(process_id)


def _scan_family(process_id: int) -> list[psutil.Process]:
    """Return a process and its readable descendants. This is several times slower than `Process.children`."""
    family = []
    children: dict[int, list[psutil.Process]] = {}
    for process, parent_id in scan_processes(psutil.Process.ppid):
        if process.pid == process_id:
            family.append(process)
        else:
            children.setdefault(parent_id, []).append(process)
    for member in family:
        family.extend(children.pop(member.pid, ()))
    return family
