"""The networks in which `mutations` tries to detect a broken rule."""

from __future__ import annotations

import contextlib
import dataclasses
import random
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from unittest import mock

from consensus.beacon import epochs
from consensus.beacon.seats import draw_seats
from p2p.topics import TopicKind
from primitives.errors import InvalidTransaction
from primitives.parameters import Parameters
from primitives.settings.retention import Retention
from shardnet.simulator.drawn import draw_nodes, draw_personas, run_drawn
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.runs import play
from shardnet.simulator.world import World
from tests.shard.engine.support import RICH, Shard
from tests.simulation import corrupted


def redraw_all(validators: Any, before: Any, seed: bytes, *, is_wide: bool) -> Any:
    """Like `seats.redraw_seats`, but without keeping any previous member."""
    return draw_seats(validators, len(before), seed, is_wide=is_wide)


@dataclass(frozen=True)
class Scenario:
    """A network configuration in which to detect a mutation."""

    nodes: int = 4
    shards: int = 1
    views: int = 16
    faults: str = "heavy"
    persona: str | None = None
    """Persona of node `seed % nodes`. With None, personas are drawn at random."""
    parameters: Mapping[str, int] = field(default_factory=dict)
    second_epoch: frozenset[int] | None = None

    def run(self, seed: int) -> list[str]:
        """Return the violations."""
        world = World(
            seed,
            self.nodes,
            self.shards,
            self.faults,
            executors="stand-in",
            parameters=Parameters(shard_count=self.shards, **self.parameters),
            second_epoch=self.second_epoch,
        )
        chosen = draw_personas(world.rng, self.nodes) if self.persona is None else {seed % self.nodes: self.persona}
        world = World(
            seed,
            self.nodes,
            self.shards,
            self.faults,
            executors="stand-in",
            personas=chosen,
            parameters=Parameters(shard_count=self.shards, **self.parameters),
            second_epoch=self.second_epoch,
        )
        world.plan(self.views)
        return play(world, self.views, "").violations


@dataclass(frozen=True)
class Sampled:
    """A network with sampled committees, and colluding validators in the first committee of shard 0."""

    gang: type[corrupted.Gang] | None = None
    liars: int = 0
    nodes: int = 8
    shards: int = 2
    height: int = 40
    """Height of the beacon chain at which the run ends."""
    join_ms: int = 0
    gap_max: int = 40
    """Beacon blocks that may pass between two crosslinks of a shard."""
    is_redrawn: bool = False
    """All members of all committees change in each epoch, as after trouble."""
    is_forged: bool = False
    """The gang makes a block final whose time is years ahead, and says no more."""

    def run(self, seed: int) -> list[str]:
        """Return the violations."""
        world = corrupted.make_world(seed, self.nodes, self.shards, liars=self.liars, epoch_length=8)
        if self.gang is not None:
            corrupted.corrupt(world, self.gang)
        for node in world.nodes:
            node.load.join_ms = self.join_ms
        gaps = dict.fromkeys(range(self.shards), 0)
        on_state = world.checks.value.on_beacon_state

        def look(node: SimulatedNode, state: Any) -> None:
            on_state(node, state)
            for shard, at in enumerate(state.crosslinked_at):
                gaps[shard] = max(gaps[shard], state.height - at)

        with contextlib.ExitStack() as stack:
            stack.enter_context(mock.patch.object(world.checks.value, "on_beacon_state", look))
            stack.enter_context(mock.patch.object(corrupted.Forgers, "is_quiet", False))
            if self.is_redrawn:
                stack.enter_context(mock.patch.object(epochs, "redraw_seats", redraw_all))
            self._to(world, 4)
            if self.is_forged:
                corrupted.Forgers.is_quiet = True
                self._to(world, 6)
                head = corrupted.forge(world, timestamp=world.genesis.timestamp + 10**8)
                corrupted.tell(world, TopicKind.HEADS, head)
            if not self._to(world, self.height) and not world.checks.violations:
                return ["the beacon chain stands still"]
        late = [f"shard {shard} had no crosslink in {gap} beacon blocks" for shard, gap in gaps.items() if gap > self.gap_max]
        return [*world.checks.violations, *late]

    @staticmethod
    def _to(world: World, height: int) -> bool:
        return world.run_until_each(lambda node: node.is_alive and corrupted.state_of(node).height >= height, 900_000)


@dataclass(frozen=True)
class Pruned:
    """A network of one shard in which every node prunes. Its beacon committee changes after 6 and 12 blocks."""

    nodes: int = 4
    executors: str = "stand-in"
    height: int = 40
    """The run ends when every chain has reached this height."""

    def run(self, seed: int) -> list[str]:
        """Return the violations."""
        parameters, second = Parameters(shard_count=1, epoch_length=6), frozenset(range(max(1, self.nodes - 1)))
        world = World(seed, self.nodes, 1, "light", executors=self.executors, parameters=parameters, second_epoch=second)
        for node in world.nodes:
            node.settings.retention = Retention(5, 17)
        world.plan(self.height)
        has_grown = world.run_until_finalized(self.height, 900_000)
        return world.checks.violations or ([] if has_grown else ["a chain stands still"])


@dataclass(frozen=True)
class Drawn:
    """The networks of `make seeds`."""

    may_upgrade: bool = False

    def run(self, seed: int) -> list[str]:
        """Return the violations."""
        return run_drawn(seed, draw_nodes(seed), may_upgrade=self.may_upgrade).violations


@dataclass(frozen=True)
class Invented:
    """One block of a shard on which half of all coins are forged."""

    def run(self, seed: int) -> list[str]:
        """Return the violations."""
        rng, shard = random.Random(seed), Shard()
        supply = shard.supply // 2
        block = shard.engine.begin(shard.root, dataclasses.replace(shard.context(), supply=supply))
        for user in range(3):
            with contextlib.suppress(InvalidTransaction):
                shard.outbox(block, "transfer", 1, b"\x99" * 20, value=rng.randint(0, RICH - 10**16), i=user)
        result = block.finish()
        left = supply - result.sent - result.burned
        return [] if left >= 0 else [f"{-left} wei more have left than the beacon chain knows of"]
