"""Detects and describes full, failing and unsuitable disks, for both the node and the commands."""

from __future__ import annotations

import errno

NO_LOCKS_REMEDY = "this file system does not provide file locks, so use a folder on a local disk, or mount it with locking"
_FAILING_REMEDY = "the disk or its connection is failing, so check the system log and repair that first"
_READ_ONLY_REMEDY = "the file system is read-only, which can follow a disk error, so check the system log and mount it writable"
_REMEDIES = {errno.EIO: _FAILING_REMEDY, errno.ESTALE: _FAILING_REMEDY, errno.EROFS: _READ_ONLY_REMEDY, errno.ENOLCK: NO_LOCKS_REMEDY}


def is_disk_full(error: BaseException) -> bool:
    """Return whether `error` reports a full disk or an exceeded quota. In an exception group, every error must do so."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_disk_full, error.exceptions))
    if getattr(error, "sqlite_errorname", None) == "SQLITE_FULL":
        return True
    return isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT)


def describe_full_disk(place: object) -> str:
    """Return the error message for a full disk. `place` is the file or folder that could not be written."""
    return f"the disk is full, so {place} cannot be written: free some space, then try again"


def disk_remedy(error: BaseException, otherwise: str) -> str:
    """Return the remedy for an I/O error, a read-only file system or one without locks. For any other error, return `otherwise`."""
    name = getattr(error, "sqlite_errorname", None) or ""
    if name.startswith("SQLITE_IOERR"):
        return NO_LOCKS_REMEDY if name.endswith("LOCK") else _FAILING_REMEDY
    return _REMEDIES.get(error.errno or 0, otherwise) if isinstance(error, OSError) else otherwise


def describe_disk_fault(error: BaseException) -> str | None:
    """Return the error message for a fault that `disk_remedy` knows, or None. In an exception group, every error must be one."""
    if isinstance(error, BaseExceptionGroup):
        messages = [describe_disk_fault(each) for each in error.exceptions]
        return messages[0] if all(messages) else None
    if not isinstance(error, OSError) or error.errno not in _REMEDIES:
        return None
    return f"{error.filename or 'a file'} cannot be used ({error.strerror}): {_REMEDIES[error.errno]}"
