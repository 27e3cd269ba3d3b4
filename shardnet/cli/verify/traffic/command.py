"""Turns the options of `shardnet simulate --traffic` into one plan for each number of shards, runs them, and reports the results."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import nullcontext

import click

from node.faults.personas.names import parse_personas
from primitives.errors import InvalidConfig, UserError
from primitives.parameters import Committees
from primitives.support.paths import typed_path
from shardnet.cli.verify.traffic.files import claim_folder, write_files
from shardnet.cli.verify.traffic.interruption import catching_signals
from shardnet.cli.verify.traffic.machine import this_machine
from shardnet.cli.verify.traffic.options import GENERATED, GENERATED_TRANSACTIONS, TrafficOptions
from shardnet.cli.verify.traffic.outlook import outlook
from shardnet.cli.verify.traffic.report import Missing, print_report
from shardnet.cli.verify.traffic.workers import Runs
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.traffic.generated import generate_traffic
from shardnet.simulator.traffic.homes import read_homes
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.trace import Traffic, read_trace

SHARDS_PLACEHOLDER = "{shards}"
GWEI = 10**9


def replay_traffic(
    options: TrafficOptions,
    *,
    seed: int,
    shards: int,
    nodes: int | None,
    faults: str,
    personas: Sequence[str],
    rules: RulesChoice,
    as_json: bool,
) -> int:
    """Run the command, and return its exit code. `nodes` is None for sampled committees. All input is checked before the first run."""
    counts = options.compare_shards or (shards,)
    if options.homes is not None and SHARDS_PLACEHOLDER not in options.homes and sum(count > 1 for count in counts) > 1:
        raise InvalidConfig("--homes", f"each number of shards needs its own file: name them like 'homes-{SHARDS_PLACEHOLDER}.csv'")
    trace = None if options.traffic == GENERATED else _read(options)
    plans = []
    for count in counts:
        length = options.transactions or GENERATED_TRANSACTIONS
        traffic = trace or generate_traffic(seed, length, count, options.cross, options.skew, options.skip)
        size = nodes or options.seats * count
        plan = Plan(
            seed=seed,
            traffic=traffic,
            shards=count,
            nodes=size,
            committees=Committees.EVERYONE if nodes or count == 1 else Committees.SAMPLED,
            homes=_homes(options.homes, count, traffic),
            rate=options.rate,
            delay_ms=options.delay,
            bandwidth_mbit=options.bandwidth,
            block_time_ms=round(options.block_time * 1000),
            gas_limit=options.gas_limit,
            epoch_length=options.epoch_length,
            fee_cap_wei=None if options.fee_cap is None else round(options.fee_cap * GWEI),
            faults=faults,
            personas=parse_personas(personas, size),
            rules=rules,
            holds_base_fee=options.hold_base_fee,
        )
        plans.append(plan)
    with nullcontext() if options.out is None else claim_folder(options.out, typed_path(options.traffic)):
        return _run_and_report(options, plans, as_json=as_json)


def _run_and_report(options: TrafficOptions, plans: Sequence[Plan], *, as_json: bool) -> int:
    """Run the plans, and return the exit code. Save and print the runs that have ended, even if others have not."""
    machine = this_machine()
    for line in outlook(plans, machine):
        click.echo(line, err=True)
    runs = Runs(plans)
    with catching_signals() as interruption:
        try:
            runs.perform(machine.workers)
            interruption.is_allowed = False
        except KeyboardInterrupt:
            interruption.is_allowed = False
            if not runs.ended and not runs.failures:
                raise
        causes = [*runs.failures, *(["interrupted before it finished"] if len(runs.missing) > len(runs.failures) else [])]
        if not runs.ended:
            raise UserError("; ".join(causes))
        is_saved = False
        try:
            if options.out is not None:
                write_files(options.out, options, runs.ended)
                is_saved = True
        finally:
            print_report(options, runs.ended, Missing(runs.missing, causes), as_json=as_json, is_saved=is_saved)
    return int(bool(runs.missing) or any(run.result.violations or run.summary.unfinished for run in runs.ended))


def _read(options: TrafficOptions) -> Traffic:
    filters = {"without_mints": options.without_mints, "plain_transfers": options.plain_transfers}
    return read_trace(typed_path(options.traffic), options.transactions, skip=options.skip, **filters)


def _homes(name: str | None, shards: int, traffic: Traffic) -> dict[bytes, int]:
    if name is None or shards == 1:
        return {}
    return read_homes(typed_path(name.replace(SHARDS_PLACEHOLDER, str(shards))), shards, traffic.addresses())
