"""Measures the processor time of nodes apart from that of LevelDB's compactions.

A compaction takes seconds, and a read starts one by chance. Its thread has no name, but no other thread writes as much to disk.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import psutil

COMPACTION_BYTES_PER_SECOND_MIN = 20_000_000
"""A thread counts as compacting if it writes this much to disk per second of its processor time."""


@dataclass(frozen=True, slots=True)
class Usage:
    """The processor time that some processes have used so far."""

    seconds: float
    """The total, including exited threads and children."""
    threads: dict[int, tuple[float, int]]
    """The seconds and the bytes written to disk, by thread id. Only Linux reports them."""

    @classmethod
    def of(cls, process_ids: Iterable[int]) -> Usage:
        """Return the present usage of processes."""
        seconds = 0.0
        threads = {}
        for process_id in process_ids:
            with suppress(psutil.NoSuchProcess):
                process = psutil.Process(process_id)
                seconds += sum(process.cpu_times()[:4])
                for thread in process.threads() if psutil.LINUX else ():
                    threads[thread.id] = thread.user_time + thread.system_time, _written_bytes(process_id, thread.id)
        return cls(seconds, threads)

    def since(self, before: Usage) -> tuple[float, float]:
        """Return the seconds since `before`: those without compactions, and those of compactions."""
        compacting = 0.0
        for thread, (seconds, written) in self.threads.items():
            seconds_before, written_before = before.threads.get(thread, (0.0, 0))
            if written - written_before >= COMPACTION_BYTES_PER_SECOND_MIN * (seconds - seconds_before):
                compacting += seconds - seconds_before
        return max(0.0, self.seconds - before.seconds - compacting), compacting


def _written_bytes(process_id: int, thread_id: int) -> int:
    try:
        found = re.search(r"^write_bytes: (\d+)", Path(f"/proc/{process_id}/task/{thread_id}/io").read_text(), re.MULTILINE)
    except OSError:  # The thread has exited.
        return 0
    return 0 if found is None else int(found[1])
