"""`shardnet bench`: runs the `benchmarks` package of the source tree."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import NoReturn

import click

from primitives.errors import UserError
from shardnet.cli.options import as_json


@click.command(
    epilog="Example: shardnet bench load --nodes 4   (shardnet bench load --help lists its options)",
    # Everything after NAME goes to the benchmark, including --help.
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument("name", required=False)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
@as_json
def bench(name: str | None, arguments: tuple[str, ...], as_json: bool) -> NoReturn:
    """Run the benchmark NAME with the options that follow it, or list the benchmarks.

    Benchmarks are part of the source tree, not of an installed package.
    """
    tree = Path(__file__).parent.parent.parent
    if not (tree / "benchmarks" / "__main__.py").exists():
        raise UserError("benchmarks are not part of the installed package: run shardnet bench in a source tree")
    words = [*([name] if name is not None else ["--help"]), *arguments, *(["--json"] if as_json else [])]
    path = os.pathsep.join(filter(None, [str(tree), os.environ.get("PYTHONPATH")]))
    # Replace this process, so that signals reach the process that has to stop the network.
    os.execve(sys.executable, [sys.executable, "-m", "benchmarks", *words], {**os.environ, "PYTHONPATH": path})
