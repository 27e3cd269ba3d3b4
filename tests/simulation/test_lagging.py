"""Chains keep progressing when a validator whose vote is needed responds up to six seconds late."""

import pytest

from node.faults.personas.registry import PERSONAS
from shardnet.simulator import World

SILENCE_MS_MAX = 80_000
"""Between two final blocks. Delta has to grow from 250 ms to 4 s first."""


@pytest.mark.parametrize("seed", [1, 2])
def test_beacon_chain_progresses_when_every_vote_is_delayed(seed):
    world = World(seed, nodes=3, shards=1, faults="none", executors="stand-in")
    world.nodes[1].settings.persona_type = PERSONAS["lagger"]
    node = world.nodes[0]
    for height in range(1, 26):
        reached = world.run_until(lambda: node.is_alive and node.core.beacon.tree.head.info.height >= height, SILENCE_MS_MAX)  # noqa: B023
        assert reached, f"height {height} at {world.now_ms} ms; {world.checks.violations}"
