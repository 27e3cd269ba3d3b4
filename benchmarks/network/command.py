"""The command line of `shardnet bench network`."""

from __future__ import annotations

import http.client
import json
import subprocess
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

import click
import psutil
from rich.console import Console

from benchmarks.cluster import running_cluster
from benchmarks.load.command import PAIRS_MAX
from benchmarks.network.loads import CALL_FLOOD, DEFAULT_NAMES, FLOOD, GAP_SECONDS, LATENCY, Load, make_loads
from benchmarks.network.measure import measure
from benchmarks.network.report import OTHER, OURS, Pair, Run, make_tables, to_json
from benchmarks.network.transactions import SignedStream, prepare, sign_load
from benchmarks.paired.dev import PROGRAM, other_command
from benchmarks.statistics import PAIRS
from primitives.errors import InvalidConfig, UserError
from primitives.rules import NEWEST
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import as_json
from shardnet.cluster.fork_options import RULES_MIN
from shardnet.cluster.generation.storage import COMPACT, FULL
from shardnet.cluster.layout import Options

NETWORK_ERRORS = (UserError, OSError, http.client.HTTPException, psutil.Error, subprocess.TimeoutExpired)
"""The errors that a broken or overloaded network causes. They end one run, and not the benchmark."""
RULES = click.IntRange(RULES_MIN, NEWEST)


class Side(NamedTuple):
    """One side of a comparison."""

    command: tuple[str, ...]
    rules: int
    flags: tuple[str, ...] = ()
    """Further options of `up`."""


@click.command(
    epilog="Example: shardnet bench network single cross --against ../older/.venv/bin/shardnet", context_settings=CONTEXT_SETTINGS
)
@click.argument("names", nargs=-1, metavar="[LOAD]...", type=click.Choice([*DEFAULT_NAMES, FLOOD, CALL_FLOOD, LATENCY]))
@click.option("--against", type=PROGRAM, help="The shardnet command of another installation, which gets the same loads in turn.")
@click.option("--rules", type=RULES, metavar="VERSION", default=NEWEST, show_default=True, help="Version of the protocol rules.")
@click.option("--against-rules", type=RULES, metavar="VERSION", help="Compare with a network that follows this version of the rules.")
@click.option("--against-storage", type=click.Choice([FULL, COMPACT]), help="Compare with a network that has this storage format.")
@click.option("--pairs", type=click.IntRange(1, PAIRS_MAX), show_default=f"{PAIRS} in a comparison, else 1", help="Runs of each side.")
@click.option("--scale", type=FloatRange(0.01, 20), default=1, show_default=True, help="Factor for the length of every load.")
@click.option(
    "--gap",
    type=FloatRange(0.05, 10),
    metavar="SECONDS",
    show_default=str(GAP_SECONDS),
    help="For latency: mean time between two samples of a kind. Longer gaps make fewer samples overlap.",
)
@as_json
def network(
    *,
    names: tuple[str, ...],
    against: Path | None,
    rules: int,
    against_rules: int | None,
    against_storage: str | None,
    pairs: int | None,
    scale: float,
    gap: float | None,
    as_json: bool,
) -> int:
    """Measure CPU time, rate, failed transactions and lost views on four nodes with two shards.

    \b
    LOAD, by default all but the floods and latency:
      idle        no transactions for 10 s
      lone        the latency of 10 transfers, each to a resting shard
      single      400 transfers to one node, singly, at 50 per second
      cross       3,000 transfers to the other shard
      callback    400 calls to the other shard, with callbacks
      saturation  20,000 local transfers, as fast as they are mined
      flood       like saturation, but to the other shard
      call-flood  10,000 calls with callbacks, as fast as they are mined
      latency     200 overlapping samples of each interval, without and with
                  steady traffic, at block times of 1 s and 0.25 s

    Exits with 1 after the results if a load could not be measured.
    """  # noqa: D301 - click keeps the lines after \b
    if gap is not None and LATENCY not in names:
        raise InvalidConfig("--gap", f"this option applies only to latency samples: name the load {LATENCY}, or leave out --gap")
    sides = {OURS: Side(other_command(None), rules)}
    if against is not None or against_rules is not None or against_storage is not None:
        flags: tuple[str, ...] = () if against_storage is None else ("--storage", against_storage)
        if against is not None:
            flags += ("--rules", str(against_rules or rules))  # That installation may have another default.
        sides[OTHER] = Side(other_command(against), against_rules or rules, flags)
    loads = make_loads(names or DEFAULT_NAMES, scale, gap or GAP_SECONDS)
    results = {load.name: list[Pair]() for load in loads}
    try:
        _run_pairs(loads, sides, pairs or (PAIRS if OTHER in sides else 1), results)
    finally:  # An interrupted benchmark still prints the tables. With --json, they follow the progress on standard error.
        for table in make_tables({name: each for name, each in results.items() if each}, list(sides)):
            Console(stderr=as_json, markup=False).print(table)
    if as_json:
        click.echo(json.dumps(to_json(results, list(sides)), indent=2))
    return 0 if all(run.figures for each in results.values() for pair in each for run in pair.values()) else 1


def _run_pairs(loads: Sequence[Load], sides: Mapping[str, Side], pairs: int, results: Mapping[str, list[Pair]]) -> None:
    """Add every run to `results`, and print it. The sides take turns to go first, because the machine's speed drifts."""

    def record(number: int, side: str, load: Load, run: Run) -> None:
        if len(results[load.name]) == number:
            results[load.name].append({})
        results[load.name][number][side] = run
        click.echo(f"  {load.name}: {run}", err=True)

    click.echo("signing ...", err=True)
    signed = {load.name: sign_load(load) for load in loads}
    for number in range(pairs):
        for block_time_ms in dict.fromkeys(load.block_time_ms for load in loads):
            chosen = [load for load in loads if load.block_time_ms == block_time_ms]
            for side in list(sides)[:: 1 if number % 2 else -1]:
                click.echo(f"{side}, run {number + 1} of {pairs}, block time {block_time_ms / 1000:g} s ...", err=True)
                _run_side(sides[side], chosen, signed, partial(record, number, side))


def _run_side(side: Side, loads: Sequence[Load], signed: Mapping[str, list[SignedStream]], record: Callable[[Load, Run], None]) -> None:
    """Record one run for each load, on a fresh network. After an error, the remaining loads get a new one, without a backlog."""
    remaining = list(loads)
    while remaining:
        is_ready = False
        try:
            with running_cluster(Options(block_time_ms=loads[0].block_time_ms, rules=side.rules), side.command, side.flags) as cluster:
                prepare(cluster, [stream for load in remaining for stream in signed[load.name]])
                is_ready = True
                run = Run()
                while remaining and run.error is None:
                    load = remaining.pop(0)
                    run = _attempt(partial(measure, cluster, load, signed[load.name]))
                    record(load, run)
        except NETWORK_ERRORS as error:
            if is_ready:
                click.echo(f"  the network did not stop cleanly: {error}", err=True)
                continue
            for load in remaining:
                record(load, Run(error=f"the network did not start: {error}"))
            return


def _attempt(run: Callable[[], Run]) -> Run:
    try:
        return run()
    except NETWORK_ERRORS as error:
        return Run(error=str(error) or type(error).__name__)
