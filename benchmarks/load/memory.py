"""Samples the memory of a network's processes during a load run."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from contextlib import suppress

import psutil

SAMPLE_SECONDS = 0.25
SAMPLES_PER_LISTING = 20
"""Samples between two searches for the network's processes. A search reads every process of the machine."""


class PeakMemory:
    """The most memory that some processes use together during a `with` block.

    On Linux it excludes mapped files. LevelDB maps its tables, so they would make the figure follow the size of the database.
    """

    def __init__(self, process_ids: Callable[[], Iterable[int]] | None) -> None:
        self.megabytes: float | None = None
        """The largest sample so far, or None if the processes are unknown."""
        self._process_ids = process_ids
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> PeakMemory:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join()

    def _run(self) -> None:
        if self._process_ids is None:
            return
        process_ids: list[int] = []
        while True:
            with suppress(psutil.NoSuchProcess):
                process_ids = list(self._process_ids())
            for _ in range(SAMPLES_PER_LISTING):
                is_last = self._stop.wait(SAMPLE_SECONDS)
                self.megabytes = max(self.megabytes or 0.0, sum(map(_own_bytes, process_ids)) / 1e6)
                if is_last:
                    return


def _own_bytes(process_id: int) -> int:
    """Return a process's resident memory without mapped files, or 0 if it has exited."""
    try:
        memory = psutil.Process(process_id).memory_info()
    except psutil.NoSuchProcess:
        return 0
    return int(memory.rss - getattr(memory, "shared", 0))
