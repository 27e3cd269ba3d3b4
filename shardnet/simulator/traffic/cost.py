"""Estimates the CPU time and the peak memory of a replay, as sums of the prices of its parts.

The prices were fitted to replays on the machine of docs/reference/performance.md. Time differs with the processor, but memory hardly does.
"""

from __future__ import annotations

from typing import NamedTuple

from shardnet.simulator.traffic.forecast import Forecast
from shardnet.simulator.traffic.plan import Plan

PROCESS_SECONDS = 3
PROCESS_BYTES = 140_000_000
"""Memory of a process that has loaded the simulator and the native interpreter."""
MEMORY_MARGIN = 1.4
"""The prices fit runs of up to 70,000 rows. One of 160,000 took over a third more memory, and too low an estimate would miss a warning."""
EXTRA_BEACON_BLOCKS = 5
"""Number of beacon blocks before the first row is sent and after the last one has arrived."""


class Cost(NamedTuple):
    """The resources of the process that performs a replay."""

    cpu_seconds: float
    memory_bytes: int


def cost_of(plan: Plan, course: Forecast) -> Cost:
    """Return the estimated cost of a replay without faults."""
    rows = len(plan.traffic.transfers)
    addresses = len(plan.traffic.addresses())
    beacon_copies = plan.nodes * (min(course.steps, course.blocks) + EXTRA_BEACON_BLOCKS)
    parts = (
        # count, milliseconds of each, kilobytes of each
        (rows, 0.3, 1.9),
        (rows * plan.seats, 0.29, 2.5),
        (course.crossings * plan.seats, 0.5, 3),
        (addresses, 0.17, 1),
        (addresses * plan.seats, 0.04, 1),
        (course.passed_over, 0.013, 0),
        (course.steps, 1, 0),
        (course.blocks * plan.seats, 5, 20),
        (beacon_copies, 5, 20),
        (beacon_copies * plan.nodes, 0.4, 2),  # Each node receives the votes of all others.
    )
    return Cost(
        cpu_seconds=PROCESS_SECONDS + sum(count * ms for count, ms, _ in parts) / 1000,
        memory_bytes=PROCESS_BYTES + round(MEMORY_MARGIN * 1000 * sum(count * kilobytes for count, _, kilobytes in parts)),
    )
