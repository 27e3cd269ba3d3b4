"""Flushes a file to the drive on every platform."""

from __future__ import annotations

import contextlib
import fcntl
import os
from pathlib import Path


def fsync(descriptor: int) -> None:
    """Flush a file to the drive so that it survives a power cut. On macOS this uses F_FULLFSYNC, since fsync skips the drive's cache."""
    os.fsync(descriptor)
    if (full := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
        # Network file systems do not support it. Write errors are already reported by fsync.
        with contextlib.suppress(OSError):
            fcntl.fcntl(descriptor, full)


def fsync_path(path: Path) -> None:
    """Flush a file, or a folder's list of entries, to the drive."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        fsync(descriptor)
    finally:
        os.close(descriptor)
