"""The option --chart of the benchmarks of scaling."""

from __future__ import annotations

import os
from pathlib import Path

import click

from primitives.errors import InvalidConfig
from shardnet.cli.option_types import UserPath


def _check_path(_context: click.Context, _parameter: click.Parameter, path: Path | None) -> Path | None:
    """Return `path`, or raise `InvalidConfig` if the chart could not be written there after the run."""
    if path is None:
        return None
    if path.suffix.lower() != ".svg":
        raise InvalidConfig("--chart", "the chart's file name does not end in .svg: name a file like chart.svg")
    if not path.parent.is_dir():
        raise InvalidConfig("--chart", f"the folder {path.parent} does not exist: create it, or name a file in another folder")
    if not os.access(path if path.exists() else path.parent, os.W_OK):
        raise InvalidConfig("--chart", f"{path} is not writable: name a file in a folder of your own")
    return path


chart_option = click.option(
    "--chart", type=UserPath(dir_okay=False, path_type=Path), callback=_check_path, metavar="FILE", help="Also draw the results as SVG."
)
