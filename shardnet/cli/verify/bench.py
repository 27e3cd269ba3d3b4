"""`shardnet bench`: measures a workload file, or runs the `benchmarks` package from the source tree or the installed package."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import click

from primitives.support.paths import typed_path
from shardnet.cli.options import as_json
from shardnet.client.hints import NAME


@click.command(
    epilog="Example: shardnet bench workload.py --shards 1,2,4\nOr: shardnet bench load --nodes 4\n"
    "List their options: shardnet bench workload.py --help",
    # Everything after NAME goes to the benchmark, including --help.
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument("name", required=False)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
@as_json
def bench(name: str | None, arguments: tuple[str, ...], as_json: bool) -> None:
    """Measure your application if NAME is a workload file, which ends in .py. Otherwise run the benchmark NAME, or list the benchmarks."""
    words = [*arguments, *(["--json"] if as_json else [])]
    if name is not None and name.lower().endswith(".py"):
        from shardnet.cli.verify.workload.command import workload

        workload.main(words, f"{NAME} bench {name}", standalone_mode=False, obj=typed_path(name))
        return
    package = Path(__file__).parents[2]
    tree = package / "bundled" if (package / "bundled").is_dir() else package.parent
    path = os.pathsep.join(filter(None, [str(tree), os.environ.get("PYTHONPATH")]))
    # Replace this process, so that signals reach the process that has to stop the network.
    os.execve(sys.executable, [sys.executable, "-P", "-m", "benchmarks", name or "--help", *words], {**os.environ, "PYTHONPATH": path})
