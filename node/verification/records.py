"""Stores one JSON file for each record. Deleting a file removes its record at once.

A code's first record is its main file, until an exact match takes the place of a partial one. Records of further addresses with that code
have files beside it. They stay if the main file is deleted.
"""

from __future__ import annotations

import contextlib
import os
from pathlib import Path

import msgspec

from node.verification.index import Entry, Index, main_name, read_file
from node.verification.limits import RECORDS_BYTES_MAX, RECORDS_MAX
from node.verification.messages import Record, VerificationError
from node.verification.origins import Origin, Target
from node.verification.ranking import Choice, Tie, choose
from primitives.support.stored_values import from_json
from shard.database.fsync import fsync_path

FOLDER_NAME = "verified"
_FULL = "the node's storage for verified contracts is full: ask its operator to remove records"


class Records:
    """The records in one folder, which the first record creates. All methods block, and may raise `OSError`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.index = Index(folder)

    def size(self, file_name: str) -> int:
        """Return the size of a record in bytes, or 0 if there is none."""
        try:
            return (self._folder / file_name).stat().st_size
        except FileNotFoundError:
            return 0

    def main_file(self, code_hash: bytes) -> str:
        """Return the name of a code's main file. If that was deleted, return the name of another record, with an exact match first."""
        name = main_name(code_hash)
        if self.size(name):
            return name
        entry = min(self.index.of_code(code_hash), key=lambda each: each.match != "exact", default=None)
        return name if entry is None else entry.file_name

    def read(self, file_name: str) -> Record | None:
        """Return a record. A damaged file counts as missing, so the next verification replaces it."""
        try:
            return from_json(read_file(self._folder / file_name), Record)
        except (FileNotFoundError, ValueError):
            return None

    def add(self, code_hash: bytes, encoded: bytes, target: Target) -> tuple[Record, Path] | None:
        """Store a record durably, unless `target` shows one that is as good. Raise `VerificationError` if the folder is full.

        Return the record that `target` then shows, with its file. Return None if that has other sources or settings than the given one.
        """
        record = msgspec.json.decode(encoded, type=Record)
        assert record.origin is not None, "a job names the origin"
        main = self.read(main_name(code_hash))
        new = Entry(_further_name(code_hash, record.origin), code_hash, record.name, record.match, record.origin)
        shown = choose(self.index.of_code(code_hash), target)
        if shown is not None and (present := self.read(shown.entry.file_name)) is not None:
            is_same = _has_same_sources(record, present)
            # The submitter of a record without an origin came before all others, and so wins a tie.
            wins_tie = not is_same and main is not None and main.origin is None and _has_same_sources(record, main)
            if not _displaces(Choice(new, Tie.OWN, record.origin.fit), shown, is_same=is_same, wins_tie=wins_tie):
                return (present, self._folder / shown.entry.file_name) if is_same or record.match == "exact" else None
        return record, self._place(new, encoded, main)

    def _place(self, new: Entry, encoded: bytes, main: Record | None) -> Path:
        """Write a record to its code's main file, or beside it. Return the file."""
        path = self._folder / main_name(new.code_hash)
        further = self._folder / new.file_name
        displaced = None if main is None or main.origin is None else self._folder / _further_name(new.code_hash, main.origin)
        # A newcomer must not get ahead of the records that have outlasted their main file.
        has_lost_main = not path.exists() and self.index.count(new.code_hash) > 0
        if has_lost_main or (main is not None and displaced != further and (main.match, new.match) != ("partial", "exact")):
            self._write({further: encoded})
            return further
        kept = {} if displaced is None or displaced == further else {displaced: read_file(path)}
        self._write(kept | {path: encoded}, obsolete=further)
        return path

    def _write(self, files: dict[Path, bytes], obsolete: Path | None = None) -> None:
        self._folder.mkdir(exist_ok=True)
        self._check_room(files, obsolete)
        temporary = self._folder / "record.tmp"
        for path, encoded in files.items():
            try:
                temporary.write_bytes(encoded)
                fsync_path(temporary)
                temporary.replace(path)
            finally:
                temporary.unlink(missing_ok=True)
            fsync_path(self._folder)
        if obsolete is not None:
            obsolete.unlink(missing_ok=True)
        fsync_path(self._folder.parent)

    def _check_room(self, files: dict[Path, bytes], obsolete: Path | None) -> None:
        sizes = [len(encoded) for encoded in files.values()]
        replaced = {path.name for path in (*files, obsolete) if path is not None}
        with os.scandir(self._folder) as entries:
            for entry in entries:
                if entry.name.endswith(".json") and entry.name not in replaced:
                    with contextlib.suppress(FileNotFoundError):
                        sizes.append(entry.stat().st_size)
        if len(sizes) > RECORDS_MAX:
            raise VerificationError(_FULL, "verified_records_max")
        if sum(sizes) > RECORDS_BYTES_MAX:
            raise VerificationError(_FULL, "verified_records_bytes_max")


def _further_name(code_hash: bytes, origin: Origin) -> str:
    parts = (f"0x{code_hash.hex()}", str(origin.shard), origin.address, origin.init_digest[:16], "json")
    return ".".join(filter(None, parts))


def _has_same_sources(first: Record, second: Record) -> bool:
    return msgspec.structs.replace(first, origin=None) == msgspec.structs.replace(second, origin=None)


def _displaces(new: Choice, shown: Choice, *, is_same: bool, wins_tie: bool) -> bool:
    """Return whether an address takes a new record in place of the one that it shows."""
    if new.entry.match == shown.entry.match and not is_same:
        if new.fit == "different":
            return False  # The address was not created from these sources, so they are no improvement.
        if new.fit == "unknown" and shown.tie == Tie.UNRECORDED:
            return False  # The earlier record may be the address's own, and nothing proves that these sources are better.
    return new.rank > shown.rank or (new.rank == shown.rank and wins_tie)
