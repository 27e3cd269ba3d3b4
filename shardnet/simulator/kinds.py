"""The kinds of seeds that draw their whole network, including its nodes and shards."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from shardnet.simulator.congestion.plan import CongestionPlan, draw_congestion
from shardnet.simulator.congestion.script import run_congested
from shardnet.simulator.links.plan import draw_links
from shardnet.simulator.links.script import run_slow_links
from shardnet.simulator.low_limits.plan import LowLimitsPlan, draw_low_limits
from shardnet.simulator.low_limits.script import run_low_limits
from shardnet.simulator.runs import SimulationReport


class Kind(NamedTuple):
    """The function that returns a seed's plan, and the one that runs a seed under a fault profile and, unless None, a rules version."""

    draw: Callable[[int], CongestionPlan | LowLimitsPlan]
    run: Callable[[int, str, int | None], SimulationReport]


KINDS = {
    "congested": Kind(draw_congestion, run_congested),
    "slow-links": Kind(draw_links, run_slow_links),
    "low-limits": Kind(draw_low_limits, run_low_limits),
}
"""Each kind by the name of its option."""
