"""Verifies and stores the blocks that peers send in response to a chain's requests."""

from __future__ import annotations

from typing import Any

from consensus.signatures import verify_certificate
from consensus.simplex import events as simplex
from node.core.chains.chain import Chain
from node.core.chains.tree import BlockEntry
from node.core.effects import Peer
from node.core.sync.fetch import PendingRequest
from node.core.sync.ranges import check_range
from p2p.messages import Blocks, BlocksByRange
from primitives.errors import BlockReason, InvalidBlock, InvalidConsensusMessage, InvalidEncoding


def on_range_response(chain: Chain[Any], sent: PendingRequest, blocks: Blocks | None) -> bool:
    """Verify and queue a peer's range of final blocks, and update the peer's rating. Return False if no block was usable."""
    assert isinstance(sent.request, BlocksByRange)
    peer = sent.peer
    now_ms = chain.context.now.monotonic_ms
    has_pruned = blocks == Blocks((), ())
    chain.mark_dirty()
    try:
        infos = [] if blocks is None or has_pruned else _verify_range(chain, sent.request.first_height, blocks)
    except (InvalidBlock, InvalidEncoding, InvalidConsensusMessage) as error:
        chain.context.penalize(peer, error.reason)
        infos = []
    final = chain.tree.head.info.height
    if blocks is None or not infos:
        # Queued blocks may end a committee's term. Honest peers then respond with blocks that cannot be verified yet.
        if blocks is not None and not has_pruned and chain.sync.ranges:
            chain.sync.ranges.is_closed = True
        elif sent.request.first_height > final:
            chain.sync.sources.on_failure(peer, now_ms, has_pruned=has_pruned)
        return False
    unseen = len([info for info in infos if info.height > final and chain.tree.get(info.root) is None])
    chain.sync.sources.on_delivery(peer, len(infos), unseen, now_ms - sent.sent_ms, now_ms)
    for info, data in zip(infos, blocks.blocks, strict=True):
        if info.height > final and not chain.tree.insert(BlockEntry(info, data, certified=True, peer=peer)):
            chain.context.observe("limit_hits", limit="blocks_held_max")
            chain.sync.sources.on_failure(peer, now_ms)
            chain.sync.ranges.is_closed = True
            return True
    chain.sync.ranges.push(infos[-1].height, blocks.finalization[0])
    return True


def _verify_range(chain: Chain[Any], first: int, blocks: Blocks) -> list[simplex.BlockInfo]:
    """Verify and decode blocks from a peer, or raise `Rejection`. Return [] if they are outside the current committee's term."""
    if not blocks.blocks or len(blocks.finalization) != 1:
        raise InvalidBlock(BlockReason.MALFORMED, "the block range is empty, or lacks the certificate of its last block")
    context = chain.context
    certificate = blocks.finalization[0]
    if certificate.instance.epoch != chain.instance.epoch:
        return []
    infos = [chain.decode(data) for data in blocks.blocks]
    check_range(infos, certificate, chain.number, first)
    if chain.is_void(infos):
        return []  # the peer does not know yet that the instance was closed
    fork_version = context.parameters.fork_version
    verify_certificate(certificate, chain.committee, context.scheme, fork_version, context.genesis.root, context.verified)
    return infos


def on_block_response(chain: Chain[Any], peer: Peer, root: bytes, blocks: Blocks) -> None:
    """Store a block that was requested by root, or penalize the peer if it sent anything else."""
    if len(blocks.blocks) != 1 or not chain.blocks.is_body(root, blocks.blocks[0]):
        chain.context.penalize(peer, BlockReason.BAD_BODY)
    elif chain.blocks.insert(root, blocks.blocks[0], peer):
        chain.mark_dirty()
        chain.post(simplex.ChainChanged())
