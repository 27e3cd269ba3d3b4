"""The command line of `shardnet bench demand`, with its table and chart."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import click
from rich.console import Console
from rich.table import Table

from benchmarks.scaling.chart import chart_option
from benchmarks.scaling.demand import BLOCK_TRANSFERS, GAS_LIMIT, Demand, Served, serve
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import as_json
from shardnet.cli.verify.bar_chart import Panel, draw_bars
from shardnet.client.format import counted

SHARDS = (1, 2, 4)
TRANSACTIONS_MIN = 4 * BLOCK_TRANSFERS * max(SHARDS)
"""Four blocks per shard, because throughput leaves out the first and the last."""
TRANSACTIONS_MAX = 56 * BLOCK_TRANSFERS
"""Within the number of full blocks that `benchmarks.load.workload.MAX_FEE_WEI` pays for."""


@click.command(epilog="Example: shardnet bench demand --chart demand.svg", context_settings=CONTEXT_SETTINGS)
@click.option(
    "--transactions",
    type=click.IntRange(TRANSACTIONS_MIN, TRANSACTIONS_MAX),
    default=1_000,
    show_default=True,
    help="Transfers sent to each network, all at once.",
)
@click.option("--nodes", type=click.IntRange(1, 4), default=4, show_default=True, help="Nodes of each network. Each runs every shard.")
@click.option("--block-time", type=FloatRange(0.5, 10), default=2.0, show_default=True, metavar="SECONDS", help="Time between blocks.")
@chart_option
@as_json
def demand(transactions: int, nodes: int, block_time: float, chart: Path | None, as_json: bool) -> None:
    """Show the same demand on 1, 2 and 4 shards: throughput, waiting time and base fee.

    Blocks are so small that the gas limit bounds the result, and not the processor. Takes about two minutes, and needs neither root nor
    Linux. shardnet bench scaling measures networks that the processor bounds.
    """
    plan = Demand(transactions, nodes, block_time)
    results = []
    for shards in SHARDS:
        click.echo(f"measuring {counted(shards, 'shards')} ...", err=True)
        results.append(serve(plan, shards))
    warnings = [result.warning for result in results if result.warning]
    if as_json:
        networks = [result.as_json() for result in results]
        click.echo(json.dumps({"plan": asdict(plan) | {"gas_limit": GAS_LIMIT}, "networks": networks, "warnings": warnings}, indent=2))
    else:
        Console().print(_make_table(results, plan))
    for warning in warnings:
        click.echo(f"warning: {warning}", err=True)
    if chart is not None:
        chart.write_text(_make_chart(results, plan), encoding="utf-8")


def _conditions(plan: Demand) -> str:
    return f"{counted(plan.nodes, 'nodes')} on every shard, blocks of {plan.block_seconds:g} s and {BLOCK_TRANSFERS} transfers"


def _bound(results: Sequence[Served]) -> str:
    if any(result.warning for result in results):
        return "The machine did not keep up with the gas limit."
    return "The gas limit bounds these results, and not the processor."


def _make_table(results: Sequence[Served], plan: Demand) -> Table:
    table = Table("", title=f"{plan.transactions:,} transfers at once: {_conditions(plan)}", caption=_bound(results))
    for result in results:
        table.add_column(counted(result.shards, "shards"), justify="right")
    table.add_row("transfers per second", *(f"{result.transfers_per_second:.0f}" for result in results))
    table.add_row("allowed by the gas limit", *(f"{result.capacity_per_second:.0f}" for result in results))
    table.add_row("full blocks", *(f"{result.full_block_share:.0%}" for result in results))
    table.add_row("waiting time, mean", *(f"{result.wait_mean_seconds:.1f} s" for result in results))
    table.add_row("waiting time, 95th percentile", *(f"{result.wait_p95_seconds:.1f} s" for result in results))
    table.add_row("peak base fee, relative to the start", *(f"{result.base_fee_factor:.1f}" for result in results))
    table.add_row("processors used by all nodes", *(f"{result.processors_used:.2f}" for result in results))
    return table


def _make_chart(results: Sequence[Served], plan: Demand) -> str:
    rates = [result.transfers_per_second for result in results]
    waits = [result.wait_mean_seconds for result in results]
    fees = [result.base_fee_factor for result in results]
    return draw_bars(
        f"The same demand on more shards: {plan.transactions:,} transfers at once",
        f"{_conditions(plan)}. {_bound(results)}",
        [counted(result.shards, "shards") for result in results],
        [
            Panel("Transfers per second", rates, [f"{rate:.0f}" for rate in rates]),
            Panel("Mean waiting time", waits, [f"{wait:.1f} s" for wait in waits]),
            Panel("Rise of the base fee", fees, [f"{fee:.1f}x" for fee in fees]),
        ],
        has_warnings=any(result.warning for result in results),
    )
