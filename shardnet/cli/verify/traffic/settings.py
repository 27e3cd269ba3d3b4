"""The settings that the results of a replay name, so that the summaries of several commands can be joined and repeated."""

from __future__ import annotations

from importlib.metadata import version
from pathlib import Path
from typing import NamedTuple

from shardnet.cli.verify.traffic.options import TrafficOptions
from shardnet.simulator.traffic.plan import Plan


class Settings(NamedTuple):
    """The last columns of summary.csv. None stands for an option that was not given, and has no value by default."""

    traffic: str
    homes: str | None
    seed: int
    rules: int
    messages_per_block: int
    committees: str
    seats: int
    """Number of nodes that run each shard."""
    rate: float | None
    delay_ms: int
    bandwidth_mbit: float | None
    block_time_seconds: float
    gas_limit: int
    epoch_length: int
    fee_cap_gwei: float | None
    hold_base_fee: bool
    faults: str
    persona: str | None
    """The values of all --persona options, with spaces between them."""
    cross_percent: int | None
    skew: float
    skip: int
    without_mints: bool
    plain_transfers: bool
    shardnet_version: str


def settings_of(options: TrafficOptions, plan: Plan) -> Settings:
    """Return the settings of one run. Defaults are spelled out, because a later release may have others."""
    parameters = plan.parameters()
    return Settings(
        traffic=Path(options.traffic).name,
        homes=None if options.homes is None else Path(options.homes).name,
        seed=plan.seed,
        rules=parameters.rules_version,
        messages_per_block=parameters.receipts_per_block_max,
        committees=plan.committees.value,
        seats=plan.seats,
        rate=plan.rate,
        delay_ms=plan.delay_ms,
        bandwidth_mbit=plan.bandwidth_mbit,
        block_time_seconds=plan.block_time_ms / 1000,
        gas_limit=plan.gas_limit,
        epoch_length=plan.epoch_length,
        fee_cap_gwei=options.fee_cap,
        hold_base_fee=plan.holds_base_fee,
        faults=plan.faults,
        persona=" ".join(f"{name}@{node}" for node, name in sorted(plan.personas.items())) or None,
        cross_percent=options.cross,
        skew=options.skew,
        skip=options.skip,
        without_mints=options.without_mints,
        plain_transfers=options.plain_transfers,
        shardnet_version=version("shardnet"),
    )
