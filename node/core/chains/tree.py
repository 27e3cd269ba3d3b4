"""The tree of a chain's unfinalized blocks, with the validation status of each."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum
from typing import Generic, TypeVar

from consensus.simplex.events import BlockInfo
from primitives.types import View
from primitives.votes import Certificate

BLOCKS_HELD_MAX = 512
"""Maximum number of unfinalized blocks stored per chain."""
BLOCK_BYTES_HELD_MAX = 96 * 1024 * 1024
"""Maximum total encoded size, in bytes, of the unfinalized blocks stored per chain."""

Outcome = TypeVar("Outcome")


class Status(Enum):
    """Validation status of a stored block."""

    UNCHECKED = "unchecked"
    QUEUED = "queued"
    """The block waits until the executor is free and consensus needs its result."""
    EXECUTING = "executing"
    VALID = "valid"
    INVALID = "invalid"


@dataclass(slots=True)
class BlockEntry(Generic[Outcome]):
    """A stored block with its validation status. `outcome` is its execution result once the status is VALID."""

    info: BlockInfo
    data: bytes
    status: Status = Status.UNCHECKED
    outcome: Outcome | None = None
    since_ms: int = 0
    """Monotonic time at which the block's body arrived."""
    certified: bool = False
    """True if a certificate finalizes this block or a descendant. The node then skips verifying the block's cross-shard receipts."""
    peer: str | None = None
    """Peer that delivered the body, or None if it was built or loaded locally."""
    executions_lost: int = 0
    """Number of times that the executor process crashed while executing this block."""
    is_notarized: bool = False
    """True if a quorum has voted for this block or a descendant. The node then does not wait for receipts to compare it with."""
    is_body_checked: bool = False
    """True once the body is known to match the header. Until then, an error may come from a forged body rather than an invalid block."""

    @property
    def executed(self) -> Outcome:
        """The outcome of a block that is known to be valid, such as the final head."""
        assert self.outcome is not None, "the block has been executed"
        return self.outcome


@dataclass(frozen=True, slots=True)
class PendingCheck:
    """A proposal for which the consensus engine awaits a verdict."""

    view: View
    parent: Certificate
    is_reproposal: bool
    failed_peers: list[str] = field(default_factory=list)
    """Peers that did not serve the block's body."""

    def fits(self, info: BlockInfo) -> bool:
        """Return whether a block has the view and parent that the proposal claims. Always True if the proposal repeats an earlier block."""
        return self.is_reproposal or (info.view == self.view and info.parent == self.parent.root)


class BlockTree(Generic[Outcome]):
    """A chain's final head and the unfinalized blocks above it, indexed by root."""

    def __init__(self, head: BlockEntry[Outcome]) -> None:
        self.head = head
        self._blocks: dict[bytes, BlockEntry[Outcome]] = {}
        self._bytes = 0

    def get(self, root: bytes) -> BlockEntry[Outcome] | None:
        return self.head if root == self.head.info.root else self._blocks.get(root)

    def insert(self, entry: BlockEntry[Outcome]) -> bool:
        """Add a block. Return False if it is not above the head, or if the tree is full and no block can be evicted.

        If the block is already stored, the stored entry stays. It becomes certified if `entry` is, which protects it from eviction.
        """
        root = entry.info.root
        if root in self._blocks:
            self._blocks[root].certified |= entry.certified
            return True
        if entry.info.height <= self.head.info.height:
            return False
        if not self._make_room(len(entry.data)):
            return False
        self._blocks[root] = entry
        self._bytes += len(entry.data)
        return True

    def _make_room(self, size: int) -> bool:
        """Evict invalid blocks, then unexecuted ones, until `size` more bytes fit. Return whether they fit.

        Finalization removes only blocks up to the final height. Without eviction, a bogus block with a huge height would stay forever.
        """
        for status in (Status.INVALID, Status.UNCHECKED, Status.QUEUED):
            for root, entry in list(self._blocks.items()):
                if self._has_room(size):
                    return True
                if entry.status is status and not entry.certified:
                    self.drop(root)
        return self._has_room(size)

    def _has_room(self, size: int) -> bool:
        return len(self._blocks) < BLOCKS_HELD_MAX and self._bytes + size <= BLOCK_BYTES_HELD_MAX

    def drop(self, root: bytes) -> None:
        entry = self._blocks.pop(root, None)
        if entry is not None:
            self._bytes -= len(entry.data)

    def path(self, root: bytes) -> tuple[list[BlockEntry[Outcome]], bytes | None]:
        """Return the unfinalized blocks that lead to block `root`, oldest first, and the root of a missing block, if any.

        The second value is None if the blocks connect to the finalized head.
        """
        found: list[BlockEntry[Outcome]] = []
        while root != self.head.info.root:
            entry = self._blocks.get(root)
            if entry is None:
                return found[::-1], root
            found.append(entry)
            root = entry.info.parent
        return found[::-1], None

    def advance(self, head: BlockEntry[Outcome]) -> list[BlockEntry[Outcome]]:
        """Make a stored block the final head. Remove and return all blocks at or below its height, whether finalized or orphaned."""
        self.head = head
        removed = [entry for entry in self._blocks.values() if entry.info.height <= head.info.height]
        for entry in removed:
            del self._blocks[entry.info.root]
            self._bytes -= len(entry.data)
        return removed

    def restart(self, head: BlockEntry[Outcome]) -> None:
        """Replace the final head and discard all unfinalized blocks."""
        self.head = head
        self._bytes = 0
        self._blocks.clear()

    def __iter__(self) -> Iterator[BlockEntry[Outcome]]:
        return iter(list(self._blocks.values()))

    def __len__(self) -> int:
        return len(self._blocks)
