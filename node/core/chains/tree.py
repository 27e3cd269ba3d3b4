"""Blocks of one chain above its newest final one: what is held, what is executed, what is still missing."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from typing import Generic, TypeVar

from consensus.simplex.events import BlockInfo
from primitives.types import View
from primitives.votes import Certificate

BLOCKS_HELD_MAX = 512
"""Blocks above the newest final one, a chain."""
BLOCK_BYTES_HELD_MAX = 96 * 1024 * 1024
"""Their encodings, in bytes, a chain."""

Outcome = TypeVar("Outcome")


class Status(Enum):
    """How far a held block has come."""

    UNCHECKED = "unchecked"
    QUEUED = "queued"
    """Waits until the executor is free, or somebody needs it."""
    EXECUTING = "executing"
    VALID = "valid"
    INVALID = "invalid"


@dataclass(slots=True)
class BlockEntry(Generic[Outcome]):
    """A block whose body is here; `outcome` is what its execution gave, once VALID."""

    info: BlockInfo
    data: bytes
    status: Status = Status.UNCHECKED
    outcome: Outcome | None = None
    since_ms: int = 0
    """When its body came here, monotonic."""
    certified: bool = False
    """A finalization of it or of a descendant is held: what a quorum has checked need not be proven here again."""
    peer: str | None = None
    """Who delivered the body; None where it is our own."""
    executions_lost: int = 0
    """Times an executor was lost over it."""
    is_body_checked: bool = False
    """The body is known to be the one that the root commits to; a body that is not says nothing about the block."""


@dataclass(frozen=True, slots=True)
class PendingCheck:
    """A proposal the engine waits for a verdict on."""

    view: View
    parent: Certificate
    is_reproposal: bool

    def fits(self, info: BlockInfo) -> bool:
        """Whether the block is of this proposal's view and parent; a re-proposal keeps its own."""
        return self.is_reproposal or (info.view == self.view and info.parent == self.parent.root)


class BlockTree(Generic[Outcome]):
    """The held blocks by root, on top of a final head."""

    def __init__(self, head: BlockEntry[Outcome]) -> None:
        self.head = head
        self._blocks: dict[bytes, BlockEntry[Outcome]] = {}
        self._bytes = 0

    def get(self, root: bytes) -> BlockEntry[Outcome] | None:
        """The block, or the final head."""
        return self.head if root == self.head.info.root else self._blocks.get(root)

    def insert(self, entry: BlockEntry[Outcome]) -> bool:
        """Adds a block above the head; False when a bound is reached and all held is good, or it is not above the head."""
        root = entry.info.root
        if root in self._blocks:
            return True
        if entry.info.height <= self.head.info.height:
            return False
        if not self._make_room(len(entry.data)):
            return False
        self._blocks[root] = entry
        self._bytes += len(entry.data)
        return True

    def _make_room(self, size: int) -> bool:
        """Drops what nobody has shown to be good, the invalid and then the oldest: a height that is a lie never becomes final."""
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
        """Forgets a body that is not what its header commits to."""
        entry = self._blocks.pop(root, None)
        if entry is not None:
            self._bytes -= len(entry.data)

    def path(self, root: bytes) -> tuple[list[BlockEntry[Outcome]], bytes | None]:
        """Blocks from just above the head up to `root`, and the root of the highest one missing on the way.

        With something missing the list holds what is above it. A path that leads past the head gives its root as missing.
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
        """Makes a held block the head; returns what is dropped because it can never become final, and what became final."""
        self.head = head
        removed = [entry for entry in self._blocks.values() if entry.info.height <= head.info.height]
        for entry in removed:
            del self._blocks[entry.info.root]
            self._bytes -= len(entry.data)
        return removed

    def restart(self, head: BlockEntry[Outcome]) -> None:
        """Forgets all blocks above the head, which is a new one."""
        self.head, self._bytes = head, 0
        self._blocks.clear()

    def __iter__(self) -> Iterator[BlockEntry[Outcome]]:
        return iter(list(self._blocks.values()))

    def __len__(self) -> int:
        return len(self._blocks)
