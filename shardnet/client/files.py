"""Atomic, durable writes of small files, for commands and applications."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from shard.database.fsync import fsync, fsync_path


def replace_file(path: Path, text: str, mode: int = 0o644) -> None:
    """Write a file atomically, even if other processes write it at the same time. Once this returns, it survives a power cut."""
    handle, draft = tempfile.mkstemp(prefix=path.name + ".", suffix=".new", dir=path.parent)
    try:
        with open(handle, "w", encoding="utf-8") as file:
            os.fchmod(handle, mode)
            file.write(text)
            file.flush()
            fsync(handle)
        os.replace(draft, path)
        fsync_path(path.parent)
    except BaseException as error:
        Path(draft).unlink(missing_ok=True)
        if isinstance(error, OSError):
            error.filename = str(path)  # a failed write names no file
        raise
