"""Collects a run of final blocks that no single response can hold, from its finalization backwards."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

from consensus.simplex.events import BlockInfo
from node.core.effects import Peer
from primitives.votes import Certificate

RUN_BLOCKS_MAX = 4_096
"""Maximum number of blocks that a scan collects in memory. A chain fetches the rest of a longer run into its tree."""
RUN_BYTES_MAX = 96 * 1024 * 1024
"""Maximum size of those blocks."""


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
        self._bytes = 0
        self.most_blocks = 0
        """The most blocks held so far. Only a larger number is progress, because a peer can make the run start again."""

    @property
    def is_complete(self) -> bool:
        return bool(self.blocks) and self.blocks[0].info.height <= self.first

    def take(self) -> list[Fetched]:
        """Remove and return the blocks."""
        blocks = list(self.blocks)
        self.blocks.clear()
        self._bytes = 0
        return blocks

    @property
    def is_full(self) -> bool:
        return len(self.blocks) >= RUN_BLOCKS_MAX or self._bytes >= RUN_BYTES_MAX

    def add(self, blocks: Sequence[Fetched], certificate: Certificate | None) -> None:
        """Add the verified parent of the oldest block, or start again from a nearer `certificate`."""
        if certificate is not None:
            self.take()
            self.certificate = certificate
        self.blocks.extendleft(reversed(blocks))
        self._bytes += size_bytes(blocks)
        self.most_blocks = max(self.most_blocks, len(self.blocks))
