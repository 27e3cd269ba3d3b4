"""Reads and writes final beacon blocks in the node's store, with the records that shards and peers derive from them."""

from __future__ import annotations

import functools
from dataclasses import dataclass

from consensus.beacon.committees import instance_of
from consensus.beacon.state import BeaconState
from node.core import records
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
