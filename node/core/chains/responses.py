"""Verifies and stores the blocks that peers send in response to a chain's requests."""

from __future__ import annotations

from typing import Any

from consensus.signatures import verify_certificate
from consensus.simplex import events as simplex
from node.core.chains.chain import Chain
from node.core.chains.tree import BlockEntry
from node.core.effects import Peer
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import BlockNeed, RangeNeed
from node.core.sync.ranges import check_range
from node.core.sync.runs import Fetched, size_bytes
from p2p.messages import Blocks, BlocksByRange, BlocksByRoot
from primitives.errors import BlockReason, InvalidBlock, InvalidConsensusMessage, InvalidEncoding
from primitives.votes import Certificate


def on_range_response(chain: Chain[Any], sent: PendingRequest, blocks: Blocks | None) -> bool:
    """Verify and queue a peer's final blocks, and update the peer's rating. Return False if the request has failed."""
    context = chain.context
    sync = chain.sync
    request = sent.request
    assert isinstance(request, BlocksByRange | BlocksByRoot)
    now_ms = context.now.monotonic_ms
    has_pruned = blocks == Blocks((), ())
    chain.mark_dirty()
    if blocks is None and sync.requests.on_empty(sent, now_ms):
        context.observe("ranges_without_finalization", chain=str(chain.number))
        return True
    if blocks is not None and not has_pruned:
        if fetched := _verified(chain, sent.peer, request, blocks):
            _on_delivery(chain, sent, fetched, blocks.finalization[0] if isinstance(request, BlocksByRange) else None)
            return True
        if sync.ranges:
            # Queued blocks may end a committee's term. Honest peers then respond with blocks that cannot be verified yet.
            sync.ranges.is_closed = True
            return False
    if sent.is_overdue or isinstance(request, BlocksByRoot) or request.first_height > chain.tree.head.info.height:
        sync.on_failure(sent, now_ms, has_pruned=has_pruned, has_slow_links=context.has_slow_links)
    return False


def _on_delivery(chain: Chain[Any], sent: PendingRequest, blocks: list[Fetched], certificate: Certificate | None) -> None:
    sync = chain.sync
    now_ms = chain.context.now.monotonic_ms
    is_slow = chain.context.has_slow_links or sent.is_overdue
    run = sync.requests.run
    unseen = [block for block in blocks if block.info.height > chain.tree.head.info.height and chain.tree.get(block.info.root) is None]
    sync.sources.on_delivery(sent.peer, len(blocks), len(unseen), now_ms - sent.sent_ms, now_ms)
    sync.requests.on_delivery(sent, len(blocks), size_bytes(blocks), now_ms, is_slow=is_slow)
    assert isinstance(sent.need, RangeNeed)
    if not sent.need.is_scan:
        sync.search.credit(0, size_bytes(unseen) if is_slow else 0)
        _queue(chain, sent.peer, blocks, certificate)
        return
    most_blocks = run.most_blocks
    if not sync.requests.extend_run(sent, blocks, certificate):
        chain.context.observe("limit_hits", limit="run_size_max")
    elif run.most_blocks > most_blocks:
        sync.search.credit(len(blocks), size_bytes(blocks) if is_slow else 0)
    if run.is_complete:
        _queue(chain, sent.peer, run.take(), run.certificate)


def _queue(chain: Chain[Any], sender: Peer, blocks: list[Fetched], certificate: Certificate | None) -> None:
    """Store verified blocks, and queue them for execution as one range."""
    assert certificate is not None, "a range ends with a finalization"
    for info, data, peer in blocks:
        if info.height > chain.tree.head.info.height and not chain.tree.insert(BlockEntry(info, data, certified=True, peer=peer)):
            chain.context.observe("limit_hits", limit="blocks_held_max")
            chain.sync.sources.on_failure(sender, chain.context.now.monotonic_ms)
            chain.sync.ranges.is_closed = True
            return
    chain.sync.ranges.push(blocks[-1].info.height, certificate)


def _verified(chain: Chain[Any], peer: Peer, request: BlocksByRange | BlocksByRoot, blocks: Blocks) -> list[Fetched]:
    """Return the blocks of a response, or [] if they cannot be verified. Penalize the peer if they are forged."""
    try:
        if isinstance(request, BlocksByRoot):
            infos = [verify_parent(chain, request, blocks)]
        else:
            infos = _verify_range(chain, request.first_height, blocks)
    except (InvalidBlock, InvalidEncoding, InvalidConsensusMessage) as error:
        chain.context.penalize(peer, error.reason)
        return []
    return [Fetched(info, data, peer) for info, data in zip(infos, blocks.blocks, strict=False)]


def verify_parent(chain: Chain[Any], request: BlocksByRoot, blocks: Blocks) -> simplex.BlockInfo:
    """Decode the block that a scan has requested by root. Raise `InvalidBlock` if the response holds anything else."""
    if len(blocks.blocks) != 1 or not chain.blocks.is_body(request.roots[0], blocks.blocks[0]):
        raise InvalidBlock(BlockReason.BAD_BODY, "the response is not the requested block")
    return chain.decode(blocks.blocks[0])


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
    # The executor checks the body too, but only after the block has cancelled other peers' transfers.
    is_valid = chain.blocks.is_authentic if chain.context.fetcher.is_overdue(BlockNeed(chain.number, root)) else chain.blocks.is_body
    if len(blocks.blocks) != 1 or not is_valid(root, blocks.blocks[0]):
        chain.context.penalize(peer, BlockReason.BAD_BODY)
    elif chain.blocks.insert(root, blocks.blocks[0], peer):
        chain.mark_dirty()
        chain.post(simplex.ChainChanged())
