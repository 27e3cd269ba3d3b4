"""Reads and writes final beacon blocks in the node's store, with the records that shards and peers derive from them."""

from __future__ import annotations

import functools
from dataclasses import dataclass

from consensus.beacon.committees import instance_of
from consensus.beacon.crosslinks import shard_reference
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState
from node.core import records
from node.core.chains.tree import BlockEntry
from node.core.context import Context
from primitives.blocks import BeaconBlock
from primitives.types import Root
from primitives.votes import base_certificate

BLOCKS_DECODED_MAX = 16
"""Size of the cache of decoded beacon blocks. Each block is read several times between arrival and finality."""


@functools.lru_cache(BLOCKS_DECODED_MAX)
def decode_block(data: bytes) -> tuple[BeaconBlock, Root]:
    """Decode a beacon block and return it with its root. Raise `InvalidEncoding` if the data is malformed."""
    block = BeaconBlock.decode(data)
    return block, block.hash_tree_root()


@dataclass(frozen=True, slots=True)
class BeaconStart:
    """The beacon chain's genesis, and the final block at which the node starts."""

    genesis_block: BeaconBlock
    genesis_state: BeaconState
    record: records.HeadRecord
    block: BeaconBlock
    state: BeaconState


def load_start(context: Context, genesis_block: BeaconBlock, genesis_state: BeaconState) -> BeaconStart:
    """Return the stored final head. It is genesis if the store is empty."""
    number = context.parameters.beacon
    stored = context.read(records.head_key(number))
    if stored is None:
        root = genesis_block.hash_tree_root()
        record = records.HeadRecord(root, 0, base_certificate(instance_of(genesis_state, number), root))
        return BeaconStart(genesis_block, genesis_state, record, genesis_block, genesis_state)
    record = records.HeadRecord.decode(stored)
    state = context.read(records.beacon_state_key(number))
    block = context.read(records.beacon_block_key(number, record.height))
    assert state is not None, "head, state and block are written in one batch"
    assert block is not None
    return BeaconStart(genesis_block, genesis_state, record, decode_block(block)[0], type(genesis_state).decode(state))


def persist_block(context: Context, data: bytes, root: Root, state: BeaconState) -> None:
    """Write a final block, and the records that follow from the `state` after it."""
    height = state.height
    number = context.parameters.beacon
    context.persist(records.beacon_block_key(number, height), data)
    context.persist(records.beacon_root_key(number, root), height.to_bytes(8, "big"))
    if isinstance(state, StakedState):
        for answer in state.economy.answers:
            context.persist(records.answer_key(answer.receipt), answer.encode())
        if height and height % context.parameters.epoch_length == 0:
            context.persist(records.accounts_key(state.epoch), state.economy.last_accounts.encode())
    for shard in range(context.parameters.shard_count):
        context.persist(records.reference_key(shard, root), _reference_record(state, root, shard).encode())
    block = decode_block(data)[0]
    for link in block.crosslinks:
        stamp = height.to_bytes(8, "big") + block.timestamp.to_bytes(8, "big")
        context.persist(records.crosslink_key(link.shard, state.shards[link.shard].height), stamp)
        # range sync must be able to end at this block, because the next instance may start from it
        context.persist(records.certificate_key(link.shard, state.shards[link.shard].height), link.finalization.encode())


def _reference_record(state: BeaconState, root: Root, shard: int) -> records.ReferenceRecord:
    record = state.shards[shard]
    return records.ReferenceRecord(shard_reference(state, root, shard), record.instance_epoch, int(record.closes_from > 0))


class References:
    """Looks up the data that shard blocks read from final beacon blocks.

    The head's data comes from its state, because a block that became final in this turn cannot be read from the store yet.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._head: BlockEntry[BeaconState] | None = None
        self._of_head: dict[int, records.ReferenceRecord] = {}

    def get(self, head: BlockEntry[BeaconState], shard: int, root: bytes) -> records.ReferenceRecord | None:
        """Return a shard's record of the block `root`, or None unless that block is `head` or a stored one below it."""
        if root != head.info.root:
            stored = self._context.read(records.reference_key(shard, root))
            return None if stored is None else records.ReferenceRecord.decode(stored)
        if self._head is not head:
            self._head = head
            self._of_head = {}
        if shard not in self._of_head:
            self._of_head[shard] = _reference_record(head.executed, head.info.root, shard)
        return self._of_head[shard]
