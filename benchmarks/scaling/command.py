"""The command line of `shardnet bench scaling`."""

from __future__ import annotations

import json
import sys
from collections.abc import Sequence
from contextlib import ExitStack, nullcontext
from dataclasses import asdict
from pathlib import Path

import click
from rich.console import Console

from benchmarks.load.run import POOL_SHARE
from benchmarks.options import rules_options
from benchmarks.scaling.chart import chart_option
from benchmarks.scaling.comparison import compare
from benchmarks.scaling.measure import FULL_LENGTH_FACTOR, Plan, Result, measure
from benchmarks.scaling.network import Setup, cores, fits_in_memory, require_memory, running
from benchmarks.scaling.report import find_warnings, make_chart, make_table
from benchmarks.scaling.shares import SHARE_MIN, Shares
from primitives.errors import InvalidConfig, UserError
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange, Percent
from shardnet.cli.options import as_json

SETUPS = {4: 1, 8: 2, 16: 4}
"""Number of shards for each network size, at four nodes per shard."""
CLIENT_SHARE = 0.3
"""Fraction of one CPU reserved for the client that sends the transfers."""
DELTA_BLOCKS = 2
"""The assumed message delay, in block times. With shorter timeouts, slow nodes lose views and their work at random."""
DELTA_MS_MAX = 15_000
"""Limit of the assumed message delay."""
BACKLOG_PER_CPU_SECOND = 3_750
"""Default backlog of a shard, per second of processor time that a node gets in a block time. It is about twice what a node can mine."""


@click.command(epilog="Example: shardnet bench scaling --up-to 8 --cross 10% --chart scaling.svg", context_settings=CONTEXT_SETTINGS)
@click.option(
    "--up-to", type=click.Choice([str(nodes) for nodes in SETUPS]), default="16", show_default=True, help="Nodes of the largest network."
)
@click.option("--share", type=FloatRange(SHARE_MIN, 1), default=0.1, show_default=True, help="Share of one processor that each node gets.")
@click.option("--block-time", type=FloatRange(4, 60), default=4.0, show_default=True, metavar="SECONDS", help="Time between blocks.")
@click.option(
    "--seconds",
    type=FloatRange(20, 600),
    default=32.0,
    show_default=True,
    help=f"How long processor time is counted. Transfers per second are counted {FULL_LENGTH_FACTOR} times as long.",
)
@click.option(
    "--rate", type=FloatRange(1, 1_000), default=50.0, show_default=True, help="Transfers per second while processor time is compared."
)
@click.option(
    "--backlog", type=click.IntRange(100, POOL_SHARE), help="Pending transfers per shard at full load.  [default: by share and block time]"
)
@click.option(
    "--cross",
    type=Percent(),
    default="0%",
    show_default=True,
    help="Share of the transfers that go to another shard. They count once credited. The network with one shard has none.",
)
@rules_options
@click.option("--growth-only", "only", flag_value="growth", help="Do not measure networks in which everyone serves on every shard.")
@click.option("--cost-only", "only", flag_value="cost", help="Only compare processor time. This needs no control groups.")
@chart_option
@as_json
def scaling(
    up_to: str,
    share: float,
    block_time: float,
    seconds: float,
    rate: float,
    backlog: int | None,
    cross: int,
    rules: int,
    messages_per_block: int | None,
    only: str | None,
    chart: Path | None,
    as_json: bool,
) -> None:
    """Measure how a network grows with its shards.

    Starts networks of 4 nodes and 1 shard, 8 nodes and 2 shards, and 16 nodes and 4 shards. Every node gets the same small share of a
    processor, as if each had a slow machine of its own. Then compares the processor time per node with and without sampled committees.
    If you pass both --growth-only and --cost-only, the last one applies.

    Needs Linux, with root or systemd. shardnet bench demand needs neither.
    """
    sizes = [nodes for nodes in SETUPS if nodes <= int(up_to) and (only != "cost" or SETUPS[nodes] > 1)]
    if not sizes:
        raise InvalidConfig("--cost-only", "comparing committee modes needs at least two shards: choose --up-to 8 or 16")
    if cross and SETUPS[sizes[-1]] == 1:
        raise InvalidConfig("--cross", "there is no other shard to send to: choose --up-to 8 or 16")
    if only == "cost" and chart is not None:
        raise InvalidConfig("--chart", "the chart shows throughput, which --cost-only does not measure: remove one of them")
    if only != "cost" and sys.platform != "linux":
        raise UserError("limiting each node's processor needs Linux: run shardnet bench demand instead, or add --cost-only")
    need = sizes[-1] * share + CLIENT_SHARE
    if only != "cost" and need > cores():
        cpu_shortage = f"{sizes[-1]} nodes and the client need {need:.1f} processors, but this machine has {cores()}"
        raise InvalidConfig("--share", f"{cpu_shortage}: lower --share or --up-to")
    sampled = [Setup(nodes, SETUPS[nodes], "sampled") for nodes in sizes]
    everyone = [] if only == "growth" else [Setup(nodes, SETUPS[nodes], "everyone") for nodes in sizes if SETUPS[nodes] > 1]
    require_memory(sampled + everyone)
    # A machine's speed drifts. Networks that run side by side share the drift, so it cancels out of their ratio.
    is_paired = only != "cost" and sum(sizes) * share + len(sizes) * CLIENT_SHARE <= cores() and fits_in_memory(sampled)
    rounds = ([sampled] if is_paired else [[setup] for setup in sampled]) + [[setup] for setup in everyone]
    backlog = backlog or min(POOL_SHARE, round(BACKLOG_PER_CPU_SECOND * share * block_time))
    plan = Plan(share, block_time, seconds, rate, backlog, cross, rules, messages_per_block)
    if only != "cost" and not is_paired and len(sizes) > 1:
        click.echo("the networks do not fit side by side, so growth also reflects any change in this machine's speed", err=True)
    results = measure_all(rounds, plan, with_full_load=only != "cost")
    rows = compare(results, plan.equal_rate)
    warnings = find_warnings(rows, plan)
    if as_json:
        click.echo(json.dumps({"plan": asdict(plan), "networks": [row.as_json() for row in rows], "warnings": warnings}, indent=2))
    else:
        Console().print(make_table(rows, plan))
    for warning in warnings:
        click.echo(f"warning: {warning}", err=True)
    if chart is not None:
        chart.write_text(make_chart(rows, plan), encoding="utf-8")


def measure_all(rounds: Sequence[Sequence[Setup]], plan: Plan, *, with_full_load: bool) -> list[Result]:
    """Run the networks of each round side by side, and return all results."""
    results = []
    delta_ms = min(round(DELTA_BLOCKS * plan.block_seconds * 1000), DELTA_MS_MAX)
    with Shares.of(plan.share) if with_full_load else nullcontext() as shares:
        for setups in rounds:
            click.echo(f"starting {' and '.join(map(str, setups))} ...", err=True)
            with ExitStack() as stack:
                networks = [
                    stack.enter_context(running(setup, plan.block_seconds, delta_ms, plan.rules, plan.messages_per_block))
                    for setup in setups
                ]
                results += measure(networks, shares if setups[0].committees == "sampled" else None, plan)
            for result in results[-len(setups) :]:
                click.echo(f"  {result.setup}: {result}", err=True)
    return results
