"""Lists the records of a folder without their sources, and searches their names.

The files are the truth, because operators delete and copy them while the node runs. The folder is listed again only after it has
changed. A file is read again only when it has changed itself.
"""

from __future__ import annotations

import contextlib
import heapq
import os
import re
import threading
import time
from pathlib import Path
from typing import NamedTuple

import msgspec

from node.verification.limits import RECORD_BYTES_MAX
from node.verification.messages import Match
from node.verification.origins import Origin
from primitives.support.stored_values import from_json

_FILE_NAME = re.compile(r"0x((?:[0-9a-f]{2})+)(\.[0-9a-fx.]+)?\.json")
_SETTLED_NS = 2_000_000_000
"""File systems round times. So a folder that changed this recently can change again without getting another time."""
_Stamp = tuple[int, int, int]


class _Summary(msgspec.Struct):
    name: str
    match: Match
    origin: Origin | None = None


class Entry(NamedTuple):
    """A record without its sources. `origin` is None if a release up to 0.7.0 stored it."""

    file_name: str
    code_hash: bytes
    name: str
    match: Match
    origin: Origin | None


def main_name(code_hash: bytes) -> str:
    """Return the name of a code's main file."""
    return f"0x{code_hash.hex()}.json"


def read_file(path: Path) -> bytes:
    """Return the content of a record's file, up to the size limit."""
    with path.open("rb") as file:
        return file.read(min(os.fstat(file.fileno()).st_size, RECORD_BYTES_MAX))


class Index:
    """The entries of one folder. All methods block, may raise `OSError`, and can be called from any thread."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._lock = threading.Lock()
        self._listed: _Stamp | None = None
        self._files: dict[bytes, dict[str, _Stamp]] = {}
        self._entries: dict[str, tuple[_Stamp, Entry | None]] = {}

    def count(self, code_hash: bytes | None = None) -> int:
        """Return the number of a code's files, or with None, of all files. This reads none of them."""
        with self._lock:
            self._refresh()
            return sum(map(len, self._files.values())) if code_hash is None else len(self._files.get(code_hash, ()))

    def of_code(self, code_hash: bytes) -> list[Entry]:
        """Return a code's entries, that of its main file first."""
        with self._lock:
            self._refresh()
            if main_name(code_hash) in (files := self._files.get(code_hash, {})):
                # Overwriting a file does not change its folder.
                with contextlib.suppress(FileNotFoundError):
                    files[main_name(code_hash)] = _stamp((self._folder / main_name(code_hash)).stat())
            return self._of_code(code_hash)

    def search(self, text: str, count: int) -> list[Entry]:
        """Return the best `count` entries whose names contain `text`, in any case: whole names first, then their starts."""
        text = text.lower()

        def order(entry: Entry) -> tuple[bool, bool, bool, str, str]:
            name = entry.name.lower()
            return name != text, not name.startswith(text), entry.match != "exact", name, entry.file_name

        with self._lock:
            self._refresh()
            entries = (entry for code_hash in self._files for entry in self._of_code(code_hash))
            return heapq.nsmallest(count, (entry for entry in entries if text in entry.name.lower()), order)

    def _of_code(self, code_hash: bytes) -> list[Entry]:
        files = self._files.get(code_hash, {})
        main = main_name(code_hash)
        names = sorted(files, key=lambda name: (name != main, name))
        return [entry for name in names if (entry := self._entry(code_hash, name, files[name]))]

    def _entry(self, code_hash: bytes, name: str, stamp: _Stamp) -> Entry | None:
        if name not in self._entries or self._entries[name][0] != stamp:
            entry = None
            with contextlib.suppress(FileNotFoundError, ValueError):
                summary = from_json(read_file(self._folder / name), _Summary)
                entry = Entry(name, code_hash, summary.name, summary.match, summary.origin)
            self._entries[name] = (stamp, entry)
        return self._entries[name][1]

    def _refresh(self) -> None:
        files: dict[bytes, dict[str, _Stamp]] = {}
        listed = None
        with contextlib.suppress(FileNotFoundError):
            status = self._folder.stat()
            if _stamp(status) == self._listed:
                return
            listed = _stamp(status) if abs(time.time_ns() - status.st_ctime_ns) > _SETTLED_NS else None
            with os.scandir(self._folder) as found:
                for each in found:
                    if parts := _FILE_NAME.fullmatch(each.name):
                        with contextlib.suppress(FileNotFoundError):
                            stamp = _stamp(each.stat())
                            files.setdefault(bytes.fromhex(parts[1]), {})[each.name] = stamp
        self._listed = listed
        self._files = files
        self._entries = {name: self._entries[name] for names in files.values() for name in names if name in self._entries}


def _stamp(status: os.stat_result) -> _Stamp:
    return status.st_ino, status.st_size, status.st_ctime_ns
