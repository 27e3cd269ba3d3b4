"""`shardnet bench`: runs the `benchmarks` package, from the source tree or from its copy in the installed package."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import NoReturn

import click

from shardnet.cli.options import as_json


@click.command(
    epilog="Example: shardnet bench load --nodes 4\nList its options: shardnet bench load --help",
    # Everything after NAME goes to the benchmark, including --help.
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument("name", required=False)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
@as_json
def bench(name: str | None, arguments: tuple[str, ...], as_json: bool) -> NoReturn:
    """Run the benchmark NAME with the options that follow it, or list the benchmarks."""
    package = Path(__file__).parents[2]
    tree = package / "bundled" if (package / "bundled").is_dir() else package.parent
    words = [*([name] if name is not None else ["--help"]), *arguments, *(["--json"] if as_json else [])]
    path = os.pathsep.join(filter(None, [str(tree), os.environ.get("PYTHONPATH")]))
    # Replace this process, so that signals reach the process that has to stop the network.
    os.execve(sys.executable, [sys.executable, "-P", "-m", "benchmarks", *words], {**os.environ, "PYTHONPATH": path})
