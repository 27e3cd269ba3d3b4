"""Stores one JSON file for each verified code. Nothing is cached, so deleting a file removes its record at once."""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

import msgspec

from node.verification.limits import RECORD_BYTES_MAX, RECORDS_BYTES_MAX, RECORDS_MAX
from node.verification.messages import Record, VerificationError
from shard.database.fsync import fsync_path

FOLDER_NAME = "verified"
_FULL = "the node's storage for verified contracts is full: ask its operator to remove records"


class Records:
    """The records in one folder, which the first record creates. All methods but `path` block, and may raise `OSError`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def path(self, code_hash: bytes) -> Path:
        return self._folder / f"0x{code_hash.hex()}.json"

    def size(self, code_hash: bytes) -> int:
        """Return the size of a code's record in bytes, or 0 if it has none."""
        try:
            return self.path(code_hash).stat().st_size
        except FileNotFoundError:
            return 0

    def read(self, code_hash: bytes) -> Record | None:
        """Return a code's record. A damaged file counts as missing, so the next verification replaces it."""
        try:
            with self.path(code_hash).open("rb") as file:
                size = min(os.fstat(file.fileno()).st_size, RECORD_BYTES_MAX)
                return msgspec.json.decode(file.read(size), type=Record)
        except (FileNotFoundError, msgspec.DecodeError, UnicodeDecodeError):
            return None

    def add(self, code_hash: bytes, encoded: bytes) -> Record | None:
        """Store a record durably, unless the present one is as good. Raise `VerificationError` if the folder is full.

        Return the stored record, or None if it has other sources or settings than the given one.
        """
        record = msgspec.json.decode(encoded, type=Record)
        present = self.read(code_hash)
        if present is not None and (present.match, record.match) != ("partial", "exact"):
            return present if record.match == "exact" or record == present else None
        path = self.path(code_hash)
        self._folder.mkdir(exist_ok=True)
        self._check_room(path, len(encoded))
        temporary = self._folder / "record.tmp"
        try:
            temporary.write_bytes(encoded)
            fsync_path(temporary)
            temporary.replace(path)
        finally:
            temporary.unlink(missing_ok=True)
        fsync_path(self._folder)
        fsync_path(self._folder.parent)
        return record

    def _check_room(self, path: Path, size: int) -> None:
        sizes = [size]
        with os.scandir(self._folder) as entries:
            for entry in entries:
                if entry.name.endswith(".json") and entry.name != path.name:
                    with contextlib.suppress(FileNotFoundError):
                        sizes.append(entry.stat().st_size)
        if len(sizes) > RECORDS_MAX:
            raise VerificationError(_FULL, "verified_records_max")
        if sum(sizes) > RECORDS_BYTES_MAX:
            raise VerificationError(_FULL, "verified_records_bytes_max")
