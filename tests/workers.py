"""The number of pytest-xdist workers for `-n auto`. xdist's own count ignores memory and the limits of a container."""

import math
import os
from pathlib import Path

import psutil

WORKER_MEMORY_BYTES = 1_500_000_000
"""Memory for one worker and the nodes or compilers that it starts."""
WORKERS_MAX = 16
"""Every worker collects all tests and reserves ports, and no run is shorter than its longest group of tests."""


def worker_count(cores: float, memory_bytes: float, waiting: int = 1) -> int:
    """Return one worker per core, and `waiting` more because tests of real nodes often wait. Return fewer if memory is short."""
    return max(1, min(math.ceil(cores) + waiting, int(memory_bytes // WORKER_MEMORY_BYTES), WORKERS_MAX))


def control_group_limits(membership: Path, mount: Path) -> tuple[float, float]:
    """Return the cores and the bytes of memory that a process's control groups of version 1 or 2 allow. No limit is infinity."""
    cores = [math.inf]
    memory = [math.inf]
    for line in _lines(membership):
        _, controllers, name = line.split(":", 2)
        group = Path(name.lstrip("/"))
        for folder in (mount / controllers / each for each in (group, *group.parents)):
            quota = " ".join(_lines(folder / "cpu.max", folder / "cpu.cfs_quota_us", folder / "cpu.cfs_period_us")).split()
            if quota and quota[0].isdigit():
                cores.append(int(quota[0]) / int(quota[1]))
            memory += [int(limit) for limit in _lines(folder / "memory.max", folder / "memory.limit_in_bytes") if limit.isdigit()]
    return min(cores), min(memory)


def workers_of_this_machine(waiting: int = 1) -> int:
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    cores_max, memory_bytes_max = control_group_limits(Path("/proc/self/cgroup"), Path("/sys/fs/cgroup"))
    return worker_count(min(cores, cores_max), min(psutil.virtual_memory().total, memory_bytes_max), waiting)


def _lines(*files: Path) -> list[str]:
    return [line for file in files if os.access(file, os.R_OK) for line in file.read_text().splitlines()]
