"""The command line of `shardnet bench age`."""

from __future__ import annotations

import json
import shutil
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import asdict
from functools import partial
from pathlib import Path

import click

from benchmarks.age.costs import Comparison, Cost
from benchmarks.age.history import OLD, YOUNG, write_history
from benchmarks.age.run import Plan, compare
from benchmarks.cluster import COMMAND
from primitives.errors import InvalidConfig
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json

BLOCKS_MIN = 2_000
BROWSERS = ("chromium", "chromium-browser", "google-chrome")


@click.command(
    epilog="Example: shardnet bench age --folder aged --only explorer", context_settings=CONTEXT_SETTINGS | {"show_default": True}
)
@click.option("--blocks", type=click.IntRange(BLOCKS_MIN), default=120_000, help="Blocks per chain of the old network.")
@click.option("--folder", type=UserPath(file_okay=False, path_type=Path), help="Keep both networks here, or use those that it has.")
@click.option("--python", type=UserPath(exists=True, dir_okay=False, executable=True), help="Measure this Python's shardnet instead.")
@click.option("--only", default="", metavar="TEXT", show_default=False, help="Measure only the operations with this text in their name.")
@as_json
def age(blocks: int, folder: Path | None, python: str | None, only: str, as_json: bool) -> int:
    """Compare what an old network costs with the same network at a tenth of its age. Exit with 1 if an operation fails or grows.

    Measures a restart, commands, JSON-RPC calls, the explorer's pages in Chromium, a second node and a backup.
    Writing the default network takes half an hour, and the run needs 5 GB of disk.
    """
    report = partial(click.echo, err=True)
    browser = next(filter(None, map(shutil.which, BROWSERS)), None)
    if browser is None:
        report("the explorer is not measured: install chromium")
    with ExitStack() as stack:
        folder = (folder or Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="shardnet-age-")))).absolute()
        if not ((folder / OLD).exists() and (folder / YOUNG).exists()):
            write_history(folder, blocks, report)
        command = COMMAND if python is None else (python, *COMMAND[1:])
        comparisons = compare(folder, Plan(command, browser, only), report)
    if not comparisons:
        raise InvalidConfig("--only", f"no operation has {only!r} in its name: leave the option out to see all names")
    if as_json:
        click.echo(json.dumps([asdict(each) | {"problem": each.problem} for each in comparisons], indent=2))
    else:
        _show(comparisons)
    return int(any(each.problem for each in comparisons))


def _show(comparisons: Sequence[Comparison]) -> None:
    click.echo(f"{'young / old':<64}{'wall s':>16}{'own processor s':>18}{'node processor s':>18}{'compaction s':>16}{'calls':>12}")
    for each in comparisons:
        wall, own, node, compaction, calls = (f"{young} / {old}" for young, old in zip(_cells(each.young), _cells(each.old), strict=True))
        memory = f"{each.young.memory_megabytes:.0f} / {each.old.memory_megabytes:.0f} MB " if each.old.memory_megabytes else ""
        verdict = each.problem or ("may grow" if each.may_grow else "")
        click.echo(f"{each.name:<64}{wall:>16}{own:>18}{node:>18}{compaction:>16}{calls:>12}  {memory}{verdict}".rstrip())


def _cells(cost: Cost) -> tuple[str, ...]:
    times = cost.wall_seconds, cost.own_seconds, cost.node_seconds, cost.compaction_seconds
    return *(f"{seconds:.2f}" for seconds in times), str(cost.calls)
