"""Atomic, durable writes of small files, for commands and applications. It also keeps secret files out of Git."""

from __future__ import annotations

import errno
import fcntl
import os
import re
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from fnmatch import fnmatchcase
from pathlib import Path

from primitives.errors import UserError
from shard.database.fsync import fsync, fsync_path

_CANNOT_SYNC = (errno.EACCES, errno.EINVAL, errno.ENOTSUP, errno.EROFS)
"""Errors of a folder that the user may write to but not read, and of file systems that cannot sync a folder."""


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
        sync(path.parent)
    except BaseException as error:
        Path(draft).unlink(missing_ok=True)
        if isinstance(error, OSError):
            error.filename = str(path)  # a failed write names no file
        raise


def create_file(path: Path, text: str, mode: int = 0o644) -> None:
    """Write a new file durably. Raise `FileExistsError` if it exists, so that only one of several processes creates it."""
    path.touch(mode, exist_ok=False)
    try:
        replace_file(path, text, mode)
    except BaseException:
        path.unlink(missing_ok=True)
        raise


def ignore_in_git(path: Path) -> None:
    """Keep Git from staging the file or folder `path`, by listing it in the `.gitignore` beside it. Call this before writing a secret.

    The parent folder may be the user's, so the rule matches nothing else, and an existing `.gitignore` is only appended to.
    """
    file = path.parent / ".gitignore"
    old = os.fsdecode(file.read_bytes()) if file.exists() else ""
    rule = "/" + re.sub(r"[\\*?\[ ]", r"\\\g<0>", path.name).replace("\n", "?")
    if needs_rule(old, path.name, rule):
        separator = "\n" if old and not old.endswith("\n") else ""
        with file.open("ab") as output:
            output.write(os.fsencode(f"{separator}{rule}\n"))
        sync(file)


def needs_rule(gitignore: str, name: str, rule: str) -> bool:
    """Return whether the text of a `.gitignore` may let Git stage a file `name` that `rule` would ignore.

    A rule that starts with a slash is for the file beside the `.gitignore`. Any other rule is for the files in subfolders too.
    """
    is_needed = True
    for line in gitignore.splitlines():  # The last rule that matches decides.
        if line.startswith("!"):
            is_needed |= fnmatchcase(name, line[1:].rstrip().rpartition("/")[2])
        elif line == rule or fnmatchcase(name, line.removeprefix("/") if rule.startswith("/") else line):
            is_needed = False
    return is_needed


def sync(path: Path) -> None:
    """Flush a file, or a folder's list of entries, to the drive. Skip a folder that cannot be synced."""
    try:
        fsync_path(path)
    except OSError as error:
        if error.errno not in _CANNOT_SYNC:
            error.filename = str(path)  # a failed sync names no file
            raise


@contextmanager
def sole_writer(folder: Path) -> Iterator[None]:
    """Create and lock a folder, to write files that belong together. Raise `UserError` if another process has locked it."""
    folder.mkdir(parents=True, exist_ok=True)
    sync(folder.parent)
    with ExitStack() as stack:
        try:
            descriptor = os.open(folder, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise UserError(f"another command is writing to {folder}: wait until it ends, or name another folder") from error
        except OSError:
            pass  # network file systems cannot lock a folder
        yield
