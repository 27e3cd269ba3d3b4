"""Reads the senders and receivers of transactions from a CSV file, such as those of XBlock and ethereum-etl."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from shardnet.simulator.traffic.tables import Row, Table, column_name

WHOLE_FILE_ROWS_MAX = 100_000
"""Number of rows above which the user must say how many to replay. A run's time and memory grow with them."""
_SENDER = ("from", "fromaddress")
_RECEIVER = ("to", "toaddress")
_ABSENT = frozenset({"", "none", "null", "nan", "na", "n/a", "\\n", "0x"})


class Transfer(NamedTuple):
    """One transaction of the traffic, by the addresses of the input."""

    sender: bytes
    receiver: bytes


@dataclass(frozen=True, slots=True)
class Traffic:
    """The transfers to replay, in order."""

    transfers: list[Transfer]
    calls: int | None = 0
    """Number of them that called a contract, or None if the file does not say."""
    creations: int = 0
    """Number of them that created a contract. Their receiver is their sender, because a contract starts on its creator's shard."""

    def addresses(self) -> set[bytes]:
        return {address for transfer in self.transfers for address in transfer}


def read_trace(path: Path, count: int | None) -> Traffic:
    """Return the first `count` transactions of a file, or all of them. Raise `InvalidConfig` if one of those cannot be read."""
    table = Table(path, "--traffic", "a line that names the columns from and to, or from_address and to_address")
    rows = table.rows(_is_header)
    header = next(rows)
    sender_at = table.column(header, _SENDER)
    receiver_at = table.column(header, _RECEIVER)
    assert sender_at is not None, "a header names the sender"
    assert receiver_at is not None, "a header names the receiver"
    call_at = table.column(header, ("toiscontract",))
    if call_at is None:
        call_at = table.column(header, ("input",))
    transfers = []
    calls = 0
    creations = 0
    for row in islice(rows, count or WHOLE_FILE_ROWS_MAX + 1):
        sender = table.address(row, sender_at, "sender")
        if table.cell(row, receiver_at, "receiver").lower() in _ABSENT:
            # A row that was cut off, or has lost a cell, can look like a creation.
            if any(header.cells[len(row.cells) :]):
                raise table.error("has no receiver, and fewer cells than the header: complete the row, or remove it", row.line)
            transfers.append(Transfer(sender, sender))
            creations += 1
        else:
            transfers.append(Transfer(sender, table.address(row, receiver_at, "receiver")))
            calls += _is_call(row, call_at)
    if not transfers:
        raise table.error("has no transactions: add a row for each below the header")
    if count is None and len(transfers) > WHOLE_FILE_ROWS_MAX:
        raise table.error(f"has over {WHOLE_FILE_ROWS_MAX:,} transactions: say how many to replay, such as --transactions 10000")
    return Traffic(transfers, None if call_at is None else calls, creations)


def _is_header(cells: list[str]) -> bool:
    names = set(map(column_name, cells))
    return not names.isdisjoint(_SENDER) and not names.isdisjoint(_RECEIVER)


def _is_call(row: Row, column: int | None) -> bool:
    if column is None or column >= len(row.cells):
        return False
    cell = row.cells[column].lower()
    return cell not in _ABSENT and cell not in ("false", "no") and bool(cell.strip("0.,"))
