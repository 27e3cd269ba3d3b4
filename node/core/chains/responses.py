"""Verifies and stores the blocks that peers send in response to a chain's requests."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from consensus.signatures import verify_certificate
from consensus.simplex import events as simplex
from node.core.chains.chain import Chain
from node.core.chains.tree import BlockEntry
from node.core.effects import Peer
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import BlockNeed, RangeNeed
from node.core.sync.runs import Fetched, size_bytes
from p2p.messages import Blocks, BlocksByRange, BlocksByRoot
from primitives.errors import BlockReason, InvalidBlock, InvalidConsensusMessage, InvalidEncoding
from primitives.votes import Certificate


class ChainVerifier:
    """The `RangeVerifier` for the term of a chain's current committee."""

    def __init__(self, chain: Chain[Any]) -> None:
        self._chain = chain

    def decode(self, data: bytes) -> simplex.BlockInfo:
        return self._chain.decode(data)

    def is_body(self, root: bytes, data: bytes) -> bool:
        return self._chain.blocks.is_body(root, data)

    def expects(self, certificate: Certificate) -> bool:
        return certificate.instance.epoch == self._chain.instance.epoch

    def finalizes(self, certificate: Certificate, infos: Sequence[simplex.BlockInfo]) -> bool:
        context = self._chain.context
        if self._chain.is_void(infos):
            return False  # the peer does not know yet that the instance was closed
        fork_version = context.parameters.fork_version
        verify_certificate(certificate, self._chain.committee, context.scheme, fork_version, context.genesis.root, context.verified)
        return True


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
        if _on_blocks(chain, sent, blocks):
            return True
        if sync.ranges:
            # Queued blocks may end a committee's term. Honest peers then respond with blocks that cannot be verified yet.
            sync.ranges.is_closed = True
            return False
    if sent.is_overdue or isinstance(request, BlocksByRoot) or request.first_height > chain.tree.head.info.height:
        sync.on_failure(sent, now_ms, has_pruned=has_pruned, has_slow_links=context.has_slow_links)
    return False


def _on_blocks(chain: Chain[Any], sent: PendingRequest, response: Blocks) -> bool:
    """Rate the peer, and queue the run that its blocks complete. Return False if they are unusable, and penalize a forgery."""
    context = chain.context
    sync = chain.sync
    now_ms = context.now.monotonic_ms
    is_slow = context.has_slow_links or sent.is_overdue
    try:
        delivery = sync.requests.on_blocks(sent, response, ChainVerifier(chain), now_ms, is_slow=is_slow)
    except (InvalidBlock, InvalidEncoding, InvalidConsensusMessage) as error:
        context.penalize(sent.peer, error.reason)
        return False
    if delivery is None:
        return False
    context.effects += delivery.effects
    blocks = delivery.blocks
    unseen = [block for block in blocks if block.info.height > chain.tree.head.info.height and chain.tree.get(block.info.root) is None]
    sync.sources.on_delivery(sent.peer, len(blocks), len(unseen), now_ms - sent.sent_ms, now_ms)
    assert isinstance(sent.need, RangeNeed)
    if not sent.need.is_scan:
        sync.search.credit(0, size_bytes(unseen) if is_slow else 0)
    elif delivery.has_grown:
        sync.search.credit(len(blocks), size_bytes(blocks) if is_slow else 0)
    if delivery.run is not None:
        _queue(chain, sent.peer, *delivery.run)
    return True


def _queue(chain: Chain[Any], sender: Peer, blocks: list[Fetched], certificate: Certificate) -> None:
    """Store verified blocks, and queue them for execution as one range."""
    is_next = chain.sync.ranges.front(chain.tree.head.info.height) is None
    for info, data, peer in blocks:
        entry: BlockEntry[Any] = BlockEntry(info, data, certified=True, peer=peer)
        if info.height > chain.tree.head.info.height and not chain.blocks.room.add(entry, is_urgent=is_next):
            chain.sync.sources.on_failure(sender, chain.context.now.monotonic_ms)
            chain.sync.ranges.is_closed = True
            return
    chain.sync.ranges.push(blocks[-1].info.height, certificate)


def on_block_response(chain: Chain[Any], peer: Peer, root: bytes, blocks: Blocks) -> None:
    """Store a block that was requested by root, or penalize the peer if it sent anything else."""
    # The executor checks the body too, but only after the block has cancelled other peers' transfers.
    is_valid = chain.blocks.is_authentic if chain.context.fetcher.is_overdue(BlockNeed(chain.number, root)) else chain.blocks.is_body
    if len(blocks.blocks) != 1 or not is_valid(root, blocks.blocks[0]):
        chain.context.penalize(peer, BlockReason.BAD_BODY)
    elif chain.blocks.insert(root, blocks.blocks[0], peer):
        chain.mark_dirty()
        chain.post(simplex.ChainChanged())
