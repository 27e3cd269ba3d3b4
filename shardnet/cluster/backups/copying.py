"""Copies a folder so that the copy appears whole or not at all, even after a power cut."""

from __future__ import annotations

import os
import shutil
import stat
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from primitives.errors import StartupRefused, UserError
from primitives.support.disks import is_disk_full
from shardnet.client.files import sync
from shardnet.cluster.backups.checksums import LIST_FILE
from shardnet.cluster.backups.owners import keep_owners
from shardnet.cluster.ignoring import hide_from_git

DRAFT_PREFIX = "incomplete-"
"""Start of the name of the folder in which a copy is made. Only a killed command leaves one behind."""
_DRAFT = "draft"
_LEFT_OUT = ("supervisor.json", "supervisor.lock", LIST_FILE)
"""Files that describe running processes or one backup, and would be wrong in a copy."""
_CHUNK_BYTES = 1024 * 1024

Warn = Callable[[str], None]


@dataclass(frozen=True, slots=True)
class Draft:
    """A copy that does not have its name yet."""

    path: Path
    outer: int
    """File descriptor of the private folder that holds the copy."""
    originals: dict[Path, os.stat_result]
    """The status of each file and folder that was copied, by its path in the copy."""

    def keep_owners(self, warn: Warn) -> None:
        """As root, give the files to the owners of their originals. Call this after the last write."""
        if os.geteuid() == 0 and not keep_owners(self.outer, self.path.name, self.originals):
            warn("the files' owners cannot be kept here: give the restored folder to the nodes' user with chown -R")


def is_draft(folder: Path) -> bool:
    """Return whether `folder` is, or is part of, what an interrupted command left behind."""
    return any(outer.name.startswith(DRAFT_PREFIX) and (outer / _DRAFT).is_dir() for outer in (folder, *folder.parents))


def is_vacant(path: Path) -> bool:
    """Return whether a folder can be created at `path` without replacing anything."""
    return not path.exists() or (path.is_dir() and not any(path.iterdir()))


@contextmanager
def draft_of(source: Path, target: Path, warn: Warn) -> Iterator[Draft]:
    """Yield a copy of `source` beside `target`. It is deleted afterwards, unless `publish` has moved it."""
    if target.parent.is_relative_to(source):
        raise StartupRefused(f"{target} is inside {source}: name a folder outside it")
    target.parent.mkdir(parents=True, exist_ok=True)
    outer = Path(tempfile.mkdtemp(prefix=f"{DRAFT_PREFIX}{target.name}-", dir=target.parent))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, outer, ignore_errors=True)
        hide_from_git(outer)
        descriptor = os.open(outer, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
        stack.callback(os.close, descriptor)
        before = _listing(source)
        for link in _dangling_links(source, before):
            warn(f"{link} is not copied, because it links to {link.readlink()}, which is missing")
        originals = _copy(source, outer / _DRAFT, before)
        after = _listing(source)
        if changed := [path for path in sorted(before.keys() | after.keys()) if before.get(path) != after.get(path)]:
            raise _changed(source / changed[0])
        yield Draft(outer / _DRAFT, descriptor, originals)


def publish(draft: Path, target: Path) -> None:
    """Give a finished copy its name. This fails if `target` has content."""
    draft.rename(target)
    sync(target.parent)


def size_bytes(folder: Path) -> int:
    """Return the total size of the files that a copy of `folder` holds."""
    return sum(found[0] for found in _listing(folder).values() if found is not None)


def copied_files(folder: Path) -> Iterator[Path]:
    """Yield the relative path of each file that a copy of `folder` holds."""
    yield from (path for path, found in _listing(folder).items() if found is not None)


def _listing(folder: Path, inside: Path = Path(), above: frozenset[Path] = frozenset()) -> dict[Path, tuple[int, int] | None]:
    """Return each file's size and time of change, and None for each folder, parents first. Links are followed, sockets skipped."""
    here = (folder / inside).resolve()
    if here in above:
        raise StartupRefused(f"{folder / inside} links to a folder that contains it: remove that link")
    found: dict[Path, tuple[int, int] | None] = {inside: None}
    for path in sorted(here.iterdir()):
        if str(inside / path.name) in _LEFT_OUT:
            continue
        if path.is_dir():
            found |= _listing(folder, inside / path.name, above | {here})
        elif path.is_file():
            status = path.stat()
            found[inside / path.name] = (status.st_size, status.st_mtime_ns)
    return found


def _dangling_links(source: Path, listing: dict[Path, tuple[int, int] | None]) -> list[Path]:
    entries = (path for folder, found in listing.items() if found is None for path in (source / folder).iterdir())
    return sorted(path for path in entries if path.is_symlink() and not path.exists())


def _copy(source: Path, target: Path, listing: dict[Path, tuple[int, int] | None]) -> dict[Path, os.stat_result]:
    """Copy the listed files and folders, and return the status of each. Those of a write-protected backup become writable."""
    originals = {}
    for path, found in listing.items():
        originals[path] = (_copy_folder if found is None else _copy_file)(source / path, target / path)
    for path in reversed(listing):
        sync(target / path)
    return originals


def _copy_folder(source: Path, target: Path) -> os.stat_result:
    status = source.stat()
    target.mkdir()
    target.chmod(status.st_mode & 0o777 | 0o700)
    return status


def _copy_file(source: Path, target: Path) -> os.stat_result:
    """Copy a file. Return the status of the file that was read, because its name may lead to another one by now."""
    try:
        with open(source, "rb", opener=lambda path, flags: os.open(path, flags | os.O_NONBLOCK)) as original, target.open("xb") as copy:
            status = os.fstat(original.fileno())
            if not stat.S_ISREG(status.st_mode):
                raise _changed(source)
            os.fchmod(copy.fileno(), status.st_mode & 0o777 | 0o600)
            shutil.copyfileobj(original, copy, _CHUNK_BYTES)
    except OSError as error:
        # A failed read or write names no file.
        error.filename = error.filename or str(target if is_disk_full(error) else source)
        raise
    return status


def _changed(path: Path) -> UserError:
    return UserError(f"{path} changed during the copy: stop the program that writes it, and try again")
