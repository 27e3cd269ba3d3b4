"""Compacts a LevelDB database in a background thread. Without that, deleted keys free their space only as later writes push them down."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import Any

SLICE_BYTES_MAX = 64 * 1024 * 1024
"""The database is compacted in key ranges of about this size. It bounds the extra disk space, and the wait when the database closes."""
_KEY_BYTES = 16


class Compaction:
    """One pass over a whole database. `on_end` is called on the background thread."""

    def __init__(self, level: Any, on_end: Callable[[], None]) -> None:
        self._level, self._on_end = level, on_end
        self._is_cancelled = False
        self._ended = threading.Event()  # Not `Thread.join`: once Ctrl-C has interrupted it, it takes the thread for ended.
        threading.Thread(target=self._run, name="compaction", daemon=True).start()

    def _run(self) -> None:
        # LevelDB records a failed compaction, and the next write then reports it.
        ranges = [(0, 256**_KEY_BYTES - 1)]
        try:
            while ranges and not self._is_cancelled:
                low, high = ranges.pop()
                start, stop = low.to_bytes(_KEY_BYTES, "big"), high.to_bytes(_KEY_BYTES, "big")
                size = self._level.approximate_size(start, stop)
                if size > SLICE_BYTES_MAX and high - low > 1:
                    ranges += [((low + high) // 2, high), (low, (low + high) // 2)]
                elif size or not low:
                    self._level.compact_range(start=start, stop=stop)
        finally:
            try:
                self._on_end()
            finally:
                self._ended.set()

    def wait(self, *, cancel: bool = False) -> None:
        """Wait until the pass has ended. With `cancel`, it ends after the current key range."""
        self._is_cancelled |= cancel
        self._ended.wait()
