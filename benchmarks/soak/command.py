"""The command line of `shardnet bench soak`."""

from __future__ import annotations

import shutil
import tempfile
from pathlib import Path

import click

from benchmarks.parameters import new_network_parameters
from benchmarks.soak.run import Plan, run
from benchmarks.statistics import show
from primitives.errors import InvalidConfig
from primitives.settings.retention import KEEP_ALL, retention_of
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import as_json
from shardnet.cluster.layout import NODES_MAX, SEATS_MIN, SHARDS_MAX, Options


@click.command(
    epilog="Example: shardnet bench soak --blocks 5000 --nodes 5 --block-time 0.2",
    context_settings=CONTEXT_SETTINGS | {"show_default": True},
)
@click.option("--blocks", type=click.IntRange(200), default=100_000, help="Blocks that every chain must reach.")
@click.option("--nodes", type=click.IntRange(1, NODES_MAX), default=1, help="Number of nodes.")
@click.option("--validators", type=click.IntRange(SEATS_MIN + 1, 64), default=SEATS_MIN + 1, help="Validators, rounded up to equal shares.")
@click.option("--shards", type=click.IntRange(2, SHARDS_MAX), default=2, help="Number of shards.")
@click.option("--block-time", type=FloatRange(0.001, 60), default=0.035, metavar="SECONDS", help="Shortest time between blocks.")
@click.option("--epoch-length", type=click.IntRange(4, 100_000), default=60, help="Beacon blocks per epoch.")
@click.option("--load", type=FloatRange(0.05, 100), default=0.25, help="Transactions per block and shard.")
@click.option("--keep", default="2m", metavar="DURATION", help=f"History that the nodes keep, or {KEEP_ALL} for no pruning.")
@click.option("--restarts", type=click.IntRange(1, 100), default=5, help="Timed restarts at a tenth of the blocks, and at the end.")
@as_json
def soak(
    blocks: int,
    nodes: int,
    validators: int,
    shards: int,
    block_time: float,
    epoch_length: int,
    load: float,
    keep: str,
    restarts: int,
    as_json: bool,
) -> int:
    """Check that memory and restart time do not grow with the chain. Exit with 1 if a target is missed.

    Runs nodes under a steady load while committees change. Memory is a process's anonymous resident memory, without mapped files.
    A restart lasts until every node is ready and every chain has a new block. The folder of a failed run is kept.
    """
    if keep != KEEP_ALL:
        timing = new_network_parameters(block_time_ms=round(block_time * 1000), idle_block_time_ms=60_000, epoch_length=epoch_length)
        retention_of(keep, timing, "--keep")
    if blocks < 3 * epoch_length:
        raise InvalidConfig("--blocks", f"the run is too short to include a committee change: use at least {3 * epoch_length} blocks")
    options = Options(nodes, -(-validators // nodes), shards, block_time_ms=round(block_time * 1000), epoch_length=epoch_length, keep=keep)
    folder = Path(tempfile.mkdtemp(prefix="shardnet-soak-"))
    click.echo(f"the network is in {folder}", err=True)
    figures = run(folder, options, Plan(blocks, load, restarts), lambda line: click.echo(line, err=True))
    show(figures, as_json)
    if any(figure.is_reached is False for figure in figures):
        return 1
    shutil.rmtree(folder)
    return 0
