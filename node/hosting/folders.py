"""Crash-safe removal of the database folders of dropped shards."""

from __future__ import annotations

import shutil
from contextlib import suppress
from pathlib import Path

GONE = ".gone"
LOST = ".lost"


def remove(folder: Path) -> None:
    """Delete a shard's folder. It is renamed first, so that leftovers from a crash are never opened as a database."""
    shutil.rmtree(_move(folder, GONE), ignore_errors=True)


def set_aside(folder: Path) -> None:
    """Rename the database folder of a shard that conflicts with its crosslink. The folder is kept, as it may be the last good copy."""
    _move(folder, LOST)


def archive(folder: Path, height: int) -> None:
    """Archive a shard database that is too far behind to sync, by adding `.until-{height}` to its folder's name. Keep older archives."""
    _move(folder, f".until-{height}")


def remove_leftovers(data_dir: Path) -> None:
    """Delete the shard folders whose removal was interrupted by a crash."""
    for rest in data_dir.glob(f"shard-*{GONE}"):
        shutil.rmtree(rest, ignore_errors=True)


def _move(folder: Path, suffix: str) -> Path:
    target = folder.with_name(folder.name + suffix)
    shutil.rmtree(target, ignore_errors=True)
    with suppress(FileNotFoundError):
        folder.rename(target)
    return target
