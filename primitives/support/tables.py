"""Reads the tables that users supply: traffic, homes and funded accounts.

`Table.rows` streams a CSV file of any size, whichever compression, encoding and separator it was saved with. A format that finds its
own header, because it also allows lists without columns, passes the remaining lines to `Table.rows_below`.
"""

from __future__ import annotations

import csv
import gzip
import io
import re
import zlib
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import ExitStack
from functools import partial
from itertools import chain
from pathlib import Path
from typing import NamedTuple, TextIO

from primitives.errors import InvalidConfig
from primitives.support.texts import detect_encoding

ROW_CHARACTERS_MAX = 16 * 1024 * 1024
"""Size limit of a row. ethereum-etl writes each transaction's whole call data."""
HEADER_CHARACTERS_MAX = 16 * 1024
"""Size limit of the header, and of each line above it."""
TITLE_LINES_MAX = 20
"""Number of lines that may precede the header."""
SHOWN_CHARACTERS_MAX = 50
"""Length of a cell that an error quotes."""
_SEPARATORS = ",;\t| "
_PADDING = " \t\r\n'\"\u00a0\u200b\u200e\u200f\u2018\u2019\u201c\u201d\ufeff\x1a"
_START_BYTES = 512
_GZIP = b"\x1f\x8b"
_ARCHIVES = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"BZh", b"\xfd7zXZ", b"\x28\xb5\x2f\xfd", b"PAR1")
_JSON = ('{"', "[{")
_ADDRESS = re.compile(r"(?:(?:0|\\{1,2})[xX])?([0-9a-fA-F]{40})")
"""PostgreSQL writes bytes after a backslash and an x. Its text format doubles the backslash."""
_DATA = re.compile(r"(?i)0x[0-9a-f]|[0-9a-f]{20}")
_FRAME = re.compile(r"[-+]+|\([0-9]+ \w+\)")
"""The lines that psql draws around a table, and its count of the rows."""
_UNQUOTED = {"|": re.compile(r"^[-+]+$"), "\t": re.compile(r"(?:^|\t)\\\\x[0-9a-f]{40}\b")}
"""The line below the header in psql's output, and in PostgreSQL's text format. In these, a quote is an ordinary character."""
_Test = Callable[[list[str]], bool]


class Row(NamedTuple):
    """The cells of a row, and the number of the line on which it starts."""

    line: int
    cells: list[str]


def column_name(cell: str) -> str:
    """Return a header's cell in lower case, with only its letters and digits."""
    return re.sub(r"[\W_]", "", cell.lower())


def is_address(cell: str) -> bool:
    """Return whether a cell has 40 hex digits, with or without a prefix such as 0x."""
    return _ADDRESS.fullmatch(cell) is not None


def _is_spaced_table(words: list[str]) -> bool:
    """Return False for a title such as "Transactions from May to June", or a row with a remark, whose words only look like a header."""
    has_other_separator = any(len(_ADDRESS.findall(word)) > 1 for word in words)
    return re.search(r"(?i)\bfrom .+ to\b", " ".join(words)) is None and not has_other_separator


def split_line(line: str, separator: str) -> list[str]:
    """Return the cells of one line, without their quotes and padding."""
    return [cell.strip(_PADDING) for cell in next(csv.reader([line], delimiter=separator, skipinitialspace=True))]


class Table:
    """A CSV file that an option names. Every problem with it raises `InvalidConfig`. `header` describes the header that it needs."""

    def __init__(self, path: Path, option: str, header: str) -> None:
        self._path = path
        self._option = option
        self._header = header
        self.titles: list[Row] = []
        """The lines above the first row, once that has been read."""
        self._line = 0
        self._row_line = 1
        self._row_characters = 0

    def error(self, problem: str, line: int | None = None) -> InvalidConfig:
        place = str(self._path) if line is None else f"line {line} of {self._path}"
        return InvalidConfig(self._option, f"{place} {problem}")

    def column(self, header: Row, names: tuple[str, ...]) -> int | None:
        """Return the position of the column that has one of these names, or None."""
        found = [position for position, cell in enumerate(header.cells) if column_name(cell) in names]
        if len(found) > 1:
            raise self.error(f"has {len(found)} columns for '{names[0]}': remove or rename all but one", header.line)
        return found[0] if found else None

    def cell(self, row: Row, column: int, meaning: str) -> str:
        if column >= len(row.cells):
            raise self.error(f"ends before its {meaning}: complete the row, or remove it", row.line)
        return row.cells[column]

    def address(self, row: Row, column: int, meaning: str) -> bytes:
        cell = self.cell(row, column, meaning)
        match = _ADDRESS.fullmatch(cell)
        if match is None:
            raise self.error(f"has {cell[:SHOWN_CHARACTERS_MAX]!r} as its {meaning}: write 0x and 40 hex digits", row.line)
        return bytes.fromhex(match[1])

    def rows(self, is_first: _Test, is_other: _Test = lambda _: False) -> Generator[Row, None, None]:
        """Yield the first row for which `is_first` is true, and then all later rows that are not empty.

        If the data starts without such a row, start at the first one until then for which `is_other` is true.
        """
        try:
            with ExitStack() as files:
                text = iter(partial(self._open(files).readline, ROW_CHARACTERS_MAX + 1), "")
                first, separator, read_ahead = self._find_first(self._lines(text), is_first, is_other)
                yield Row(self._line, first)
                is_data = not is_first(first) and any(map(is_address, first))
                yield from self.rows_below(Row(self._line, first), separator, chain(read_ahead, text), is_data=is_data)
        except (EOFError, zlib.error, gzip.BadGzipFile):
            raise self.error(f"is damaged or cut off after line {self._line}: download or compress it again") from None
        except OSError as error:
            raise self.error(f"cannot be read ({error.strerror}): name a CSV file") from None

    def rows_below(self, first: Row, separator: str, lines: Iterable[str], *, is_data: bool = False) -> Iterator[Row]:
        """Yield the rows that are not empty in the `lines` after the row `first`, which is the header unless `is_data` is set."""
        csv.field_size_limit(ROW_CHARACTERS_MAX)
        self._line = first.line
        try:
            yield from self._parse(self._lines(lines), first.cells, separator, is_data=is_data)
        except csv.Error:
            raise self.error("is not valid CSV: close each quote at the end of its cell", self._row_line) from None

    def reject_archive(self, start: bytes) -> None:
        """Raise `InvalidConfig` if the file starts like a workbook, an archive or another binary format."""
        if start.startswith(_ARCHIVES):
            raise self.error("is a workbook, an archive or a binary table: unpack it, or save it as CSV")

    def _open(self, files: ExitStack) -> TextIO:
        """Open the file without seeking, so that it may be a pipe."""
        binary: io.BufferedReader | gzip.GzipFile = files.enter_context(self._path.open("rb"))
        if binary.peek(2).startswith(_GZIP):
            binary = files.enter_context(gzip.GzipFile(fileobj=binary))
        start = binary.peek(_START_BYTES)[:_START_BYTES]
        self.reject_archive(start)
        # All cells that are used must be ASCII, so other columns may have any encoding.
        return files.enter_context(io.TextIOWrapper(binary, encoding=detect_encoding(start), errors="replace"))

    def _lines(self, text: Iterable[str]) -> Iterator[str]:
        for line in text:
            self._line += 1
            self._row_characters += len(line)
            if self._row_characters > ROW_CHARACTERS_MAX:
                raise self.error(f"starts a row of over {ROW_CHARACTERS_MAX:,} characters: close its quotes, or remove it", self._row_line)
            yield line.rstrip(" \n") + "\n"

    def _parse(self, lines: Iterator[str], first: list[str], separator: str, *, is_data: bool) -> Iterator[Row]:
        self._start_row()
        second = next(lines, "")
        quote = None if separator in _UNQUOTED and _UNQUOTED[separator].search(second) else '"'
        for record in csv.reader(chain([second], lines), delimiter=separator, quotechar=quote, skipinitialspace=True, strict=True):
            cells = [cell.strip(_PADDING) for cell in record]
            if any(cells[len(first) :]):
                raise self.error("has more cells than the first row: name every column, and quote cells with a separator", self._row_line)
            if separator in _UNQUOTED:
                self._require_whole_cells(record, len(first), separator, is_quoted=quote is not None)
            is_frame = separator == "|" and len(cells) == 1 and _FRAME.fullmatch(cells[0])
            is_header = cells == first and not is_data  # Files that were joined repeat their header.
            if any(cells) and not is_header and not is_frame:
                yield Row(self._row_line, cells)
            self._start_row()

    def _require_whole_cells(self, record: list[str], columns: int, separator: str, *, is_quoted: bool) -> None:
        """Raise `InvalidConfig` if a cell's text has changed the table. PostgreSQL escapes neither a quote nor psql's separator."""
        enclosed = (line for cell in record for line in cell.split("\n")[1:])
        if any(separator in line and _ADDRESS.search(line) for line in enclosed):
            raise self.error("opens a quote that encloses later rows: export the table as CSV, or remove the quote", self._row_line)
        if len(record) > columns and separator == "|" and (not is_quoted or any(cell.startswith("\\x") for cell in record)):
            raise self.error("has a | inside a cell, so its columns are ambiguous: export the table as CSV", self._row_line)

    def _start_row(self) -> None:
        self._row_line = self._line + 1
        self._row_characters = 0

    def _find_first(self, lines: Iterator[str], is_first: _Test, is_other: _Test) -> tuple[list[str], str, list[str]]:
        """Return the first row, its separator, and the lines after it that have been read already."""
        seen: list[str] = []
        problem = self.error(f"has no header: start it with {self._header}")
        for line in lines:
            if line.startswith(_JSON):
                raise self.error("is JSON: export it as CSV")
            seen.append(line)
            if len(line) > HEADER_CHARACTERS_MAX:
                problem = self.error(f"is too long for a header: start the file with {self._header}", self._line)
                break
            for separator in _SEPARATORS:
                cells = split_line(line, separator)
                if is_first(cells) and (separator != " " or _is_spaced_table(cells)):
                    self._set_titles(seen[:-1], separator)
                    return cells, separator, []
            if _DATA.search(line):
                problem = self.error(f"has data before any header: start the file with {self._header}", self._line)
                break
            if self._line > TITLE_LINES_MAX:
                break
            self._start_row()
        for number, line in enumerate(seen, 1):
            for separator in _SEPARATORS.strip(" "):  # The words of a title are not columns.
                if is_other(cells := split_line(line, separator)):
                    self._line = number
                    self._set_titles(seen[: number - 1], separator)
                    return cells, separator, seen[number:]
        raise problem

    def _set_titles(self, lines: list[str], separator: str) -> None:
        self.titles = [Row(number, split_line(line, separator)) for number, line in enumerate(lines, 1)]
