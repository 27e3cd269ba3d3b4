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
from primitives.log_events import LogEvent
from shard.database.fsync import fsync

FILE = "transactions.journal"
SIGNATURE = b"shardnet journal 1\n"
REMOVED = -1
"""Stands in place of the shard in a change that removes a transaction."""
Change = tuple[int, bytes]
"""Either (shard, signed transaction) or (`REMOVED`, transaction hash)."""
_PREFIX = struct.Struct(">II")
_decode = msgspec.msgpack.Decoder(list[Change]).decode
_LOG = logging.getLogger("shardnet.node")


def read(path: Path, chain: bytes) -> dict[bytes, Change]:
    """Return the journal's transactions by hash, oldest first. A journal that does not belong to `chain` has none.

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
            raise ValueError("not a journal")
        if file.read(len(chain)) != chain:
            return
        size = os.fstat(file.fileno()).st_size
        while prefix := file.read(_PREFIX.size):
            length, checksum = _PREFIX.unpack(prefix.ljust(_PREFIX.size, b"\xff"))
            if length > size - file.tell() or zlib.crc32(payload := file.read(length)) != checksum:
                raise ValueError("an incomplete or damaged frame")
            yield from _decode(payload)


def append(path: Path, changes: Sequence[Change]) -> int:
    """Durably add a frame to an existing journal, and return the file's size. After an OSError, only `rewrite` may follow."""
    return _write(path, os.O_APPEND, _frame(changes))


def rewrite(path: Path, chain: bytes, changes: Sequence[Change]) -> int:
    """Atomically and durably replace the journal, and return the file's size."""
    draft = path.with_name(path.name + ".new")
    try:
        size = _write(draft, os.O_CREAT | os.O_TRUNC, SIGNATURE + chain + _frame(changes))
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
    folder = os.open(path.parent, os.O_RDONLY)
    try:
        fsync(folder)
    finally:
        os.close(folder)
    return size


def _frame(changes: Sequence[Change]) -> bytes:
    payload = msgspec.msgpack.encode(changes)
    return _PREFIX.pack(len(payload), zlib.crc32(payload)) + payload


def _write(path: Path, flags: int, data: bytes) -> int:
    descriptor = os.open(path, os.O_WRONLY | flags, 0o644)
    try:
        left = memoryview(data)
        while left:
            left = left[os.write(descriptor, left) :]
        fsync(descriptor)
        return os.lseek(descriptor, 0, os.SEEK_CUR)
    finally:
        os.close(descriptor)
