"""A fluent API for simulated networks: `Cluster(nodes=4, shards=2).partition(0, 1).run(seconds=20).heal().run_until_finalized(5)`.

Every step asserts that no invariant was violated, and returns the cluster. The underlying simulation is `cluster.world`.
"""

from __future__ import annotations

from typing import Any, Self

from consensus.beacon.state import BeaconState
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.world import World


class Cluster:
    """A simulated network that a test drives step by step."""

    def __init__(self, nodes: int = 4, shards: int = 2, *, seed: int = 1, faults: str = "none", **options: Any) -> None:
        options.setdefault("executors", "stand-in")
        self.world = World(seed, nodes, shards, faults, **options)
        self._until(lambda: all(node.is_alive for node in self.world.nodes), 1_000_000, "start")

    # -- traffic and faults

    def with_users(self, views: int = 10) -> Self:
        """Schedule user transfers and calls, and the profile's crashes and partitions, over this many views."""
        self.world.plan(views)
        return self

    def partition(self, *island: int) -> Self:
        """Disconnect some nodes from the others, in both directions."""
        self.world.network.island = frozenset(island)
        return self

    def cut(self, source: int, target: int) -> Self:
        """Drop all messages from one node to another. The reverse direction stays open."""
        self.world.network.cut.add((source, target))
        return self

    def slow(self, source: int, target: int) -> Self:
        """Make messages from one node to another take ten times as long."""
        self.world.network.slowed.add((source, target))
        return self

    def skew(self, node: int, ahead_ms: int) -> Self:
        """Offset a node's wall clock."""
        self.world.nodes[node].clock.skew_ms = ahead_ms
        return self

    def crash(self, node: int, *, down_seconds: float = 2.0) -> Self:
        """Crash a node as kill -9 does, and discard its unsynced writes."""
        self.world.crash(self.world.nodes[node], int(down_seconds * 1000))
        return self

    def crash_in_a_turn(self, node: int, *, effects_kept: int | None, down_seconds: float = 2.0) -> Self:
        """Crash a node in its next turn that writes: before the sync (None), or after this many of the turn's effects."""
        self.world.nodes[node].arm_crash(effects_kept, int(down_seconds * 1000))
        return self

    def heal(self) -> Self:
        """End all faults except the personas' misbehavior."""
        self.world.heal()
        return self

    # -- running

    def run(self, *, seconds: float) -> Self:
        """Advance simulated time."""
        self.world.run_until(lambda: False, int(seconds * 1000))
        return self.check()

    def run_until_finalized(self, height: int, *, within_seconds: float = 240) -> Self:
        """Run until every honest node has finalized this height on every chain."""
        assert self.world.run_until_finalized(height, int(within_seconds * 1000)), self._why(f"height {height} everywhere")
        return self.check()

    def run_until_grown(self, blocks: int = 1, *, within_seconds: float = 240) -> Self:
        """Run until every honest node has finalized this many more blocks on every chain than any node has now."""
        return self.run_until_finalized(
            max((height for _, height in self.world.checks.blocks), default=0) + blocks, within_seconds=within_seconds
        )

    def run_until_delivered(self, *, within_seconds: float = 240) -> Self:
        """Run until all user messages, and the refunds of failed calls, are delivered."""
        return self._until(self.world.has_delivered_all, within_seconds, "everything delivered")

    def run_until_slashed(self, *, within_seconds: float = 60) -> Self:
        """Run until a validator has cast conflicting votes and is slashed on every honest node."""
        conduct = self.world.checks.conduct
        return self._until(lambda: bool(conduct.guilty) and self.world.has_slashed_all(), within_seconds, "somebody slashed")

    # -- results

    def check(self) -> Self:
        """Assert that no invariant was violated."""
        assert self.world.checks.violations == [], f"seed {self.world.seed}"
        return self

    def height(self, chain: int) -> int:
        """Return the highest finalized height of a chain."""
        return max((height for number, height in self.world.checks.blocks if number == chain), default=0)

    def state(self, node: int = 0) -> BeaconState:
        """Return a node's finalized beacon state."""
        return self.node(node).core.beacon.final_state

    def node(self, index: int) -> SimulatedNode:
        """Return a node by its index."""
        return self.world.nodes[index]

    def _until(self, done: Any, seconds: float, what: str) -> Self:
        assert self.world.run_until(done, int(seconds * 1000)), self._why(what)
        return self.check()

    def _why(self, what: str) -> str:
        return f"seed {self.world.seed}: not {what} at {self.world.now_ms / 1000:.1f} s; {self.world.checks.violations}"
