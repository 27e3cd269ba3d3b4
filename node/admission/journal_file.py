"""The file of the transaction journal. Its functions block, so call them in a thread.

The file is a header, and then one frame per commit: the payload's length and CRC-32, four bytes each, and the payload in MessagePack.
A crash can tear only the last frame, whose transactions were not acknowledged yet.
"""

from __future__ import annotations

import logging
import os
import struct
import zlib
from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from primitives.hashing import keccak256
from primitives.support.log_events import LogEvent
from primitives.support.stored_values import from_msgpack
from shard.database.fsync import fsync, fsync_path

FILE = "transactions.journal"
SIGNATURE = b"shardnet journal 1\n"
REMOVED = -1
"""Stands in place of the shard in a change that removes a transaction."""
Change = tuple[int, bytes]
"""Either (shard, signed transaction) or (`REMOVED`, transaction hash)."""
_PREFIX = struct.Struct(">II")
_LOG = logging.getLogger("shardnet.node")


def read(path: Path, chain: bytes) -> dict[bytes, Change]:
    """Return the journal's transactions by hash, oldest first. The result is empty if the file was written for another `chain`.

    Reading stops with a warning at the first damaged frame.
    """
    found: dict[bytes, Change] = {}
    try:
        for shard, data in _changes(path, chain):
            if shard == REMOVED:
                found.pop(data, None)
            else:
                found[keccak256(data)] = shard, data
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        _LOG.warning(LogEvent("journal_cut_short", file=path, kept=len(found), error=error))
    return found


def _changes(path: Path, chain: bytes) -> Iterator[Change]:
    with path.open("rb") as file:
        if file.read(len(SIGNATURE)) != SIGNATURE:
            raise ValueError("the file is not a transaction journal")
        if file.read(len(chain)) != chain:
            return
        size = os.fstat(file.fileno()).st_size
        while prefix := file.read(_PREFIX.size):
            length, checksum = _PREFIX.unpack(prefix.ljust(_PREFIX.size, b"\xff"))
            if length > size - file.tell() or zlib.crc32(payload := file.read(length)) != checksum:
                raise ValueError("a journal entry is incomplete or damaged")
            yield from from_msgpack(payload, list[Change])


class Writer:
    """Writes the journal file. The file stays open between writes, because extra system calls would slow down clients."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._descriptor: int | None = None
        self.size_bytes = 0

    def append(self, changes: Sequence[Change]) -> None:
        """Append changes to the journal and sync it to disk. `rewrite` must run first: at startup, and after any OSError."""
        self._write(_frame(changes))

    def rewrite(self, chain: bytes, changes: Sequence[Change]) -> None:
        """Atomically and durably replace the journal."""
        draft = self._path.with_name(self._path.name + ".new")
        self.close()
        try:
            self._descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
            self.size_bytes = 0
            self._write(SIGNATURE + chain + _frame(changes))
            draft.replace(self._path)
        except OSError:
            self.close()
            draft.unlink(missing_ok=True)
            raise
        fsync_path(self._path.parent)

    def close(self) -> None:
        descriptor = self._descriptor
        self._descriptor = None
        if descriptor is not None:
            os.close(descriptor)

    def _write(self, data: bytes) -> None:
        assert self._descriptor is not None, "a rewrite has opened the file"
        left = memoryview(data)
        while left:
            left = left[os.write(self._descriptor, left) :]
        fsync(self._descriptor)
        self.size_bytes += len(data)


def _frame(changes: Sequence[Change]) -> bytes:
    payload = msgspec.msgpack.encode(changes)
    return _PREFIX.pack(len(payload), zlib.crc32(payload)) + payload
