"""Backs up a settled network, lets it run on, and restores it. Some nodes miss the restore, and return with the undone blocks."""

from __future__ import annotations

import random
from collections.abc import Iterable
from dataclasses import dataclass

from node.core.history import restoring
from primitives.settings.restore_ids import make_restore_id
from shardnet.simulator.backups import MISSING, back_up_folder, restore_folder
from shardnet.simulator.checks import Checks
from shardnet.simulator.executors import Machine
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.restores.greetings import Greetings
from shardnet.simulator.runs import recover
from shardnet.simulator.world import SETTLE_TIMEOUT_MS, World

UNDONE_BLOCKS = (2, 6, 20)
"""Possible numbers of beacon blocks that a restore undoes."""
DOWN_MS = 15_000
"""Time for which the network is stopped. No message is under way afterwards."""


@dataclass(frozen=True, slots=True)
class RestorePlan:
    """A restore that an observer misses."""

    undone_blocks: int
    return_blocks: int | None
    """Number of new beacon blocks after which the stale nodes start. None if they keep running, with the votes that they have seen."""
    lacks_greetings: bool
    """True if the observer does not speak the greeting protocol."""
    has_stale_validator: bool
    """True if a validator misses the restore too, provided that the chains can do without one."""
    has_given_id: bool
    """True if all nodes but one are restored with `--id`, and so count as having lost votes."""

    def __str__(self) -> str:
        return "a restore missed by " + ("a peer without greetings" if self.lacks_greetings else "a node")


def draw_restore(rng: random.Random) -> RestorePlan:
    """Return a random plan."""
    return RestorePlan(
        undone_blocks=rng.choice(UNDONE_BLOCKS),
        return_blocks=rng.choice((None, 0, 1, 4)),
        lacks_greetings=rng.random() < 0.5,
        has_stale_validator=rng.random() < 0.5,
        has_given_id=rng.random() < 0.3,
    )


def new_restore_id(world: World) -> str:
    """Return the id of a restore at the present simulated time."""
    return make_restore_id(world.genesis.timestamp + world.now_ms // 1000, bytes(2))


class Restoring:
    """The steps of a restore. Each returns False if the network got stuck."""

    def __init__(self, world: World, plan: RestorePlan) -> None:
        self._world = world
        self._plan = plan
        self._running = [node for node in world.nodes if node.is_alive]
        self._stop(self._running)
        self._backups = {node: back_up_folder(world, node) for node in world.nodes if node.boot}
        self.greetings = Greetings(world)
        self.stale = [self._add_observer()]
        validators = len(world.genesis.validators)
        # Under staking, validators leave and weights change, so a node that is spare now may be needed later.
        is_spare = validators >= 4 and len(world.honest) == len(world.nodes) - 1 and not world.genesis.parameters.rules.has_staking
        if plan.has_stale_validator and is_spare and len(world.honest[0].core.beacon.committee.members) == validators:
            self.stale.append(world.honest.pop(0))

    def play(self) -> str:
        """Run all steps. Return why the network got stuck, or ""."""
        if not self.run_on():
            return "the network did not grow after its backup"
        self.restore()
        if not self.return_stale() or not self.grow(self._plan.undone_blocks + 3):
            return "the restored network did not grow"
        if missed := [node.index for node in self.stale if node.index not in self.greetings.refused]:
            return f"node {missed[0]} missed the restore, and was not refused"
        return "" if self.join_empty() else "a node with an empty folder did not join the restored network"

    def run_on(self) -> bool:
        """Make the blocks that will be undone. They are hidden from the checks, which therefore need no undoing."""
        world = self._world
        checks = world.checks
        world.checks = Checks(frozenset(range(len(world.nodes))))
        self._start([*self._running, *self.stale])
        height = self._height() + self._plan.undone_blocks
        has_grown = world.run_until(lambda: min(node.core.beacon.final_state.height for node in self.stale) >= height, SETTLE_TIMEOUT_MS)
        self._running = [node for node in world.nodes if node.is_alive and node not in self.stale]
        self._stop(self._running if self._plan.return_blocks is None else world.nodes)
        checks.personas |= {node.index for node in self.stale}
        world.checks = checks
        return has_grown

    def restore(self, *, is_plain_copy: bool = False) -> None:
        """Put the backups back, and start those nodes."""
        restore_id = new_restore_id(self._world)
        for number, (node, backup) in enumerate(self._backups.items()):
            if node in self.stale:
                continue
            restore_folder(self._world, node, backup)
            changes = {} if is_plain_copy else restoring.mark_restore(restore_id)
            changes |= restoring.mark_lost_votes(node.store.scan) if self._plan.has_given_id and number else {}
            node.store.database.write_batch(changes.items(), sync=True)
        self._start(self._running)

    def return_stale(self) -> bool:
        has_grown = self.grow(self._plan.return_blocks or 0)
        self._start(self.stale)
        return has_grown

    def grow(self, blocks: int) -> bool:
        height = self._height() + blocks
        return self._world.run_until_each(lambda node: node.is_alive and node.core.beacon.final_state.height >= height, SETTLE_TIMEOUT_MS)

    def join_empty(self) -> bool:
        """Give the stale nodes empty folders, and wait until all nodes are at the heads of growing chains."""
        world = self._world
        self._stop(self.stale)
        for node in self.stale:
            restore_folder(world, node, MISSING)
        world.checks.personas -= {node.index for node in self.stale}
        world.honest += self.stale
        self._start(self.stale)
        return recover(world)

    def _add_observer(self) -> SimulatedNode:
        world = self._world
        index = len(world.nodes)
        world.machines[index] = Machine()
        observer = SimulatedNode(world, index, range(world.genesis.parameters.shard_count), is_validator=False)
        observer.settings.replay_blocks_max = world.nodes[0].settings.replay_blocks_max
        world.nodes.append(observer)
        if self._plan.lacks_greetings:
            self.greetings.silent_nodes.add(observer)
        return observer

    def _height(self) -> int:
        return max(node.core.beacon.final_state.height for node in self._running)

    def _start(self, nodes: Iterable[SimulatedNode]) -> None:
        for node in nodes:
            self._world.start(node)

    def _stop(self, nodes: Iterable[SimulatedNode]) -> None:
        world = self._world
        for node in [node for node in nodes if node.is_alive]:
            world.stop(node)
        end_ms = world.now_ms + DOWN_MS
        world.at(end_ms, lambda: None)
        world.run_until(lambda: world.now_ms >= end_ms, DOWN_MS)
