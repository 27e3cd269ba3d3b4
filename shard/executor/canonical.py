"""The canonical chain of one shard: its head, and the height that the beacon chain has crosslinked."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.parameters import Parameters
from shard.engine.interface import ANCESTORS_MAX
from shard.executor.store.chain import blocks_above, path_to, read_ancestry
from shard.executor.store.load import LoadCounter
from shard.executor.store.rings.writer import oldest_recent_height
from shard.executor.store.schema import StoredBlock, StoredGenesis
from shard.executor.store.store import BlockStore, finalized_of, state_root_of
from shard.results import FinalizedBlock, HeadInfo


class CanonicalChain:
    """Decides which of a shard's stored blocks are canonical."""

    def __init__(self, store: BlockStore, parameters: Parameters, shard: int, genesis: StoredGenesis, *, counts_lazily: bool) -> None:
        self._store = store
        self._parameters = parameters
        self._genesis = genesis
        self.latest: StoredBlock = self._store.latest()
        """The newest canonical block. It is replaced atomically, so reader threads need no lock."""
        self.finalized_number = self._store.finalized_height()
        """Height of the newest shard block that the beacon chain has crosslinked."""
        self.load = LoadCounter(self._store, shard, self._parameters, is_lazy=counts_lazily)
        self._load_states(oldest_recent_height(self.latest.result.number, self.finalized_number))

    def _load_states(self, first: int) -> None:
        """In a compact database, bring the states from height `first` to the head into memory, and drop some old ones."""
        rings = self._store.rings
        if rings is None:
            return
        head = self.latest.result.number
        for height in range(max(first, self._store.begins - 1), head + 1):
            block = self._store.block(self._store.canonical(height) or b"")
            assert block is not None, "the history has no gaps"
            rings.load(state_root_of(block))
        rings.expire(head, self.finalized_number)

    def head(self) -> HeadInfo:
        """Return the head, the crosslinked height and the genesis block, which the node needs at startup."""
        genesis = self._store.block(self._genesis.hash)
        assert genesis is not None, "block 0 is never pruned"
        return HeadInfo(self.latest.result, self.finalized_number, genesis.result.header, self._genesis.supply, self._store.begins)

    def begin_at(self, blocks: Sequence[StoredBlock]) -> None:
        """Start the chain at a block whose state was downloaded from peers. The chain must have only its genesis block so far.

        `blocks[0]` becomes the head. The other entries are its ancestors, newest first, with headers but no transactions.
        """
        assert self.latest.result.number == 0, "only a shard without blocks begins anew"
        self._store.put_base(blocks)
        self.latest = blocks[0]
        self.set_finalized(blocks[0].result.number)

    def ancestry(self, block_hash: bytes, count: int) -> tuple[tuple[bytes, ...], bytes]:
        """Return up to `count` headers, from `block_hash` backwards, and the encoded `Summary` of that block's parent.

        If this node has just state-synced to that block, it lacks the parent's `Summary` and returns the block's own instead.
        """
        headers, summary = read_ancestry(self._store, block_hash, count)
        head = self.latest.result
        if not summary and block_hash == head.hash and 0 < min(ANCESTORS_MAX, head.number) < len(headers):
            summary = head.summary
        return headers, summary

    def reload(self) -> None:
        """Read the head from the store again, after the caller has changed it there."""
        self.latest = self._store.latest()

    def extend(self, block_hash: bytes) -> list[FinalizedBlock]:
        """Durably make an executed block and its ancestors canonical. Return the newly canonical blocks, lowest first.

        Raises:
            AssertionError: the block has not been executed on this node, or conflicts with the canonical chain.
        """
        path = path_to(self._store, self.latest, block_hash)
        if path:
            self._store.make_canonical(path)
            self.latest = path[-1]
            self._load_states(path[0].result.number)
        return [self.load.finalized(made) for made in path]

    def truncate(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        """Durably roll the canonical chain back to `block_hash`. Return the undone blocks, highest first.

        This is needed when the beacon chain ends the shard's epoch by force. The undone blocks stay stored as non-canonical blocks, so that
        their transactions can still be read.

        Raises:
            AssertionError: the block is not canonical, or lies below a crosslinked block.
        """
        newest = self._store.block(block_hash)
        assert newest is not None, "only a canonical block can become the newest"
        assert self._store.canonical(newest.result.number) == block_hash, "only a canonical block can become the newest"
        assert newest.result.number >= self.finalized_number, "nothing undoes a crosslinked block"
        undone = blocks_above(self._store, self.latest, newest.result.number)
        if undone:
            self.latest = newest
            self._store.undo_canonical(undone, block_hash)
            self.load.on_rollback()
            self._load_states(newest.result.number)
        return tuple(finalized_of(gone) for gone in undone)

    def set_finalized(self, height: int) -> None:
        """Advance the `finalized` block tag to `height`, which may be above this node's head. Ignore a height below the current one."""
        if height > self.finalized_number:
            self._store.set_finalized_height(height)
            self.finalized_number = height
