"""Checks recovery: once the faults have ended, every running honest node must reach the chain heads, and every chain must grow."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from consensus.beacon.committees import seated_shards
from node.core.history.bounds import beacon_begins
from node.core.sync.ranges import WALK_BLOCKS_MAX
from shardnet.simulator.checks.history import lacking_receipt
from shardnet.simulator.node import SimulatedNode

RECOVERY_MS_MAX = 240_000
"""Simulated time after the end of the faults within which all nodes must be at the head of growing chains, and ready."""
MISJUDGED_MS_MAX = 30_000
"""Maximum time for which a node may be ready although it is far behind, or not ready although it follows the growing head."""
REFERENCE_MS_MAX = 30_000
"""Maximum time for which a shard may wait for a skipped beacon block while an honest peer has all of them."""
GROWTH_BLOCKS = 3
"""Number of new blocks that show that a chain grows. A node within this many blocks of the newest one is at the head."""


class Recovery:
    """Checks that a network recovers once its faults have ended. Call `look` about once per simulated second."""

    def __init__(self, report: Callable[[str], None], nodes: Sequence[SimulatedNode], now_ms: int) -> None:
        self._report = report
        self._nodes = nodes
        self._healed_ms = now_ms
        self._before = self._heads()
        self._misjudged: dict[int, tuple[int, int]] = {}
        """For each node whose readiness is wrong, the time and the beacon height at which that began."""
        self._waiting_ms: dict[tuple[int, int], int] = {}
        """For each (node, shard) that waits for a skipped beacon block, the time at which that began."""
        self.is_recovered = False

    def _heads(self) -> dict[int, int]:
        heads: dict[int, int] = {}
        for node in self._nodes:
            for chain in node.core.chains if node.is_alive else ():
                heads[chain.number] = max(heads.get(chain.number, 0), chain.tree.head.info.height)
        return heads

    def look(self, now_ms: int) -> None:
        """Check each node's readiness. After the recovery deadline, report lagging nodes and stalled chains."""
        heads = self._heads()
        for node in self._nodes:
            if node.is_alive:
                self._check_readiness(node, heads[node.core.beacon.number], now_ms)
        self._check_references(now_ms)
        if self.is_recovered:
            return
        missing = [f"chain {chain} has not grown" for chain, old in self._before.items() if heads.get(chain, 0) < old + GROWTH_BLOCKS]
        missing += [problem for node in self._nodes if (problem := _lag_of(node, heads))]
        self.is_recovered = not missing
        if missing and now_ms - self._healed_ms >= RECOVERY_MS_MAX:
            self._report(f"{RECOVERY_MS_MAX // 1000} s after the faults had ended, " + ", ".join(missing[:3]))

    def _check_references(self, now_ms: int) -> None:
        """Report a shard that keeps waiting for a skipped beacon block. A forced handover would hide that stall later."""
        running = [node for node in self._nodes if node.is_alive]
        skipping = [node for node in running if beacon_begins(node.store.read)]
        is_served = any(node not in skipping and node.peer_fault is None for node in running)
        shards = [(node.index, shard) for node in skipping for shard in node.core.shards.values()]
        waiting = [(index, shard.number) for index, shard in shards if shard.validation.lacks_reference]
        self._waiting_ms = {place: self._waiting_ms.get(place, now_ms) for place in waiting if is_served}
        for (index, shard), since_ms in self._waiting_ms.items():
            if now_ms - since_ms >= REFERENCE_MS_MAX:
                self._report(f"shard {shard} of node {index} waits for a beacon block that a peer has")

    def _check_readiness(self, node: SimulatedNode, newest: int, now_ms: int) -> None:
        lag = newest - node.core.beacon.tree.head.info.height
        is_ready = node.core.has_caught_up(())
        if (lag <= 2 * WALK_BLOCKS_MAX) if is_ready else (lag > GROWTH_BLOCKS):
            self._misjudged.pop(node.index, None)
            return
        since_ms, height = self._misjudged.setdefault(node.index, (now_ms, newest))
        if now_ms - since_ms >= MISJUDGED_MS_MAX and (is_ready or newest > height + GROWTH_BLOCKS):
            self._report(f"node {node.index} is {'ready far behind' if is_ready else 'not ready at'} the head of the beacon chain")


def _lag_of(node: SimulatedNode, heads: dict[int, int]) -> str:
    """Describe how a node lags behind the network. Return "" if it is up to date on all its chains."""
    if not node.is_alive:
        return f"node {node.index} is down"
    core = node.core
    for shard in sorted(node.process.rotation.kept | seated_shards(core.beacon.final_state, core.context.local)):
        if shard not in core.shards:
            return f"node {node.index} does not follow shard {shard}"
    for chain in core.chains:
        if chain.tree.head.info.height < heads[chain.number] - GROWTH_BLOCKS:
            return f"node {node.index} is at block {chain.tree.head.info.height} of {heads[chain.number]} on chain {chain.number}"
    for shard in core.shards:
        if lack := lacking_receipt(node, shard):
            return lack
    return "" if core.has_caught_up(core.shards) else f"node {node.index} is not ready"
