"""The table, the warnings and the chart of `shardnet bench scaling`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from rich.table import Table

from benchmarks.limits import outbox_warning
from benchmarks.scaling.comparison import COST_MAX, GROWTH_MIN, Row
from benchmarks.scaling.measure import Plan
from primitives.rules import NEWEST
from primitives.settings.message_limit import SendingLimit
from shardnet.cli.verify.bar_chart import Panel, draw_bars
from shardnet.client.format import counted

SATURATED_MIN = 0.7
"""Fraction of their share that nodes must use at full load. Otherwise the backlog may have limited them, and growth would be 2 anyway."""
IDLE_MAX = 0.25
"""Fraction of a node's share that idle chains may take. If half as many nodes pay half as much, this leaves a growth of 1.7."""
GAP_BLOCKS_MAX = 4
"""Longest normal time without a block, in block times. Saturated nodes need up to two, and a lost view takes more than four."""
HALVES_RATIO_MAX = 1.2
"""Largest ratio between the growth in the two halves of a steady measurement."""


def find_warnings(rows: Sequence[Row], plan: Plan) -> list[str]:
    """Return the cause and the remedy of everything that spoils the throughput figures."""
    return [f"with {row.nodes} nodes, {warning}" for row in rows for warning in _warnings_of(row, plan)]


def _warnings_of(row: Row, plan: Plan) -> Iterator[str]:
    if row.idle_share is not None and row.idle_share > IDLE_MAX * plan.share:
        idle = row.idle_share / plan.share
        yield f"the idle chains take {idle:.0%} of a node's share, which understates growth: raise --block-time or --share"
    sent_per_block = (row.per_second or 0) / row.shards * plan.block_seconds * plan.cross_percent_of(row.shards) / 100
    if row.longest_gap_seconds is not None and row.longest_gap_seconds > GAP_BLOCKS_MAX * plan.block_seconds:
        yield f"a shard had no block for {row.longest_gap_seconds:.0f} s, which distorts its rate: lower --backlog or raise --share"
    elif warning := outbox_warning(sent_per_block, SendingLimit.chosen(plan.rules, plan.messages_per_block)):
        yield warning
    elif not _is_saturated(row, plan):
        used = (row.used_share or 0) / plan.share
        yield f"a node used only {used:.0%} of its share, so the processor was not the limit: raise --backlog above {plan.backlog}"
    if row.growth_halves and max(row.growth_halves) > HALVES_RATIO_MAX * min(row.growth_halves):
        first, second = row.growth_halves
        yield f"growth was {first:.2f} in the first half and {second:.2f} in the second: close other programs, or raise --seconds"


def _is_saturated(row: Row, plan: Plan) -> bool:
    return row.used_share is None or row.used_share >= SATURATED_MIN * plan.share


def _conditions(rows: Sequence[Row], plan: Plan) -> str:
    limit = "" if rows[0].per_second is None else f", {plan.share:.0%} of a processor per node"
    crossing = f", {plan.cross_percent}% of transfers to another shard if there is one" if plan.cross_percent else ""
    rules = "" if plan.rules == NEWEST else f", rules {plan.rules}"
    return f"Sampled committees, blocks of {plan.block_seconds:g} s{limit}{crossing}{rules}"


def make_table(rows: Sequence[Row], plan: Plan) -> Table:
    """Build the result table, marking the figures that miss their target. The targets apply to local transfers."""
    caption = f"Processor time: average node, {plan.seconds:g} s, {plan.equal_rate:g} transfers per second in all"
    idle = [f"{row.idle_share / plan.share:.0%} with {row.nodes} nodes" for row in rows if row.idle_share is not None]
    if idle:
        caption += f"\nPart of a node's share that the idle chains take: {', '.join(idle)}"
    table = Table(title=_conditions(rows, plan), caption=caption)
    for column in ("nodes", "shards", "transfers per second", "growth", "processor time, sampled", "everyone", "ratio"):
        table.add_column(column, justify="right")
    for row in rows:
        growth = _aimed(row.growth, None if plan.cross_percent else GROWTH_MIN, at_least=True)
        cost = _aimed(row.cost, None if plan.cross_percent else COST_MAX.get(row.nodes), at_least=False)
        table.add_row(
            str(row.nodes),
            str(row.shards),
            "" if row.per_second is None else f"{row.per_second:,.0f}",
            growth if _is_saturated(row, plan) else f"nodes not saturated: raise --backlog above {plan.backlog}",
            f"{row.sampled_seconds:.2f} s",
            "" if row.everyone_seconds is None else f"{row.everyone_seconds:.2f} s",
            cost if row.is_load_met else "load not met: choose a lower --rate",
        )
    return table


def _aimed(value: float | None, aim: float | None, *, at_least: bool) -> str:
    if value is None:
        return ""
    if aim is None or (value >= aim if at_least else value <= aim):
        return f"{value:.2f}"
    return f"{value:.2f} (aim: {'at least' if at_least else 'at most'} {aim:g})"


def make_chart(rows: Sequence[Row], plan: Plan) -> str:
    """Return the SVG chart of a run that has measured throughput."""
    rates = [row.per_second or 0.0 for row in rows]
    texts = [f"{row.per_second:,.0f}" + ("" if row.growth is None else f" ({row.growth:.2f}x)") for row in rows]
    idle = [(row.idle_share or 0.0) / plan.share for row in rows]
    return draw_bars(
        "More nodes and shards, with the same processor per node",
        f"{_conditions(rows, plan)}.",
        [f"{counted(row.shards, 'shards')}\n{row.nodes} nodes" for row in rows],
        [
            Panel("Transfers per second", rates, texts),
            Panel("Part of a node's share that idle chains take", idle, [f"{part:.0%}" for part in idle], full_scale=1),
        ],
        has_warnings=bool(find_warnings(rows, plan)),
    )
