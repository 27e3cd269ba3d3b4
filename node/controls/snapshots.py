"""Crash-safe copying and restoring of a node's closed databases (docs/contributing/decisions/development-controls.md).

LevelDB's immutable files are hard-linked, so a snapshot costs only the data written since. A revert is atomic: after a crash, either it has
not happened, or `Snapshots.finish` completes it at the next start. The data folder holds:

- `snapshots/N`: a copy of each database. It has a temporary name while being created or deleted.
- `revert.new`: the databases to restore, while they are being assembled.
- `revert`: the complete databases to restore. Renaming to this name commits the revert.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from primitives.errors import ControlReason, InvalidControl
from shard.database.files import find_damage, holds_database
from shard.database.fsync import fsync_path

SNAPSHOTS_MAX = 256
"""Maximum number of snapshots that exist at once."""
SNAPSHOTS_BYTES_MAX = 16 * 1024 * 1024 * 1024
"""Maximum total size of all snapshots, in bytes. Hard-linked files count once per snapshot."""
GENESIS_ID = 0
"""Reserved snapshot id that stands for empty databases. Reverting to it resets all chains to genesis. Real snapshots have higher ids."""
_LINKED = (".ldb", ".sst")
_LEFT_OUT = ("LOCK", "LOG", "LOG.old")
_FROM = "from"
_NEXT = "next"
_NEW = ".new"
_GONE = ".gone"


@dataclass(frozen=True, slots=True)
class Snapshots:
    """The database snapshots in one data folder."""

    folder: Path
    stores: tuple[str, ...]
    """Names of the database folders inside the data folder."""

    @property
    def path(self) -> Path:
        """The folder that holds all snapshots."""
        return self.folder / "snapshots"

    @property
    def is_reverting(self) -> bool:
        """True if a snapshot revert has begun, but the databases are not replaced yet."""
        return (self.folder / "revert").is_dir()

    def ids(self) -> list[int]:
        """Return the ids of the existing snapshots, oldest first."""
        if not self.path.is_dir():
            return []
        return sorted(int(path.name) for path in self.path.iterdir() if path.name.isdecimal() and path.is_dir())

    def check_room(self) -> None:
        """Raise InvalidControl (TOO_MANY_SNAPSHOTS, SNAPSHOTS_TOO_LARGE) if another snapshot would exceed a limit."""
        kept = self.ids()
        if len(kept) >= SNAPSHOTS_MAX:
            raise InvalidControl(
                ControlReason.TOO_MANY_SNAPSHOTS,
                f"the limit of {SNAPSHOTS_MAX} snapshots is reached: revert to one with dev_revert to free it",
            )
        size = sum(_size_of(self.path / str(id)) for id in kept) + sum(_size_of(self.folder / name) for name in self.stores)
        if size > SNAPSHOTS_BYTES_MAX:
            raise InvalidControl(
                ControlReason.SNAPSHOTS_TOO_LARGE,
                f"snapshots would take {size} bytes, but the limit is {SNAPSHOTS_BYTES_MAX}: revert to one with dev_revert to free it",
            )

    def check_intact(self, id: int) -> None:
        """Raise InvalidControl (DAMAGED_SNAPSHOT) if a revert to this snapshot would replace a database with a damaged one."""
        for name in () if id == GENESIS_ID else self.stores:
            copy = self.path / str(id) / name
            damage = find_damage(copy) if holds_database(copy) else "its files are missing"
            if damage is not None:
                raise InvalidControl(ControlReason.DAMAGED_SNAPSHOT, f"{copy} is damaged ({damage}): revert to another snapshot")

    def take(self) -> int:
        """Copy the stores, which must be closed. Return the new snapshot's id, which is higher than any earlier one."""
        self.path.mkdir(exist_ok=True)
        counter = self.path / _NEXT
        number = max([*self.ids(), int(counter.read_text(encoding="utf-8")) if counter.exists() else 0]) + 1
        draft = self.path / f"{number}{_NEW}"
        _remove(draft)
        try:
            _copy_all(self.folder, draft, self.stores)
        except OSError:
            _remove(draft)
            raise
        _write(self.path / (_NEXT + _NEW), str(number))
        os.replace(self.path / (_NEXT + _NEW), counter)
        os.rename(draft, self.path / str(number))
        fsync_path(self.path)
        return number

    def revert(self, id: int, prepare: Callable[[Path], None]) -> None:
        """Restore a snapshot, then delete it and all later ones. The databases must be closed. The id `GENESIS_ID` empties them.

        The callback `prepare` receives the folder of the restored databases, and may modify them before they go live.
        """
        draft = self.folder / f"revert{_NEW}"
        _remove(draft)
        if id == GENESIS_ID:
            for name in self.stores:
                (draft / name).mkdir(parents=True)
        else:
            _copy_all(self.path / str(id), draft, self.stores)
        prepare(draft)
        _write(draft / _FROM, str(id))
        fsync_path(draft)
        os.rename(draft, self.folder / "revert")
        fsync_path(self.folder)
        self.finish()

    def finish(self) -> bool:
        """Finish a revert by moving the restored databases into place and deleting temporary files. Return whether a revert was pending.

        This is the last step of every revert. It also runs at startup, to recover from a crash, and is safe to repeat.
        """
        revert = self.folder / "revert"
        happened = revert.is_dir()
        if happened:
            for name in self.stores:
                if (revert / name).is_dir():
                    _remove(self.folder / name)
                    os.rename(revert / name, self.folder / name)
            fsync_path(self.folder)
            if (revert / _FROM).exists():
                first = int((revert / _FROM).read_text(encoding="utf-8"))
                for id in self.ids():
                    if id >= first:
                        self._drop(id)
            _remove(revert)
        _remove(self.folder / f"revert{_NEW}")
        if self.path.is_dir():
            for path in self.path.iterdir():
                if path.name.endswith((_NEW, _GONE)):
                    _remove(path)
        return happened

    def _drop(self, id: int) -> None:
        gone = self.path / f"{id}{_GONE}"
        _remove(gone)
        os.rename(self.path / str(id), gone)
        _remove(gone)


def _copy_all(source: Path, target: Path, names: Sequence[str]) -> None:
    target.mkdir()
    for name in names:
        (target / name).mkdir()
        for path in sorted((source / name).iterdir()):
            if path.name in _LEFT_OUT or not path.is_file():
                continue
            copy = target / name / path.name
            if path.suffix in _LINKED:
                os.link(path, copy)
            else:
                shutil.copyfile(path, copy)
                fsync_path(copy)
        fsync_path(target / name)
    fsync_path(target)


def _size_of(folder: Path) -> int:
    size = 0
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):  # An open database deletes files as it compacts.
            size += path.stat().st_size if path.is_file() else 0
    return size


def _remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)


def _write(path: Path, text: str) -> None:
    path.write_text(text, encoding="utf-8")
    fsync_path(path)
