"""Reloads a project's ABIs whenever the project is recompiled."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

from primitives.errors import UserError
from shardnet.client.abis.catalog import Abis, load_abis
from shardnet.client.abis.files import artifact_files

SCAN_PAUSE_FACTOR = 50
"""After a scan of the files, none follows for this multiple of its CPU time. So scans take at most 2% of a processor."""


class WatchedAbis:
    """A thread-safe cache of the ABIs that `load_abis` returns. It reloads them whenever a file changes."""

    def __init__(self, paths: Sequence[Path] = (), folder: Path = Path(), now: Callable[[], float] = time.monotonic) -> None:
        self._paths = tuple(paths)
        self._folder = folder
        self._now = now
        self._lock = threading.Lock()
        self._abis = Abis()
        self._stamps: list[tuple[Path, int, int]] = []
        self._next_scan = -float("inf")

    def current(self) -> Abis:
        """Return the ABIs. This reads files, so never call it on the event loop. The result is the same object until a file changes."""
        with self._lock:
            if self._now() < self._next_scan:
                return self._abis
            start = time.thread_time()
            stamps = self._scan()
            self._next_scan = self._now() + SCAN_PAUSE_FACTOR * (time.thread_time() - start)
            if stamps != self._stamps:
                self._stamps = stamps
                # A named file may be missing or half written during a build. The old ABIs serve until it changes again.
                with suppress(UserError):
                    self._abis = load_abis(self._paths, self._folder)
            return self._abis

    def _scan(self) -> list[tuple[Path, int, int]]:
        stamps = []
        for path in artifact_files(self._paths, self._folder):
            with suppress(OSError):
                status = path.stat()
                stamps.append((path, status.st_mtime_ns, status.st_size))
        return stamps
