"""Writes the results of a workload to a folder (docs/reference/workloads.md#results)."""

from __future__ import annotations

import csv
import io
import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import asdict, fields
from pathlib import Path

from primitives.errors import InvalidConfig
from primitives.support.texts import spreadsheet_text
from shardnet.cli.verify.workload.report import draw_chart
from shardnet.client.files import replace_file, sole_writer
from shardnet.workload.results import Bottleneck, Figures, Study

_KEYS = ("shards", "cross_percent", "action")
COLUMNS = (*_KEYS, *(each.name for each in fields(Figures)), "is_steady", *(each.name for each in fields(Bottleneck)), "gas_limit")


def result_paths(folder: Path, workload: Path) -> tuple[Path, Path]:
    """Return the paths of the table and the chart. They are named after the workload, so that several can share a folder."""
    return folder / f"{workload.stem}.csv", folder / f"{workload.stem}.svg"


@contextmanager
def claim_folder(folder: Path, workload: Path) -> Iterator[None]:
    """Create and lock the folder. Raise `InvalidConfig` if writing would fail, or would replace anything but earlier results."""
    with sole_writer(folder):
        if not os.access(folder, os.W_OK):
            raise InvalidConfig("--out", f"{folder} is not writable: name a folder of your own")
        table, chart = result_paths(folder, workload)
        for path in (table, chart):
            if path.exists() and not (path.is_file() and _is_result(table)):
                raise InvalidConfig("--out", f"{path} is not an earlier result, and would be replaced: name another folder")
        yield


def _is_result(table: Path) -> bool:
    if not table.is_file():
        return False
    header = ",".join(_KEYS).encode()
    with table.open("rb") as file:
        return file.read(len(header)) == header


def write_files(folder: Path, workload: Path, study: Study) -> None:
    """Write the table and the chart. A row of the study takes one line for all actions, and one for each if there are several."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(COLUMNS)
    for row in study.rows:
        for name, figures in [("", row.total), *(row.actions.items() if len(row.actions) > 1 else ())]:
            measured = [*asdict(figures).values(), str(row.is_steady).lower(), *asdict(row.bottleneck).values()]
            cells = [row.shards, row.cross_percent, name, *measured, study.gas_limit]
            writer.writerow([spreadsheet_text(cell) if isinstance(cell, str) else cell for cell in cells])
    table, chart = result_paths(folder, workload)
    replace_file(table, text.getvalue())
    replace_file(chart, draw_chart(workload, study))
