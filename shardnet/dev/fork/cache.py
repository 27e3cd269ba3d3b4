"""Caches values fetched from a forked chain, in memory and in a file. Disk errors are ignored, because values can be fetched again."""

from __future__ import annotations

import os
import threading
import zlib
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

MEMORY_BYTES_MAX = 256 * 1024**2
"""Maximum size of one cache in memory. Above it, the oldest values are evicted (`fork_memory_bytes_max`)."""
FILE_BYTES_MAX = 128 * 1024**2
"""A file of this size takes no more values (`fork_file_bytes_max`)."""
FOLDER_BYTES_MAX = 1024**3
"""Opening a cache deletes the least recently used files above this total size (`fork_folder_bytes_max`)."""
_ENTRY_BYTES = 200
"""Memory that an entry takes besides its text."""


def cache_folder() -> Path:
    """Return the folder of all cache files."""
    return Path(os.path.expanduser(os.environ.get("XDG_CACHE_HOME") or "~/.cache"), "shardnet", "forks")


class Cache:
    """A string-to-string cache. Keys and values must not contain tabs or line breaks. Thread-safe; processes may share its file."""

    def __init__(self, name: str | None, on_limit: Callable[[str], None]) -> None:
        """Load the cache file `name`, or use only memory if `name` is None. `on_limit` gets the name of each size limit that is hit."""
        self._path = None if name is None else cache_folder() / f"{name}.cache"
        self._on_limit = on_limit
        self._values: dict[str, str] = {}
        self.get = self._values.get
        self._size_bytes = 0
        self._lock = threading.Lock()
        if self._path is not None:
            with suppress(OSError):
                self._load(self._path)
            with suppress(OSError):
                self._trim(self._path.parent)

    def add(self, values: Mapping[str, str]) -> None:
        """Store values. They are appended to the file in one write, each on a line with its checksum."""
        self._remember(values)
        if (path := self._path) is None or not values:
            return
        lines = [f"{key}\t{value}".encode() for key, value in values.items()]
        data = b"".join(b"\n%08x%s" % (zlib.crc32(line), line) for line in lines)
        with suppress(OSError):
            path.parent.mkdir(0o700, parents=True, exist_ok=True)
            with path.open("ab", buffering=0) as file:
                if file.tell() + len(data) <= FILE_BYTES_MAX:
                    file.write(data)
                else:
                    self._on_limit("fork_file_bytes_max")

    @property
    def is_empty(self) -> bool:
        return not self._values

    def clear(self) -> None:
        """Delete all values, also from the file."""
        with self._lock:
            self._values.clear()
            self._size_bytes = 0
        if self._path is not None:
            with suppress(OSError):
                self._path.unlink()

    def detach(self) -> None:
        """Stop writing to the cache file. New values are kept only in memory."""
        self._path = None

    def _remember(self, values: Mapping[str, str]) -> None:
        with self._lock:
            for key, value in values.items():
                if (old := self._values.get(key)) is None:
                    self._size_bytes += _ENTRY_BYTES + len(key)
                self._size_bytes += len(value) - len(old or "")
                self._values[key] = value
            if self._size_bytes > MEMORY_BYTES_MAX:
                self._on_limit("fork_memory_bytes_max")
                for key in list(self._values):
                    if self._size_bytes > MEMORY_BYTES_MAX // 2 and key not in values:
                        self._size_bytes -= _ENTRY_BYTES + len(key) + len(self._values.pop(key))

    def _load(self, path: Path) -> None:
        with path.open("rb") as file:
            for line in file:
                checksum = line[:8]
                entry = line[8:].removesuffix(b"\n")
                if entry and checksum == b"%08x" % zlib.crc32(entry):  # A crash may have cut a line.
                    key, _, value = entry.decode(errors="replace").partition("\t")
                    self._remember({key: value})
        os.utime(path)

    def _trim(self, folder: Path) -> None:
        total = 0
        for path, status in sorted(((path, path.stat()) for path in folder.glob("*.cache")), key=lambda each: -each[1].st_mtime):
            total += status.st_size
            if total > FOLDER_BYTES_MAX:
                path.unlink(missing_ok=True)
                self._on_limit("fork_folder_bytes_max")
