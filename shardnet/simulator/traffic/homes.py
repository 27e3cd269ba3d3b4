"""Places each address on one shard, its home: as a file says, or else by its last four bytes."""

from __future__ import annotations

import re
from collections.abc import Container, Iterator
from itertools import chain
from pathlib import Path

from primitives.support.tables import SHOWN_CHARACTERS_MAX, Row, Table, column_name, is_address
from shardnet.client.format import counted

_ADDRESS = ("address", "account")
_SHARD = ("shard", "home")
_NUMBER = re.compile(r"[0-9]{1,9}(?:[.,]00?)?|[0-9](?:[.,][0-9]+)?[eE]\+?0?[0-9]")
"""A whole number, which a program for tables may have written as 3.0 or 3.00E+00."""


def home_by_hash(address: bytes, shards: int) -> int:
    """Return an address's default home. An address is a hash already."""
    return int.from_bytes(address[-4:], "big") % shards


def read_homes(path: Path, shards: int, wanted: Container[bytes]) -> dict[bytes, int]:
    """Return the homes that a file gives the `wanted` addresses. Raise `InvalidConfig` for a bad row, or if it has none of them."""
    table = Table(path, "--homes", "the line address,shard")
    rows: Iterator[Row] = table.rows(_is_first)
    first = next(rows)
    address_at = table.column(first, _ADDRESS)
    shard_at = table.column(first, _SHARD)
    if address_at is None or shard_at is None:
        address_at = 0
        shard_at = 1
        rows = chain(filter(_has_shard, table.titles), [first], rows)
    homes: dict[bytes, int] = {}
    for row in rows:
        address = table.address(row, address_at, "address")
        shard = _shard(table, row, shard_at, shards)
        if address in wanted and homes.setdefault(address, shard) != shard:
            raise table.error(f"gives 0x{address.hex()} a second home: keep one row for each address", row.line)
    if not homes:
        raise table.error("has no address of the replayed transactions, so it would change nothing: check --traffic, or replay more rows")
    return homes


def _is_first(cells: list[str]) -> bool:
    """Return whether a row is the header, or the first of a file that has just the two columns."""
    if len(cells) >= 2 and is_address(cells[0]):
        return not any(cells[2:])
    names = set(map(column_name, cells))
    return not names.isdisjoint(_ADDRESS) and not names.isdisjoint(_SHARD)


def _has_shard(title: Row) -> bool:
    """Return whether a line that passed for a title is a row with a bad address."""
    return len(title.cells) >= 2 and _NUMBER.fullmatch(title.cells[1]) is not None


def _shard(table: Table, row: Row, column: int, shards: int) -> int:
    cell = table.cell(row, column, "shard")
    number = float(cell.replace(",", ".")) if _NUMBER.fullmatch(cell) else None
    if number is None or number not in range(shards):
        remedy = f"write a number from 0 to {shards - 1}, because this run has {counted(shards, 'shards')}"
        raise table.error(f"has {cell[:SHOWN_CHARACTERS_MAX]!r} as its shard: {remedy}", row.line)
    return int(number)
