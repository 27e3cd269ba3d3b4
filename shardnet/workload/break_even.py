"""Finds the share of cross-shard actions below which several shards are faster than one."""

from __future__ import annotations

from collections.abc import Callable

from shardnet.workload.results import BreakEven, Limit, Row

STEP_PERCENT = 5


def find_break_even(baseline: Row, predict: Callable[[int], float], measure: Callable[[int], Row]) -> BreakEven | None:
    """Measure shares until one beats `baseline` and the next does not. Both functions take a share in percent.

    `predict` returns a rate, and only chooses where to begin. A wrong prediction costs more rows, but changes no result.
    Return None if no action of a row succeeds. Its rate would tell that the application has stopped, and nothing about the shards.
    """
    to_beat = baseline.total.actions_per_second
    percent = max((each for each in range(0, 101, STEP_PERCENT) if predict(each) > to_beat), default=0)
    rows: dict[int, Row] = {}
    while 0 <= percent <= 100 and percent not in rows:
        rows[percent] = measure(percent)
        if not rows[percent].total.succeeded:
            return None
        percent += STEP_PERCENT if rows[percent].total.actions_per_second > to_beat else -STEP_PERCENT
    faster = max((each for each, row in rows.items() if row.total.actions_per_second > to_beat), default=None)
    not_faster = min((each for each, row in rows.items() if row.total.actions_per_second <= to_beat), default=None)
    bracket = [rows[each] for each in (faster, not_faster) if each is not None]
    basis = [baseline, *bracket]
    return BreakEven(
        shards=bracket[0].shards,
        faster_at_percent=faster,
        not_faster_at_percent=not_faster,
        is_steady=all(row.is_steady for row in basis),
        has_failures=any(row.total.failed for row in basis),
        is_full=all(row.bottleneck.limit is not Limit.RATE for row in basis),
    )
