"""A small file that records how much a database has synced, so that a later loss can be noticed."""

from __future__ import annotations

import os
import struct
import zlib
from contextlib import suppress
from pathlib import Path

_FORMAT = struct.Struct(">QQI")


def read_record(path: Path, salt: bytes = b"") -> tuple[int, int] | None:
    """Return the two numbers in a record file. Return None if the file is missing or damaged, or was written with another `salt`."""
    try:
        with path.open("rb") as file:
            data = file.read(_FORMAT.size)
        first, second, _ = _FORMAT.unpack(data)
    except (OSError, struct.error):
        return None
    return (first, second) if data == _encode(first, second, salt) else None


def _encode(first: int, second: int, salt: bytes) -> bytes:
    return _FORMAT.pack(first, second, zlib.crc32(salt + _FORMAT.pack(first, second, 0)))


class RecordFile:
    """Overwrites a record of two numbers in place, with one system call.

    The caller writes the record after the sync that it describes, and the record itself is never synced. So a crash or a failed write
    leaves it outdated or unreadable, but never ahead of the database.
    """

    def __init__(self, path: Path, salt: bytes = b"") -> None:
        self._path = path
        self._salt = salt
        self._descriptor: int | None = None

    def write(self, first: int, second: int) -> None:
        with suppress(OSError):
            if self._descriptor is None:
                self._descriptor = os.open(self._path, os.O_WRONLY | os.O_CREAT, 0o644)
            os.pwrite(self._descriptor, _encode(first, second, self._salt), 0)

    def close(self) -> None:
        """Close the file. The next write opens it again."""
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None
