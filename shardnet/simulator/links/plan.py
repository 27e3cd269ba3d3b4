"""Derives a network with slow links from a seed: its bandwidths, its large transactions, and its messages between shards."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random

from primitives.blocks import TRANSACTION_BYTES_MAX
from primitives.limits import MESSAGES_PER_BLOCK
from shardnet.simulator.congestion.loads import RECIPIENT, Load, Payment
from shardnet.simulator.congestion.plan import ACCIDENTS_SHARE, STALL_MS, STALLED_SHARE, CongestionPlan
from shardnet.simulator.drawn import draw
from shardnet.simulator.links.wires import MBIT, Bandwidth

NODES = (2, 3, 4, 4, 4, 5, 7, 7)
SHARDS = (1, 2, 2)
UNEQUAL_SHARE = 0.5
"""Probability that each direction of each link draws its own rate. Otherwise all have the lowest."""
RATES = (MBIT, MBIT, 2 * MBIT, 10 * MBIT, 100 * MBIT)
DISTANCES_MS = (0, 25, 100)
LOADS = ((Load.LARGEST,), (Load.BATCHES,), (Load.LARGEST, Load.BATCHES))
DATA_BYTES_MAX = TRANSACTION_BYTES_MAX - 128
"""The call data of the largest transaction. Its other fields take nearly all of the rest."""
DATA_BYTES = (10_000, 50_000, 120_000, 120_000)
TOTAL_BYTES = (1_000_000, 3_000_000)
"""Minimum and maximum size of all large transactions together."""


@dataclass(frozen=True, slots=True)
class LinksPlan(CongestionPlan):
    """The configuration of a network with slow links. Its blocks have the limits of `shardnet up`."""

    shard_count: int
    bandwidths: tuple[Bandwidth, ...]
    """The rates of each validator's node, per hosted shard. Other nodes have the lowest."""
    large: tuple[Payment, ...]
    joins_under_load: bool
    """True if the observer joins as soon as the network has recovered, and False if it waits until the loads are mined."""

    @property
    def shards(self) -> int:
        return self.shard_count


def large_payment(shard: int, data_bytes: int) -> Payment:
    """Return a transfer within a shard that carries so much call data."""
    return Payment(shard, RECIPIENT, 1, bytes(data_bytes), shard, gas=21_000 + 10 * data_bytes)


def draw_links(seed: int) -> LinksPlan:
    """Return the plan of a seed. It takes personas, committees, pruning, overloads and a faulty peer from the seed's ordinary network."""
    rng = Random(f"links {seed}")
    nodes = rng.choice(NODES)
    shards = rng.choice(SHARDS)
    loads = rng.choice(LOADS) if shards > 1 else ()
    network = replace(draw(seed, nodes), is_real=False, is_flooded=False, upgrades=None, restore=None)
    if rng.random() >= ACCIDENTS_SHARE:
        network = replace(network, accidents=())
    rates = RATES if rng.random() < UNEQUAL_SHARE else RATES[:1]
    data_bytes = rng.choice(DATA_BYTES)
    shard = rng.randrange(shards)
    large = [large_payment(shard, data_bytes)] * (rng.randint(*TOTAL_BYTES) // data_bytes)
    return LinksPlan(
        nodes=nodes,
        network=network,
        loads=loads,
        divisor=1,
        distance_ms=rng.choice(DISTANCES_MS),
        stall_ms=rng.randint(*STALL_MS) if loads and rng.random() < STALLED_SHARE else 0,
        lacking=frozenset(),
        restarted=frozenset(),
        messages_per_block=MESSAGES_PER_BLOCK if loads else None,
        shard_count=shards,
        bandwidths=tuple(Bandwidth(rng.choice(rates), rng.choice(rates)) for _ in range(nodes)),
        large=(*large, large_payment(rng.randrange(shards), DATA_BYTES_MAX)),
        joins_under_load=rng.random() < 0.5,
    )
