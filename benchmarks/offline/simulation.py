"""Measures the speed of the simulator with all checks enabled, in consensus views per CPU second."""

from __future__ import annotations

import time

from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure
from shardnet.simulator.world import World

NAME = "simulation"
VALIDATORS = 7
WARM_UP_MS = 5_000
"""Length of the warm-up, in simulated milliseconds."""
MEASURED_MS = 60_000
"""Length of the measurement, in simulated milliseconds."""
TARGET_VIEWS_PER_SECOND = 250.0
STAND_INS = ("fast", "stand-in")
"""The measured configuration with stand-ins, as (signature scheme, executor)."""
REAL = ("bls", "reference")
"""The measured configuration with real components, as (signature scheme, executor)."""


def measure_simulation() -> list[Figure]:
    """Measure views per CPU second for seven validators on one shard and the beacon chain, at one block per second."""
    figures = []
    for parts, what in ((STAND_INS, "stand-ins"), (REAL, "real signatures, reference engine")):
        for faults in ("none", "standard"):
            target = TARGET_VIEWS_PER_SECOND if parts is STAND_INS and faults == "none" else None
            figures.append(Figure(NAME, f"{what}, faults {faults}", views_per_second(*parts, faults), "views/s", target, at_least=True))
    return figures


def views_per_second(signatures: str, executors: str, faults: str) -> float:
    """Return a simulation's consensus views per CPU second, shard plus beacon chain. The arguments are the `World` options of that name."""
    parameters = new_network_parameters(shard_count=1, idle_block_time_ms=new_network_parameters().block_time_ms)
    world = World(1, VALIDATORS, 1, faults, signatures, executors, parameters=parameters)

    def views() -> int:
        return max(sum(chain.engine.view for chain in node.core.chains) for node in world.nodes if node.is_alive)

    world.run_until(lambda: world.now_ms > WARM_UP_MS, 2 * WARM_UP_MS)
    before = views()
    started = time.process_time()
    world.run_until(lambda: world.now_ms > WARM_UP_MS + MEASURED_MS, 2 * MEASURED_MS)
    seconds = time.process_time() - started
    assert world.checks.violations == [], world.checks.violations
    return (views() - before) / seconds
