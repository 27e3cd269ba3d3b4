"""LevelDB as a shard's database, with small caches: a node may host many shards."""

from __future__ import annotations

import errno
import os
from collections.abc import Iterable, Iterator
from pathlib import Path

import plyvel

from primitives.errors import StartupRefused, StorageFailed
from shard.database.interface import Item
from shard.database.log import valid_length

BLOCK_CACHE_BYTES = 2 * 1024 * 1024
WRITE_BUFFER_BYTES = 8 * 1024 * 1024
"""LevelDB holds up to two of these in memory. With 2 MiB it spent half as much time on merging files as blocks took to execute."""
OPEN_FILES_MAX = 1000
"""LevelDB maps so many into memory and keeps no descriptor for them. Reads of a state in more files than this take ten times as long."""
BLOOM_BITS_PER_KEY = 10
REMEDY = "remove it, and the node syncs it again"


class LevelDatabase:
    """A `Database` in a folder; one process at a time.

    Args:
        path: the folder, made if it is not there.
        remedy: what to do when the files are damaged, for the end of a sentence.

    Raises:
        StartupRefused: another process holds the folder, it cannot be opened, or it is damaged.
        StorageFailed: there is no room on the disk.
    """

    def __init__(self, path: Path, remedy: str = REMEDY) -> None:
        self._path, self._remedy = path, remedy
        self._log: int | None = None
        """File descriptor of the log that LevelDB writes."""
        self.reopen()

    def reopen(self) -> None:
        """See `Database.reopen`."""
        path = self._path
        self._failure: StorageFailed | None = None
        try:
            path.mkdir(parents=True, exist_ok=True)
            self._level = self._open_repaired()
            self._log = self._newest_log()
        except plyvel.CorruptionError as error:
            raise StartupRefused(self._damage(error)) from error
        except (plyvel.Error, OSError) as error:
            if _is_locked(path, _reason(error)):
                raise StartupRefused(f"{path} is in use by another process: stop that node, or choose another data folder") from error
            if os.strerror(errno.ENOSPC) in str(error):
                raise self._failed(error) from error
            reason = f"{path} cannot be opened as a database ({_reason(error)})"
            raise StartupRefused(f"{reason}: put this right and start the node again") from error

    def _open_repaired(self) -> plyvel.DB:
        """Opens the files with all checks on. The torn end that a crash leaves in a log is cut off if LevelDB takes it for damage."""
        lengths = {log: valid_length(log.read_bytes()) for log in self._path.glob("*.log")}
        for log, length in lengths.items():
            if length is None:
                raise plyvel.CorruptionError(f"{log.name} cannot be read to its end")
        try:
            return self._open()
        except plyvel.CorruptionError:
            # the lock was free, so no other process writes these files
            torn = {log: length for log, length in lengths.items() if length is not None and length < log.stat().st_size}
            if not torn:
                raise
            for log, length in torn.items():
                os.truncate(log, length)
            return self._open()

    def _open(self) -> plyvel.DB:
        return plyvel.DB(
            str(self._path),
            create_if_missing=True,
            paranoid_checks=True,
            lru_cache_size=BLOCK_CACHE_BYTES,
            write_buffer_size=WRITE_BUFFER_BYTES,
            max_open_files=OPEN_FILES_MAX,
            bloom_filter_bits=BLOOM_BITS_PER_KEY,
        )

    def _newest_log(self) -> int:
        return os.open(max(self._path.glob("*.log"), key=lambda log: int(log.stem)), os.O_RDONLY)

    def get(self, key: bytes) -> bytes | None:
        """See `Database.get`."""
        try:
            value: bytes | None = self._level.get(key, verify_checksums=True)
        except plyvel.Error as error:
            raise self._unreadable(error) from error
        return value

    def iterate(self, start: bytes, stop: bytes, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        """See `Database.iterate`."""
        try:
            with self._level.iterator(start=start, stop=stop, reverse=reverse, verify_checksums=True) as iterator:
                yield from iterator
        except plyvel.Error as error:
            raise self._unreadable(error) from error

    def write_batch(self, items: Iterable[Item], sync: bool) -> None:
        """See `Database.write_batch`.

        Raises:
            StorageFailed: the disk did not take it. Nothing more is written before the database is opened anew: what comes after
                a torn record in the log would be lost with it.
        """
        if self._failure is not None:
            raise self._failure
        try:
            with self._level.write_batch(transaction=True, sync=sync) as batch:
                for key, value in items:
                    if value is None:
                        batch.delete(key)
                    else:
                        batch.put(key, value)
            self._end_batch()
        except StorageFailed as error:
            self._failure = error
            raise
        except (plyvel.Error, OSError) as error:
            self._failure = self._failed(error)
            raise self._failure from error

    def _end_batch(self) -> None:
        """Has LevelDB begin its next log now if it is due, and syncs the one before.

        LevelDB begins a log when a write finds the last one full, and syncs only the log that it writes. So a synced batch in the new log
        could outlive the batches before it. An empty batch makes LevelDB begin the new log, and then the old one is synced.
        """
        assert self._log is not None, "an open database has a log"
        log = os.fstat(self._log)
        if not log.st_nlink:
            raise StorageFailed(f"{self._path} was deleted while the node ran: start the node again, and its peers give it what it lacks")
        before = log.st_size
        self._level.write_batch().write()
        if os.fstat(self._log).st_size == before:
            os.fsync(self._log)
            os.close(self._log)
            self._log = self._newest_log()

    def _failed(self, error: Exception) -> StorageFailed:
        if isinstance(error, plyvel.CorruptionError):
            return StorageFailed(self._damage(error))
        return StorageFailed(
            f"{self._path} cannot be written ({_reason(error)}): make room on the disk and start the node again, it goes on where it was"
        )

    def _unreadable(self, error: Exception) -> StorageFailed:
        if isinstance(error, plyvel.CorruptionError):
            return StorageFailed(self._damage(error))
        return StorageFailed(f"{self._path} cannot be read ({_reason(error)}): check the disk and start the node again")

    def _damage(self, error: Exception) -> str:
        return f"{self._path} is damaged ({_reason(error)}): {self._remedy}"

    def close(self) -> None:
        """See `Database.close`."""
        self._level.close()
        if self._log is not None:
            os.close(self._log)
            self._log = None


def _reason(error: Exception) -> str:
    detail = error.args[-1]
    return detail.decode(errors="replace") if isinstance(detail, bytes) else str(detail)


def _is_locked(path: Path, reason: str) -> bool:
    """Whether LevelDB could not open a folder because another process has its lock, or this one has."""
    lock_errors = (os.strerror(errno.EAGAIN), "already held by process")
    return any(reason.endswith(f"lock {path / 'LOCK'}: {why}") for why in lock_errors)
