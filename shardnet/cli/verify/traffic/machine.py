"""The cores, memory and CPU time that this process may use, under its resource limits and its control groups (cgroups)."""

from __future__ import annotations

import math
import os
import resource
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import psutil

PROCESS = Path("/proc/self")


class Machine(NamedTuple):
    """The limits of a command. None stands for no limit."""

    cores: float
    """A CPU quota can make this a fraction."""
    free_bytes: int
    """The machine's memory that other programs leave to the command."""
    container_bytes: int | None = None
    """The memory that other programs leave to the command in its cgroups."""
    address_space_bytes: int | None = None
    """This limit and the next two apply to each process."""
    data_bytes: int | None = None
    cpu_seconds: int | None = None

    @property
    def workers(self) -> int:
        """Number of runs that work side by side."""
        return math.ceil(self.cores)


def this_machine() -> Machine:
    """Return the present limits. The memory that this process already uses counts as available."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    own_bytes = psutil.Process().memory_info().rss
    return Machine(
        cores=min([cores, *_cpu_quotas()]),
        free_bytes=psutil.virtual_memory().available + own_bytes,
        container_bytes=min(_memory_left(own_bytes), default=None),
        address_space_bytes=_soft_limit(resource.RLIMIT_AS),
        data_bytes=_soft_limit(resource.RLIMIT_DATA),
        cpu_seconds=_soft_limit(resource.RLIMIT_CPU),
    )


def _soft_limit(kind: int) -> int | None:
    limit, _ = resource.getrlimit(kind)
    return None if limit == resource.RLIM_INFINITY else limit


def _cpu_quotas() -> Iterator[float]:
    """Yield the cores that each cgroup with a quota allows."""
    for group in _groups("cpu"):
        words = (_read(group / "cpu.max") or f"{_read(group / 'cpu.cfs_quota_us')} {_read(group / 'cpu.cfs_period_us')}").split()
        if len(words) == 2 and all(map(str.isdecimal, words)):  # No quota is "max" in version 2, and -1 in version 1.
            yield int(words[0]) / int(words[1])


def _memory_left(own_bytes: int) -> Iterator[int]:
    """Yield each cgroup's limit, less the memory of its other processes. Cached files do not count, because the kernel evicts them."""
    for group in _groups("memory"):
        limit = _read(group / "memory.max") or _read(group / "memory.limit_in_bytes")
        if limit.isdecimal():
            counts = dict(line.split() for line in _read(group / "memory.stat").splitlines())
            used_bytes = int(counts.get("anon") or counts.get("total_rss") or 0)
            yield max(0, int(limit) - max(0, used_bytes - own_bytes))


def _groups(controller: str) -> Iterator[Path]:
    """Yield the folders of this process's cgroups and of their visible ancestors, in both versions."""
    entries = (line.split(":", 2) for line in _lines(PROCESS / "cgroup"))
    own = {name: Path(path) for _, names, path in entries for name in names.split(",")}
    for line in _lines(PROCESS / "mountinfo"):
        mount, _, file_system = line.partition(" - ")
        root, folder = mount.split(" ")[3:5]
        kind, *_, options = file_system.split(" ")
        if kind == "cgroup2" or (kind == "cgroup" and controller in options.split(",")):
            path = own.get("" if kind == "cgroup2" else controller)
            # A container may mount only its own part of the tree.
            if path is not None and path.is_relative_to(root):
                inner = path.relative_to(root)
                yield from (folder / each for each in (inner, *inner.parents))


def _lines(path: Path) -> Iterator[str]:
    """Split only where the kernel does. A name may hold other characters that Python takes for line breaks."""
    return filter(None, _read(path).split("\n"))


def _read(path: Path) -> str:
    try:
        return path.read_bytes().decode(errors="replace").strip()
    except OSError:
        return ""
