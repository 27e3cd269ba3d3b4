"""Collects a run of final blocks that no single response can hold, from its finalization backwards."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

from consensus.simplex.events import BlockInfo
from node.core.effects import Peer
from primitives.votes import Certificate

RUN_BLOCKS_MAX = 512
"""Maximum number of blocks in a run. A node holds a run in its `BlockTree` until it is final, so no longer one can arise."""
RUN_BYTES_MAX = 96 * 1024 * 1024
"""Maximum size of a run, which is also that of a `BlockTree`."""


class Fetched(NamedTuple):
    """A final block and the peer that sent it."""

    info: BlockInfo
    data: bytes
    peer: Peer


def size_bytes(blocks: Sequence[Fetched]) -> int:
    """Return the total encoded size of the blocks."""
    return sum(len(block.data) for block in blocks)


class Run:
    """The last blocks of a run that starts at height `first`. `certificate` finalizes them."""

    def __init__(self, first: int) -> None:
        self.first = first
        self.blocks: deque[Fetched] = deque()
        self.certificate: Certificate | None = None
        self.most_blocks = 0
        """The most blocks held so far. Only a larger number is progress, because a peer can make the run start again."""

    @property
    def is_complete(self) -> bool:
        return bool(self.blocks) and self.blocks[0].info.height <= self.first

    def take(self) -> list[Fetched]:
        """Remove and return the blocks."""
        blocks = list(self.blocks)
        self.blocks.clear()
        return blocks

    def add(self, blocks: Sequence[Fetched], certificate: Certificate | None) -> bool:
        """Add the verified parent of the oldest block, or start again from a nearer `certificate`. Return False if the run is too large."""
        if certificate is not None:
            self.blocks.clear()
            self.certificate = certificate
        self.blocks.extendleft(reversed(blocks))
        is_long = max(len(self.blocks), self.blocks[-1].info.height - self.first + 1) > RUN_BLOCKS_MAX
        if is_long or size_bytes(self.blocks) > RUN_BYTES_MAX:
            self.blocks.clear()
        self.most_blocks = max(self.most_blocks, len(self.blocks))
        return bool(self.blocks)
