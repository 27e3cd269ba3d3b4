"""Plays a network with slow links. Once its faults have healed, it may be slow, but nothing may stop."""

from __future__ import annotations

from collections.abc import Callable

from node.core.history.bounds import beacon_begins
from shardnet.simulator.congestion.script import VIEWS, Script
from shardnet.simulator.congestion.upgrade import BackloggedUpgrade
from shardnet.simulator.congestion.world import CongestedWorld
from shardnet.simulator.drawn import plan_recovery
from shardnet.simulator.links.plan import LinksPlan, draw_links
from shardnet.simulator.links.transport import LimitedTransport
from shardnet.simulator.links.wires import MBIT, Bandwidth
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.runs import SimulationReport, play

DEADLINE_MS = 900_000
"""Time in which a recovered network must mine the loads, and again deliver the messages, and again serve its history to the joiner.

One link of 1 Mbit/s needs 144 s to send the largest load to six peers. Each byte travels as gossip, and again in a block."""
GAP_MS_MAX = 180_000
"""Longest time without a final block on any chain of a recovered network. That is under three views with the longest timeouts."""


def run_slow_links(seed: int, faults: str = "standard", rules_version: int | None = None) -> SimulationReport:
    """Simulate the network with slow links of a seed, and return the report. If a node hits a bug, raise `AssertionError`."""
    plan = draw_links(seed).under(rules_version, seed)
    world = CongestedWorld(seed, plan, faults)
    world.nodes[0].settings.follows_seats = False  # As in `shardnet up`, the first node hosts every shard.

    def bandwidth_of(index: int) -> Bandwidth:
        per_shard = plan.bandwidths[index] if index < plan.nodes else Bandwidth(MBIT, MBIT)
        shards = max(1, len(world.nodes[index].disks))
        return Bandwidth(per_shard.up * shards, per_shard.down * shards)

    world.transport = LimitedTransport(world, bandwidth_of)
    upgrade = BackloggedUpgrade(world, plan)
    world.plan(VIEWS)
    plan_recovery(world, plan.network)
    script = _LinksScript(world, plan, upgrade)
    replay = f"shardnet simulate --slow-links --seed {seed} --faults {faults}{RulesChoice(rules_version).options}"
    return play(world, VIEWS, replay, on_recovered=script.finish)


def _oldest_block(node: SimulatedNode, chain: int) -> int | None:
    """Return the height at which a node's history of a chain begins, or None if it does not follow the chain."""
    if chain == node.core.beacon.number:
        return beacon_begins(node.store.read)
    return node.executors[chain].begins() if chain in node.executors else None


class _LinksScript(Script):
    deadline_ms = DEADLINE_MS

    def __init__(self, world: CongestedWorld, plan: LinksPlan, upgrade: BackloggedUpgrade) -> None:
        super().__init__(world, plan, upgrade)
        self._joins_under_load = plan.joins_under_load
        self._chains = range(plan.shards + 1)
        self._grown: dict[int, tuple[int, int]] = {}
        """Each chain's greatest final height since the recovery, and the time at which it was first seen."""
        self._plan_load(plan.large)

    def finish(self) -> str:
        """Run until everything is mined and delivered, and a new observer has replayed it. Return what went wrong, or ""."""
        joiner = self._join() if self._joins_under_load else None
        if stuck := super().finish():
            return stuck
        return self._await_history(joiner or self._join())

    def _join(self) -> SimulatedNode:
        return self._world.join(range(self._plan.shards))

    def _await_history(self, joiner: SimulatedNode) -> str:
        world = self._world
        goal = self._heights(world.honest)
        if not self._wait(lambda: all(height >= goal[chain] for chain, height in enumerate(self._heights([joiner])))):
            return f"the joiner reached only the heights {self._heights([joiner])} of {goal} within {DEADLINE_MS // 1000} s"
        servers = [node for node in world.honest if node.peer_fault is None]
        # A shard's replay needs the beacon chain's history too.
        is_served = all(any(_oldest_block(node, chain) == 0 for node in servers) for chain in self._chains)
        oldest = [_oldest_block(joiner, chain) for chain in self._chains]
        return (
            f"the joiner's history begins at the heights {oldest}, although its peers have all of it" if is_served and any(oldest) else ""
        )

    def _heights(self, nodes: list[SimulatedNode]) -> list[int]:
        """Return the greatest final height that any of `nodes` has, by chain."""
        followed = [chain for node in nodes for chain in node.core.chains]
        return [max([each.tree.head.info.height for each in followed if each.number == chain], default=0) for chain in self._chains]

    def _wait(self, is_done: Callable[[], bool]) -> bool:
        def look() -> bool:
            self._check_growth()
            return is_done()

        return super()._wait(look)

    def _check_growth(self) -> None:
        now_ms = self._world.now_ms
        for chain, height in enumerate(self._heights(self._world.honest)):
            greatest, since_ms = self._grown.get(chain, (-1, now_ms))
            if height > greatest:
                self._grown[chain] = height, now_ms
            elif now_ms - since_ms > GAP_MS_MAX:
                self._world.checks.report(f"chain {chain} has not grown for {GAP_MS_MAX // 1000} s after block {greatest}")
