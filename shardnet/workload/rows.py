"""Measures one row of the table: the highest rate of a mix of actions, and the waits under a light load."""

from __future__ import annotations

import math
from statistics import median

from shardnet.workload.bottleneck import find_bottleneck
from shardnet.workload.driver import Driver
from shardnet.workload.loads import FullLoad, Load, PacedLoad
from shardnet.workload.meter import TOLERANCE, Meter, Tally
from shardnet.workload.probing import Probe
from shardnet.workload.results import Figures, Limit, Row

STRETCHES = (1, 2, 4)
"""In rounds, a stretch that is not steady is followed by a longer one. These are their lengths, in multiples of `--blocks`."""
SETTLING_BLOCKS = 2
"""The warm-up lasts this much longer than the slowest action."""
DELAYED_SHARE_MIN = 0.75
"""In rounds, the load fills the blocks if something has been delayed in at least this share of them."""
BOOST = 1.5
LIGHT_SHARE = 0.4
"""Waits are measured at this share of the highest rate. Above half, a real base fee would rise without end."""
LIGHT_BLOCKS = 3


def measure_highest_rate(driver: Driver, probe: Probe, cross_percent: int, blocks: int) -> Row:
    """Return the row for a load that fills the blocks, or else keeps the nodes busy."""
    cross_share = cross_percent / 100
    load = FullLoad(driver, cross_share, probe.crossing_seconds if cross_percent else probe.local_seconds)
    is_real = driver.engine.is_real
    for stretch in STRETCHES:
        load.run(load.idle_blocks + SETTLING_BLOCKS)
        meter = load.run(stretch * blocks)
        is_full = is_real or len(meter.delayed_times) >= DELAYED_SHARE_MIN * stretch * blocks
        # On real nodes, a longer run would raise the base fee further.
        if is_real or (is_full and meter.is_steady) or not meter.total.succeeded:
            break
        if not is_full:
            load.boost *= BOOST
    driver.drain()
    light = meter
    if meter.rate:
        light = PacedLoad(driver, cross_share, LIGHT_SHARE * meter.rate).run(math.ceil(load.idle_blocks) + LIGHT_BLOCKS)
        driver.drain()
    return _row(driver, cross_percent, meter, light, _client_limit(load) or (None if is_full else Limit.RATE))


def measure_fixed_rate(driver: Driver, probe: Probe, cross_percent: int, blocks: int, per_second: float) -> Row:
    """Return the row for a load that starts this many actions per second."""
    load = PacedLoad(driver, cross_percent / 100, per_second)
    load.run(probe.crossing_seconds / driver.engine.block_seconds + SETTLING_BLOCKS)
    meter = load.run(blocks)
    driver.drain()
    offered = per_second * blocks * driver.engine.block_seconds
    keeps_up = meter.total.succeeded + meter.total.failed >= math.floor((1 - TOLERANCE - 1 / blocks) * offered)
    return _row(driver, cross_percent, meter, meter, Limit.RATE if keeps_up else _client_limit(load))


def _client_limit(load: Load) -> Limit | None:
    return Limit.CLIENT if load.was_client_slow else None


def _row(driver: Driver, cross_percent: int, meter: Meter, light: Meter, known_limit: Limit | None) -> Row:
    def figures(tally: Tally, waits: Tally) -> Figures:
        count = tally.succeeded
        failed = tally.first_failed
        return Figures(
            actions_per_second=meter.rate * count / (meter.total.succeeded or 1),
            succeeded=count,
            failed=tally.failed,
            failure=str(driver.workload.mistake_at(failed.step, failed.failure())) if failed and failed.failure else None,
            crossed_share=tally.crossed / count if count else None,
            gas=tally.gas / count if count else None,
            fee_wei=tally.fee_wei // count if count else None,
            local_wait_seconds=median(waits.local_waits) if waits.local_waits else None,
            crossing_wait_seconds=median(waits.crossing_waits) if waits.crossing_waits else None,
        )

    has_only_failures = meter.total.failed and not meter.total.succeeded
    return Row(
        shards=len(driver.shards),
        cross_percent=cross_percent,
        total=figures(meter.total, light.total),
        actions={name: figures(meter.by_name[name], light.by_name[name]) for name in driver.workload.shares},
        actions_per_block=meter.actions_per_block,
        blocks=max(len(shard.successes) for shard in meter.shards),
        is_steady=meter.is_steady,
        halves=meter.halves,
        bottleneck=find_bottleneck(meter, driver.engine, driver.shards, Limit.FAILURES if has_only_failures else known_limit),
    )
