"""`shardnet bench`: measures a workload file, or runs the `benchmarks` package from the source tree or the installed package."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import click

from primitives.support.paths import typed_path
from shardnet.cli.help_layout import with_readable_help
from shardnet.cli.options import as_json
from shardnet.client.hints import NAME

_HELP = """Measure your application, or run one of shardnet's benchmarks.

\b
NAME is one of these:
  FILE.py  Whether sharding helps the application in a workload file
  load     Transactions per second of a new or a running network
  network  CPU time and latency of the default network
  demand   Waiting time and fees of the same demand on 1, 2 and 4 shards
  scaling  Growth of throughput as nodes and shards are added
  dev      Speed of a test suite's steps on dev, compared with anvil

Without NAME, the command lists the other benchmarks, which are meant for shardnet's maintainers.
"""


@click.command(
    help=_HELP,
    epilog="Example: shardnet bench workload.py --shards 1,2,4\nOr: shardnet bench load --nodes 4\n"
    "List the options of a benchmark: shardnet bench load --help",
    # Everything after NAME goes to the benchmark, including --help.
    context_settings={"ignore_unknown_options": True, "allow_interspersed_args": False},
)
@click.argument("name", required=False)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
@as_json
def bench(name: str | None, arguments: tuple[str, ...], as_json: bool) -> None:
    """Measure the workload file `name` if it ends in .py. Otherwise run that benchmark, or list the maintainers' benchmarks."""
    words = [*arguments, *(["--json"] if as_json else [])]
    if name is not None and name.lower().endswith(".py"):
        from shardnet.cli.verify.workload.command import workload

        command = with_readable_help(workload)
        command.main(words, f"{NAME} bench {name}", standalone_mode=False, obj=typed_path(name))
        return
    package = Path(__file__).parents[2]
    tree = package / "bundled" if (package / "bundled").is_dir() else package.parent
    path = os.pathsep.join(filter(None, [str(tree), os.environ.get("PYTHONPATH")]))
    # Replace this process, so that signals reach the process that has to stop the network.
    os.execve(sys.executable, [sys.executable, "-P", "-m", "benchmarks", name or "--help", *words], {**os.environ, "PYTHONPATH": path})
