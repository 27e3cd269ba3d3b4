"""Runs the simulations that must give identical results on the sources and on the compiled copy, and prints them as JSON.

Usage: `python compared.py FOLDER SUFFIX`. The runs cover several seeds, one with real signatures and the reference EVM, every persona, and
broken networks that the checks must detect. Three runs are also timed.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Iterator

import consensus.committee
import node.core.core
from node.faults.personas.registry import PERSONAS
from shardnet.simulator import world as worlds
from shardnet.simulator.drawn import REAL_EVERY_SEEDS, run_drawn
from shardnet.simulator.runs import SimulationReport, play, run
from shardnet.simulator.world import World

_TIMED_SEEDS = range(1, 4)
_TIMED_VIEWS = 30
_VIEWS = 10
_REAL_VIEWS = 4
_PRUNING_SEED = 63
"""A seed in which a validator follows a committee change to a checkpoint, and downloads its shards."""


def wrong_conduct() -> SimulationReport:
    """Simulate a supposedly honest validator that votes twice in one view."""
    world = World(1, 4, 1, "none", "fast", "stand-in")
    world.nodes[2].settings.persona_type = PERSONAS["double-voter"]
    world.plan(_VIEWS)
    return play(world, _VIEWS, "")


def wrong_block() -> SimulationReport:
    """Simulate a network whose agreement check already holds a conflicting block for a future height."""
    world = World(2, 4, 1, "none", "fast", "stand-in")
    world.plan(_VIEWS)
    world.checks.agreement.blocks[0, 3] = bytes(32)
    return play(world, _VIEWS, "")


def _others() -> Iterator[SimulationReport]:
    yield run_drawn(REAL_EVERY_SEEDS, 4, 1, _REAL_VIEWS)
    yield run_drawn(_PRUNING_SEED, may_upgrade=False)
    for name in PERSONAS:
        yield run(5, 4, 1, _VIEWS, "heavy", personas={3: name}, executors="stand-in")
    for broken in (wrong_conduct(), wrong_block()):
        assert broken.violations, "something is wrong, and no checker has noticed"
        yield broken


def _summary(report: SimulationReport) -> list[object]:
    return [report.replay, report.digest, report.blocks, report.violations, report.simulated_seconds]


def main(folder: str, suffix: str) -> None:
    """Run the simulations, after checking that the imported modules are in `folder` and their files end with `suffix`."""
    for module in (consensus.committee, node.core.core, worlds):
        assert module.__file__ is not None
        assert module.__file__.startswith(folder), module.__file__
        assert module.__file__.endswith(suffix), module.__file__
    run_drawn(9, 4, 1, 4, "none")  # Warm up the per-process caches.
    started = time.process_time()
    timed = [run_drawn(seed, views=_TIMED_VIEWS) for seed in _TIMED_SEEDS]
    seconds = time.process_time() - started
    print(json.dumps({"seconds": seconds, "runs": [_summary(report) for report in (*timed, *_others())]}))


if __name__ == "__main__":
    main(*sys.argv[1:])
