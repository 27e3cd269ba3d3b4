"""An in-memory shard database, for tests, simulations and nodes that need no persistence."""

from __future__ import annotations

import threading
from bisect import bisect_left
from collections.abc import Iterable, Iterator

from shard.database.interface import Item


class MemoryDatabase:
    """A `Database` held in memory and lost when the process exits."""

    def __init__(self, items: dict[bytes, bytes] | None = None) -> None:
        self._values: dict[bytes, bytes] = dict(items or {})
        self._keys: list[bytes] | None = None
        """Cached list of the keys in sorted order. It is reset to None when a write adds or removes a key."""
        self._lock = threading.Lock()

    def get(self, key: bytes) -> bytes | None:
        return self._values.get(key)

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        with self._lock:
            if self._keys is None:
                self._keys = sorted(self._values)
            keys = self._keys[bisect_left(self._keys, start) : bisect_left(self._keys, stop)]
            found = [(key, self._values[key]) for key in keys]
        return reversed(found) if reverse else iter(found)

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        with self._lock:
            for key, value in items:
                if value is None:
                    if self._values.pop(key, None) is not None:
                        self._keys = None
                else:
                    if key not in self._values:
                        self._keys = None
                    self._values[key] = value

    def copy(self) -> dict[bytes, bytes]:
        """Return a copy of all keys and values as a dict."""
        with self._lock:
            return dict(self._values)

    def reclaim(self) -> None:
        """Do nothing: deleting a key has freed its memory."""

    def reopen(self) -> None:
        """Do nothing: an in-memory database is always open."""

    def close(self) -> None:
        """Do nothing: an in-memory database holds no resources."""
