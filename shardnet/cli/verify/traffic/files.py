"""Writes the results of `shardnet simulate --traffic` to a folder (docs/reference/replays.md#the-files)."""

from __future__ import annotations

import csv
import io
import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, fields
from pathlib import Path

from primitives.errors import InvalidConfig
from primitives.support.texts import spreadsheet_text
from shardnet.cli.verify.traffic.options import TrafficOptions
from shardnet.cli.verify.traffic.report import draw_chart
from shardnet.cli.verify.traffic.settings import Settings, settings_of
from shardnet.cli.verify.traffic.workers import Run
from shardnet.client.files import replace_file, sole_writer
from shardnet.simulator.traffic.summary import Summary

CHART = "chart.svg"
_OUTCOME_COLUMNS = (
    "source",
    "destination",
    "status",
    "sent_ms",
    "confirmed_ms",
    "finalized_ms",
    "credited_ms",
    "block",
    "credit_block",
    "gas",
    "credit_gas",
    "fee_wei",
)
_BLOCK_COLUMNS = ("shard", "number", "confirmed_ms", "gas_used", "beacon_gas", "size_bytes", "base_fee_wei", "pooled", "messages_sent")
COLUMNS = {
    "summary.csv": (*(field.name for field in fields(Summary)), *Settings._fields),
    "transactions.csv": ("shards", "row", "from", "to", *_OUTCOME_COLUMNS),
    "blocks.csv": ("shards", *_BLOCK_COLUMNS, "messages_delivered", "transactions"),
}
_FIRST_WIDTHS = {"summary.csv": 22, "transactions.csv": 16, "blocks.csv": 12}
"""The fewest columns that a stored table has. New columns are only appended."""


@contextmanager
def claim_folder(folder: Path, traffic: Path) -> Iterator[None]:
    """Create and lock the folder. Raise `InvalidConfig` if writing would fail, or would replace anything but earlier results.

    ethereum-etl also names its files transactions.csv and blocks.csv.
    """
    with sole_writer(folder):
        if not os.access(folder, os.W_OK):
            raise InvalidConfig("--out", f"{folder} is not writable: name a folder of your own")
        for name in (*COLUMNS, CHART):
            path = folder / name
            if path.exists() and traffic.exists() and path.samefile(traffic):
                raise InvalidConfig("--out", f"the results would replace the traffic in {path}: name another folder")
            if path.exists() and not _is_result(path):
                raise InvalidConfig("--out", f"{path} is not an earlier result, and would be replaced: name another folder")
        yield


def _is_result(path: Path) -> bool:
    if not path.is_file():
        return False
    if path.name == CHART:
        return _is_result(path.with_name("summary.csv"))
    columns = COLUMNS[path.name]
    headers = [_as_csv([columns[:width]]).encode() for width in range(_FIRST_WIDTHS[path.name], len(columns) + 1)]
    with path.open("rb") as file:
        return file.readline(len(headers[-1])) in headers


def write_files(folder: Path, options: TrafficOptions, runs: Sequence[Run]) -> None:
    """Write the three tables and the chart. Each table has the rows of all runs."""
    tables = (_summaries(options, runs), _transactions(runs), _blocks(runs))
    for (name, columns), rows in zip(COLUMNS.items(), tables, strict=True):
        replace_file(folder / name, _as_csv([columns]) + _as_csv(rows))
    replace_file(folder / CHART, draw_chart(options, runs))


def _as_csv(rows: Iterable[Iterable[object]]) -> str:
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows(rows)
    return text.getvalue()


def _summaries(options: TrafficOptions, runs: Sequence[Run]) -> Iterator[list[object]]:
    for run in runs:
        figures = asdict(run.summary) | {"limited_by": " and ".join(run.summary.limited_by)}
        yield [*figures.values(), *map(_cell, settings_of(options, run.plan))]


def _cell(setting: object) -> object:
    if isinstance(setting, bool):
        return str(setting).lower()
    return spreadsheet_text(setting) if isinstance(setting, str) else setting


def _transactions(runs: Sequence[Run]) -> Iterator[list[object]]:
    for plan, result, _ in runs:
        for row, (transfer, outcome) in enumerate(zip(plan.traffic.transfers, result.outcomes, strict=True), plan.traffic.skipped + 1):
            addresses = ["0x" + address.hex() for address in transfer]
            yield [plan.shards, row, *addresses, *(getattr(outcome, column) for column in _OUTCOME_COLUMNS)]


def _blocks(runs: Sequence[Run]) -> Iterator[list[object]]:
    for plan, result, _ in runs:
        for chain in result.chains:
            for block in chain:
                yield [plan.shards, *(getattr(block, column) for column in _BLOCK_COLUMNS), len(block.deliveries), len(block.transactions)]
