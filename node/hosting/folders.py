"""Crash-safe removal and replacement of the database folders of shards."""

from __future__ import annotations

import shutil
from contextlib import suppress
from pathlib import Path

from shard.database.fsync import fsync_path

GONE = ".gone"
NEXT = ".next"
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


def download_of(folder: Path) -> Path:
    """Return the folder into which a newer state is downloaded while a shard's `folder` is still in use."""
    return folder.with_name(folder.name + NEXT)


def discard_download(folder: Path) -> None:
    """Delete the download beside a shard's folder, if there is one."""
    remove(download_of(folder))


def switch(folder: Path, height: int) -> None:
    """Replace a shard's folder with the complete download beside it. Archive the old folder at `height`, or delete it if that is 0.

    If a crash comes between the two renames, `recover` does the second.
    """
    old = _move(folder, f".until-{height}" if height else GONE)
    download_of(folder).rename(folder)
    fsync_path(folder.parent)
    if not height:
        shutil.rmtree(old, ignore_errors=True)


def recover(data_dir: Path) -> None:
    """Finish the removals and switches that a crash interrupted.

    An unfinished download is a valid database at genesis. So it may also take the place of a folder that an operator has moved aside.
    """
    for rest in data_dir.glob(f"shard-*{GONE}"):
        shutil.rmtree(rest, ignore_errors=True)
    for download in data_dir.glob(f"shard-*{NEXT}"):
        if not download.with_suffix("").exists():
            download.rename(download.with_suffix(""))


def _move(folder: Path, suffix: str) -> Path:
    target = folder.with_name(folder.name + suffix)
    shutil.rmtree(target, ignore_errors=True)
    with suppress(FileNotFoundError):
        folder.rename(target)
    return target
