"""Finds the funded accounts in a typed list, or in the rows that `primitives.support.tables` reads from a CSV file.

Without a header, a line has an address and optionally its amount. With one, the columns may have any order, and others are ignored.
A cell that may be an amount is never ignored in favour of the default, and a line that may be an account is never skipped as a title.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from primitives.dev_accounts import COIN
from primitives.support.tables import HEADER_CHARACTERS_MAX, Row, Table, split_line
from shardnet.cluster.accounts.entries import ADDRESS, UNITS, FundingEntry, UnreadableEntry, parse_wei

_QUOTES = "\"'\u2018\u2019\u201c\u201d"
_INVISIBLE = dict.fromkeys(map(ord, "\ufeff\u200b\u200e\u200f\x1a"))
_ADDRESS_NAMES = ({"address", "addresses", "addr", "adresse"}, {"account", "accounts", "wallet", "wallets", "recipient"})
_AMOUNT_NAMES = {"amount", "balance", "value", "funds", *UNITS}
_AMOUNT_FILLERS = {"in", "of", "initial", "starting", "test", "account", "wallet"}
_COUNTER_NAMES = {"id", "no", "nr", "index"}
_COUNTER_SIGN = re.compile(r'\A"?#"?(?=([,;\t]).*\n"?[0-9]+"?\1)')
"""A `#` that names the first column. It starts no comment, because a row's number follows below it."""
_NUMBER = re.compile(rf"(?i)(?:\W|{'|'.join(UNITS)})?\s?[0-9]")
_DECIMAL_COMMA = re.compile(r"\W*[0-9.]+,(?:[0-9]{1,2}|[0-9]{4,})\W*")
_STRAY_NUMBER = "has a number outside a column of amounts: name its column coins, or remove it"
_MALFORMED = "is malformed: write an address (0x and 40 hex digits), and optionally coins, like 1.5"


class _Row(NamedTuple):
    place: str
    address: str
    amount: str
    unit_wei: int
    hints_at_grouping: bool
    """Whether the row has semicolons or a decimal comma. Spreadsheets write those in the countries where a point groups thousands."""


class _Header(NamedTuple):
    line: int
    delimiter: str
    cells: list[str]
    names: list[set[str]]
    """The words in each column's name."""


def read_table(table: Table, text: str) -> Iterator[FundingEntry]:
    """Yield the accounts in the `text` of a table. Raise `UnreadableEntry` or `InvalidConfig` for a malformed or ambiguous line."""
    lines = _COUNTER_SIGN.sub("no", text.translate(_INVISIBLE), count=1).splitlines()
    header = _find_header(lines)
    rows = list(_plain_rows(lines) if header is None else _named_rows(table, lines, header))
    points_may_group = any(row.hints_at_grouping or re.search(r",[0-9]+(?![0-9.,])|\..*\.", row.amount) for row in rows)
    for row in rows:
        wei = parse_wei(row.place, row.amount, row.unit_wei, points_may_group=points_may_group) if row.amount else None
        yield FundingEntry(row.place, row.address, wei)


def _plain_rows(lines: list[str]) -> Iterator[_Row]:
    for number, line in enumerate(lines, 1):
        place = f"line {number}"
        content = " ".join(line.partition("#")[0].split()).strip(",; " + _QUOTES)
        if content in ("", "sep="):
            continue
        match = re.fullmatch(rf"({ADDRESS.pattern})(?:([ ,;:={_QUOTES}]+)(.*))?", content)
        if match is None:
            raise UnreadableEntry(place, f"{_MALFORMED}, or name the columns in a header, like name,address,coins")
        address, gap, amount = match.groups("")
        if not amount and re.match(r'[^#]*[,;]"?#\S', line):
            raise UnreadableEntry(place, "has a spreadsheet's error in place of its amount: write coins, like 1.5")
        if "," in gap and ((gap[-1] not in _QUOTES and "," in amount) or (amount and ";" in gap)):
            raise _split_amount(place)
        # A space groups thousands only inside quotes, or where semicolons separate the cells.
        space = r" *\t[ \t]*" if set(gap) & set(";" + _QUOTES) else r"[ \t]+"
        if re.search(rf"[0-9]{space}[0-9]", line.partition("#")[0].partition(address)[2]):
            raise UnreadableEntry(place, "is ambiguous, because a space may end its amount or be part of it: write it like 1500")
        yield _Row(place, address, amount, COIN, ";" in gap)


def _find_header(lines: list[str]) -> _Header | None:
    """Return the last line before the first account that names a column of addresses. Earlier lines are titles."""
    last = None
    for number, line in enumerate(lines, 1):
        content = line.partition("#")[0]
        if re.search(r"(?i)0x[0-9a-f]|[0-9a-f]{16}|\.eth\b|[0-9]e\+[0-9]", content):
            break
        if any(name in content.lower() for known in _ADDRESS_NAMES for name in known):
            last = number
    if last is None or len(line := lines[last - 1]) > HEADER_CHARACTERS_MAX:
        return None
    unquoted = re.sub(r'"[^"]*"', "", line.partition("#")[0].strip())
    delimiter = next((each for each in ";\t," if each in unquoted), " ")
    cells = split_line(line.partition(" # ")[0].strip(" "), delimiter)
    spaced = (re.sub(r"(?<=[a-z]{2})(?=[A-Z])", "_", cell).lower() for cell in cells)
    names = [set(re.findall(r"[^\W_]+|[$%\u20ac\u00a3]", cell)) for cell in spaced]
    if delimiter == " ":
        # Names may have spaces too. They can only be those of the address and then of one further column.
        after_address = next((column + 1 for column, words in enumerate(names) if "address" in words), len(names))
        split = next((column for column, words in enumerate(names) if column and words & _AMOUNT_NAMES), after_address)
        names = [set().union(*part) for part in (names[:split], names[split:]) if part]
    return _Header(last, delimiter, cells, names) if any(words & known for words in names for known in _ADDRESS_NAMES) else None


def _columns(header: _Header) -> tuple[int, int | None, int]:
    """Return the column of the addresses, that of the amounts if any, and their unit in wei."""
    place = f"the header in line {header.line}"
    names = dict(enumerate(header.names))
    candidates = ([at for at in names if names[at] & known and not names[at] & {"email", "mail", "balance"}] for known in _ADDRESS_NAMES)
    addresses = next(filter(None, candidates), [])
    amounts = [at for at in names if at not in addresses and names[at] & _AMOUNT_NAMES]
    if len(addresses) != 1 or len(amounts) > 1:
        raise UnreadableEntry(place, "is ambiguous: name one column address, and at most one coins, amount or balance")
    if any(words & {"unit", "units", "currency", "denomination"} for words in header.names):
        raise UnreadableEntry(place, "has a column of units: write the unit after each amount, or in the name of their column")
    words = names[amounts[0]] if amounts else set()
    units = {UNITS[word] for word in words & UNITS.keys() - {"coin", "coins"}}
    if len(units) > 1 or words - _AMOUNT_NAMES - _AMOUNT_FILLERS:
        raise UnreadableEntry(place, "has an unknown unit: name the column of amounts coins, ether, gwei or wei")
    return addresses[0], amounts[0] if amounts else None, max(units, default=COIN)


def _named_rows(table: Table, lines: list[str], header: _Header) -> Iterator[_Row]:
    address_at, amount_at, unit_wei = _columns(header)
    titles = [*(line.partition("#")[0] for line in lines[: header.line - 1]), lines[header.line - 1]]
    if unit_wei == COIN and any(re.search(r"(?i)\bg?wei\b", title) for title in titles):
        raise UnreadableEntry("the title", "names a unit that the header lacks: name the column of amounts wei or gwei")
    if header.delimiter == " ":
        for row in _plain_rows([""] * header.line + lines[header.line :]):
            if row.amount and amount_at is None and len(header.names) > 1:
                raise UnreadableEntry(row.place, _STRAY_NUMBER)
            yield row._replace(unit_wei=unit_wei)
        return
    names = header.names
    for place, cells in _records(table, lines, header):
        if address_at >= len(cells) or not ADDRESS.fullmatch(cells[address_at]):
            raise UnreadableEntry(place, f"{_MALFORMED}, in the columns of the header")
        numbers = {at for at, cell in enumerate(cells) if at != address_at and _NUMBER.match(cell)}
        if amount_at is None or amount_at >= len(cells):
            if any(not names[at] & _COUNTER_NAMES and (at or names[at]) for at in numbers):
                raise UnreadableEntry(place, _STRAY_NUMBER)
            yield _Row(place, cells[address_at], "", unit_wei, False)
            continue
        after = amount_at + 1
        is_split = header.delimiter == "," and after in numbers and re.fullmatch(r"[0-9]+,[0-9.]+", ",".join(cells[amount_at : after + 1]))
        if is_split and not names[after] & {"nonce", *_COUNTER_NAMES}:
            raise _split_amount(place)
        has_decimal_comma = any(_DECIMAL_COMMA.fullmatch(cell) for cell in cells)
        yield _Row(place, cells[address_at], cells[amount_at], unit_wei, header.delimiter == ";" or has_decimal_comma)


def _records(table: Table, lines: list[str], header: _Header) -> Iterator[tuple[str, list[str]]]:
    """Yield the position and the cells of each row below the header that is neither empty nor a comment."""
    body = ("" if re.match(r" *#(?![0-9]+[,;\t])", line) else line for line in lines[header.line :])
    for row in table.rows_below(Row(header.line, header.cells), header.delimiter, body):
        if any(cells := [cell.partition(" #")[0].strip().strip(_QUOTES) for cell in row.cells]):
            yield f"line {row.line}", cells


def _split_amount(place: str) -> UnreadableEntry:
    remedy = "write it like 1500 or 1.5, and remove a column that follows it"
    return UnreadableEntry(place, f"is ambiguous, because a comma may end its amount or be part of it: {remedy}")
