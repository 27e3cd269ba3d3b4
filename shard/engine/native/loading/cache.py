"""Folders of compiled code. A folder that is missing, unsafe, read-only or full is no error: the code is then compiled again.

An entry is a file named after its key. It holds a checksum of the key and the code, and then the code.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import stat
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

ENTRIES_MAX = 8
"""Number of entries that a folder keeps, because several installations share it. The least recently used are deleted first."""
ENTRY_BYTES_MAX = 16 * 1024 * 1024
LOCK_TIMEOUT_SECONDS = 30.0
"""Time to wait for another process's compilation. That process may be suspended."""
_LOCK_POLL_SECONDS = 0.02
_CHECKSUM_BYTES = 32
_SUFFIXES = (".code", ".partial")


def _checksum(key: str, code: bytes) -> bytes:
    return hashlib.sha256(key.encode() + code).digest()


class CodeFolder:
    """A folder of entries. The folder and its files must belong to one of `owners`, and must not be writable by anybody else."""

    def __init__(self, path: Path, owners: set[int], mode: int) -> None:
        self.path = path
        self._owners = owners
        self._mode = mode

    def read(self, key: str) -> bytes | None:
        """Return the code for `key`, or None if there is no intact and trusted entry."""
        with suppress(OSError), self._opened() as folder, self._file(folder, f"{key}.code", os.O_RDONLY) as file:
            checksum = file.read(_CHECKSUM_BYTES)
            code = file.read(ENTRY_BYTES_MAX)
            if checksum == _checksum(key, code):
                with suppress(OSError):
                    os.utime(file.fileno())
                return code
        return None

    def write(self, key: str, code: bytes) -> bool:
        """Store the code for `key` atomically, and delete old entries. Return whether it was stored.

        Nothing is synced, because the checksum reveals an entry that a power cut has damaged.
        """
        partial = f"{key}.{os.urandom(8).hex()}.partial"
        with suppress(OSError), self._opened(creates=True) as folder:
            try:
                with self._file(folder, partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL) as file:
                    file.write(_checksum(key, code) + code)
                os.replace(partial, f"{key}.code", src_dir_fd=folder, dst_dir_fd=folder)
            except OSError:
                os.unlink(partial, dir_fd=folder)
                raise
            with suppress(OSError):
                _evict(folder, f"{key}.code")
            return True
        return False

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other processes from compiling for this folder. Continue without the lock after a timeout or an error."""
        deadline = time.monotonic() + LOCK_TIMEOUT_SECONDS
        with ExitStack() as stack:
            with suppress(OSError):
                folder = stack.enter_context(self._opened(creates=True))
                lock = stack.enter_context(self._file(folder, "lock", os.O_WRONLY | os.O_CREAT))
                while not _try_lock(lock) and time.monotonic() < deadline:
                    time.sleep(_LOCK_POLL_SECONDS)
            yield

    @contextmanager
    def _opened(self, creates: bool = False) -> Iterator[int]:
        """Yield the folder's descriptor. Files are opened through it, so that nobody can swap the folder after its check."""
        if not self.path.is_absolute():
            raise FileNotFoundError(self.path)
        if creates:
            self.path.mkdir(self._mode, parents=True, exist_ok=True)
        folder = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        try:
            self._check(folder, stat.S_IFDIR)
            yield folder
        finally:
            os.close(folder)

    @contextmanager
    def _file(self, folder: int, name: str, flags: int) -> Iterator[BinaryIO]:
        # Without O_NONBLOCK, opening a named pipe would wait forever.
        descriptor = os.open(name, flags | os.O_NOFOLLOW | os.O_NONBLOCK, self._mode & 0o666, dir_fd=folder)
        try:
            self._check(descriptor, stat.S_IFREG)
            with open(descriptor, "wb" if flags & os.O_WRONLY else "rb", closefd=False) as file:
                yield file
        finally:
            os.close(descriptor)

    def _check(self, descriptor: int, kind: int) -> None:
        status = os.fstat(descriptor)
        if stat.S_IFMT(status.st_mode) != kind or status.st_uid not in self._owners or status.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
            raise PermissionError(f"{self.path} is not private")


def _try_lock(file: BinaryIO) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _evict(folder: int, newest: str) -> None:
    """Delete the oldest files above `ENTRIES_MAX`, but not `newest`. Partial files of killed processes count as entries."""
    others = [name for name in os.listdir(folder) if name.endswith(_SUFFIXES) and name != newest]
    others.sort(key=lambda name: os.lstat(name, dir_fd=folder).st_mtime, reverse=True)
    for name in others[ENTRIES_MAX - 1 :]:
        os.unlink(name, dir_fd=folder)


def user_folder() -> CodeFolder:
    """Return the user's cache."""
    home = os.path.expanduser(os.environ.get("XDG_CACHE_HOME") or "~/.cache")
    return CodeFolder(Path(home, "shardnet", "native"), {os.geteuid()}, 0o700)


def installed_folder() -> CodeFolder:
    """Return the folder inside the installation, which an image fills at build time. Whoever owns the sources is trusted there."""
    source = Path(__file__).absolute()
    return CodeFolder(source.parent / "__pycache__" / "native", {os.geteuid(), source.stat().st_uid}, 0o755)
