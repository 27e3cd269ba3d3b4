"""Range sync of final blocks: the next range is fetched while one executes (docs/reference/protocol/beacon.md#sync-and-restart)."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from consensus.simplex.events import BlockInfo
from p2p.messages import Blocks, BlocksByRange, BlocksByRoot
from primitives.errors import BlockReason, InvalidBlock
from primitives.votes import Certificate, VoteKind

RANGES_HELD_MAX = 3
"""Maximum number of downloaded block ranges per chain that wait to be executed. At the limit, no further range is requested."""
WALK_BLOCKS_MAX = 16
"""Maximum distance above the final head at which missing blocks are fetched one by one. Higher blocks are fetched in ranges."""


@dataclass(frozen=True, slots=True)
class _Range:
    last: int
    certificate: Certificate


class RangeVerifier(Protocol):
    """The checks of a response that depend on the chain, and on the committee that must have finalized its blocks."""

    def decode(self, data: bytes) -> BlockInfo:
        """Decode a block, or raise `Rejection`."""

    def is_body(self, root: bytes, data: bytes) -> bool:
        """Return whether `data` is the block with this root."""

    def expects(self, certificate: Certificate) -> bool:
        """Return whether a range that ends with this certificate can be verified and used now."""

    def finalizes(self, certificate: Certificate, infos: Sequence[BlockInfo]) -> bool:
        """Return whether the certificate makes these blocks final. Raise `Rejection` if it is forged."""


class RangeQueue:
    """Queue of one chain's verified block ranges that await execution. The blocks themselves are stored in the chain's `BlockTree`."""

    def __init__(self) -> None:
        self._verified: deque[_Range] = deque()
        self.is_closed = False
        """True if no further range is to be requested until the queue has drained."""

    def __len__(self) -> int:
        return len(self._verified)

    @property
    def last(self) -> int:
        """Height of the last queued block, or 0."""
        return self._verified[-1].last if self._verified else 0

    @property
    def is_full(self) -> bool:
        return len(self._verified) >= (1 if self.is_closed else RANGES_HELD_MAX)

    def push(self, last: int, certificate: Certificate) -> None:
        """Queue a verified range of blocks that ends at height `last`. Do nothing if the queue is full or the range adds nothing."""
        if last > self.last and not self.is_full:
            self.is_closed = False
            self._verified.append(_Range(last, certificate))

    def ends_at(self, root: bytes) -> bool:
        """Return whether a block is the last one of a queued range."""
        return any(queued.certificate.root == root for queued in self._verified)

    def clear(self) -> None:
        self._verified.clear()

    def front(self, final: int) -> Certificate | None:
        """Drop the ranges that end at or below height `final`. Return the next range's finalization certificate, if there is one."""
        while self._verified and self._verified[0].last <= final:
            self._verified.popleft()
        return self._verified[0].certificate if self._verified else None


def is_far(height: int, final: int) -> bool:
    """Return whether a block is so far ahead of the final head that the node should catch up by range sync."""
    return height > final + WALK_BLOCKS_MAX


def verify_response(verifier: RangeVerifier, request: BlocksByRange | BlocksByRoot, response: Blocks) -> list[BlockInfo]:
    """Verify and decode a range, or the parent that a scan has requested by root.

    Return [] if the blocks are unusable through no fault of the peer. Raise `Rejection` if they are forged.
    """
    if isinstance(request, BlocksByRoot):
        if len(response.blocks) != 1 or not verifier.is_body(request.roots[0], response.blocks[0]):
            raise InvalidBlock(BlockReason.BAD_BODY, "the response is not the requested block")
        return [verifier.decode(response.blocks[0])]
    if not response.blocks or len(response.finalization) != 1:
        raise InvalidBlock(BlockReason.MALFORMED, "the block range is empty, or lacks the certificate of its last block")
    certificate = response.finalization[0]
    if not verifier.expects(certificate):
        return []
    infos = [verifier.decode(data) for data in response.blocks]
    check_range(infos, certificate, request.chain, request.first_height)
    return infos if verifier.finalizes(certificate, infos) else []


def check_range(infos: Sequence[BlockInfo], certificate: Certificate, chain: int, first: int) -> None:
    """Raise `InvalidBlock` unless the blocks form one chain from height `first` to the block that `certificate` finalizes.

    The certificate's epoch and signature are not checked here.
    """
    if certificate.instance.chain != chain or certificate.kind != VoteKind.FINALIZE or infos[-1].root != certificate.root:
        raise InvalidBlock(BlockReason.BAD_PARENT_CERTIFICATE, "the block range does not end at the block that its certificate names")
    if any(child.parent != parent.root for parent, child in itertools.pairwise(infos)):
        raise InvalidBlock(BlockReason.WRONG_PARENT, "the blocks of the range do not form a chain")
    if [info.height for info in infos] != list(range(first, first + len(infos))):
        raise InvalidBlock(BlockReason.WRONG_HEIGHT, f"the block range has a gap or does not start at height {first}")
