"""Shows the runs of `shardnet simulate --traffic` as text, as JSON and as a chart."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import NamedTuple

import click

from primitives.parameters import Committees
from primitives.support.texts import printable
from shardnet.cli.options import print_json
from shardnet.cli.verify.bar_chart import Panel, draw_bars
from shardnet.cli.verify.traffic.advice import advice_on, advice_on_accounts
from shardnet.cli.verify.traffic.options import GENERATED, TrafficOptions
from shardnet.cli.verify.traffic.rows import row_counts, row_notes
from shardnet.cli.verify.traffic.settings import settings_of
from shardnet.cli.verify.traffic.workers import Run
from shardnet.client.format import counted
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.summary import Summary

REALISTIC_PER_SECOND_MAX = 1000
"""About the transactions and deliveries per second that a shard of real nodes executes on a small machine."""
NAME_CHARACTERS_MAX = 32
"""Length of a file's name in a title."""
MEANINGS = {
    Limit.RATE: "The network kept up with the senders. Raise --rate to find its capacity.",
    Limit.GAS: "The blocks of the slowest shard were full.",
    Limit.OUTBOX: "Blocks sent as many messages to other shards as Outbox allows, before their gas ran out.",
    Limit.DELIVERIES: "A shard got more messages than its blocks may deliver.",
    Limit.BLOCK_SIZE: "Blocks reached their limit in bytes, before their gas ran out.",
    Limit.FEE_CAP: "Full blocks raised the base fee above what senders pay, so shards waited for it to fall. Try --hold-base-fee.",
    Limit.POOL: "Senders had more transactions than a pool takes at a time.",
    Limit.BANDWIDTH: "Transactions and blocks queued on the links between nodes.",
    Limit.FAULTS: "The faults or personas delayed blocks.",
    Limit.DELAY: "Each block took a round trip between nodes, on top of the block time.",
    Limit.COMMITTEES: "Shards paused while their committees changed.",
    Limit.LATENCY: "The run was too short for a queue to form. Raise --transactions, or lower --gas-limit.",
}
_SHORT_FILE = "The run was too short for a queue to form. Use a file with more rows, or lower --gas-limit."
_HEADINGS = ("shards", "nodes", "crossing", "per second", "mean wait", "95% wait", "busiest/mean")


class Missing(NamedTuple):
    """The runs of a comparison that have not ended, by their numbers of shards, and the reasons."""

    shards: list[int]
    causes: list[str]

    @property
    def error(self) -> str:
        counts = ",".join(map(str, self.shards))
        return f"{'; '.join(self.causes)}; for the missing results, use --compare-shards {counts} with another --out"


def print_report(options: TrafficOptions, runs: Sequence[Run], missing: Missing, *, as_json: bool, is_saved: bool) -> None:
    """Print the table and its notes. Warnings and violations go to standard error, unless they are part of the JSON."""
    advice = dict.fromkeys(advice_on(limit, run.plan) for run in runs for limit in run.summary.limited_by)
    accounts = (line for run in runs for line in advice_on_accounts(run, is_generated=options.traffic == GENERATED))
    notes = [*filter(None, advice), *accounts, *_assumptions(options, runs), *_placements(runs)]
    if as_json:
        rows = [asdict(run.summary) | {"violations": run.result.violations} | settings_of(options, run.plan)._asdict() for run in runs]
        report = {"runs": rows, "notes": notes, "warnings": list(_warnings(options, runs)), "rows": row_counts(runs[0].plan.traffic)}
        print_json(report | ({"missing_shards": missing.shards, "error": missing.error} if missing.shards else {}))
    else:
        _print_text(options, runs, notes, is_saved=is_saved)
    if missing.shards:
        click.echo(f"error: {missing.error}", err=True)


def _print_text(options: TrafficOptions, runs: Sequence[Run], notes: Sequence[str], *, is_saved: bool) -> None:
    click.echo(f"{_title(options, runs)}\n{_conditions(options, runs)}\n")
    click.echo("  ".join([*_HEADINGS, "limited by"]))
    for run in runs:
        cells = [cell.rjust(len(heading)) for cell, heading in zip(_cells(run.summary), _HEADINGS, strict=True)]
        click.echo("  ".join([*cells, ", ".join(run.summary.limited_by)]))
    limits = dict.fromkeys(limit for run in runs for limit in run.summary.limited_by)
    click.echo("\n".join(["", *(f"{limit}: {_meaning(limit, options, runs)}" for limit in limits), *notes]))
    if options.out is None:
        click.echo("Add --out FOLDER for a chart, each transaction's times and each block's load.")
    elif is_saved:
        click.echo(f"The chart and the tables are in {printable(str(options.out))}.")
    for warning in _warnings(options, runs):
        click.echo(f"warning: {warning}", err=True)
    for run in runs:
        for violation in run.result.violations:
            click.echo(f"violated on {counted(run.plan.shards, 'shards')}: {violation}", err=True)


def _meaning(limit: Limit, options: TrafficOptions, runs: Sequence[Run]) -> str:
    has_file_ended = options.traffic != GENERATED and runs[0].summary.transactions != options.transactions
    return _SHORT_FILE if limit is Limit.LATENCY and has_file_ended else MEANINGS[limit]


def draw_chart(options: TrafficOptions, runs: Sequence[Run]) -> str:
    """Return an SVG chart with a bar for each run."""
    summaries = [run.summary for run in runs]
    rates = [each.per_second for each in summaries]
    waits = [each.wait_mean_seconds for each in summaries]
    shares = [each.crossing_percent for each in summaries]
    panels = [
        Panel("Transactions per second", rates, [_rate(rate) for rate in rates]),
        Panel("Mean waiting time", [wait or 0 for wait in waits], [_seconds(wait) for wait in waits]),
        Panel("Share of crossings", shares, [f"{share:.0f}%" for share in shares], full_scale=100),
    ]
    limited: dict[str, list[str]] = {}
    for each in summaries:
        limited.setdefault(" and ".join(each.limited_by), []).append(str(each.shards))
    notes = [
        f"Limited by {limits} on {', '.join(counts)} {'shard' if counts == ['1'] else 'shards'}." for limits, counts in limited.items()
    ]
    return draw_bars(
        _title(options, runs),
        _conditions(options, runs),
        [counted(each.shards, "shards").replace(" ", "\n") for each in summaries],
        panels,
        has_warnings=any(_warnings(options, runs)) or any(run.result.violations for run in runs),
        notes=[*notes, *_assumptions(options, runs)],
    )


def _cells(summary: Summary) -> list[str]:
    return [
        str(summary.shards),
        str(summary.nodes),
        f"{summary.crossing_percent:.1f}%",
        _rate(summary.per_second),
        _seconds(summary.wait_mean_seconds),
        _seconds(summary.wait_p95_seconds),
        "-" if summary.busiest_over_mean is None else f"{summary.busiest_over_mean:.2f}",
    ]


def _rate(per_second: float) -> str:
    return f"{per_second:,.0f}" if per_second >= 100 else f"{per_second:.1f}"


def _seconds(seconds: float | None) -> str:
    return "-" if seconds is None else f"{seconds:.1f} s"


def _short_name(path: str) -> str:
    name = printable(Path(path).name)
    return name if len(name) <= NAME_CHARACTERS_MAX else name[: NAME_CHARACTERS_MAX - 3] + "..."


def _title(options: TrafficOptions, runs: Sequence[Run]) -> str:
    count = runs[0].summary.transactions
    if options.traffic != GENERATED:
        return f"{counted(count, 'transactions')} of {_short_name(options.traffic)}"
    return counted(count, "generated transactions") + (f" with a skew of {options.skew:g}" if options.skew else "")


def _conditions(options: TrafficOptions, runs: Sequence[Run]) -> str:
    plan = runs[0].plan
    is_sampled = any(run.plan.committees is Committees.SAMPLED for run in runs)
    parts = [
        f"Placed by {'hash' if options.homes is None else _short_name(options.homes)}",
        "sent at once" if plan.rate is None else f"sent at {plan.rate:,.10g} per second",
        f"blocks of {plan.gas_limit:,} gas every {plan.block_time_ms / 1000:g} s",
        "sampled committees" if is_sampled else "every node runs every shard",
        f"seed {plan.seed}",
    ]
    return ", ".join(parts)


def _other_settings(options: TrafficOptions, runs: Sequence[Run]) -> Iterator[str]:
    plan = runs[0].plan
    if plan.rules.rules_version:
        yield f"version {plan.rules.rules_version} of the rules"
    if plan.rules.messages_per_block is not None:
        yield f"up to {counted(plan.rules.messages_per_block, 'messages')} per block"
    if plan.delay_ms:
        yield f"a delay of {plan.delay_ms} ms"
    if plan.bandwidth_mbit is not None:
        yield f"links of {plan.bandwidth_mbit:g} Mbit/s"
    if options.fee_cap is not None:
        yield f"a fee cap of {options.fee_cap:g} gwei"
    if plan.holds_base_fee:
        yield "a base fee held at or below 1 gwei by --hold-base-fee"
    if plan.faults != "none":
        yield f"{plan.faults} faults"
    if plan.personas:
        yield counted(len(plan.personas), "misbehaving validators")


def _assumptions(options: TrafficOptions, runs: Sequence[Run]) -> Iterator[str]:
    if settings := ", ".join(_other_settings(options, runs)):
        yield f"The network had {settings}."
    if runs[0].plan.nodes == 1 and (options.delay or options.bandwidth):
        yield "A single node has no links, so --delay and --bandwidth had no effect."
    yield "Processors are not modelled: nodes take no time to execute or verify."
    traffic = runs[0].plan.traffic
    if options.traffic == GENERATED:
        yield "All transactions are transfers. Calls of contracts would take more gas."
    else:
        calls = "an unknown number of calls" if traffic.calls is None else counted(traffic.calls, "calls")
        yield f"Calls are replayed as transfers: these rows had {calls} and {counted(traffic.creations, 'creations')} of contracts."
    yield from row_notes(traffic, without_mints=options.without_mints, plain_transfers=options.plain_transfers)


def _placements(runs: Sequence[Run]) -> Iterator[str]:
    for plan, _, _ in runs:
        if plan.homes and (missing := len(plan.traffic.addresses()) - len(plan.homes)):
            yield f"On {plan.shards} shards, the file of homes placed {counted(len(plan.homes), 'accounts')}, and the hash {missing:,}."
        if plan.homes and (empty := plan.shards - len(set(plan.homes.values()))):
            yield f"On {plan.shards} shards, the file of homes gave no account to {empty} of them."


def _warnings(options: TrafficOptions, runs: Sequence[Run]) -> Iterator[str]:
    count = runs[0].summary.transactions
    if count < (options.transactions or 0):
        left = " left" if options.skip or any(runs[0].plan.traffic.left_out) else ""
        yield f"the file has only {counted(count, 'transactions')}{left}, which is fewer than --transactions"
    for plan, result, summary in runs:
        place = f"on {counted(plan.shards, 'shards')}"
        fullest = max((len(block.transactions) + len(block.deliveries) for chain in result.chains for block in chain), default=0)
        if fullest * 1000 > REALISTIC_PER_SECOND_MAX * plan.block_time_ms:
            yield f"{place}, a block held {fullest:,} transfers, which real nodes may not execute in time: lower --gas-limit or --rate"
        if (summary.peak_base_fee_wei or 0) > plan.max_fee_wei != plan.fee_cap_wei:
            yield f"{place}, full blocks raised the base fee beyond the senders' coins: add --hold-base-fee, or raise --gas-limit"
        if summary.failed:
            yield f"{place}, {counted(summary.failed, 'transfers')} failed because a channel between shards was full: lower --rate"
        if summary.unfinished and not result.violations:
            remedy = "give it more bandwidth or fewer faults"
            yield f"{place}, the network stalled with {counted(summary.unfinished, 'transfers')} left, which the figures omit: {remedy}"
