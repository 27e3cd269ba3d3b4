"""Derives a network with low limits from a seed: its limits, its long faults, and the nodes that miss them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum
from random import Random

from shardnet.simulator.drawn import DrawnNetwork, draw
from shardnet.simulator.low_limits.limits import LIMITS

NODES = (3, 4, 4, 4, 4, 7)
SHARDS = (1, 1, 2)
LOWERED_SHARE = 0.6
"""Probability that a limit is lowered."""
FAULT_VIEWS = (25, 60)
"""Minimum and maximum length of a fault, in views of its chain."""
ABSENCE_SHARE = 0.4
"""Probability that a validator misses the faults, and is needed for a quorum afterwards."""
RESTART_SHARE = 0.3
"""Probability that a node restarts during a fault. As often, all nodes do."""
HANG_SHARE = 0.4
"""Probability that one node's executors hang during a fault."""
ENDLESS_EPOCH_BLOCKS = 10_000
"""Epoch length of a network with an absence. The absent validator would lose its seat at the end of an epoch."""


class Symptom(Enum):
    """The way in which a chain's consensus messages fail."""

    LATE_VOTES = "late votes"
    """Blocks are notarized after the validators have voted to skip their views, so they never become final."""
    NO_FINALIZE_VOTES = "no finalize votes"
    """Blocks are notarized at the usual pace."""
    NO_NOTARIZE_VOTES = "no notarize votes"
    """Proposals are executed, and their views are skipped."""


@dataclass(frozen=True, slots=True)
class LongFault:
    """A fault of one chain. The nodes in `restarted` crash while it lasts."""

    symptom: Symptom
    chain: int
    views: int
    restarted: frozenset[int]
    hung: int | None = None
    """The node whose executors hang while the fault lasts."""


@dataclass(frozen=True, slots=True)
class LowLimitsPlan:
    """The configuration of a network with low limits."""

    nodes: int
    shards: int
    network: DrawnNetwork
    limits: dict[str, int]
    faults: tuple[LongFault, ...]
    absent: int | None
    """The validator that misses the faults. When it returns, others stop until no quorum is left without it."""


def draw_low_limits(seed: int, rules_version: int | None = None) -> LowLimitsPlan:
    """Return the plan of a seed. It takes rules, committees, personas and pruning from the seed's ordinary network."""
    rng = Random(f"low limits {seed}")
    nodes = rng.choice(NODES)
    shards = rng.choice(SHARDS)
    network = replace(draw(seed, nodes), is_real=False, is_flooded=False, upgrades=None, restore=None, accidents=(), peer_fault=None)
    absent = rng.randrange(nodes) if nodes > 3 and rng.random() < ABSENCE_SHARE else None
    if absent is not None:
        network = replace(network, personas={}, epoch_length=ENDLESS_EPOCH_BLOCKS, second_epoch=None, is_sampled=False)
    hangs = Random(f"hangs {seed}")
    faults = tuple(_draw_fault(rng, hangs, nodes, shards) for _ in range(rng.randint(1, 2)))
    drawn = {name: (Random(f"{name} {seed}"), limit.values) for name, limit in LIMITS.items()}
    limits = {name: own.choice(values) for name, (own, values) in drawn.items() if own.random() < LOWERED_SHARE}
    network = network.under(rules_version, seed)
    if absent is not None and rules_version and network.upgrades is not None:
        # A leader tries an upgrade once per epoch. In an endless epoch, a fault can use up all attempts.
        network = replace(network, upgrades=replace(network.upgrades, rules_version=rules_version, versions=()))
    return LowLimitsPlan(nodes, shards, network, limits, faults, absent)


def _draw_fault(rng: Random, hangs: Random, nodes: int, shards: int) -> LongFault:
    restarts_all = rng.random() < RESTART_SHARE
    return LongFault(
        symptom=rng.choice(list(Symptom)),
        chain=rng.randint(0, shards),
        views=rng.randint(*FAULT_VIEWS),
        restarted=frozenset(node for node in range(nodes) if restarts_all or rng.random() < RESTART_SHARE),
        hung=hangs.randrange(nodes) if hangs.random() < HANG_SHARE else None,
    )
