"""Samples the memory of nodes and executors, and compares the last quarter of a run with the second."""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from statistics import fmean

import psutil

from benchmarks.statistics import Figure
from node.executors.process import COMMAND as EXECUTOR_COMMAND

NAME = "soak"
GROWTH_MAX = 1.05
MEGABYTE = 1_000_000


def own_bytes(process: psutil.Process) -> int:
    """Return a process's anonymous resident memory (RssAnon) on Linux, and its resident memory elsewhere.

    Resident memory on Linux also counts the pages of mapped files, such as LevelDB's tables. Those belong to the page cache.
    """
    used = process.memory_info()
    if sys.platform == "linux":
        return used.rss - used.shared
    return used.rss


class Memory:
    """The memory samples of a run, by name of the process and number of blocks."""

    def __init__(self) -> None:
        self._samples: dict[str, list[tuple[int, float]]] = defaultdict(list)

    def add(self, name: str, blocks: int, used_bytes: float) -> None:
        self._samples[name].append((blocks, used_bytes))

    def sample(self, node: int, blocks: int, processes: Sequence[psutil.Process]) -> None:
        """Record the memory of a node's process, and the mean memory of its executors, whose number changes with the committees."""
        self.add(f"node {node}", blocks, own_bytes(processes[0]))
        executors = []
        for child in processes[1:]:
            with suppress(psutil.NoSuchProcess):
                if EXECUTOR_COMMAND[-1] in child.cmdline():
                    executors.append(own_bytes(child))
        if executors:
            self.add(f"executors of node {node}", blocks, fmean(executors))

    def newest(self) -> str:
        """Describe the newest sample of each process."""
        return ", ".join(f"{name} {samples[-1][1] / MEGABYTE:.1f} MB" for name, samples in self._samples.items())

    def figures(self, blocks: int) -> list[Figure]:
        """Return each process's mean memory in the second quarter and in the last quarter of a run of `blocks` blocks, and their ratio."""
        figures = []
        for name, samples in self._samples.items():
            second = [used for at, used in samples if blocks <= 4 * at < 2 * blocks]
            last = [used for at, used in samples if 4 * at >= 3 * blocks]
            if second and last:
                figures += [
                    Figure(NAME, f"memory of {name}, second quarter", fmean(second) / MEGABYTE, "MB"),
                    Figure(NAME, f"memory of {name}, last quarter", fmean(last) / MEGABYTE, "MB"),
                    Figure(NAME, f"memory of {name}, last / second quarter", fmean(last) / fmean(second), "", GROWTH_MAX),
                ]
        return figures
