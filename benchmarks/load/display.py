"""Output of a load run: a progress bar, then a table of results."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TaskID, TextColumn, TimeElapsedColumn
from rich.table import Table

from benchmarks.load.compare import Comparison, ShardComparison
from benchmarks.load.outcome import Outcome
from benchmarks.statistics import Figure

REFRESHES_PER_SECOND = 4


class Display:
    """A progress bar on standard error. It shows nothing if that is not a terminal."""

    def __init__(self, progress: Progress, transactions: int) -> None:
        self._progress = progress
        self._transactions = transactions
        self._step = ""
        self._task: TaskID | None = None

    @classmethod
    @contextmanager
    def showing(cls, transactions: int) -> Iterator[Display]:
        """Show a progress bar for the duration of the `with` block."""
        columns = (TextColumn("{task.description}"), BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
        console = Console(stderr=True)
        progress = Progress(
            *columns, console=console, transient=True, refresh_per_second=REFRESHES_PER_SECOND, disable=not console.is_terminal
        )
        with progress:
            yield cls(progress, transactions)

    def update(self, step: str, done: int | None) -> None:
        """Show the current step and the number of transactions that have completed it."""
        if step != self._step or self._task is None:
            if self._task is not None:
                self._progress.remove_task(self._task)
            self._task = self._progress.add_task(step, total=None if done is None else self._transactions)
            self._step = step
        self._progress.update(self._task, completed=done or 0)


def _span(p50: float | None, p95: float | None) -> str | None:
    return None if p50 is None or p95 is None else f"{p50:.2f} s, {p95:.2f} s"


def _rows(outcome: Outcome) -> dict[str, str | None]:
    """Return the text of each row of the result table by label. Rows without data are None."""
    unsuccessful = {
        "failed in a block": outcome.failed_transactions,
        "refused": outcome.refused_transactions,
        "lost": outcome.lost_transactions,
    }
    crossing = f"{outcome.credited_transactions:,} of {outcome.crossing_transactions:,}" if outcome.crossing_transactions else None
    return {
        "mined per second": f"{outcome.mined_per_second:,.0f}",
        "mined": f"{outcome.mined_transactions:,} of {outcome.transactions:,}",
        **{label: f"{count:,}" for label, count in unsuccessful.items()},
        "first sent to last mined": f"{outcome.seconds_to_last_mined:.2f} s",
        "sent to latest, p50 and p95": _span(outcome.latest_p50_seconds, outcome.latest_p95_seconds),
        "sent to finalized, p50 and p95": _span(outcome.finalized_p50_seconds, outcome.finalized_p95_seconds),
        "credited on another shard": crossing,
        "sent to credited, p50 and p95": _span(outcome.credited_p50_seconds, outcome.credited_p95_seconds),
        "blocks": f"{outcome.blocks:,}, the fullest with {outcome.fullest_block_transactions:,} transactions",
        "processor time of this client": f"{outcome.client_cpu_us_per_transaction:.0f} us per transaction",
    }


def make_table(title: str, outcome: Outcome | Comparison | ShardComparison) -> Table:
    """Build the result table for a single run, a comparison with anvil, or a comparison of numbers of shards."""
    if isinstance(outcome, ShardComparison):
        return _table_of_shards(title, outcome)
    return _table_of_run(title, outcome) if isinstance(outcome, Outcome) else _table_of_pairs(title, outcome)


def _table_of_run(title: str, outcome: Outcome) -> Table:
    table = Table(title=title, show_header=False)
    for label, text in _rows(outcome).items():
        if text is not None:
            table.add_row(label, text)
    if outcome.refusal is not None:
        table.add_row("first refusal", outcome.refusal)
    return table


def _table_of_pairs(title: str, comparison: Comparison) -> Table:
    table = Table("pair", "shardnet", "anvil", "ratio", title=title, caption="transactions mined per second")
    for number, pair in enumerate(comparison.pairs, 1):
        table.add_row(str(number), _rate(pair.shardnet), _rate(pair.anvil), _ratio(pair.ratio))
    table.add_section()
    table.add_row("median", "", "", _median(comparison.ratios))
    return table


def _table_of_shards(title: str, comparison: ShardComparison) -> Table:
    table = Table("shards", "mined per second, in each round", "median ratio to the first row", title=title)
    for shards, runs in comparison.runs.items():
        table.add_row(str(shards), "; ".join(map(_rate, runs)), _median(comparison.ratios(shards)))
    return table


def _rate(outcome: Outcome) -> str:
    missing = outcome.transactions - outcome.mined_transactions
    return f"{outcome.mined_per_second:,.0f}" + (f" ({missing:,} not mined)" if missing else "")


def _median(ratios: list[float]) -> str:
    return Figure.of_pairs("load", "ratio", ratios, "").measured if ratios else "none"


def _ratio(ratio: float | None) -> str:
    return "none" if ratio is None else f"{ratio:.2f}"
