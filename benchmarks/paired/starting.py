"""Times `up`, `status` and `dev`, paired with another installation of shardnet on the same machine."""

from __future__ import annotations

from pathlib import Path
from statistics import median

import click

from benchmarks.cluster import COMMAND, temporary_cluster
from benchmarks.paired.dev import PROGRAM, RATIOS_MAX, START, compare, other_command, start_dev
from benchmarks.statistics import PAIRS, show
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.options import as_json
from shardnet.cluster.layout import Options

NAME = "start-times"
UP = "up"
STATUS = "status"
ALONE = "up --nodes 1"
DEV = "dev"
NO_SLOWER = 1.1
"""Target for a step that both installations run. It allows 10 % for noise."""
STEPS = {UP: (UP, NO_SLOWER), STATUS: (STATUS, NO_SLOWER), ALONE: (ALONE, NO_SLOWER), DEV: (ALONE, RATIOS_MAX[START])}
"""For each step: the other installation's step to compare it with, and the target for the ratio."""
STATUS_RUNS = 3


def _time_networks(command: tuple[str, ...]) -> dict[str, float]:
    """Time three operations of the installation `command`, in seconds: `up` with four nodes, `status` on them, and `up` with one node."""
    seconds = {}
    for step, nodes in ((UP, 4), (ALONE, 1)):
        with temporary_cluster(Options(nodes=nodes), command) as cluster:
            seconds[step] = cluster.up()
            if step == UP:
                seconds[STATUS] = median(cluster.run("status") for _ in range(STATUS_RUNS))
    return seconds


def _time_round(other: tuple[str, ...], is_other_first: bool) -> tuple[dict[str, float], dict[str, float]]:
    """Return the seconds of each step, for this installation and for the other."""
    theirs = _time_networks(other) if is_other_first else None
    ours = _time_networks(COMMAND)
    process, ours[DEV] = start_dev()
    process.stop()
    return ours, theirs or _time_networks(other)


@click.command(epilog="Example: shardnet bench start-times --against ../older/.venv/bin/shardnet", context_settings=CONTEXT_SETTINGS)
@click.option("--against", required=True, type=PROGRAM, help="The shardnet command of the other installation.")
@click.option("--rounds", type=click.IntRange(1, 100), default=PAIRS, show_default=True, help="Number of rounds, after one to warm up.")
@as_json
def start_times(against: Path, rounds: int, as_json: bool) -> None:
    """Time up, status and dev relative to another installation of shardnet, alternating between the two."""
    other = other_command(against)
    measured = []
    figures = []
    for number in range(rounds + 1):
        click.echo(f"round {number} of {rounds} ..." if number else "warming up ...", err=True)
        measured.append(_time_round(other, is_other_first=number % 2 == 0))
    for step, (paired, target) in STEPS.items():
        pairs = [(ours[step], theirs[paired]) for ours, theirs in measured[1:]]
        figures += compare(NAME, (step, f"other {paired}", f"{step} / other {paired}"), pairs, "s", target)
    show(figures, as_json)
