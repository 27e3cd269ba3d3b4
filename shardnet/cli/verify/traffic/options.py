"""The options of `shardnet simulate` that replay traffic."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import click

from shardnet.cli.option_types import FloatRange, Percent, ShardCounts, UserPath
from shardnet.cli.options import stacked
from shardnet.cli.verify.traffic.rows import row_options
from shardnet.cluster.layout import SEATS_MIN, Options

GENERATED = "uniform"
"""The value of --traffic that stands for generated traffic."""
GENERATED_TRANSACTIONS = 2000
TRANSACTIONS_MAX = 1_000_000
SIMULATED_SHARDS_MAX = 16
SEATS_MAX = 16
DELAY_MS_MAX = 500
"""Highest --delay. A round trip must fit into the simulator's timeout of a request."""
_UP = Options()


@dataclass(frozen=True, slots=True)
class TrafficOptions:
    """The values of `traffic_options`."""

    traffic: str
    transactions: int | None
    skip: int
    without_mints: bool
    plain_transfers: bool
    cross: int | None
    skew: float
    rate: float | None
    homes: str | None
    compare_shards: tuple[int, ...] | None
    seats: int
    delay: int
    bandwidth: float | None
    block_time: float
    gas_limit: int
    epoch_length: int
    fee_cap: float | None
    hold_base_fee: bool
    out: Path | None


traffic_options = stacked(
    click.option(
        "--traffic",
        metavar=f"FILE|{GENERATED}",
        help="Replay and measure the transactions of a CSV file, or generated ones. --faults is then none by default. "
        "The options from here to --out need this one.",
    ),
    click.option(
        "--transactions",
        type=click.IntRange(1, TRANSACTIONS_MAX),
        show_default=f"the whole file, or {GENERATED_TRANSACTIONS}",
        help="Number of transactions to replay.",
    ),
    row_options,
    click.option("--cross", type=Percent(), show_default="by chance", help="Share of the generated transactions that go to another shard."),
    click.option(
        "--skew",
        type=FloatRange(0, 3),
        default=0.0,
        show_default=True,
        help="How much generated traffic favours a few accounts, as the exponent of Zipf's law.",
    ),
    click.option("--rate", type=FloatRange(0.1), show_default="all at once", help="Transactions sent per second, at random times."),
    click.option(
        "--homes",
        metavar="FILE",
        show_default="by hash",
        help="CSV file with the columns address and shard. {shards} in its name stands for the number of shards.",
    ),
    click.option("--compare-shards", type=ShardCounts(SIMULATED_SHARDS_MAX), help="Run once for each number of shards, such as 1,2,4."),
    click.option(
        "--seats",
        type=click.IntRange(SEATS_MIN, SEATS_MAX),
        default=SEATS_MIN,
        show_default=True,
        help="Nodes per shard, in sampled committees. With --nodes instead, every node runs every shard.",
    ),
    click.option(
        "--delay",
        type=click.IntRange(0, DELAY_MS_MAX),
        default=0,
        show_default=True,
        metavar="MS",
        help="Milliseconds that a message takes between two nodes, on top of the delay of --faults.",
    ),
    click.option("--bandwidth", type=FloatRange(0.1), metavar="MBIT", show_default="unlimited", help="Mbit/s of each node, each way."),
    click.option(
        "--block-time",
        type=FloatRange(0.1, 60),
        default=_UP.block_time_ms / 1000,
        show_default=True,
        metavar="SECONDS",
        help="Time between blocks when there is work.",
    ),
    click.option(
        "--gas-limit", type=click.IntRange(1_000_000, 2**40), default=_UP.gas_limit, show_default=True, help="Gas limit of a block."
    ),
    click.option(
        "--epoch-length", type=click.IntRange(4, 100_000), default=_UP.epoch_length, show_default=True, help="Beacon blocks per epoch."
    ),
    click.option("--fee-cap", type=FloatRange(1), metavar="GWEI", show_default="all they have", help="The most that senders pay per gas."),
    click.option("--hold-base-fee", is_flag=True, help="Keep the base fee at or below 1 gwei, so that long runs keep their blocks full."),
    click.option("--out", type=UserPath(file_okay=False, path_type=Path), help="Folder for the results, as CSV files and a chart."),
)
