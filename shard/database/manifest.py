"""Reads LevelDB's MANIFEST, which lists the files of a database. It has the format of a log, and each entry edits the list."""

from __future__ import annotations

import io
from dataclasses import dataclass, field

from shard.database.log import entries

_COMPARATOR = 1
_LOG_NUMBER = 2
_NEXT_FILE = 3
_LAST_SEQUENCE = 4
_COMPACTION_POINTER = 5
_DELETED_TABLE = 6
_NEW_TABLE = 7
_PREVIOUS_LOG = 9


@dataclass(slots=True)
class Manifest:
    """The files that a database needs."""

    first_log: int = -1
    """Number of the oldest write-ahead log that is not yet in a table. It is 0 before the first log exists."""
    last_sequence: int = 0
    """Number of keys written before the manifest's last edit."""
    tables: dict[int, int] = field(default_factory=dict)
    """Size in bytes of each table, by file number."""


def parse_manifest(data: bytes) -> Manifest | None:
    """Return the result of a manifest's complete edits, or None if it is malformed. LevelDB verifies the checksums when it opens."""
    manifest = Manifest()
    try:
        for entry in entries(data):
            edit = io.BytesIO(entry)
            while edit.tell() < len(entry):
                _apply_field(edit, manifest)
    except (ValueError, IndexError):
        return None
    return manifest if manifest.first_log >= 0 else None


def _apply_field(edit: io.BytesIO, manifest: Manifest) -> None:
    tag = _number(edit)
    value = _number(edit)
    if tag == _COMPARATOR:
        edit.read(value)
    elif tag == _LOG_NUMBER:
        manifest.first_log = value
    elif tag == _LAST_SEQUENCE:
        manifest.last_sequence = value
    elif tag == _COMPACTION_POINTER:
        edit.read(_number(edit))
    elif tag == _DELETED_TABLE:
        manifest.tables.pop(_number(edit), None)
    elif tag == _NEW_TABLE:
        table = _number(edit)
        manifest.tables[table] = _number(edit)
        edit.read(_number(edit))  # the lowest key
        edit.read(_number(edit))  # the highest key
    elif tag not in (_NEXT_FILE, _PREVIOUS_LOG):
        raise ValueError(f"unknown tag {tag}")


def _number(edit: io.BytesIO) -> int:
    """Read a varint of up to 63 bits."""
    value = 0
    for shift in range(0, 63, 7):
        byte = edit.read(1)[0]
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            return value
    raise ValueError("the varint is too long")
