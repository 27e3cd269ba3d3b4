"""What a scenario tells at its end: tables with figures of one kind in a column."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from shardnet.apps.scenarios.account import Accounts

Cell = int | str | None
"""Wei, words, or nothing."""
COIN = 10**18


@dataclass(frozen=True, slots=True)
class Table:
    """A table; the first column names the row."""

    columns: tuple[str, ...]
    rows: Sequence[tuple[Cell, ...]]
    title: str = ""

    def lines(self) -> list[str]:
        """As text, with money in coins."""
        shown = [self.columns, *([show(cell) for cell in row] for row in self.rows)]
        widths = [max(len(row[i]) for row in shown) for i in range(len(self.columns))]
        texts = [any(isinstance(row[i], str) for row in self.rows) for i in range(len(self.columns))]
        found = [self.title] if self.title else []
        for row in shown:
            cells = [cell.ljust(width) if is_text else cell.rjust(width) for cell, width, is_text in zip(row, widths, texts, strict=True)]
            found.append("  ".join(cells).rstrip())
        return found

    def as_json(self) -> dict[str, object]:
        """Money in wei, as texts, because other languages' numbers are too short."""
        rows = [[str(cell) if isinstance(cell, int) else cell for cell in row] for row in self.rows]
        return {"title": self.title, "columns": list(self.columns), "rows": rows}


@dataclass(frozen=True, slots=True)
class Story:
    """What a scenario shows, in its own figures."""

    tables: Sequence[Table]
    lesson: str
    notes: Sequence[str] = field(default_factory=tuple)
    others: Accounts = field(default_factory=dict)
    """Accounts in coins of those who are no actors, where the scenario is about the network itself."""


def show(cell: Cell) -> str:
    """Money with four digits."""
    if cell is None:
        return "-"
    if isinstance(cell, str):
        return cell
    if 0 < abs(cell) < COIN // 10_000:
        return "<0.0001" if cell > 0 else ">-0.0001"
    return f"{cell / COIN:,.4f}"
