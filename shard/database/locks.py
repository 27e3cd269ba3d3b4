"""Takes file locks, and tells a lock that is held from one that the file system cannot give."""

from __future__ import annotations

import fcntl
from typing import IO, Any

from primitives.errors import StartupRefused
from primitives.support.disks import NO_LOCKS_REMEDY, disk_remedy


def take_lock(file: IO[Any] | int, operation: int, place: object) -> bool:
    """Lock a file with `flock`. Return False if `operation` does not wait, and another process holds the lock.

    Raise `StartupRefused`, naming `place`, if locking fails for any other reason.
    """
    try:
        fcntl.flock(file, operation)
    except (BlockingIOError, PermissionError):  # POSIX allows both for a lock that is held, and SMB uses the second
        if operation & fcntl.LOCK_NB:
            return False
        raise
    except OSError as error:
        raise StartupRefused(f"{place} cannot be locked ({error.strerror}): {disk_remedy(error, NO_LOCKS_REMEDY)}") from error
    return True
