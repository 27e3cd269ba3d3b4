"""Reads the transfers of a replay from a traffic file, and counts the rows that it leaves out (docs/reference/traffic-files.md)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field
from itertools import chain, islice
from pathlib import Path
from typing import NamedTuple

from primitives.support.tables import Row, Table
from shardnet.simulator.traffic.columns import Columns, Entry, is_header, is_other_start

WHOLE_FILE_ROWS_MAX = 100_000
"""Number of rows above which the user must say how many to replay. A run's time and memory grow with them."""
ZERO_ADDRESS = bytes(20)


class Transfer(NamedTuple):
    """One transaction of the traffic, by the addresses of the input."""

    sender: bytes
    receiver: bytes


class LeftOut(NamedTuple):
    """Numbers of rows that are not replayed, from the last skipped transaction on. A row counts for the first reason that applies."""

    without_sender: int = 0
    mints_and_burns: int = 0
    not_plain: int = 0


@dataclass(frozen=True, slots=True)
class Traffic:
    """The transfers to replay, in order."""

    transfers: list[Transfer]
    calls: int | None = 0
    """Number of them that called a contract, or None if the file does not say."""
    creations: int = 0
    """Number of them that created a contract. Unless the row names it as the receiver, they stay with their sender, as a contract would."""
    coinless: int = 0
    """Number of them that were delegate calls or static calls."""
    skipped: int = 0
    """Number of transactions before the first of them."""
    left_out: LeftOut = field(default_factory=LeftOut)

    def addresses(self) -> set[bytes]:
        return {address for transfer in self.transfers for address in transfer}

    def mints(self) -> int:
        """Return the number of transfers from the zero address."""
        return sum(sender == ZERO_ADDRESS for sender, _ in self.transfers)

    def burns(self) -> int:
        """Return the number of other transfers to the zero address."""
        return sum(sender != receiver == ZERO_ADDRESS for sender, receiver in self.transfers)


def read_trace(path: Path, count: int | None, *, skip: int = 0, without_mints: bool = False, plain_transfers: bool = False) -> Traffic:
    """Return the `count` transactions of a file that follow the first `skip`, or all of them. Raise `InvalidConfig` for a bad row.

    Rows that are left out count towards neither number. So a call that skips the `count` of another continues where that one ended.
    """
    table = Table(path, "--traffic", "a line that names the columns from and to, or from_address and to_address")
    left_out: Counter[str] = Counter()
    with closing(table.rows(is_header, is_other_start)) as rows:
        entries = _choose(table, rows, left_out, without_mints=without_mints, plain_transfers=plain_transfers)
        skipped = sum(1 for _ in zip(range(skip), entries, strict=False))
        if skipped:
            left_out.clear()
        chosen = list(islice(entries, count or WHOLE_FILE_ROWS_MAX + 1))
    if not chosen:
        raise table.error(_why_empty(skipped, LeftOut(**left_out), is_filtered=without_mints or plain_transfers))
    if count is None and len(chosen) > WHOLE_FILE_ROWS_MAX:
        raise table.error(f"has over {WHOLE_FILE_ROWS_MAX:,} transactions: say how many to replay, such as --transactions 10000")
    calls = [entry.is_call for entry in chosen]
    return Traffic(
        [Transfer(entry.sender, entry.receiver) for entry in chosen],
        calls=None if None in calls else calls.count(True),
        creations=sum(entry.is_creation for entry in chosen),
        coinless=sum(entry.is_coinless for entry in chosen),
        skipped=skipped,
        left_out=LeftOut(**left_out),
    )


def _choose(table: Table, rows: Iterator[Row], left_out: Counter[str], *, without_mints: bool, plain_transfers: bool) -> Iterator[Entry]:
    """Yield the rows to replay, and count the others under the names of `LeftOut`."""
    first = next(rows)
    columns = Columns(table, first)
    if plain_transfers:
        columns.require_contracts()
    for row in rows if columns.has_header else chain([first], rows):
        entry = columns.read(row)
        if entry is None:
            left_out["without_sender"] += 1
        elif without_mints and ZERO_ADDRESS in (entry.sender, entry.receiver):
            left_out["mints_and_burns"] += 1
        elif plain_transfers and entry.is_plain is None:
            raise table.error("does not say whether its accounts are contracts: write 0 or 1, or leave out --plain-transfers", row.line)
        elif plain_transfers and not entry.is_plain:
            left_out["not_plain"] += 1
        else:
            yield entry


def _why_empty(skipped: int, left_out: LeftOut, *, is_filtered: bool) -> str:
    if skipped:
        kept = " that the options keep" if is_filtered else ""
        return f"has only {skipped:,} {'transaction' if skipped == 1 else 'transactions'}{kept}, so none is left to replay: lower --skip"
    if left_out.not_plain:
        return "has no plain transfers: leave out --plain-transfers"
    if left_out.mints_and_burns:
        return "has only mints and burns: leave out --without-mints"
    if left_out.without_sender:
        return "has only rows without a sender, such as rewards: export blocks that have transactions"
    return "has no transactions: add a row for each below the header"
