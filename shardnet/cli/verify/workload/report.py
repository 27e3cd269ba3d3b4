"""Presents the results of a workload as a table with notes, and as a chart."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator, Sequence
from pathlib import Path

from primitives.support.texts import printable
from shardnet.cli.verify.bar_chart import Panel, draw_bars
from shardnet.client.format import counted, round_coins, show_gas_price
from shardnet.client.sender import TIP_WEI
from shardnet.workload.results import BreakEven, Figures, Limit, Row, Study
from shardnet.workload.rows import LIGHT_SHARE

WIDTH = 120
_COLUMNS = ("shards", "cross", "actions/s", "gas", "coins", "wait s", "failed", "limited by")
_MISMATCH_PERCENT = 2
"""A row shows the share of actions that really crossed if it differs from the requested one by more than this."""


def describe(study: Study) -> str:
    """Return the table, its notes, and the verdicts."""
    notes = [_conditions(study), *_failures(study), *_caveats(study)]
    paragraphs = [_table(study), "\n".join(textwrap.fill(printable(note), WIDTH) for note in notes)]
    if verdicts := _verdicts(study):
        paragraphs.append("\n".join(verdicts))
    return "\n\n".join(paragraphs)


def _table(study: Study) -> str:
    lines: list[Sequence[str]] = [_COLUMNS]
    for row in study.rows:
        rate, *others = _cells(row.total)
        if not row.is_steady:
            rate = f"{min(row.halves):,.1f} to {max(row.halves):,.1f}"
        limit = _limit(row) + ("" if row.is_steady else " (not steady)")
        lines.append((str(row.shards), _share(row.cross_percent, row.total), rate, *others, limit))
        if len(row.actions) > 1:
            lines += [(name, _real_share(figures), *_cells(figures), "") for name, figures in row.actions.items()]
    widths = [max(len(line[column]) for line in lines) for column in range(len(_COLUMNS) - 1)]
    return "\n".join(printable("  ".join([*map(str.rjust, line, widths), line[-1]]).rstrip()) for line in lines)


def _share(percent: int, figures: Figures) -> str:
    is_different = figures.crossed_share is not None and abs(100 * figures.crossed_share - percent) > _MISMATCH_PERCENT
    return f"{percent}% (really {_real_share(figures)})" if is_different else f"{percent}%"


def _real_share(figures: Figures) -> str:
    return "-" if figures.crossed_share is None else f"{figures.crossed_share:.0%}"


def _cells(figures: Figures) -> list[str]:
    waits = ["-" if wait is None else f"{wait:.1f}" for wait in (figures.local_wait_seconds, figures.crossing_wait_seconds)]
    return [
        f"{figures.actions_per_second:,.1f}",
        "-" if figures.gas is None else f"{figures.gas:,.0f}",
        "-" if figures.fee_wei is None else round_coins(figures.fee_wei),
        " / ".join(waits),
        f"{figures.failed:,}",
    ]


def _limit(row: Row) -> str:
    found = row.bottleneck
    function = "" if found.function is None else f", {found.function_share:.0%} by {found.function}"
    if found.limit in (Limit.GAS, Limit.DELIVERIES):
        return f"{found.limit} on shard {found.shard}{function}"
    if found.limit is Limit.FAILURES:
        return found.limit
    if found.limit is Limit.OUTBOX:
        return f"Outbox on shard {found.shard}"
    return f"{found.limit}; the blocks of shard {found.shard} are {found.block_share:.0%} full"


def _conditions(study: Study) -> str:
    blocks = f"one block of {study.gas_limit:,} gas per {'second' if study.block_seconds == 1 else f'{study.block_seconds:g} s'}"
    if study.is_real:
        return f"Each shard aims for {blocks}. The base fee reached {show_gas_price(study.highest_base_fee_wei)}."
    return f"Each shard mined {blocks}, at a base fee of {show_gas_price(study.highest_base_fee_wei)}."


def _failures(study: Study) -> Iterator[str]:
    reasons = dict.fromkeys(figures.failure for row in study.rows for figures in row.actions.values() if figures.failure)
    if reasons:
        first = next(iter(reasons))
        yield f"Failed actions take up blocks, but count in no other figure. The first failure: {first}"
        if "out of gas" in first:
            yield "A transaction's gas limit comes from estimates of earlier ones. If its gas depends on its arguments, pass `gas=`."


def _caveats(study: Study) -> Iterator[str]:
    yield f"Gas and coins include an action's messages. Transactions pay a tip of {show_gas_price(TIP_WEI)}, and messages pay none."
    load = f"under a load of {LIGHT_SHARE:.0%} of the row's rate" if study.offered_rate is None else "at the offered rate"
    yield f"The two waits are the medians of local and of cross-shard actions, {load}."
    if study.is_real:
        per_block = ", ".join(f"{row.actions_per_block:,.1f}" for row in study.rows)
        yield f"Actions per block: {per_block}. Busy nodes can make fewer blocks than they aim for, which lowers the rate per second."
        yield "If this client shares a machine with the nodes, it takes processor time from them."
    else:
        yield "These rates show what blocks hold, not what processors manage: measure that with --rpc, on a running network."
        yield "Blocks that are more than half full raise a real base fee, so only half of each rate is sustainable."
    if not all(row.is_steady for row in study.rows):
        yield "A rate that is not steady shows the two halves of its run. Try more --blocks, or see whether the actions change over time."


def _verdicts(study: Study) -> list[str]:
    baseline = study.rows[0]
    compared = {row.shards: row for row in study.rows if row.shards > 1 and baseline.shards == 1}
    if not study.follows_shard:
        ratios = [_ratio(row, baseline) for row in compared.values()]
        return ["The actions cross equally often whatever their argument `shard` is, so there is no break-even share.", *ratios]
    found = {each.shards: each for each in study.break_even}
    return [_verdict(found[shards]) if shards in found else _no_verdict(shards) for shards in compared]


def _no_verdict(shards: int) -> str:
    return f"{shards} shards cannot be compared with one, because a row has no successful action."


def _ratio(row: Row, baseline: Row) -> str:
    if not (row.total.succeeded and baseline.total.succeeded):
        return _no_verdict(row.shards)
    doubts = _doubts(
        is_steady=row.is_steady and baseline.is_steady,
        has_failures=row.total.failed + baseline.total.failed > 0,
        is_full=Limit.RATE not in (row.bottleneck.limit, baseline.bottleneck.limit),
    )
    ratio = row.total.actions_per_second / baseline.total.actions_per_second
    return f"{row.shards} shards reach {ratio:.2f} times the rate of one.{doubts}"


def _doubts(*, is_steady: bool, has_failures: bool, is_full: bool) -> str:
    """Return the sentence that follows a verdict if its rows may mislead, with a leading space."""
    doubts = {
        "a rate that is not steady": not is_steady,
        "a row in which actions failed": has_failures,
        "a load that did not fill the blocks": not is_full,
    }
    found = [doubt for doubt, applies in doubts.items() if applies]
    return f" This rests on {', and on '.join(found)}." if found else ""


def _verdict(found: BreakEven) -> str:
    doubts = _doubts(is_steady=found.is_steady, has_failures=found.has_failures, is_full=found.is_full)
    if found.faster_at_percent is None:
        return f"{found.shards} shards are no faster than one, even with --cross 0%.{doubts}"
    if found.not_faster_at_percent is None:
        return f"{found.shards} shards are faster than one, even with --cross 100%.{doubts}"
    shares = f"if {found.faster_at_percent}% of the actions use another shard, but not if {found.not_faster_at_percent}% do"
    return f"{found.shards} shards are faster than one {shares}.{doubts}"


def draw_chart(path: Path, study: Study) -> str:
    """Return an SVG chart of each row's rate and gas."""
    rates = [row.total.actions_per_second for row in study.rows]
    gas = [row.total.gas or 0 for row in study.rows]
    rate_texts = [f"{'' if row.is_steady else '~'}{rate:,.1f}" for row, rate in zip(study.rows, rates, strict=True)]
    panels = [Panel("Actions per second", rates, rate_texts), Panel("Gas per action", gas, [f"{each:,.0f}" for each in gas])]
    labels = [f"{counted(row.shards, 'shards')}\n{row.cross_percent}%" for row in study.rows]
    has_warnings = any(row.total.failed or not row.is_steady for row in study.rows)
    notes = ["The percentage below a bar is its share of cross-shard actions.", *_verdicts(study)]
    notes += [] if study.is_real else ["These rates show what blocks hold, not what processors manage."]
    return draw_bars(printable(path.name), _conditions(study), labels, panels, has_warnings=has_warnings, notes=notes)
