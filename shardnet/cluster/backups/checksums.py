"""The list of a backup's files, in the format of `sha256sum`.

A difference is only a warning, because operators edit settings in a backup and move damaged databases out of it. The list is not trusted:
its names are compared and shown, but never opened.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterable
from pathlib import Path

from node.hosting.names import STORE
from primitives.settings.restore_ids import restore_timestamp
from shardnet.client.files import sync
from shardnet.cluster.backups.replacing import ID_FILE, last_restore

LIST_FILE = "shardnet-backup.sha256"
LIST_BYTES_MAX = 64 * 1024 * 1024
"""Size of the largest list that is read. It has room for over half a million files."""
DIFFERENCES_SHOWN_MAX = 1_000
_LINE = re.compile(rb"\\?([0-9a-f]{64}) [ *](.{1,4096})")


def write_list(folder: Path, files: Iterable[Path]) -> None:
    """Add the list of its `files` to a finished copy. Only its owner may read it, because it holds hashes of secrets."""
    path = folder / LIST_FILE
    found = _checksums(folder, files)
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        for name, checksum in found.items():
            file.write((b"\\" if b"\\" in name else b"") + checksum + b"  " + name + b"\n")
    sync(path)
    sync(folder)


def find_differences(backup: Path, copy: Path, files: Iterable[Path]) -> list[str]:
    """Return a warning for each difference between the backup's list, if any, and the `files` of `copy`, which may be `backup`."""
    # One node's folder may be restored from the backup of a network.
    top = next((folder for folder in (backup, backup.parent) if os.path.lexists(folder / LIST_FILE)), None)
    if top is None:
        return []
    path = top / LIST_FILE
    try:
        listed, is_damaged = _read_list(path)
    except (OSError, ValueError) as error:
        return [f"{path} cannot be used ({getattr(error, 'strerror', error)}), so no checksums were compared"]
    if not is_damaged and _is_inherited(listed, top):
        return [f"{path} does not list the folder's last restore, so no checksums were compared"]
    prefix = b"" if top == backup else _escaped(backup.name) + b"/"
    listed = {name.removeprefix(prefix): checksum for name, checksum in listed.items() if name.startswith(prefix)}
    found = _checksums(copy, files)
    names = sorted(name for name in listed.keys() | found.keys() if listed.get(name) != found.get(name))
    warnings = [f"{path} is damaged, so only its intact lines were compared"] if is_damaged else []
    for name in names[:DIFFERENCES_SHOWN_MAX]:
        problem = "has changed since the backup" if name in listed else "is not in the backup's list of files"
        warnings.append(f"{backup}/{name.decode(errors='replace')} {problem if name in found else 'was backed up, but is missing'}")
    if len(names) > DIFFERENCES_SHOWN_MAX:
        warnings.append(f"{len(names) - DIFFERENCES_SHOWN_MAX:,} more files differ from {path}")
    return warnings


def is_unused_backup(folder: Path) -> bool:
    """Return whether `folder` has a list, and nodes' stores that nothing has opened since the list was written.

    The list alone proves nothing. A network in use has it too if it began as a plain copy of a backup, or if release 0.5.0 restored it.
    """
    try:
        listed, _ = _read_list(folder / LIST_FILE)
        stores = [path.parent for pattern in (STORE, f"*/{STORE}") for path in folder.glob(f"{pattern}/CURRENT")]
        # LevelDB replaces these files whenever it opens a database.
        files = (path for store in stores for pattern in ("CURRENT", "MANIFEST-*", "*.log") for path in store.glob(pattern))
        return bool(stores) and all(listed.get(_escaped(str(path.relative_to(folder)))) == _checksum(path) for path in files)
    except (OSError, ValueError):
        return False


def _is_inherited(listed: dict[bytes, bytes], folder: Path) -> bool:
    """Return whether the list has another restore id than the folder. Release 0.5.0 restores the list like any other file."""
    path = folder / ID_FILE
    return path.is_file() and restore_timestamp(last_restore(folder)) is not None and listed.get(ID_FILE.encode()) != _checksum(path)


def _read_list(path: Path) -> tuple[dict[bytes, bytes], bool]:
    """Return the checksums by name, and whether any line is damaged. Raise ValueError if the list is useless."""
    if not path.is_file() or path.stat().st_size > LIST_BYTES_MAX:
        raise ValueError(f"it is not a file of at most {LIST_BYTES_MAX:,} bytes")
    listed = {}
    is_damaged = False
    with path.open("rb") as file:
        for line in file:
            match = _LINE.fullmatch(line.rstrip(b"\r\n"))
            if match is None or not line.endswith(b"\n"):
                is_damaged = True
            else:
                listed[match[2]] = match[1]
    if not listed:
        raise ValueError("it lists no file")
    return listed, is_damaged


def _checksums(folder: Path, files: Iterable[Path]) -> dict[bytes, bytes]:
    return {_escaped(str(path)): _checksum(folder / path) for path in files}


def _checksum(path: Path) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest().encode()


def _escaped(name: str) -> bytes:
    return os.fsencode(name).replace(b"\\", rb"\\").replace(b"\n", rb"\n").replace(b"\r", rb"\r")
