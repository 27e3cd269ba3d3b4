"""Command line of the benchmarks: runs those named and prints a table or JSON."""

from __future__ import annotations

import signal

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

from benchmarks.age.command import age
from benchmarks.cluster import BenchmarkNetwork, running_cluster
from benchmarks.load.command import load
from benchmarks.network.command import network
from benchmarks.offline.engines import measure_engines
from benchmarks.offline.idle_disk import measure_idle_disk
from benchmarks.offline.inbound_worst import measure_inbound_worst
from benchmarks.offline.replay_worst import measure_replay_worst
from benchmarks.paired.dev import SWAP_CALLS, dev, measure_swap_calls
from benchmarks.paired.fork import fork
from benchmarks.partition import measure_partition
from benchmarks.reads.command import reads
from benchmarks.rpc import measure_rpc, measure_subscribers
from benchmarks.scaling.command import scaling
from benchmarks.scaling.demand_command import demand
from benchmarks.soak.command import soak
from benchmarks.statistics import Figure
from benchmarks.zk import measure_channel, measure_rollup, measure_zk
from shardnet.cli.main import CONTEXT_SETTINGS, run_and_exit
from shardnet.cli.option_types import UserPath
from shardnet.cluster.layout import Options

WITHOUT_NETWORK: dict[str, Callable[[], list[Figure]]] = {
    "engines": measure_engines,
    "idle-disk": measure_idle_disk,
    "inbound-worst": measure_inbound_worst,
    "replay-worst": measure_replay_worst,
    SWAP_CALLS: measure_swap_calls,
    "partition": measure_partition,
    "channel": measure_channel,
    "rollup": measure_rollup,
    "zk": measure_zk,
}
"""Benchmarks that need no network or start their own, by name."""
ON_NETWORK: dict[str, Callable[[BenchmarkNetwork], list[Figure]]] = {"rpc": measure_rpc, "subscribers": measure_subscribers}
"""Benchmarks that share one running default network, by name."""
OWN_COMMANDS = {
    "load": load,
    "network": network,
    "scaling": scaling,
    "demand": demand,
    "dev": dev,
    "fork": fork,
    "reads": reads,
    "soak": soak,
    "age": age,
}
"""Benchmarks that are separate click commands with their own options, by name."""
NAMES = (*WITHOUT_NETWORK, *ON_NETWORK)
_HELP = """Run the benchmarks that shardnet's maintainers use. The benchmarks for users are listed in `shardnet bench --help`.

\b
You can run several of these with one command:
  engines        CPU time of the fast engine and the reference engine
  idle-disk      Growth of an idle node's database in each storage format
  inbound-worst  Execution time of the slowest calls from another shard
  replay-worst   Execution time of the slowest rollup block
  swap-calls     Time to estimate and trace a swap; needs anvil
  partition      Recovery from a network partition; needs root and a clone
  channel        Gas and withdrawal time of a payment channel
  rollup         Gas and withdrawal time of an optimistic rollup
  zk             Gas, withdrawal time and proving time of a zk rollup
  rpc            JSON-RPC calls per second, and their effect on finality
  subscribers    Time to announce a block to 200 subscribers

\b
These run alone, and list their own options with --help:
  reads          CPU time of common JSON-RPC reads
  fork           Requests and time of a mainnet fork, compared with anvil
  soak           Growth of memory and restart time; takes an hour
  age            Costs of an old network and a young one; takes 40 minutes
"""


def _show(figures: list[Figure]) -> None:
    has_network = any(figure.benchmark in ON_NETWORK for figure in figures)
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
        return [figure for name in names for figure in _measured(name, partial(ON_NETWORK[name], cluster))]


@click.command(help=_HELP, epilog="Example: shardnet bench rpc subscribers --out figures.json", context_settings=CONTEXT_SETTINGS)
@click.argument("names", nargs=-1, metavar="[NAME]...", type=click.Choice((*OWN_COMMANDS, *NAMES)))
@click.option("--out", type=UserPath(dir_okay=False, path_type=Path), help="Also write the figures to this file, as JSON.")
@click.option("--json", "as_json", is_flag=True, help="Print JSON for programs.")
def main(names: tuple[str, ...], out: Path | None, as_json: bool) -> None:
    """Run the named benchmarks, and print their figures. Without names, run all of `NAMES` that do not need anvil."""
    for name in names:
        if name in OWN_COMMANDS:
            raise click.UsageError(f"{name} has its own options: run it alone, and put its name first")
    selected = names or [name for name in NAMES if name != SWAP_CALLS]
    figures = [figure for name in selected if name in WITHOUT_NETWORK for figure in _measured(name, WITHOUT_NETWORK[name])]
    figures += _measure_on_network([name for name in selected if name in ON_NETWORK])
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
