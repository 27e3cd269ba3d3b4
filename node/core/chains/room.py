"""Makes room among a chain's unfinalized blocks (docs/contributing/decisions/limits.md).

Only a finalization shrinks the tree, and only a new block can be finalized. So a full tree must still take that block, with all of its
ancestors, however many there are. It first evicts the blocks that consensus does not need. It then *unloads* the oldest of the others:
their bodies move to the node's store, and are read from there when they are needed.

A block that the tree has dropped is fetched again only once the tree would keep it. Otherwise the downloads would evict each other for
as long as the node waits.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Generic, TypeVar

from consensus.simplex.events import BlockInfo
from node.core.chains.tree import BlockEntry, BlockTree, Status
from node.core.context import Context
from node.core.records import body_key

Outcome = TypeVar("Outcome")
DROPPED_BLOCKS_MAX = 1024
"""Maximum number of dropped blocks that a chain remembers. It is several times the number of blocks that it can wait for."""


@dataclass(frozen=True, slots=True)
class NeededBlocks:
    """The blocks that consensus needs, by their roots."""

    finalized: bytes | None
    """The block that a certificate finalizes and that is committed next, if there is one."""
    notarized: Collection[bytes]
    proposed: Collection[bytes]
    """The current view's proposals that await a verdict. Their ancestors do not count, because a leader can name any parent."""
    view: int
    """The current view. Its valid blocks are about to get this node's vote."""


class _StoredBody:
    """Reads an unloaded body. It holds the body until the write is visible, which is never in the same turn."""

    __slots__ = ("_context", "_key", "_unwritten")

    def __init__(self, context: Context, key: bytes, data: bytes) -> None:
        self._context = context
        self._key = key
        self._unwritten: bytes | None = data

    def release(self) -> bool:
        """Free the memory if the store has the body. Return whether it has."""
        if self._context.read(self._key) != self._unwritten:
            return False
        self._unwritten = None
        return True

    def __call__(self) -> bytes:
        data = self._unwritten or self._context.read(self._key)
        assert data is not None, "a body stays in the store while its block is in the tree"
        return data


class Room(Generic[Outcome]):
    """Keeps one chain's tree within its limits.

    Args:
        context: the node's context.
        number: the chain's number.
        tree: the chain's tree.
        needs: returns the blocks that consensus needs now.
        is_left_to_ranges: says whether range sync fetches the block at a height. A branch that lacks such a block is not needed yet.
    """

    def __init__(
        self,
        context: Context,
        number: int,
        tree: BlockTree[Outcome],
        needs: Callable[[], NeededBlocks],
        is_left_to_ranges: Callable[[int], bool],
    ) -> None:
        self._context = context
        self._number = number
        self._tree = tree
        self._needs = needs
        self._is_left_to_ranges = is_left_to_ranges
        self._unwritten: dict[bytes, _StoredBody] = {}
        self._dropped: dict[bytes, BlockInfo] = {}
        """The blocks that the tree has evicted or rejected, oldest first."""

    def add(self, entry: BlockEntry[Outcome], *, is_urgent: bool = False) -> bool:
        """Store a block. Return False if it is not above the head, or if the tree is full and the block can wait.

        A block is urgent if the next commit needs it. Set `is_urgent` if `NeededBlocks` does not show that yet.
        """
        tree = self._tree
        self._dropped.pop(entry.info.root, None)
        if not tree.insert(entry):
            self._drop(entry.info)
            return False
        if not tree.is_overfull:
            return True
        self._context.observe("limit_hits", limit="blocks_held_max")
        needs = self._needs()
        final = self._branches([] if needs.finalized is None else [needs.finalized])
        current = {each.info.root for each in tree.loaded() if each.status is Status.VALID and each.info.view == needs.view}
        needed = final | current | self._branches(needs.notarized) | set(needs.proposed)
        for spare in self._spare(needed | {entry.info.root}):
            self._evict(spare)
            if not tree.is_overfull:
                return True
        # While a commit is under way, later blocks wait. A node that executes too slowly would otherwise collect them without end.
        if not is_urgent and entry.info.root not in (needed if needs.finalized is None else final):
            self._drop(entry.info)
            return False
        oldest = iter(sorted(tree.loaded(), key=lambda each: each.info.height))
        while tree.is_overfull:
            self._unload(next(oldest))
        return True

    def may_fetch(self, root: bytes) -> bool:
        """Return whether a missing block is worth a download. A dropped block is only if `add` would keep it in a full tree."""
        tree = self._tree
        info = self._dropped.get(root)
        if info is None:
            return True
        if info.height <= tree.head.info.height:
            return False
        needs = self._needs()
        if needs.finalized is None and root in needs.proposed:
            return True
        ancestors, missing = tree.path(info.parent)
        if missing is not None and self._is_left_to_ranges((ancestors[0].info if ancestors else info).height - 1):
            return False
        tips = needs.notarized if needs.finalized is None else [needs.finalized]
        return root in tree.missing_below(tips)

    def _drop(self, info: BlockInfo) -> None:
        self._tree.drop(info.root)
        self._dropped[info.root] = info
        if len(self._dropped) > DROPPED_BLOCKS_MAX:
            del self._dropped[next(iter(self._dropped))]

    def _branches(self, tips: Iterable[bytes]) -> set[bytes]:
        """Return the roots of the stored blocks that lead to `tips`."""
        roots: set[bytes] = set()
        for tip in tips:
            if tip not in roots:
                path, missing = self._tree.path(tip)
                if path and (missing is None or path[-1].certified or not self._is_left_to_ranges(path[0].info.height - 1)):
                    roots.update(entry.info.root for entry in path)
        return roots

    def _spare(self, needed: set[bytes]) -> Iterator[BlockEntry[Outcome]]:
        """Yield the blocks that may be evicted, the cheapest first. An executed block goes before its parent."""
        spare = [entry for entry in self._tree.loaded() if not entry.certified and entry.info.root not in needed]
        for status in (Status.INVALID, Status.UNCHECKED, Status.QUEUED):
            yield from [entry for entry in spare if entry.status is status and not callable(entry.body)]
        yield from sorted([entry for entry in spare if entry.status is Status.VALID], key=lambda entry: -entry.info.height)

    def _evict(self, entry: BlockEntry[Outcome]) -> None:
        """Drop a block. If this node has voted for it, keep its body on disk, because a late certificate may make all nodes need it."""
        if not entry.is_on_disk:
            self._drop(entry.info)
            return
        self._unload(entry)
        if entry.status is not Status.INVALID:
            entry.status = Status.UNCHECKED
            entry.outcome = None

    def _unload(self, entry: BlockEntry[Outcome]) -> None:
        key = body_key(self._number, entry.info.root)
        if not entry.is_on_disk:
            entry.is_on_disk = True
            self._context.persist(key, entry.data, durable=False)
        body = _StoredBody(self._context, key, entry.data)
        self._tree.unload(entry, body)
        if not body.release():
            self._unwritten[entry.info.root] = body

    def release_written(self) -> None:
        """Free the memory of the unloaded bodies that have reached the store, or have left the tree."""
        for root, body in list(self._unwritten.items()):
            entry = self._tree.get(root)
            if entry is None or entry.body is not body or body.release():
                del self._unwritten[root]
