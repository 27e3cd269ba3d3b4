"""Safety checks: all nodes finalize the same block at each height, and execute it with the same result."""

from __future__ import annotations

import functools
from collections.abc import Callable, Container
from typing import Any

from consensus.beacon.state import BeaconState, SeatedState
from node.core.chains.beacon.records import decode_block
from node.core.history.bounds import beacon_begins
from node.core.records import beacon_block_key
from primitives.hashing import sha256
from primitives.headers import ShardHeader
from shardnet.simulator.checks.value import Value
from shardnet.simulator.checks.versions import Versions
from shardnet.simulator.node import SimulatedNode

BEACON_ROOT_CACHE_SIZE = 1024
"""Size of the cache of beacon block roots. Without it, the checks would decode each block again for every node."""


class Agreement:
    """Checks that all honest nodes agree on the final blocks and their results."""

    def __init__(self, report: Callable[[str], None], value: Value, versions: Versions, corrupted: Container[int] = ()) -> None:
        self._report = report
        self._value = value
        self._versions = versions
        self._corrupted = corrupted
        self.has_state_sync = False
        """True once a node has continued a shard from a downloaded state."""
        self.forks = 0
        """Number of conflicting final blocks seen on shards whose committee a test has deliberately corrupted."""
        self.blocks: dict[tuple[int, int], bytes] = {}
        """Roots of the final blocks, by (chain, height). Blocks that the beacon chain later reverts are moved to `voided`."""
        self.voided: set[bytes] = set()
        """Roots of finalized shard blocks that were later reverted. This happens when the beacon chain replaces a committee by force."""
        self.seen: dict[tuple[int, int], int] = {}
        """Height of the newest final block that has been checked, by (node, chain)."""
        self._heads: dict[int, dict[int, object]] = {}
        self._mixes: list[bytes] = []
        self._results: dict[bytes, object] = {}

    def after_turn(self, node: SimulatedNode) -> bool:
        """Check the blocks that a node has finalized since the last call. Return True if they include a beacon block."""
        core = node.core
        beacon_moved = False
        heads = self._heads.setdefault(node.index, {})
        for chain in core.chains:
            if chain.halted and not self._versions.is_stop(node, chain.halted):
                self._report(f"chain {chain.number} halted at node {node.index}: {chain.halted}")
            if heads.get(chain.number) is chain.tree.head:
                continue
            heads[chain.number] = chain.tree.head
            self._check_heights(node, chain.number, chain.tree.head.info.height)
            self._check_result(node, chain.number)
            if chain is core.beacon:
                beacon_moved = True
                state = core.beacon.final_state
                self._value.on_beacon_state(node, state)
                if isinstance(state, SeatedState) and any(record.timestamp > state.timestamp + 1 for record in state.shards):
                    self._report(f"a shard's clock is ahead of the beacon chain's at height {state.height}")
                self._check_mix(node, state)
        return beacon_moved

    def on_release(self, node: SimulatedNode, shard: int) -> None:
        """Discard the recorded progress of a node on a shard that the node no longer hosts."""
        self.seen.pop((node.index, shard), None)
        self._heads.get(node.index, {}).pop(shard, None)

    def _check_mix(self, node: SimulatedNode, state: BeaconState) -> None:
        """Check the RANDAO mix in a finalized beacon state, by recomputing it from the reveals of all blocks."""
        while len(self._mixes) <= state.height:
            data = node.store.read(beacon_block_key(state.beacon, len(self._mixes)))
            assert data is not None, "up to the head every height has a block"
            before = self._mixes[-1] if self._mixes else b""
            reveal = decode_block(data)[0].randao_reveal
            self._mixes.append(sha256(before + reveal) if self._mixes else node.world.beacon_genesis[1].mix)
        if state.mix != self._mixes[state.height]:
            self._report(f"the randomness of beacon block {state.height} is not folded from the reveals")

    def _check_heights(self, node: SimulatedNode, number: int, head: int) -> None:
        seen = self.seen.get((node.index, number), 0)
        if head < seen:
            self._after_close(node, number, head)
            seen = head
        begins = history_begins(node, number)
        for height in range(max(seen + 1, begins), head + 1):
            root = final_root(node, number, height)
            if root in self.voided:
                continue  # this node has not learned of the forced handover yet
            known = self.blocks.get((number, height))
            if known is None and begins > 1 and (number, height - 1) not in self.blocks:
                continue  # this node has skipped the parent, so the node that finalizes both records them
            if known is None:
                self.blocks[number, height] = root
                if number in node.executors:
                    body = node.executors[number].body(root)
                    assert body is not None, "the body of a final block is kept"
                    if number not in self._corrupted:
                        self._value.on_shard_block(body)
            elif known != root and number in self._corrupted:
                self.forks += 1
            elif known != root:
                self._report(f"two blocks are final on chain {number} at height {height}")
        self.seen[node.index, number] = head

    def _check_result(self, node: SimulatedNode, number: int) -> None:
        """Check that this node's result of executing its head block matches that of the other nodes."""
        head = node.core.chain(number).tree.head  # type: ignore[union-attr]
        outcome: Any = head.outcome
        if outcome is None:
            return
        result = getattr(outcome, "result", None)
        observed: object
        if result is None:
            observed = outcome.hash_tree_root()
        else:
            observed = (result.header, result.summary, result.gas_used, result.next_base_fee, result.transaction_hashes, result.senders)
            if ShardHeader.decode(result.header).hash() != head.info.root:
                self._report(
                    f"node {node.index} has a header that does not match its block root on chain {number} at height {head.info.height}"
                )
            if not node.executors[number].holds_state(head.info.root):
                self._report(f"block {head.info.height} of chain {number} names another state than node {node.index} came to")
            if head.info.height < node.executors[number].begins():
                self.has_state_sync = True
                return  # the block's state was downloaded, so its transactions are unknown
        if self._results.setdefault(head.info.root, observed) != observed:
            self._report(f"node {node.index} executed block {head.info.height} of chain {number} to another result")

    def _after_close(self, node: SimulatedNode, chain: int, head: int) -> None:
        """Check that a drop in a node's finalized height is legitimate: only a shard may roll back, and only to its last crosslink."""
        state = node.core.beacon.final_state
        if chain in self._corrupted:
            return
        if chain >= state.beacon or head != state.shards[chain].base_height:
            self._report(f"node {node.index} went back to {head} on chain {chain}")
        for (number, height), root in list(self.blocks.items()):
            if number == chain and height > head and root not in self.voided:
                self.voided.add(root)
                del self.blocks[number, height]

    def after_restart(self, node: SimulatedNode) -> None:
        """Check that a crash lost no block that the node had reported as final."""
        for chain in node.core.chains:
            seen = self.seen.get((node.index, chain.number), 0)
            head = chain.tree.head.info.height
            # A forced handover may have truncated the executor before the core recorded it.
            closing = any(opening.base_height == head for opening in chain.instances.next)
            if head < seen and not closing:
                self._report(f"node {node.index} restarted at {head} on chain {chain.number}, where {seen} had been final")


def history_begins(node: SimulatedNode, chain: int) -> int:
    """Return the height from which a node stores all final blocks of a chain. It is 0 unless the node has pruned or skipped some."""
    return node.executors[chain].begins() if chain in node.executors else beacon_begins(node.store.read)


def final_root(node: SimulatedNode, chain: int, height: int) -> bytes:
    """Return the root of a node's final block at this chain and height."""
    if chain in node.executors:
        root = node.executors[chain].canonical(height)
        assert root is not None, "up to the head every height has a block"
        return root
    data = node.store.read(beacon_block_key(chain, height))
    assert data is not None, "up to the head every height has a block"
    return _beacon_root(data)


@functools.lru_cache(BEACON_ROOT_CACHE_SIZE)
def _beacon_root(data: bytes) -> bytes:
    return decode_block(data)[1]


def digest(nodes: list[SimulatedNode]) -> str:
    """Return one hash of all stored final blocks and latest state roots on these nodes, for comparing simulation runs."""
    parts = []
    for node in nodes:
        for chain in sorted(node.core.chains, key=lambda c: c.number):
            for height in range(max(1, history_begins(node, chain.number)), chain.tree.head.info.height + 1):
                parts.append(final_root(node, chain.number, height))
            outcome: Any = chain.tree.head.outcome
            result = getattr(outcome, "result", None)
            parts.append(outcome.hash_tree_root() if result is None else ShardHeader.decode(result.header).state_root)
    return sha256(b"".join(parts)).hex()
