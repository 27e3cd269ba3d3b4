"""Derives a congested network from a seed: its limits, its loads, and the obstacles that turn them into a backlog."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random

from primitives.parameters import Parameters
from shardnet.simulator.congestion.loads import CALLS, Load
from shardnet.simulator.drawn import DrawnNetwork, draw

GAS_LIMIT = 150_000_000
"""The gas limit of `shardnet up`."""
SMALL_DIVISOR = 5
"""Most networks divide all limits of a block by this number. With a larger one, no gas limit would pay for the largest message."""
BLOCK_LIMITS = (
    "gas_limit",
    "block_bytes_max",
    "inbound_bytes_max",
    "inbound_call_gas_max",
    "receipt_gas_max",
    "receipts_per_block_max",
    "outbox_bytes_per_block_max",
)
DEFAULT_LIMITS_SHARE = 0.1
LOAD_SHARE = 0.35
"""Probability of each load besides the one that every network has."""
DISTANT_SHARE = 0.2
DISTANCE_MS = (100, 250)
STALLED_SHARE = 0.4
STALL_MS = (10_000, 30_000)
LACKING_SHARE = 0.5
RESTART_SHARE = 0.5
ACCIDENTS_SHARE = 0.15
"""Probability that a network keeps the accidents of its seed. They make a run several times longer."""
NODES = (2, 3, 4, 4, 4, 5)
DISTANT_NODES = 8
"""Number of distant validators. With sampled committees, some of them host only one end of a channel."""


@dataclass(frozen=True, slots=True)
class CongestionPlan:
    """The configuration of a congested network. Most messages go from shard `loads.SOURCE` to shard `loads.DESTINATION`."""

    nodes: int
    network: DrawnNetwork
    loads: tuple[Load, ...]
    divisor: int
    """The number by which the default limits of a block are divided."""
    distance_ms: int
    """The additional delay of every link, also after the faults have ended."""
    stall_ms: int
    """The time for which the destination's consensus messages are lost while the loads begin."""
    lacking: frozenset[int]
    """The nodes that get no bundles of the channel until the network has recovered from its other faults."""
    restarted: frozenset[int]
    """The nodes that restart after that recovery, and so lose the receipts that they hold."""

    @property
    def shards(self) -> int:
        return 3 if Load.HOT_SHARD in self.loads else 2

    def parameters(self) -> Parameters:
        """Return the network's parameters, with this plan's limits and with timeouts that suit its distance."""
        full = self.network.parameters(self.shards).model_copy(update={"gas_limit": GAS_LIMIT})
        values = {name: getattr(full, name) for name in full.model_fields_set}
        values.update({name: getattr(full, name) // self.divisor for name in BLOCK_LIMITS}, delta_ms=full.delta_ms + self.distance_ms)
        return Parameters(**values)


def draw_congestion(seed: int) -> CongestionPlan:
    """Return the plan of a seed. It takes personas, pruning, overloads and a faulty peer from the seed's ordinary network."""
    rng = Random(f"congestion {seed}")
    is_distant = rng.random() < DISTANT_SHARE
    nodes = DISTANT_NODES if is_distant else rng.choice(NODES)
    first = Load.BATCHES if is_distant else rng.choice(list(Load))
    loads = tuple(load for load in Load if load is first or rng.random() < LOAD_SHARE)
    network = replace(draw(seed, nodes), is_real=False, is_flooded=False, upgrades=None, restore=None)
    if rng.random() >= ACCIDENTS_SHARE:
        network = replace(network, accidents=())
    if is_distant:
        # A committee of four seats tolerates only one misbehaving validator.
        network = replace(network, is_sampled=True, personas=dict(list(network.personas.items())[:1]))
    if is_distant or CALLS.intersection(loads):
        # Rules 1 have no optional deliveries, so a backlog of calls would take a block for each.
        network = replace(network, has_staking=True, second_epoch=None)
    lacking = rng.choice((1, nodes // 2, nodes // 2, nodes - 1, nodes)) if rng.random() < LACKING_SHARE else 0
    if is_distant:
        lacking = lacking or nodes
    restarted = rng.randint(1, nodes) if lacking and rng.random() < RESTART_SHARE else 0
    return CongestionPlan(
        nodes=nodes,
        network=network,
        loads=loads,
        divisor=1 if rng.random() < DEFAULT_LIMITS_SHARE else SMALL_DIVISOR,
        distance_ms=rng.randint(*DISTANCE_MS) if is_distant else 0,
        stall_ms=rng.randint(*STALL_MS) if rng.random() < STALLED_SHARE else 0,
        lacking=frozenset(rng.sample(range(nodes), lacking)),
        restarted=frozenset(rng.sample(range(nodes), restarted)),
    )
