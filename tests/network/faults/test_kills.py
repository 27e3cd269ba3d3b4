"""Nodes are killed at random moments under load, for ten seconds here and for longer with `make soak-network`."""

import os
import random
import time

import pytest

from tests.network.harness import Load, NetworkCluster, say

SECONDS = float(os.environ.get("SOAK_SECONDS", "10"))
SEED = int(os.environ.get("SOAK_SEED", "1"))
UP_SECONDS = 4.0
"""The longest time between a start and the next kill."""


def kill_at_random(cluster: NetworkCluster, seed: int) -> tuple[int, int]:
    """Repeatedly kill a random node and restart it shortly after. Return the number of kills and of accepted transfers."""
    dice, load, kills = random.Random(seed), Load(cluster), 0
    end = time.monotonic() + SECONDS
    while time.monotonic() < end:
        victim = dice.randrange(cluster.options.nodes)
        moment = time.monotonic() + dice.uniform(0, UP_SECONDS)
        while time.monotonic() < moment:
            load.send(dice.randrange(cluster.options.nodes))
        cluster.kill(victim)
        kills += 1
        moment = time.monotonic() + dice.uniform(0, UP_SECONDS / 2)
        while time.monotonic() < moment:
            load.send((victim + 1) % cluster.options.nodes)
        cluster.start(victim)
    return kills, load.sent


@pytest.mark.timeout(SECONDS + 480)
def test_nodes_killed_at_random_lose_nothing_and_agree(cluster: NetworkCluster) -> None:
    say(f"killing for {SECONDS:g} s, seed {SEED}")
    kills, sent = kill_at_random(cluster, SEED)
    cluster.wait_ready()
    heights = cluster.require_agreement()
    assert sent > 0
    say(f"{kills} kills, {sent} transfers: final heights {heights}")
