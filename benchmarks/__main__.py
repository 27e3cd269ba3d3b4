"""Command line of the benchmarks: runs those named and prints a table or JSON."""

from __future__ import annotations

import signal

from primitives.rules import NEWEST

# The imports take seconds. While they run, Ctrl-C exits without a traceback.
_is_interruptible = __name__ == "__main__" and signal.getsignal(signal.SIGINT) is signal.default_int_handler
if _is_interruptible:
    signal.signal(signal.SIGINT, signal.SIG_DFL)

import json
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import click
from rich.console import Console
from rich.table import Table

from benchmarks.abuse import measure_endless_calls, measure_endless_flood
from benchmarks.age.command import age
from benchmarks.cluster import running_cluster
from benchmarks.cross_shard import SECONDS, SHARDS, SHARES, measure_matrix
from benchmarks.load.command import load
from benchmarks.measures import MEASURES
from benchmarks.moving import measure_moving
from benchmarks.network.command import network
from benchmarks.offline.economy import measure_economy
from benchmarks.offline.engines import measure_engines
from benchmarks.offline.idle_disk import measure_idle_disk
from benchmarks.offline.inbound_worst import measure_inbound_worst
from benchmarks.offline.load_cost import measure_load_cost
from benchmarks.offline.logs import measure_logs
from benchmarks.offline.precompiles import measure_precompiles
from benchmarks.offline.replay_worst import measure_replay_worst
from benchmarks.offline.simulation import measure_simulation
from benchmarks.offline.tracing import measure_tracing
from benchmarks.options import rules_options
from benchmarks.paired.cost_per_gas import cost_per_gas
from benchmarks.paired.dev import SWAP_CALLS, dev, measure_swap_calls
from benchmarks.paired.fork import fork
from benchmarks.paired.starting import start_times
from benchmarks.partition import measure_partition
from benchmarks.payments import measure_payments
from benchmarks.placement import measure_placement
from benchmarks.pruning import measure_pruning
from benchmarks.reads.command import reads
from benchmarks.scaling.command import scaling
from benchmarks.scaling.demand_command import demand
from benchmarks.soak.command import soak
from benchmarks.state_sync import measure_state_sync
from benchmarks.statistics import Figure
from benchmarks.zk import measure_channel, measure_rollup, measure_zk
from shardnet.cli.main import CONTEXT_SETTINGS, run_and_exit
from shardnet.cli.option_types import FloatRange, UserPath
from shardnet.cluster.layout import Options

WITHOUT_NETWORK: dict[str, Callable[[], list[Figure]]] = {
    "economy": measure_economy, "engines": measure_engines, "inbound-worst": measure_inbound_worst, "load-cost": measure_load_cost,
    "logs": measure_logs, "moving": measure_moving, "partition": measure_partition, "payments": measure_payments,
    "placement": measure_placement, "precompiles": measure_precompiles, "replay-worst": measure_replay_worst,
    "simulation": measure_simulation, "state-sync": measure_state_sync, SWAP_CALLS: measure_swap_calls, "tracing": measure_tracing,
    "pruning": measure_pruning, "idle-disk": measure_idle_disk, "endless-calls": measure_endless_calls,
    "endless-flood": measure_endless_flood, "zk": measure_zk, "channel": measure_channel, "rollup": measure_rollup,
}  # fmt: skip
"""Benchmarks that need no network or start their own, by name."""
MATRIX = "cross-shard"
"""Name of the cross-shard benchmark, the only one that uses --shards, --share and --seconds."""
LOAD = "load"
"""Name of the load generator, which is a separate command."""
OWN_COMMANDS = {
    LOAD: load,
    "network": network,
    "scaling": scaling,
    "demand": demand,
    "start-times": start_times,
    "dev": dev,
    "fork": fork,
    "reads": reads,
    "soak": soak,
    "age": age,
    "cost-per-gas": cost_per_gas,
}
"""Benchmarks that are separate click commands with their own options, by name."""
NAMES = (*WITHOUT_NETWORK, *MEASURES, MATRIX)


def _show(figures: list[Figure]) -> None:
    has_network = any(figure.benchmark in MEASURES for figure in figures)
    table = Table(title="4 nodes, 2 shards, block time 1 s" if has_network else None)
    for column in ("benchmark", "figure", "measured", "target", ""):
        table.add_column(column)
    for figure in figures:
        target = "" if figure.target is None else f"{'>=' if figure.at_least else '<='} {figure.target:g}"
        mark = {None: "", True: "reached", False: "missed"}[figure.is_reached]
        table.add_row(figure.benchmark, figure.name, figure.measured, target, mark)
    Console().print(table)


def _measured(name: str, measure: Callable[[], list[Figure]]) -> list[Figure]:
    click.echo(f"measuring {name} ...", err=True)
    figures = measure()
    for figure in figures:
        click.echo(f"  {figure.name}: {figure.measured}", err=True)
    return figures


def _measure_on_network(names: Sequence[str]) -> list[Figure]:
    if not names:
        return []
    with running_cluster(Options()) as cluster:
        return [figure for name in names for figure in _measured(name, partial(MEASURES[name], cluster))]


@click.command(
    help=f"""Run benchmarks. Without NAME, make bench runs all except {", ".join(OWN_COMMANDS)} and {SWAP_CALLS}, which needs anvil.

    NAME: {", ".join(NAMES)}.

    Others have options of their own: shardnet bench load --help measures transactions per second, shardnet bench scaling --help
    how a network grows with its shards, shardnet bench demand --help the same demand on 1, 2 and 4 shards,
    shardnet bench start-times --help the time of up, status and dev,
    shardnet bench dev --help the steps of a test suite, shardnet bench fork --help a fork of another chain,
    shardnet bench network --help the cost and latency of the default network,
    shardnet bench reads --help the CPU time of JSON-RPC reads,
    shardnet bench cost-per-gas --help the time of each instruction and precompile,
    shardnet bench age --help what an old network costs,
    and shardnet bench soak --help memory and restarts over a long run.""",
    epilog="Example: shardnet bench latency crossing --out figures.json\nOr: shardnet bench cross-shard --shards 2 --share 50",
    context_settings=CONTEXT_SETTINGS,
)
@click.argument("names", nargs=-1, metavar="[NAME]...", type=click.Choice(NAMES))
@click.option("--shards", multiple=True, type=click.Choice(SHARDS), help="For cross-shard: number of shards; may be repeated.")
@click.option("--share", multiple=True, type=click.Choice(SHARES), help="For cross-shard: percent that cross; may be repeated.")
@click.option("--seconds", type=FloatRange(5, 600), default=SECONDS, show_default=True, help="For cross-shard: length of each run.")
@rules_options
@click.option("--out", type=UserPath(dir_okay=False, path_type=Path), help="Also write the figures to this file, as JSON.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON for programs.")
def main(
    names: tuple[str, ...],
    shards: tuple[int, ...],
    share: tuple[str, ...],
    seconds: float,
    rules: int,
    messages_per_block: int | None,
    out: Path | None,
    as_json: bool,
) -> None:
    """Run the named benchmarks, or all, and print their figures."""
    selected = names or [name for name in NAMES if name != SWAP_CALLS]
    if (rules != NEWEST or messages_per_block) and set(selected) != {MATRIX}:
        raise click.UsageError(f"--rules and --messages-per-block apply only to {MATRIX}: name only that benchmark, or leave them out")
    options = Options(rules=rules, messages_per_block=messages_per_block)
    figures = [figure for name in selected if name in WITHOUT_NETWORK for figure in _measured(name, WITHOUT_NETWORK[name])]
    figures += _measure_on_network([name for name in selected if name in MEASURES])
    if MATRIX in selected:
        figures += _measured(MATRIX, lambda: measure_matrix(shards or SHARDS, share or SHARES, seconds, options))
    text = json.dumps([figure.as_json() for figure in figures], indent=2)
    if as_json:
        click.echo(text)
    else:
        _show(figures)
    if out is not None:
        out.write_text(text + "\n")


if __name__ == "__main__":
    if _is_interruptible:
        signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in (signal.SIGTERM, signal.SIGHUP):
        # Handle these like Ctrl-C, so that the measured network is stopped before exit.
        signal.signal(number, signal.default_int_handler)
    if (command := OWN_COMMANDS.get("".join(sys.argv[1:2]))) is not None:
        run_and_exit(command, f"shardnet bench {sys.argv[1]}", sys.argv[2:])
    run_and_exit(main, "shardnet bench", sys.argv[1:])
