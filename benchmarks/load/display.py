"""Output of a load run: a progress bar, then a table of results."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from statistics import median

from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TaskID, TextColumn, TimeElapsedColumn
from rich.table import Table

from benchmarks.load.compare import BLOCKS_MIN, Comparison, ShardComparison, tenths_figures
from benchmarks.load.outcome import Outcome
from benchmarks.load.tenths import FIGURES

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
    cpu = outcome.network_cpu_us_per_transaction
    tenths = {figure: figure.read(outcome.tenths) for figure in FIGURES} if outcome.tenths else {}
    steady = "the same without the last block" if outcome.tenths is None else "the same in the middle eight tenths"
    return {
        "mined per second": f"{outcome.mined_per_second:,.0f}",
        steady: f"{outcome.steady_per_second:,.0f}",
        "mined": f"{outcome.mined_transactions:,} of {outcome.transactions:,}",
        **{label: f"{count:,}" for label, count in unsuccessful.items()},
        "first sent to last mined": f"{outcome.seconds_to_last_mined:.2f} s",
        "sent to latest, p50 and p95": _span(outcome.latest_p50_seconds, outcome.latest_p95_seconds),
        "sent to finalized, p50 and p95": _span(outcome.finalized_p50_seconds, outcome.finalized_p95_seconds),
        "credited on another shard": crossing,
        "sent to credited, p50 and p95": _span(outcome.credited_p50_seconds, outcome.credited_p95_seconds),
        "blocks": f"{outcome.blocks:,}, the fullest with {outcome.fullest_block_transactions:,} transactions",
        "processor time of the network": None if cpu is None else f"{cpu:.0f} us per transaction",
        **{figure.label: None if value is None else f"{value:,.{figure.digits}f}" for figure, value in tenths.items()},
        "peak memory of the network": None if outcome.peak_memory_mb is None else f"{outcome.peak_memory_mb:,.0f} MB",
        "all contracts ran as native code": {None: None, True: "yes", False: "no"}[outcome.ran_natively],
        "processor time of this client": f"{outcome.client_cpu_us_per_transaction:.0f} us per transaction",
    }


def make_table(title: str, outcome: Outcome | Comparison | ShardComparison) -> Table:
    """Build the result table for a single run, a comparison with another network, or a comparison of numbers of shards."""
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
    """Build a table with a section for each figure, and in it the median and range of each side and of their ratio."""
    table = Table("", "median (range)", "in each pair", title=title, caption=_caption(comparison))
    sides = comparison.sides
    for name, runs in sides.items():
        table.add_row(f"{name}, per second", _median([run.steady_per_second for run in runs], 0), "; ".join(map(_rate, runs)))
    table.add_row("ratio", *_cells(comparison.ratios, 2), end_section=True)
    for name, runs in sides.items():
        table.add_row(f"{name}, CPU us each", *_cells([run.network_cpu_us_per_transaction for run in runs], 0))
    table.add_row("ratio", *_cells([pair.cpu_ratio for pair in comparison.pairs], 2), end_section=True)
    _add_tenths(table, sides)
    for name, runs in sides.items():
        table.add_row(f"{name}, peak MB", *_cells([run.peak_memory_mb for run in runs], 0))
    for name, runs in sides.items():
        table.add_row(f"{name}, blocks", *_cells([run.steady_blocks for run in runs], 0))
    for name, runs in sides.items():
        if known := [run.ran_natively for run in runs if run.ran_natively is not None]:
            table.add_row(f"{name}, native code", f"{sum(known)} of {len(known)} runs", "")
    return table


def _add_tenths(table: Table, sides: Mapping[str, Sequence[Outcome]]) -> None:
    """Add a section for each side that has measured its tenths."""
    for name, runs in sides.items():
        if any(run.tenths for run in runs):
            values = tenths_figures(runs)
            for figure in FIGURES:
                table.add_row(f"{name}, {figure.label}", *_cells(values[figure.name], figure.digits))
            table.add_section()


def _table_of_shards(title: str, comparison: ShardComparison) -> Table:
    columns = ("shards", "mined per second, in each round", "median ratio to the first row", "CPU us each")
    has_tenths = any(run.tenths for runs in comparison.runs.values() for run in runs)
    table = Table(*columns, *["CPU, last / first tenth"] * has_tenths, title=title, caption=_caption(comparison))
    for shards, runs in comparison.runs.items():
        cpu = _median([run.network_cpu_us_per_transaction for run in runs], 0)
        growth = _median([run.tenths.cpu_ratio for run in runs if run.tenths], 2)
        table.add_row(str(shards), "; ".join(map(_rate, runs)), _median(comparison.ratios(shards), 2), cpu, *[growth] * has_tenths)
    return table


def _caption(comparison: Comparison | ShardComparison) -> str:
    fewest_blocks = comparison.fewest_blocks
    if fewest_blocks < BLOCKS_MIN:
        # The first and the last block are partly filled, so only a third one shows how much a block can take.
        remedy = f"Use --transactions {comparison.advised_transactions}{' or more' if fewest_blocks < 3 else ''}."
        return f"TOO SHORT to compare: a run had {fewest_blocks} of the {BLOCKS_MIN} blocks that it needs. {remedy}"
    return f"Every run had at least {fewest_blocks} blocks. Rates leave out the last, partly filled one."


def _rate(outcome: Outcome) -> str:
    missing = outcome.transactions - outcome.mined_transactions
    return f"{outcome.steady_per_second:,.0f}" + (f" ({missing:,} not mined)" if missing else "")


def _cells(values: Sequence[float | None], digits: int) -> tuple[str, str]:
    """Return the median and range of the measured values, and the list of them, as text."""
    return _median(values, digits), "; ".join(f"{value:,.{digits}f}" for value in values if value is not None)


def _median(values: Sequence[float | None], digits: int) -> str:
    """Return the median and range of the measured values as text."""
    known = [value for value in values if value is not None]
    return f"{median(known):,.{digits}f} ({min(known):,.{digits}f} to {max(known):,.{digits}f})" if known else "none"
