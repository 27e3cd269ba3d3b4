"""The folders of shards that a node gives up: each goes as a whole, whatever moment the node ends at."""

from __future__ import annotations

import shutil
from contextlib import suppress
from pathlib import Path

GONE, LOST = ".gone", ".lost"


def remove(folder: Path) -> None:
    """Removes a shard's folder. What a kill leaves of it has another name, so no node takes it for a database."""
    shutil.rmtree(_move(folder, GONE), ignore_errors=True)


def set_aside(folder: Path) -> None:
    """Keeps the folder of a shard whose blocks lead here to another state than the recorded one. It may be the last good copy."""
    _move(folder, LOST)


def remove_leftovers(data_dir: Path) -> None:
    """Removes what a kill has left of folders that were being removed."""
    for rest in data_dir.glob(f"shard-*{GONE}"):
        shutil.rmtree(rest, ignore_errors=True)


def _move(folder: Path, suffix: str) -> Path:
    target = folder.with_name(folder.name + suffix)
    shutil.rmtree(target, ignore_errors=True)
    with suppress(FileNotFoundError):
        folder.rename(target)
    return target
