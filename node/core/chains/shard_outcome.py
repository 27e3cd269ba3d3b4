"""What the core keeps of a shard's blocks: an executed one, and those decoded last."""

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
"""Shard blocks kept decoded: one is looked at when it comes and again before it is executed, mostly at once."""
SUMMARIES_DECODED_MAX = 64
"""Summaries kept decoded: a block's is asked for when it is built or executed, and again when it becomes the head."""
BODY_REASONS = frozenset({BlockReason.BAD_BODY, BlockReason.MALFORMED})
"""Why a body may be refused without a word on its header, which is what was voted on."""


@dataclass(frozen=True, slots=True)
class ShardOutcome:
    """An executed shard block."""

    result: BlockResult
    summary: Summary
    reference_height: int
    """Height of the beacon block it references; 0 for genesis."""


def block_info(header: ShardHeader) -> simplex.BlockInfo:
    """What agreement needs to know of a header; genesis has no view and no proposer."""
    root, parent = header.hash(), Root(header.parent_hash)
    if header.number == 0:
        return simplex.BlockInfo(root, parent, Height(0), View(0), 0, ValidatorIndex(0), is_boundary=False)
    extra = header.extra()
    return simplex.BlockInfo(
        root, parent, Height(header.number), View(extra.view), extra.epoch, ValidatorIndex(extra.proposer), is_boundary=False
    )


@functools.lru_cache(BLOCKS_DECODED_MAX)
def decode_block(data: bytes) -> ShardBlock:
    """A shard block.

    Raises:
        InvalidEncoding: it is none.
    """
    return ShardBlock.decode(data)


@functools.lru_cache(SUMMARIES_DECODED_MAX)
def decode_summary(data: bytes) -> Summary:
    """A Summary of an executor here."""
    return Summary.decode(data)
