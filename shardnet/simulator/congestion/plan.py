"""Derives a congested network from a seed: its limits, its loads, and the obstacles that turn them into a backlog."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from random import Random
from typing import Self

from primitives.limits import MESSAGES_PER_BLOCK, WIDE_LIMITS
from primitives.parameters import Parameters
from shardnet.simulator.congestion.loads import CALLS, Load
from shardnet.simulator.drawn import DrawnNetwork, draw
from shardnet.simulator.rules import RulesChoice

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
NARROW_SHARE = 0.5
"""Probability that a network under named rules starts with 500 messages per block, whatever their default is."""
SPENDING_SHARE = 0.5
WIDE_WAVE_SHARE = 0.4
"""Probability that the wave exceeds a block with wide limits. Otherwise it has `WAVE_BLOCKS` blocks of 500 messages."""
WAVE_BLOCKS = 2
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
    messages_per_block: int | None = field(default=None, kw_only=True)
    """The limit at genesis before it is divided, or None for the default of the rules."""
    has_spending_calls: bool = field(default=False, kw_only=True)
    wave_messages: int = field(default=0, kw_only=True)
    """Number of transfers that follow the loads. If the network upgrades, they are sent at that moment."""

    @property
    def shards(self) -> int:
        return 3 if Load.HOT_SHARD in self.loads else 2

    def parameters(self) -> Parameters:
        """Return the network's parameters, with this plan's limits and with timeouts that suit its distance."""
        chosen = RulesChoice(messages_per_block=self.messages_per_block).apply_to(self.network.parameters(self.shards))
        full = chosen.model_copy(update={"gas_limit": GAS_LIMIT})
        values = {name: getattr(full, name) for name in full.model_fields_set}
        values.update({name: getattr(full, name) // self.divisor for name in BLOCK_LIMITS}, delta_ms=full.delta_ms + self.distance_ms)
        return Parameters(**values)

    def load_parameters(self) -> Parameters:
        """Return the parameters that size the loads. They ignore wider limits, under which every load would cost eight times as much."""
        return replace(self, messages_per_block=MESSAGES_PER_BLOCK).parameters()

    def under(self, rules_version: int | None, seed: int) -> Self:
        """Return this plan for a network that ends under the given rules, if any, with the loads that tell those rules apart."""
        if not rules_version:
            return self
        rng = Random(f"loads under rules {seed}")
        plan = replace(self, network=self.network.under(rules_version, seed))
        if not self.loads:
            return plan
        is_wide = rng.random() < WIDE_WAVE_SHARE
        wave_messages = WIDE_LIMITS.receipts_per_block_max + MESSAGES_PER_BLOCK if is_wide else WAVE_BLOCKS * MESSAGES_PER_BLOCK
        return replace(
            plan,
            messages_per_block=MESSAGES_PER_BLOCK if rng.random() < NARROW_SHARE else None,
            has_spending_calls=rng.random() < SPENDING_SHARE,
            wave_messages=wave_messages // self.divisor,
        )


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
        messages_per_block=MESSAGES_PER_BLOCK,  # The loads would not fill wider blocks.
    )
