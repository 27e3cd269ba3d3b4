"""Stores, fetches and executes a chain's unfinalized blocks."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import replace
from typing import Generic, TypeVar

from consensus.simplex import events as simplex
from node.core.chains.room import NeededBlocks, Room
from node.core.chains.tree import BlockEntry, BlockTree, PendingCheck, Status
from node.core.context import Context
from node.core.effects import Peer
from node.core.records import body_key
from node.core.sync.needs import BlockNeed
from p2p.messages import BlocksByRoot
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding
from primitives.types import Root

Outcome = TypeVar("Outcome")
CHECKS_WAITING_MAX = 64
"""Maximum number of proposed blocks per chain that wait to be validated."""
REQUIRED_BLOCKS_MAX = 64
"""Maximum number of notarized or finalized blocks per chain that wait to be downloaded or executed."""
QUICK_RETRIES_MAX = 3
"""Number of failed requests for a proposed block that are repeated at once. Later ones wait for the usual interval."""
FETCHES_WHILE_BEHIND_MAX = 2
"""Limit of a chain's requests for single blocks while it is far behind, or on slow links. More would delay the blocks needed first."""
BODIES_PER_READ_MAX = 16
"""Number of stored bodies that a start reads at once. All of them together may not fit the memory."""


class BlockHandler(ABC, Generic[Outcome]):
    """Interface that a chain implements for its `BlockStore`. The type parameter is the result of executing a block."""

    @property
    @abstractmethod
    def is_proven_behind(self) -> bool:
        """True if a certificate or a crosslink proves that the node is far behind. A peer's claim does not count."""

    @abstractmethod
    def certified_tips(self) -> NeededBlocks:
        """Return the block to commit next, the newest notarized block, and the current view."""

    @abstractmethod
    def is_left_to_ranges(self, height: int) -> bool:
        """Return whether range sync fetches the block at `height`, so that it needs no request of its own."""

    @abstractmethod
    def decode(self, data: bytes) -> simplex.BlockInfo:
        """Decode a block into the fields that consensus needs. Raise `InvalidEncoding` if it is not a block of this chain."""

    def verify_body(self, data: bytes) -> None:
        """Raise `InvalidBlock` if a decodable block has a forged body. That is impossible where the root covers the whole block."""

    @abstractmethod
    def validate(self, entry: BlockEntry[Outcome], parent: BlockEntry[Outcome]) -> None:
        """Validate a block whose parent is executed, and pass the result to `BlockStore.set_outcome`.

        If some required data has not arrived yet, set no result. The caller retries later.
        """

    @abstractmethod
    def vote_refusal(self, entry: BlockEntry[Outcome]) -> BlockReason | None:
        """Return the reason not to vote for a valid block, or None (docs/reference/protocol/shards.md#shard-blocks)."""

    @abstractmethod
    def ends_instance(self, entry: BlockEntry[Outcome]) -> bool:
        """Return whether an executed block is the last block of the current committee (its "boundary" block)."""

    @abstractmethod
    def post(self, event: simplex.Event) -> None:
        """Queue an event for the consensus engine. The next `Chain.drain` delivers it."""

    @abstractmethod
    def mark_dirty(self) -> None:
        """Make the next `Chain.drain` retry all waiting blocks, because data that those blocks depend on has changed."""


def is_ahead_of_clock(context: Context, timestamp: int, parent_timestamp: int | None, drift_max_ms: int) -> bool:
    """Return whether a block's timestamp (in seconds) is too far in the future to vote for the block.

    A timestamp equal to the parent's is always accepted. If clocks were set back, an honest proposer must reuse that timestamp, because
    timestamps cannot decrease (docs/reference/protocol/beacon.md#beacon-blocks).
    """
    if parent_timestamp is not None and timestamp <= parent_timestamp:
        return False
    return timestamp * 1000 - context.now.wall_ms > drift_max_ms


class BlockStore(Generic[Outcome]):
    """Stores one chain's unfinalized blocks. It fetches missing blocks, executes them in order and reports the results to consensus."""

    def __init__(self, context: Context, number: int, tree: BlockTree[Outcome], handler: BlockHandler[Outcome]) -> None:
        self._context = context
        self._number = number
        self._tree = tree
        self._handler = handler
        self.room = Room(context, number, tree, self._needs, handler.is_left_to_ranges)
        self._checks: dict[bytes, PendingCheck] = {}
        self._required: dict[bytes, int] = {}
        """Notarized or finalized blocks that still have to be executed. Maps each block root to the view of its certificate."""
        self._missing_in_range: bytes | None = None
        """Root of the last block that a verified range has lacked."""
        self._missing_in_engine: bytes | None = None
        """Root of the last certified block that the engine has lacked. A proposal may extend it, although it is not the newest."""

    @property
    def is_waiting(self) -> bool:
        """True while a proposal awaits validation or a certified block awaits execution."""
        return bool(self._checks or self._required)

    def _needs(self) -> NeededBlocks:
        tips = self._handler.certified_tips()
        checks = {root: check for root, check in self._checks.items() if check.view >= tips.view}
        parents = [check.parent.root for check in checks.values()]
        if self._missing_in_engine is not None:
            parents.append(self._missing_in_engine)
        return replace(tips, notarized=(*tips.notarized, *parents, *reversed(self._required)), proposed=checks)

    def load(self) -> None:
        """Reload the blocks that this node had on disk before it restarted. Delete those at or below the finalized head."""
        start = b""
        while stored := self._context.scan(body_key(self._number), start, BODIES_PER_READ_MAX):
            for key, data in stored.items():
                if not self.room.add(BlockEntry(self._handler.decode(data), data, is_on_disk=True), is_urgent=True):
                    self._context.persist(key, None, durable=False)
            start = max(stored) + b"\0"

    def persist(self, root: bytes) -> None:
        """Write an unfinalized block to disk, so that this node still has the block if it votes for it and then restarts."""
        entry = self._tree.get(root)
        if entry is not None and entry is not self._tree.head:
            entry.is_on_disk = True
            self._context.persist(body_key(self._number, root), entry.data)

    def reset(self) -> None:
        """Discard all unfinalized blocks and pending validations, so that consensus can restart from the newest final block."""
        for entry in self._tree:
            self._context.persist(body_key(self._number, entry.info.root), None, durable=False)
        head = self._tree.head
        head.info = replace(head.info, is_boundary=False)
        self._tree.restart(head)
        self._checks.clear()
        self._required.clear()

    def finalize(self, head: BlockEntry[Outcome], view: int) -> None:
        """Make `head`, finalized in `view`, the final head. Drop the stored blocks and pending validations that are now obsolete."""
        for entry in self._tree.advance(head):
            self._context.persist(body_key(self._number, entry.info.root), None, durable=False)
            self._checks.pop(entry.info.root, None)
        self._required = {root: certified_in for root, certified_in in self._required.items() if certified_in > view}
        # the block of an obsolete view would otherwise be requested forever
        self._checks = {root: check for root, check in self._checks.items() if check.view > view}

    def require_executed(self, root: bytes, view: int) -> None:
        """Schedule a notarized or finalized block for execution, even if this node did not vote for it."""
        entry = self._tree.get(root)
        if entry is not None and entry.status in (Status.VALID, Status.INVALID) and not entry.is_abandoned:
            return
        if root not in self._required:
            if len(self._required) >= REQUIRED_BLOCKS_MAX:
                del self._required[next(iter(self._required))]
            self._required[root] = view
            self._handler.mark_dirty()

    def insert(self, root: bytes, data: bytes, peer: Peer | None = None) -> bool:
        """Store a peer's block. Return False if it has no room yet, or if the block has the wrong root or is not above the head."""
        if self._tree.get(root) is not None:
            return True
        try:
            info = self._handler.decode(data)
        except InvalidEncoding:
            return False
        if info.root != root:
            return False
        return self.room.add(BlockEntry(info, data, since_ms=self._context.now.monotonic_ms, peer=peer))

    def is_body(self, root: bytes, data: bytes) -> bool:
        """Return whether `data` decodes to the block with this root."""
        try:
            return self._handler.decode(data).root == root
        except InvalidEncoding:
            return False

    def is_authentic(self, root: bytes, data: bytes) -> bool:
        """Return whether `data` is the block with this root, and has its real body. Only such a block may cancel a download."""
        if not self.is_body(root, data):
            return False
        try:
            self._handler.verify_body(data)
        except (InvalidBlock, InvalidEncoding):
            return False
        return True

    def fetch_block(self, root: bytes, prefer: Peer | None = None, *, is_for_range: bool = False) -> None:
        """Request a block from peers. Repeat the call until it arrives, because only a block that a range needs is never skipped."""
        if not is_for_range and not self.room.may_fetch(root):
            return
        fetcher = self._context.fetcher
        is_new = not fetcher.is_overdue(BlockNeed(self._number, root))
        is_full = is_new and fetcher.blocks_in_flight(self._number) >= FETCHES_WHILE_BEHIND_MAX
        # On a slow link, further downloads would only delay the oldest block, which all others wait for.
        can_wait = self._context.has_slow_links and root not in self._checks
        if is_full and not is_for_range and (can_wait or self._handler.is_proven_behind):
            self._context.observe("limit_hits", limit="fetches_while_behind_max")
            return
        self._context.request(BlockNeed(self._number, root), BlocksByRoot(self._number, (root,)), prefer)

    def start_check(self, check: simplex.Check) -> None:
        if len(self._checks) >= CHECKS_WAITING_MAX:
            oldest = min(self._checks, key=lambda root: self._checks[root].view)
            del self._checks[oldest]
        self._checks[check.root] = PendingCheck(check.view, check.parent, check.is_reproposal)
        if check.block and not self._take_proposed(check):
            # not the block that the leader's vote names: penalize the sender, and fetch the real body
            self._context.penalize(check.peer, BlockReason.BAD_BODY)
        elif not check.block and self._tree.get(check.root) is None:
            # A large block is proposed without its body. So far, only the proposal's author has it.
            self.fetch_block(check.root, check.peer)
        self.advance(check.root)

    def _take_proposed(self, check: simplex.Check) -> bool:
        """Store the block of a proposal. Return False if it is not the block that the proposal names."""
        if self._context.fetcher.is_overdue(BlockNeed(self._number, check.root)) and not self.is_authentic(check.root, check.block):
            return False
        return self.insert(check.root, check.block, check.peer) or self.is_body(check.root, check.block)

    def on_fetch_failed(self, root: bytes, peer: Peer) -> None:
        """Request a proposed block from another peer at once, because its view is running."""
        check = self._checks.get(root)
        if check is None or self._tree.get(root) is not None or len(check.failed_peers) >= QUICK_RETRIES_MAX:
            return
        check.failed_peers.append(peer)
        others = [other for other in self._context.fetcher.followers(self._number) if other not in check.failed_peers]
        if others:
            self._context.request_from(others[check.view % len(others)], BlockNeed(self._number, root), BlocksByRoot(self._number, (root,)))

    def awaits(self, root: bytes, view: int, notarized: bytes) -> bool:
        """Return whether consensus needs a missing block. `view` is the current view, and `notarized` the newest notarized block."""
        if self._tree.get(root) is not None:
            return False
        # A stored child alone is no reason, because any leader can plant one.
        branch = {root}
        for entry in sorted(self._tree, key=lambda entry: entry.info.height):
            if entry.info.parent in branch:
                branch.add(entry.info.root)
        proposed = [each for each, check in self._checks.items() if check.view >= view]
        return not branch.isdisjoint((*proposed, notarized, *self._required, self._missing_in_range))

    def on_view(self, view: int, notarized: bytes) -> None:
        """Stop downloading the proposals of failed views. On slow links, they would make the next views fail too."""
        for root in [root for root, check in self._checks.items() if check.view < view]:
            del self._checks[root]
            if not self.awaits(root, view, notarized):
                self._context.effects += self._context.fetcher.abandon(BlockNeed(self._number, root))

    def advance_all(self) -> None:
        """Continue fetching and executing every block that consensus is waiting for."""
        self.room.release_written()
        required = list(self._required)
        if self._tree.has_unloaded:
            # A block's advance includes its ancestors, and such a branch is too long to walk once for each of them.
            parents = {entry.info.parent for entry in map(self._tree.get, required) if entry is not None}
            required = [root for root in required if root not in parents]
        for root in (*self._checks, *required):
            self.advance(root)

    def advance(self, root: bytes) -> None:
        """Execute the unfinalized blocks up to block `root` and report the results to consensus. Fetch missing blocks from peers."""
        path, missing = self._tree.path(root)
        if missing is not None:
            if path and path[0].info.height <= self._tree.head.info.height + 1:
                self._invalidate(path, InvalidBlock(BlockReason.WRONG_PARENT, "the block does not descend from the final head"))
            else:
                self.fetch_parent(path, missing)
            return
        parent = self._tree.head
        for place, entry in enumerate(path):
            entry.is_notarized |= root in self._required
            if entry.is_abandoned and (entry.is_notarized or entry is not path[-1]):
                entry.retry_if_abandoned()
            if entry.status is Status.UNCHECKED:
                if entry.info.height == parent.info.height + 1:
                    self._handler.validate(entry, parent)
                else:
                    self.set_outcome(
                        entry,
                        InvalidBlock(
                            BlockReason.WRONG_HEIGHT, f"height {entry.info.height} does not follow the parent's height {parent.info.height}"
                        ),
                    )
            if entry.status is Status.INVALID:
                self._invalidate(path[place + 1 :], InvalidBlock(BlockReason.WRONG_PARENT, "the block's parent is invalid"))
            if entry.status is not Status.VALID:
                break
            parent = entry
        for entry in path:
            self._report_verdict(entry)
        if root == self._tree.head.info.root:
            self._report_verdict(self._tree.head)

    def fetch_for_engine(self, root: bytes) -> None:
        """Request a certified block that the consensus engine lacks."""
        self._missing_in_engine = root
        self.fetch_block(root)

    def fetch_for_range(self, root: bytes) -> bool:
        """Request a block that a verified range lacks. Return True if the range lacked another one before, which is progress."""
        is_new = root != self._missing_in_range
        self._missing_in_range = root
        self.fetch_block(root, is_for_range=True)
        return is_new

    def fetch_parent(self, path: list[BlockEntry[Outcome]], missing: bytes) -> None:
        """Request block `missing`, the parent of `path[0]`. Skip a block that is downloaded in bulk during sync."""
        if not path or not self._handler.is_left_to_ranges(path[0].info.height - 1):
            self.fetch_block(missing)

    def _invalidate(self, path: list[BlockEntry[Outcome]], why: InvalidBlock) -> None:
        for entry in path:
            if entry.status is not Status.INVALID:
                self.set_outcome(entry, why)
            self._report_verdict(entry)

    def set_outcome(self, entry: BlockEntry[Outcome], outcome: Outcome | InvalidBlock) -> None:
        """Record the result of validating a block: its execution outcome, or the error that makes it invalid."""
        self._handler.mark_dirty()
        if isinstance(outcome, InvalidBlock):
            entry.status = Status.INVALID
            self._context.observe("blocks_rejected", chain=str(self._number), reason=outcome.reason.code, message=outcome.message)
        else:
            entry.status = Status.VALID
            entry.outcome = outcome
            entry.info = replace(entry.info, is_boundary=self._handler.ends_instance(entry))

    def needed(self, view: int) -> Iterator[bytes]:
        """Yield the roots of the blocks that must be executed for consensus, most urgent first. Parents precede their children.

        Finalized blocks are the most urgent, then notarized blocks, then blocks proposed in `view` or later.
        """
        yield from (entry.info.root for entry in self._tree if entry.certified)
        proposed = [root for root, check in self._checks.items() if check.view >= view]
        for root in (*self._required, *proposed):
            yield from (entry.info.root for entry in self._tree.path(root)[0])

    def _report_verdict(self, entry: BlockEntry[Outcome]) -> None:
        """Send the engine the verdict on a proposed block, if its validation has finished."""
        root = entry.info.root
        if entry.status in (Status.VALID, Status.INVALID):
            self._required.pop(root, None)
            check = self._checks.get(root)
            if check is None:
                return
            valid = entry.status is Status.VALID and check.fits(entry.info)
            verdict = simplex.Verdict.VALID if valid else simplex.Verdict.INVALID
            if valid and not check.is_reproposal and (reason := self._handler.vote_refusal(entry)) is not None:
                self._context.observe("blocks_refused", chain=str(self._number), reason=reason.code)
                verdict = simplex.Verdict.REFUSED
            self._post_verdict(root, verdict)

    def _post_verdict(self, root: bytes, verdict: simplex.Verdict) -> None:
        check = self._checks.pop(root)
        self._handler.post(simplex.BlockChecked(Root(root), check.view, verdict))
