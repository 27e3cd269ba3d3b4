"""Long absences: a node stays down or cut off until its peers have pruned the blocks that it needs next."""

from __future__ import annotations

from shardnet.simulator.checks.agreement import history_begins
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.world import World

POLL_MS = 1000
MISSED_BLOCKS_MAX = 36
"""An absence ends early after this many beacon blocks, so that it does not lengthen the run."""
STALL_MS_MAX = 20_000
"""An absence ends early if the beacon chain has not grown for this long, because the chain may need the absent validator."""


def is_pruned_past(world: World, absent: SimulatedNode, chain: int) -> bool:
    """Return whether every running peer that prunes a chain has removed the next block that the node `absent` needs."""
    own = absent.core.chain(chain)
    needed = 1 if own is None else own.tree.head.info.height + 1
    peers = [node for node in world.nodes if node is not absent and node.is_alive and node.retention is not None]
    begins = [history_begins(node, chain) for node in peers if node.core.chain(chain) is not None]
    return bool(begins) and min(begins) > needed


class Absence:
    """Keeps a node away from the network until its peers have pruned the next block that it needs on `chain`."""

    def __init__(self, world: World, node: SimulatedNode, chain: int, is_cut_off: bool) -> None:
        """Prepare the absence. The node keeps running in a partition of its own if it `is_cut_off`, and is down otherwise."""
        self._world, self._node, self._chain, self._is_cut_off = world, node, chain, is_cut_off
        self._until, self._height, self._grown_ms = 0, 0, 0

    def begin(self) -> None:
        """Start the absence, unless the node is down or the faults have ended."""
        world = self._world
        if world.network.is_healed or not self._node.is_alive:
            return
        if self._is_cut_off:
            world.network.island = frozenset({self._node.index})
        else:
            world.stop(self._node)
        self._until, self._grown_ms = self._newest() + MISSED_BLOCKS_MAX, world.now_ms
        self._poll()

    def _newest(self) -> int:
        return max([0, *[node.core.beacon.final_state.height for node in self._world.nodes if node.is_alive]])

    def _poll(self) -> None:
        world, height = self._world, self._newest()
        if height > self._height:
            self._height, self._grown_ms = height, world.now_ms
        if height < self._until and world.now_ms - self._grown_ms < STALL_MS_MAX and not is_pruned_past(world, self._node, self._chain):
            world.at(world.now_ms + POLL_MS, self._poll)
        elif not self._is_cut_off:
            world.start(self._node)
        elif world.network.island == frozenset({self._node.index}):
            world.network.island = frozenset()
