"""Checks the files of a LevelDB folder without changing them (docs/contributing/decisions/recovery.md).

LevelDB trusts whatever files it finds. It opens without a deleted or truncated write-ahead log, and it deletes every table that an older
or missing MANIFEST does not list. So a folder must pass these checks before LevelDB opens it.
"""

from __future__ import annotations

import fcntl
import os
import re
import struct
from contextlib import suppress
from pathlib import Path

from shard.database.log import entries, valid_length
from shard.database.manifest import Manifest, parse_manifest
from shard.database.record_file import read_record

SYNCED = "SYNCED"
"""Name of the record, inside a database's folder, with the number and length of the write-ahead log at the last synced batch."""
_FIRST_MANIFEST = "MANIFEST-000001"
"""The manifest with which LevelDB starts to create a database. It is replaced before the first write."""
_BATCH_HEADER = struct.Struct("<QI")
"""Start of a batch in a write-ahead log: the sequence number of its first key, and the number of its keys."""


def holds_database(folder: Path) -> bool:
    """Return whether a folder has any part of a database, even a damaged one. The remains of an interrupted creation do not count."""
    try:
        return folder.is_dir() and _has_parts(folder)
    except OSError:
        return True


def _has_parts(folder: Path) -> bool:
    if (
        numbered_files(folder, "ldb")
        or read_record(folder / SYNCED)
        or any(log.stat().st_size for log in numbered_files(folder, "log").values())
    ):
        return True
    if (folder / "CURRENT").exists():
        return _current(folder) != _FIRST_MANIFEST
    return any(name != _FIRST_MANIFEST for name in _manifests(folder))


def find_damage(folder: Path) -> str | None:
    """Return a description of the first missing, incomplete or outdated file of a closed database, or None if there is none.

    Checksums are left to LevelDB, which reports a mismatch without deleting anything. Raise OSError if a file cannot be read.
    """
    if not holds_database(folder):
        return None
    name = _current(folder)
    if name is None or not (folder / name).exists():
        names = _manifests(folder)
        if len(names) == 1:
            return f"its file CURRENT is missing or wrong, and should hold the line {names[0]}"
        return f"its file {name} is missing" if name else "its file CURRENT is missing or wrong"
    manifest = parse_manifest((folder / name).read_bytes())
    if manifest is None:
        return f"its file {name} is incomplete or corrupt"
    return _damage_of_tables(folder, manifest) or _damage_of_logs(folder, manifest)


def is_in_use(folder: Path) -> bool:
    """Return whether another process has the database open. This releases the lock if the calling process holds it."""
    with suppress(OSError), (folder / "LOCK").open("rb") as lock:  # LevelDB cannot open a database that it cannot lock
        try:
            fcntl.lockf(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError):  # POSIX allows both for a lock that is held
            return True
    return False


def _current(folder: Path) -> str | None:
    """Return the name of the manifest in force, or None if the file CURRENT names none."""
    try:
        content = (folder / "CURRENT").read_bytes()
    except FileNotFoundError:
        return None
    return content.decode().strip() if re.fullmatch(rb"MANIFEST-\d{6,20}\n", content) else None


def numbered_files(folder: Path, suffix: str) -> dict[int, Path]:
    """Return LevelDB's files with a suffix, by number. Other files are ignored, such as the `._*` that macOS adds to a copy."""
    paths = (folder / name for name in _names(folder) if name.endswith(f".{suffix}"))
    return {int(path.stem): path for path in paths if path.stem.isdecimal()}


def _manifests(folder: Path) -> list[str]:
    return [name for name in _names(folder) if name.startswith("MANIFEST-")]


def _names(folder: Path) -> list[str]:
    """Return the names in a folder, or none if it is missing. `glob` hides errors, so an unreadable folder would seem to lack files."""
    try:
        return os.listdir(folder)
    except (FileNotFoundError, NotADirectoryError):
        return []


def _damage_of_tables(folder: Path, manifest: Manifest) -> str | None:
    tables = numbered_files(folder, "ldb")
    for number, size in manifest.tables.items():
        if number not in tables:
            return f"its table {number:06}.ldb is missing"
        if (found := tables[number].stat().st_size) != size:
            return f"its table {number:06}.ldb has {found} bytes instead of {size}"
    return None


def _damage_of_logs(folder: Path, manifest: Manifest) -> str | None:
    logs = {number: path for number, path in numbered_files(folder, "log").items() if number >= manifest.first_log}
    synced_log, synced_bytes = read_record(folder / SYNCED) or (0, 0)
    for number in (manifest.first_log, synced_log if synced_bytes else 0):
        if number >= max(manifest.first_log, 1) and number not in logs:
            return f"its write-ahead log {number:06}.log is missing"
    next_sequence = manifest.last_sequence + 1
    for number, path in sorted(logs.items()):
        data = path.read_bytes()
        length = valid_length(data)
        if length is None:
            return f"its write-ahead log {path.name} has a corrupt record"
        if number == synced_log and length < synced_bytes:
            return f"its write-ahead log {path.name} has {length} intact bytes, but {synced_bytes} were synced"
        for batch in entries(data[:length]):
            sequence, count = _BATCH_HEADER.unpack(batch[: _BATCH_HEADER.size].ljust(_BATCH_HEADER.size, b"\0"))
            if count and sequence > next_sequence:
                return f"writes are missing before the end of {path.name}, as when files of different times are mixed"
            if count:
                next_sequence = max(next_sequence, sequence + count)
    return None
