"""The tree of a chain's unfinalized blocks, with the validation status of each."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from typing import Generic, TypeVar

from consensus.simplex.events import BlockInfo
from primitives.types import View
from primitives.votes import Certificate

BLOCKS_HELD_MAX = 512
"""Maximum number of unfinalized blocks per chain whose bodies are in memory. `node.core.chains.room` enforces it."""
BLOCK_BYTES_HELD_MAX = 96 * 1024 * 1024
"""Maximum total encoded size, in bytes, of those bodies."""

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
    body: bytes | Callable[[], bytes]
    """The encoded block, or the function that reads it from disk once it is unloaded."""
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
    is_abandoned: bool = False
    """True if the status is INVALID only because of those crashes."""
    is_notarized: bool = False
    """True if a quorum has voted for this block or a descendant. The node then does not wait for receipts to compare it with."""
    is_body_checked: bool = False
    """True once the body is known to match the header. Until then, an error may come from a forged body rather than an invalid block."""
    is_on_disk: bool = False
    """True once the body is written to the node's store. It stays there until the chain is final at its height."""

    @property
    def data(self) -> bytes:
        """The encoded block."""
        return self.body() if callable(self.body) else self.body

    def retry_if_abandoned(self) -> None:
        """Let a block be executed again, if only crashes of the executor have made it invalid."""
        if self.is_abandoned:
            self.is_abandoned = False
            self.executions_lost = 0
            self.status = Status.UNCHECKED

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
        self._loaded: dict[bytes, int] = {}
        """The size of each body that is in memory, in order of arrival."""
        self._bytes = 0

    def get(self, root: bytes) -> BlockEntry[Outcome] | None:
        return self.head if root == self.head.info.root else self._blocks.get(root)

    def insert(self, entry: BlockEntry[Outcome]) -> bool:
        """Add a block, even to a full tree. Return False if it is not above the head.

        If the block is already stored, the stored entry stays. It becomes certified if `entry` is, which protects it from eviction.
        """
        root = entry.info.root
        if root in self._blocks:
            self._blocks[root].certified |= entry.certified
            return True
        if entry.info.height <= self.head.info.height:
            return False
        self._blocks[root] = entry
        self._loaded[root] = len(entry.data)
        self._bytes += self._loaded[root]
        return True

    @property
    def is_overfull(self) -> bool:
        """True if the bodies in memory exceed a limit."""
        return len(self._loaded) > BLOCKS_HELD_MAX or self._bytes > BLOCK_BYTES_HELD_MAX

    @property
    def has_unloaded(self) -> bool:
        """True if the body of some block is only on disk."""
        return len(self._loaded) < len(self._blocks)

    def is_long(self, root: bytes) -> bool:
        """Return whether the branch that ends at a stored block fills the tree by its length alone."""
        return root in self._blocks and self._blocks[root].info.height - self.head.info.height >= BLOCKS_HELD_MAX

    def loaded(self) -> list[BlockEntry[Outcome]]:
        """Return the blocks whose bodies are in memory, in order of arrival."""
        return [self._blocks[root] for root in self._loaded]

    def unload(self, entry: BlockEntry[Outcome], read: Callable[[], bytes]) -> None:
        """Replace a block's body by the function that reads it."""
        entry.body = read
        self._bytes -= self._loaded.pop(entry.info.root)

    def drop(self, root: bytes) -> None:
        self._blocks.pop(root, None)
        self._bytes -= self._loaded.pop(root, 0)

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

    def missing_below(self, tips: Iterable[bytes]) -> set[bytes]:
        """Return the roots of the missing blocks at which the paths to `tips` end. Each stored block is visited at most once."""
        missing: set[bytes] = set()
        visited: set[bytes] = {self.head.info.root}
        for tip in tips:
            root = tip
            while root not in visited:
                visited.add(root)
                entry = self._blocks.get(root)
                if entry is None:
                    missing.add(root)
                else:
                    root = entry.info.parent
        return missing

    def advance(self, head: BlockEntry[Outcome]) -> list[BlockEntry[Outcome]]:
        """Make a stored block the final head. Remove and return all blocks at or below its height, whether finalized or orphaned."""
        self.head = head
        head.body = head.data  # The record of an unloaded body is about to be deleted.
        removed = [entry for entry in self._blocks.values() if entry.info.height <= head.info.height]
        for entry in removed:
            self.drop(entry.info.root)
        return removed

    def restart(self, head: BlockEntry[Outcome]) -> None:
        """Replace the final head and discard all unfinalized blocks."""
        self.head = head
        self._bytes = 0
        self._blocks.clear()
        self._loaded.clear()

    def __iter__(self) -> Iterator[BlockEntry[Outcome]]:
        return iter(list(self._blocks.values()))

    def __len__(self) -> int:
        return len(self._blocks)
