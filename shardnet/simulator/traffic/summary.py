"""Condenses the result of a replay into the figures of one row of a table."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from statistics import fmean

from primitives.hashing import sha256
from shardnet.simulator.traffic.bottleneck import Limit, find_limits
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.results import Result, Status


@dataclass(frozen=True, slots=True)
class Summary:
    """The figures of one run (docs/reference/replays.md#the-files). None stands for a figure without any sample."""

    shards: int
    nodes: int
    transactions: int
    arrived: int
    failed: int
    unfinished: int
    crossing_percent: float
    seconds: float
    per_second: float
    wait_mean_seconds: float | None
    wait_p50_seconds: float | None
    wait_p95_seconds: float | None
    wait_p99_seconds: float | None
    gas_used: int
    busiest_over_mean: float | None
    peak_base_fee_wei: int | None
    held_back: int
    resent: int
    limited_by: list[Limit]
    digest: str


def summarize(plan: Plan, result: Result) -> Summary:
    """Return the figures of the whole run, including its start and its end."""
    outcomes = result.outcomes
    statuses = Counter(outcome.status for outcome in outcomes)
    waits = sorted((outcome.arrived_ms - outcome.sent_ms) / 1000 for outcome in outcomes if outcome.arrived_ms is not None)
    seconds = max(outcome.arrived_ms or 0 for outcome in outcomes) / 1000
    gas = [sum(block.gas_used for block in chain) for chain in result.chains]
    blocks = [block for chain in result.chains for block in chain]
    times = [(outcome.sent_ms, outcome.confirmed_ms, outcome.finalized_ms, outcome.credited_ms) for outcome in outcomes]
    return Summary(
        shards=plan.shards,
        nodes=plan.nodes,
        transactions=len(outcomes),
        arrived=statuses[Status.ARRIVED],
        failed=statuses[Status.FAILED],
        unfinished=statuses[Status.UNFINISHED],
        crossing_percent=round(100 * fmean(outcome.crosses for outcome in outcomes), 2),
        seconds=seconds,
        per_second=round(len(waits) / seconds, 2) if waits else 0.0,
        wait_mean_seconds=round(fmean(waits), 3) if waits else None,
        wait_p50_seconds=_percentile(waits, 50),
        wait_p95_seconds=_percentile(waits, 95),
        wait_p99_seconds=_percentile(waits, 99),
        gas_used=sum(gas),
        busiest_over_mean=round(max(gas) / fmean(gas), 2) if any(gas) else None,
        peak_base_fee_wei=max((block.base_fee_wei for block in blocks), default=None),
        held_back=sum(outcome.held_ms > 0 for outcome in outcomes),
        resent=result.resent,
        limited_by=find_limits(plan, result),
        digest="0x" + sha256(b"".join(block.hash for block in blocks) + repr(times).encode()).hex(),
    )


def _percentile(ordered: list[float], percent: int) -> float | None:
    """Return the smallest value that at least `percent` of the values do not exceed."""
    return ordered[(len(ordered) * percent - 1) // 100] if ordered else None
