"""Decodes shard blocks, and defines the execution result that the core stores for each block."""

from __future__ import annotations

import functools
from dataclasses import dataclass

from consensus.simplex import events as simplex
from primitives.blocks import ShardBlock
from primitives.errors import BlockReason
from primitives.headers import ShardHeader
from primitives.receipts import Summary
from primitives.types import Height, Root, ValidatorIndex, View
from shard.results import BlockResult

BLOCKS_DECODED_MAX = 4
"""Maximum number of decoded shard blocks in the cache. Few are needed, because a block is usually executed soon after it arrives."""
BODY_REASONS = frozenset({BlockReason.BAD_BODY, BlockReason.MALFORMED})
"""Rejection reasons that may only mean that a peer sent a wrong block body. The block is then fetched again, not marked invalid."""


@dataclass(frozen=True, slots=True)
class ShardOutcome:
    """Result of executing a shard block."""

    result: BlockResult
    summary: Summary
    reference_height: int
    """Height of the beacon block that the shard block references, or 0 for genesis."""


def stored_block_info(header: ShardHeader, first_height: int) -> simplex.BlockInfo:
    """Return the header fields that consensus needs. `first_height` is the genesis height, which is above 0 on a forked shard."""
    if header.number != first_height:
        return block_info(header)
    parent = Root(header.parent_hash)
    return simplex.BlockInfo(header.chain_hash(), parent, Height(first_height), View(0), 0, ValidatorIndex(0), is_boundary=False)


def block_info(header: ShardHeader) -> simplex.BlockInfo:
    """Return the fields of a shard header that consensus needs. Genesis has no view or proposer, so both are 0."""
    root = header.hash()
    parent = Root(header.parent_hash)
    if header.number == 0:
        return simplex.BlockInfo(root, parent, Height(0), View(0), 0, ValidatorIndex(0), is_boundary=False)
    extra = header.extra()
    return simplex.BlockInfo(
        root, parent, Height(header.number), View(extra.view), extra.epoch, ValidatorIndex(extra.proposer), is_boundary=False
    )


@functools.lru_cache(BLOCKS_DECODED_MAX)
def decode_block(data: bytes) -> ShardBlock:
    """Decode a shard block. Raise `InvalidEncoding` if the data is malformed."""
    return ShardBlock.decode(data)
