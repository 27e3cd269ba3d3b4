"""Upgrade checks: a version needs a quorum's acceptance, never falls, reaches every shard, and stops the nodes that do not know it."""

from __future__ import annotations

import re
from collections.abc import Callable, Container

from consensus.beacon.state import EpochSet
from node.core.chains.beacon.records import decode_block
from node.core.records import beacon_block_key
from primitives.blocks import BeaconBlock
from primitives.errors import InvalidTransaction
from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.headers import ShardHeader
from shard.transactions.checks import check_for_fork
from shardnet.simulator.node import SimulatedNode

_STOP = re.compile(r"the network was upgraded to version (\d+) (at|at or before) beacon block (\d+): install a newer shardnet")


def _may_follow(before: int, after: int) -> bool:
    """Return whether `after` is a known version whose rules and fork are no older than those of `before`."""
    is_no_older = before == GENESIS_VERSION or (after // 10 >= before // 10 and after % 10 >= before % 10)
    return after == before or (after in UPGRADES and is_no_older)


class Versions:
    """Checks the version of every final block."""

    def __init__(self, report: Callable[[str], None], personas: frozenset[int], corrupted: Container[int]) -> None:
        self._report = report
        self._personas = personas
        self._corrupted = corrupted
        self.beacon = [GENESIS_VERSION]
        """The versions of the final beacon blocks, by height."""
        self.stopped: set[int] = set()
        """The nodes that have stopped at a version that they did not know."""
        self._by_root: dict[bytes, int] = {}
        """The versions of the final blocks of all chains."""
        self._accepting: dict[int, set[int]] = {}
        """For each version, the nodes whose operators have ever accepted it. A validator has the index of its node."""
        self._sets: dict[int, EpochSet] = {}

    def on_accept(self, node: int, version: int) -> None:
        self._accepting.setdefault(version, set()).add(node)

    def after_turn(self, node: SimulatedNode) -> None:
        """Check the blocks that are final on this node and that no honest node had before."""
        core = node.core
        if core.beacon.tree.head.info.root not in self._by_root:
            self._check_beacon(node)
        version = self._by_root[core.beacon.tree.head.info.root]
        if core.beacon.upgrades.active != version:
            self._report(f"node {node.index} follows version {core.beacon.upgrades.active} at a beacon block of version {version}")
        if version in node.settings.unknown_versions:
            self._report(f"node {node.index} has finalized a block of version {version}, which it does not know")
        for shard, chain in core.shards.items():
            if chain.tree.head.info.root not in self._by_root and shard not in self._corrupted:
                self._check_shard(node, shard, chain.tree.head.info.root)

    def _check_beacon(self, node: SimulatedNode) -> None:
        head = node.core.beacon.tree.head
        state = head.executed
        self._by_root[head.info.root] = decode_block(head.data)[0].version
        for members in state.epoch_sets:
            self._sets[members.epoch] = members
        for height in range(len(self.beacon), state.height + 1):
            data = node.store.read(beacon_block_key(state.beacon, height))
            assert data is not None, "the first node to reach a height has every block up to it"
            block, root = decode_block(data)
            if block.version != self.beacon[-1]:
                self._check_upgrade(self.beacon[-1], block)
            self.beacon.append(block.version)
            self._by_root[root] = block.version

    def _check_upgrade(self, before: int, block: BeaconBlock) -> None:
        if not _may_follow(before, block.version):
            self._report(f"version {block.version} follows version {before} at beacon block {block.height}")
        accepting = self._accepting.get(block.version, set()) | self._personas
        # One finalization can cover several epochs, but only if their committee is the same.
        members = self._sets[max(epoch for epoch in self._sets if epoch <= block.epoch)].members
        weight = sum(member.stake for member in members if member.index in accepting)
        if 3 * weight <= 2 * sum(member.stake for member in members):
            self._report(f"beacon block {block.height} has version {block.version}, which no quorum has accepted")

    def _check_shard(self, node: SimulatedNode, shard: int, root: bytes) -> None:
        """Check a final shard block and its unchecked ancestors, oldest first."""
        unchecked: list[tuple[bytes, ShardHeader]] = []
        while root not in self._by_root and (result := node.executors[shard].result(root)) is not None:
            unchecked.append((root, ShardHeader.decode(result.header)))
            root = result.parent
        for block_hash, header in reversed(unchecked):
            version = header.version
            self._by_root[block_hash] = version
            place = f"block {header.number} of shard {shard} has version {version}"
            if (referenced := self._by_root.get(header.parent_beacon_block_root, version)) != version:
                self._report(f"{place}, but its beacon reference has version {referenced}")
            if not _may_follow(before := self._by_root.get(header.parent_hash, version), version):
                self._report(f"{place}, but its parent has version {before}")

    def is_stop(self, node: SimulatedNode, why: str) -> bool:
        """Return whether `why` is a correct reason for a node to halt: a final beacon block has a version that the node does not know."""
        match = _STOP.fullmatch(why)
        if match is None or int(match[1]) not in node.settings.unknown_versions:
            return False
        version = int(match[1])
        height = int(match[3])
        self.stopped.add(node.index)
        if height >= len(self.beacon):
            return True  # This node is the first honest one to see the finalization. The check repeats in each of its turns.
        return self.beacon[height] == version and (match[2] != "at" or self.beacon[height - 1] != version)

    def lag_of(self, node: SimulatedNode, version: int) -> str:
        """Describe how a node has not reached `version`, or still pools a transaction of an earlier fork. Return "" if neither is so."""
        if not node.is_alive:
            return f"node {node.index} is down"
        core = node.core
        crosslinked = [self._by_root.get(record.hash, GENESIS_VERSION) for record in core.beacon.final_state.shards]
        heads = [self._by_root.get(chain.tree.head.info.root, GENESIS_VERSION) for chain in core.chains]
        if any(one != version for one in (*heads, *crosslinked, *core.beacon.upgrades.crosslinked)):
            return f"node {node.index} has not seen every chain reach version {version}"
        for shard, chain in core.shards.items():
            fork = chain.next_fork(node.clock.now().wall_ms)
            for pooled in chain.pool.by_arrival():
                try:
                    check_for_fork(pooled.transaction, pooled.sender, core.context.parameters.chain_config(shard), fork)
                except InvalidTransaction as error:
                    return f"node {node.index} pools a transaction that the fork made invalid ({error.reason.code})"
        return ""
