"""Times `up`, `status` and `dev`, paired with another installation of shardnet on the same machine."""

from __future__ import annotations

import json
import os
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from statistics import median

import click

from benchmarks.cluster import COMMAND, Cluster
from benchmarks.statistics import Figure
from primitives.errors import UserError
from shardnet.cli.main import CONTEXT_SETTINGS

NAME = "start-times"
UP, STATUS, ALONE, DEV = "up", "status", "up --nodes 1", "dev"
PAIRS = {UP: (UP, 0.45), STATUS: (STATUS, 0.2), ALONE: (ALONE, None), DEV: (ALONE, 0.15)}
"""For each step: the other installation's step to compare it with, and the target for the ratio if that is commit 253bf59."""
STATUS_RUNS = 3


def _time_networks(command: tuple[str, ...]) -> dict[str, float]:
    """Return the seconds that `command` takes to start new networks of four nodes and of one, and to show the status of the first."""
    seconds = {}
    for step, nodes in ((UP, 4), (ALONE, 1)):
        with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
            cluster = replace(Cluster.make(Path(folder), nodes=nodes), command=command)
            try:
                seconds[step] = cluster.up()
                if step == UP:
                    seconds[STATUS] = median(cluster.time_status() for _ in range(STATUS_RUNS))
            finally:
                cluster.down()
    return seconds


def _time_dev() -> float:
    """Return the seconds until `shardnet dev` reports that it is ready."""
    began = time.monotonic()
    with subprocess.Popen([*COMMAND, "dev", "--port", "0", "--json"], stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout is not None
            if "url" not in json.loads(process.stdout.readline() or "{}"):
                raise UserError("shardnet dev did not start: run it by itself to see why")
            return time.monotonic() - began
        finally:
            process.terminate()


def _time_round(other: tuple[str, ...], is_other_first: bool) -> tuple[dict[str, float], dict[str, float]]:
    """Return the seconds of each step, for this installation and for the other."""
    theirs = _time_networks(other) if is_other_first else None
    ours = _time_networks(COMMAND) | {DEV: _time_dev()}
    return ours, theirs or _time_networks(other)


def summarize(rounds: Sequence[tuple[dict[str, float], dict[str, float]]]) -> list[Figure]:
    """Return each step's median time in both installations, and the median of its ratios within a round."""
    figures = []
    for step, (paired, target) in PAIRS.items():
        figures += [
            Figure(NAME, step, median(ours[step] for ours, _ in rounds), "s"),
            Figure(NAME, f"other {paired}", median(theirs[paired] for _, theirs in rounds), "s"),
            Figure(NAME, f"{step} / other {paired}", median(ours[step] / theirs[paired] for ours, theirs in rounds), "", target),
        ]
    return figures


@click.command(epilog="Example: shardnet bench start-times --against ../older/.venv/bin/shardnet", context_settings=CONTEXT_SETTINGS)
@click.option(
    "--against",
    required=True,
    type=click.Path(exists=True, dir_okay=False, executable=True, path_type=Path),
    help="The shardnet command of the other installation.",
)
@click.option("--rounds", type=click.IntRange(1, 100), default=5, show_default=True, help="Number of rounds, after one to warm up.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON for programs.")
def start_times(against: Path, rounds: int, as_json: bool) -> None:
    """Time up, status and dev, as shares of the times of another installation. The two take turns."""
    # Each installation must run its own code, from cached bytecode.
    for name in ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE"):
        os.environ.pop(name, None)
    measured = []
    for number in range(rounds + 1):
        click.echo(f"round {number} of {rounds} ..." if number else "warming up ...", err=True)
        measured.append(_time_round((str(against.absolute()),), is_other_first=number % 2 == 0))
    figures = summarize(measured[1:])
    if as_json:
        click.echo(json.dumps([figure.as_json() for figure in figures], indent=2))
        return
    for figure in figures:
        target = "" if figure.target is None else f"  (target against commit 253bf59: {figure.target:g})"
        click.echo(f"{figure.name:<36}{figure.value:6.2f} {figure.unit}{target}".rstrip())
