"""The tables and conclusions that a scenario reports at its end."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from types import UnionType

from primitives.errors import UserError
from shardnet.apps.scenarios.account import Accounts

Cell = int | str | None
"""A table cell: an amount in wei, a text, or None for an empty cell."""
COIN = 10**18
SHOWN_MIN = COIN // 10_000
"""The smallest amount that a table shows with its digits."""


@dataclass(frozen=True, slots=True)
class Table:
    """A table in a scenario's report. The first column labels the rows."""

    columns: tuple[str, ...]
    rows: Sequence[tuple[Cell, ...]]
    title: str = ""

    def __post_init__(self) -> None:
        if not (_is_list_of(self.columns, str) and _is_list_of(self.rows, tuple | list) and isinstance(self.title, str)):
            raise UserError('a table takes column names and a list of rows: write it as in Table(("buyer", "paid"), [("Ida", COIN)])')
        for row in self.rows:
            if len(row) != len(self.columns) or not _is_list_of(row, int | str | None):
                raise UserError(f"the row {row!r} does not fit its table: give each column an integer amount in wei, a string or None")

    def lines(self) -> list[str]:
        """Return the table as aligned lines of text, with amounts in coins."""
        shown = [self.columns, *([show(cell) for cell in row] for row in self.rows)]
        widths = [max(len(row[i]) for row in shown) for i in range(len(self.columns))]
        texts = [any(isinstance(row[i], str) for row in self.rows) for i in range(len(self.columns))]
        found = [self.title] if self.title else []
        for row in shown:
            cells = [cell.ljust(width) if is_text else cell.rjust(width) for cell, width, is_text in zip(row, widths, texts, strict=True)]
            found.append("  ".join(cells).rstrip())
        return found

    def as_json(self) -> dict[str, object]:
        """Return the table for JSON output. Amounts are wei in strings, because they overflow the numbers of many JSON parsers."""
        rows = [[str(cell) if isinstance(cell, int) else cell for cell in row] for row in self.rows]
        return {"title": self.title, "columns": list(self.columns), "rows": rows}


@dataclass(frozen=True, slots=True)
class Story:
    """A scenario's report: its tables, its conclusion and further notes."""

    tables: Sequence[Table]
    lesson: str
    notes: Sequence[str] = field(default_factory=tuple)
    others: Accounts = field(default_factory=dict)
    """Income and spending, in wei, of the treasury, stakers and others outside the scenario. Empty unless it studies the network itself."""

    def __post_init__(self) -> None:
        if not (_is_list_of(self.tables, Table) and isinstance(self.lesson, str) and _is_list_of(self.notes, str)):
            raise UserError('a story takes a list of tables, a conclusion and a list of notes: write it as in Story([table], "Text.", [])')


def _is_list_of(items: object, kind: type | UnionType) -> bool:
    return isinstance(items, list | tuple) and all(isinstance(item, kind) for item in items)


def show_bp(basis_points: int) -> str:
    """Format basis points as a percentage, such as "2.5 %"."""
    return f"{basis_points / 100:,.2f}".rstrip("0").removesuffix(".") + " %"


def show(cell: Cell) -> str:
    """Format a table cell. Amounts appear in coins with four decimals."""
    if cell is None:
        return "-"
    if isinstance(cell, str):
        return cell
    if 0 < abs(cell) < SHOWN_MIN:
        return "<0.0001" if cell > 0 else ">-0.0001"
    return f"{cell / COIN:,.4f}"
