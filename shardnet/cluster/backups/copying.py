"""Copies a folder so that the copy appears whole or not at all, even after a power cut."""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from primitives.errors import StartupRefused, UserError
from shardnet.client.files import sync

DRAFT_PREFIX = "incomplete-"
"""Start of the name of the folder in which a copy is made. Only a killed command leaves one behind."""
_DRAFT = "draft"
_OF_PROCESSES = ("supervisor.json", "supervisor.lock")
"""Files that describe running processes, and would be wrong in a copy."""


def is_draft(folder: Path) -> bool:
    """Return whether `folder` is, or is part of, what an interrupted command left behind."""
    return any(outer.name.startswith(DRAFT_PREFIX) and (outer / _DRAFT).is_dir() for outer in (folder, *folder.parents))


def is_vacant(path: Path) -> bool:
    """Return whether a folder can be created at `path` without replacing anything."""
    return not path.exists() or (path.is_dir() and not any(path.iterdir()))


@contextmanager
def draft_of(source: Path, target: Path) -> Iterator[Path]:
    """Yield a copy of `source` beside `target`. It is deleted afterwards, unless `publish` has moved it."""
    if target.parent.is_relative_to(source):
        raise StartupRefused(f"{target} is inside {source}: name a folder outside it")
    target.parent.mkdir(parents=True, exist_ok=True)
    outer = Path(tempfile.mkdtemp(prefix=f"{DRAFT_PREFIX}{target.name}-", dir=target.parent))
    try:
        before = _listing(source)
        _copy(source, outer / _DRAFT, before)
        after = _listing(source)
        if changed := [path for path in sorted(before.keys() | after.keys()) if before.get(path) != after.get(path)]:
            raise UserError(f"{source / changed[0]} changed during the copy: stop the program that writes it, and try again")
        yield outer / _DRAFT
    finally:
        shutil.rmtree(outer, ignore_errors=True)


def publish(draft: Path, target: Path) -> None:
    """Give a finished copy its name. This fails if `target` has content."""
    draft.rename(target)
    sync(target.parent)


def size_bytes(folder: Path) -> int:
    """Return the total size of the files that a copy of `folder` holds."""
    return sum(found[0] for found in _listing(folder).values() if found is not None)


def _listing(folder: Path, inside: Path = Path(), above: frozenset[Path] = frozenset()) -> dict[Path, tuple[int, int] | None]:
    """Return each file's size and time of change, and None for each folder, parents first. Links are followed, sockets skipped."""
    here = (folder / inside).resolve()
    if here in above:
        raise StartupRefused(f"{folder / inside} links to a folder that contains it: remove that link")
    found: dict[Path, tuple[int, int] | None] = {inside: None}
    for path in sorted(here.iterdir()):
        if path.is_dir():
            found |= _listing(folder, inside / path.name, above | {here})
        elif path.is_file() and str(inside / path.name) not in _OF_PROCESSES:
            status = path.stat()
            found[inside / path.name] = (status.st_size, status.st_mtime_ns)
    return found


def _copy(source: Path, target: Path, listing: dict[Path, tuple[int, int] | None]) -> None:
    for path, found in listing.items():
        if found is None:
            (target / path).mkdir()
        else:
            shutil.copyfile(source / path, target / path)
        mode = (source / path).stat().st_mode
        # A write-protected backup must still give a folder that nodes can write to.
        (target / path).chmod(mode & 0o777 | (0o700 if found is None else 0o600))
    for path in reversed(listing):
        sync(target / path)
