"""Derives a random simulation setup from a seed, such as which nodes misbehave and which failures occur."""

from __future__ import annotations

import random
from dataclasses import dataclass, replace

from node.core.sync.ranges import WALK_BLOCKS_MAX
from node.faults.personas.names import PERSONA_NAMES
from primitives.parameters import Committees, Parameters
from primitives.settings.retention import Retention
from shardnet.simulator.abusers import ENDLESS_MS, JUST_OVER_MS, JUST_UNDER_MS, flood
from shardnet.simulator.accidents import ACCIDENTS, FAULTY_FIRST, LATE_VOTES, MIXED_DATABASES, Accidents
from shardnet.simulator.faults import HIDES, PEER_FAULTS
from shardnet.simulator.overload import Overload, draw_overloads
from shardnet.simulator.restores.script import RestorePlan, Restoring, draw_restore
from shardnet.simulator.rules import NO_CHOICE, RulesChoice
from shardnet.simulator.runs import SimulationReport, play
from shardnet.simulator.sync_faults import draw_sync_faults
from shardnet.simulator.upgrades import WALLETS, UpgradePlan, Upgrading, draw_upgrades, draw_upgrades_to
from shardnet.simulator.world import NODES_PER_NEWCOMER, QUICK_ECONOMY, World, newest_parameters

REAL_EVERY_SEEDS = 250
"""One in this many seeds is simulated with real BLS signatures and a real EVM. The other seeds use fast fakes."""
EPOCHS = (60, 60, 12, 8)
"""Epoch lengths to choose from, in beacon blocks. The short ones make a simulation cross an epoch boundary."""
CHANGES_SHARE = 0.5
"""Probability that a simulation tests a committee change by dropping one validator in epoch 1. Only with short epochs and 5+ nodes."""
SAMPLED_SHARE = 0.8
"""Probability that a simulation uses a separate committee for each shard.

Only some simulations qualify: they need short epochs, all validators active in epoch 1, and at most one misbehaving node.
"""
FLOODED_SHARE = 0.2
"""Probability that senders flood shard 0 of a random network with slow transactions. Misbehaving validators then propose all of them."""
ABUSERS = 12
PRUNED_SHARE = 0.25
"""Probability that nodes of a random network prune."""
ALL_PRUNE_SHARE = 0.75
"""Probability that every node of such a network prunes. Otherwise one or two validators keep everything."""
KEPT_SECONDS = (5, 5, 20, 45)
"""Values of `keep` to choose from. With the shortest, the number of kept blocks is the limit that counts."""
NODES = (2, 3, 4, 4, 7)
"""Numbers of validators to choose from."""
ACCIDENTS_SHARE = 0.6
"""Probability that a network has accidents. A pruning network always draws the accident `absence`."""
ACCIDENT_SHARES = {"absence": 0.75, "swap": 0.5}
"""Probability of specific accidents in a simulation that has accidents. Unlisted ones have `OTHER_ACCIDENT_SHARE`."""
OTHER_ACCIDENT_SHARE = 0.25
FAULTY_PEER_SHARE = 0.4
"""Probability that one node serves its peers badly. It is an additional observer, or a validator if there are four or more."""
MIXED_SHARE = 0.3
"""Probability that one validator restarts with databases of mixed ages."""
FAULTY_FIRST_SHARE = 0.3
"""Probability that a validator is absent, and reaches only a faulty peer when it returns."""
HIDES_SHARE = 0.5
"""Probability that this peer hides the beacon blocks. Otherwise it has one of `PEER_FAULTS`."""
STALL_SHARE = 0.8
"""Probability that the network stalls on late votes before that validator returns, and so needs it."""
FAULTY_FROM_MS = (0, 5000, 5000, 5000)
"""Possible times at which the faulty peer starts to misbehave: before or after the first blocks."""
REPLAY_BLOCKS_MAX = (None, 10)
"""Values of `replay_blocks_max` to choose from."""
OVERLOADED_SHARE = 0.3
"""Probability that nodes of a random network freeze or run slowly."""
UPGRADED_SHARE = 0.5
"""Probability that a random network changes its rules or its fork while it runs."""
RESTORED_SHARE = 0.2
"""Probability that a random network is backed up and restored at the end of its run."""
COMPACT_SHARE = 0.4
"""Probability that a node of a random network writes the compact storage format. That changes no event of the run."""


@dataclass(frozen=True, slots=True)
class DrawnNetwork:
    """The network configuration that a seed selects at random."""

    personas: dict[int, str]
    epoch_length: int
    second_epoch: frozenset[int] | None
    is_real: bool
    is_sampled: bool
    is_flooded: bool
    prunes: bool
    accidents: tuple[str, ...]
    peer_fault: tuple[int, str] | None
    """The faulty peer's node index and its fault. An index after the last validator's means an additional observer node."""
    overloads: tuple[Overload, ...]
    has_staking: bool
    """False if the network follows rules 1."""
    upgrades: UpgradePlan | None
    restore: RestorePlan | None

    @property
    def executors(self) -> str:
        """The executor mode of `World`. A flood needs the stand-in's model of time."""
        if self.is_real:
            return "reference"
        return "both" if self.upgrades is not None and self.upgrades.has_real_engines and not self.is_flooded else "stand-in"

    def parameters(self, shards: int) -> Parameters:
        """Return the parameters of the network's genesis."""
        usual = self._usual_parameters(shards)
        return usual if self.upgrades is None else self.upgrades.apply_to(usual)

    def _usual_parameters(self, shards: int) -> Parameters:
        if self.is_sampled:
            return newest_parameters(shards, self.epoch_length, economy=QUICK_ECONOMY)
        if self.has_staking:
            return newest_parameters(shards, self.epoch_length, Committees.EVERYONE)
        return Parameters(shard_count=shards, epoch_length=self.epoch_length)

    def under(self, rules_version: int | None, seed: int) -> DrawnNetwork:
        """Return this network with a plan that ends under the given rules, if any. A generator of its own leaves all else unchanged."""
        if not rules_version:
            return self
        return replace(self, has_staking=True, second_epoch=None, upgrades=draw_upgrades_to(random.Random(f"rules {seed}"), rules_version))

    def has_observer(self, validators: int) -> bool:
        """Return whether the faulty peer is an additional node without a validator."""
        return self.peer_fault is not None and self.peer_fault[0] == validators

    def __str__(self) -> str:
        parts = [f"{name}@{node}" for node, name in self.personas.items()]
        parts.append(f"epochs of {self.epoch_length}" + (f" with {sorted(self.second_epoch)} in epoch 1" if self.second_epoch else ""))
        parts += ["sampled committees"] * self.is_sampled + ["a flood of slow transactions"] * self.is_flooded
        parts += ["pruning"] * self.prunes + list(self.accidents)
        parts += sorted({overload.kind for overload in self.overloads})
        parts += [] if self.peer_fault is None else [f"peer {self.peer_fault[0]} {self.peer_fault[1]}"]
        parts += [] if self.upgrades is None else [str(self.upgrades)]
        parts += [] if self.restore is None else [str(self.restore)]
        return ", ".join(
            [*parts, {"reference": "real signatures and EVM", "both": "both engines", "stand-in": "stand-ins"}[self.executors]]
        )


def draw_personas(rng: random.Random, nodes: int) -> dict[int, str]:
    """Assign random misbehaviours to fewer than a third of the nodes, often to none."""
    count = rng.randint(0, (nodes - 1) // 3)
    return {index: rng.choice(PERSONA_NAMES) for index in sorted(rng.sample(range(nodes), count))}


def draw(seed: int, nodes: int) -> DrawnNetwork:
    """Generate a random configuration for a network of `nodes` validators. The same seed always gives the same configuration."""
    rng = random.Random(f"drawn {seed}")
    personas = draw_personas(rng, nodes)
    epoch_length = rng.choice(EPOCHS)
    second = None
    if epoch_length < max(EPOCHS) and nodes >= 5 and rng.random() < CHANGES_SHARE:
        leaving = rng.choice([node for node in range(nodes) if node not in personas])
        if 3 * len(personas) < nodes - 1:
            second = frozenset(range(nodes)) - {leaving}
    # A committee of four seats tolerates only one misbehaving validator.
    is_sampled = epoch_length < max(EPOCHS) and second is None and len(personas) <= 1 and rng.random() < SAMPLED_SHARE
    is_real = seed % REAL_EVERY_SEEDS == 0
    prunes = random.Random(f"prunes {seed}").random() < PRUNED_SHARE
    is_flooded = not is_real and rng.random() < FLOODED_SHARE
    accidents, peer_fault = _draw_accidents(random.Random(f"mishaps {seed}"), nodes, personas, prunes)
    order_rng = random.Random(f"order of peers {seed}")
    if order_rng.random() < FAULTY_FIRST_SHARE:
        accidents, peer_fault = _draw_faulty_first(order_rng, accidents, nodes if peer_fault is None else peer_fault[0])
    if random.Random(f"backups {seed}").random() < MIXED_SHARE:
        accidents = (*accidents, MIXED_DATABASES)
    load_rng = random.Random(f"processors {seed}")
    overloads = draw_overloads(load_rng, nodes) if load_rng.random() < OVERLOADED_SHARE else ()
    has_staking = is_sampled or (second is None and seed % 2 == 1)
    upgrade_rng = random.Random(f"upgrades {seed}")
    upgrades = draw_upgrades(upgrade_rng, has_staking=has_staking) if upgrade_rng.random() < UPGRADED_SHARE else None
    restore_rng = random.Random(f"restores {seed}")
    return DrawnNetwork(
        personas=personas,
        epoch_length=epoch_length,
        second_epoch=second,
        is_real=is_real,
        is_sampled=is_sampled,
        is_flooded=is_flooded,
        prunes=prunes,
        accidents=(*draw_sync_faults(seed), *accidents),
        peer_fault=peer_fault,
        overloads=overloads,
        has_staking=has_staking,
        upgrades=upgrades,
        restore=draw_restore(restore_rng) if restore_rng.random() < RESTORED_SHARE else None,
    )


def draw_nodes(seed: int) -> int:
    """Pick a random number of validators for a simulation. The same seed gives the same number."""
    return random.Random(f"nodes {seed}").choice(NODES)


def _draw_accidents(
    rng: random.Random, nodes: int, personas: dict[int, str], prunes: bool
) -> tuple[tuple[str, ...], tuple[int, str] | None]:
    names = {name for name in ACCIDENTS if rng.random() < ACCIDENT_SHARES.get(name, OTHER_ACCIDENT_SHARE)}
    names = (names if rng.random() < ACCIDENTS_SHARE else set()) | ({"absence"} if prunes else set())
    if personas:
        names.discard("lost folder")  # A validator that forgets its votes counts as faulty too.
    has_stake = nodes >= 4 and not personas and rng.random() < 0.5
    peer_fault = rng.randrange(nodes) if has_stake else nodes, rng.choice(PEER_FAULTS)
    return tuple(name for name in ACCIDENTS if name in names), peer_fault if rng.random() < FAULTY_PEER_SHARE else None


def _draw_faulty_first(rng: random.Random, accidents: tuple[str, ...], faulty: int) -> tuple[tuple[str, ...], tuple[int, str]]:
    """Return the accidents and the faulty peer of a network in which node `faulty` is the first to connect to a returning node."""
    stall = (LATE_VOTES, "swap") if rng.random() < STALL_SHARE else ()
    fault = HIDES if rng.random() < HIDES_SHARE else rng.choice(PEER_FAULTS)
    return tuple(dict.fromkeys(("absence", *accidents, *stall, FAULTY_FIRST))), (faulty, fault)


def plan_recovery(world: World, drawn: DrawnNetwork) -> None:
    """Set up faults that make recovery harder: a faulty peer, crashes during pruning, overloads, and accidents such as data loss."""
    rng = random.Random(f"pruning {world.seed}")
    validators = len(world.genesis.validators)
    retention = Retention(rng.choice(KEPT_SECONDS), WALK_BLOCKS_MAX + rng.randint(1, 3))
    replay_blocks_max = rng.choice(REPLAY_BLOCKS_MAX)
    for node in world.nodes:
        node.settings.replay_blocks_max = replay_blocks_max if world.genesis.parameters.rules.has_state_sync else None
    faulty = None
    if drawn.peer_fault is not None:
        index, fault = drawn.peer_fault
        faulty = world.nodes[index if index < validators else -1]
        world.at(rng.choice(FAULTY_FROM_MS), lambda: setattr(faulty, "peer_fault", fault))
    archives = [] if rng.random() < ALL_PRUNE_SHARE else rng.sample(range(validators), min(validators - 1, rng.randint(1, 2)))
    pruning = [node for node in world.nodes if drawn.prunes and node.index not in archives and node is not faulty]
    for node in pruning:
        node.settings.retention = retention
    if world.network.faults.crashes:
        if pruning:
            rng.choice(pruning).arm_pruning_crash(rng.randint(1, 12), rng.randint(200, 2500))
        if drawn.accidents:
            Accidents(world, drawn.accidents, retention)
        for overload in drawn.overloads:
            world.plan_overload(overload)


def run_drawn(
    seed: int,
    nodes: int = 7,
    shards: int = 2,
    views: int = 60,
    faults: str = "standard",
    *,
    may_upgrade: bool = True,
    rules: RulesChoice = NO_CHOICE,
) -> SimulationReport:
    """Generate a random network from `seed` and simulate it. If a node hits a bug, raise `AssertionError` with a replay command.

    A test whose seed reproduces a certain order of events can leave out the seed's upgrades with `may_upgrade`.
    """
    drawn = draw(seed, nodes) if may_upgrade else replace(draw(seed, nodes), upgrades=None)
    drawn = drawn.under(rules.rules_version, seed)
    has_observer = drawn.has_observer(nodes)
    world = World(
        seed,
        nodes,
        shards,
        faults,
        "bls" if drawn.is_real else "fast",
        drawn.executors,
        parameters=RulesChoice(messages_per_block=rules.messages_per_block).apply_to(drawn.parameters(shards)),
        second_epoch=drawn.second_epoch,
        personas=drawn.personas,
        observers=[range(shards)] * has_observer,
        newcomers=nodes // NODES_PER_NEWCOMER * drawn.is_sampled,
        abusers=ABUSERS * drawn.is_flooded,
        wallets=0 if drawn.upgrades is None else WALLETS,
    )
    for node in world.nodes[: len(world.nodes) - has_observer]:
        node.settings.follows_seats = drawn.is_sampled
    storage_rng = random.Random(f"storage {seed}")
    for node in world.nodes:
        node.settings.is_compact = storage_rng.random() < COMPACT_SHARE
    if drawn.upgrades is not None:
        Upgrading(world, drawn.upgrades)
    world.plan(views)
    plan_recovery(world, drawn)
    if drawn.is_flooded:
        flood(world, 0, (JUST_UNDER_MS, JUST_OVER_MS, ENDLESS_MS))
        for index in drawn.personas:
            world.machines[index].ignores_time = True
    replay = f"shardnet simulate --drawn --seed {seed} --nodes {nodes} --shards {shards} --views {views} --faults {faults}{rules.options}"
    return play(world, views, replay, lambda: "" if drawn.restore is None else Restoring(world, drawn.restore).play())
