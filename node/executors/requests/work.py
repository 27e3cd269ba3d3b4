"""Executor requests that the node makes for itself: building and executing blocks, controlling the executor, and quick reads."""

from __future__ import annotations

from node.executors.requests.base import BlockWork, Control, OwnRead
from shard.results import (
    BlockResult,
    BuildContext,
    BuiltBlock,
    CopyStep,
    Edited,
    FillProgress,
    FinalizedBlock,
    HeadInfo,
    JoinStep,
    MovingStorage,
    PruneStep,
    RequiredStorage,
)
from shard.transactions.handover import CheckedTransaction

Receipts = dict[int, tuple[bytes, ...]]
"""SSZ-encoded inbound cross-shard receipts, by source chain."""

BUNDLES_PER_READ = 16


class Fill(BlockWork[FillProgress], frozen=True):
    """Request to add transactions to the block being built, without sealing it. May fail with InvalidBlock (WRONG_PARENT)."""

    pauses_calls = False

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """Transactions to try to include in the block, in order. Each is a (raw signed transaction, sender address) pair."""
    budget_ms: float
    checked: tuple[CheckedTransaction, ...] = ()
    """Candidates that the node has decoded and checked already."""


class Build(BlockWork[BuiltBlock], frozen=True):
    """Request to finish building a block: add transactions from `candidates`, then seal the block."""

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """Transactions to try to include in the block, in order. Each is a (raw signed transaction, sender address) pair."""
    budget_ms: float
    checked: tuple[CheckedTransaction, ...] = ()
    """Candidates that the node has decoded and checked already."""


class Execute(BlockWork[BlockResult], frozen=True):
    """Request to validate and execute a block.

    Raises:
        InvalidBlock: the block is invalid.
        Interrupted: the node cancelled the execution. The executor discards the partial results.
    """

    block: bytes
    """SSZ of `primitives.blocks.ShardBlock`."""
    reference: bytes
    """SSZ of `primitives.blocks.ShardReference`."""
    coinbase: bytes
    available: Receipts | None
    """The incoming cross-shard receipts that this node has verified. The block may deliver only these. None disables that check."""
    number: int | None
    """An increasing id that lets the node cancel this execution (see `WithdrawExecutions`). None if it cannot be cancelled."""
    senders: tuple[tuple[bytes, bytes], ...] = ()
    """(transaction hash, sender) pairs for this and later blocks. The executor trusts them, so this node must have recovered them."""


class Edit(BlockWork[Edited], frozen=True):
    """Request to apply a developer's account edits to the state of the latest block (shard/edits.py)."""

    edits: tuple[bytes, ...]


class Finalize(BlockWork[tuple[FinalizedBlock, ...]], frozen=True):
    """Request to make a block and its ancestors canonical."""

    block_hash: bytes


class Truncate(BlockWork[bytes], frozen=True):
    """Request to undo the canonical blocks above a given block. The result is the hash of the previous head.

    Any number of blocks may be undone. They stay stored, so that the node can read them one by one.
    """

    block_hash: bytes


class SetFinalized(BlockWork[None], frozen=True):
    """Request to advance the `finalized` tag to a height."""

    height: int


class PruneOutgoing(BlockWork[None], frozen=True):
    """Request to delete the stored cross-shard receipts that have been delivered on their destination shard."""

    destination: int
    below_nonce: int


class Prune(BlockWork[PruneStep], frozen=True):
    """Request to prune old blocks and states, working for about `budget_ms` milliseconds. See `shard.pruning.pruner.Pruner.step`."""

    pauses_calls = False  # Clients come first. Accepting a transaction needs a read, too.

    keep_seconds: int
    keep_blocks: int
    fetched: int | None
    budget_ms: float


class Settle(BlockWork[None], frozen=True):
    """Request to wait until all earlier write requests have finished. It does no work of its own."""


class WithdrawExecutions(Control[None], frozen=True):
    """Request to abort all unfinished block executions whose id is at most `number`."""

    number: int


class Hold(Control[None], frozen=True):
    """Request to close the database so that its files can be copied or replaced."""


class Resume(Control[HeadInfo], frozen=True):
    """Request to reopen the database that a `Hold` request closed. The result is the shard's head block."""

    moved_to: str = ""
    """The new path of the database's folder, if it was renamed meanwhile."""


class Head(OwnRead[HeadInfo], frozen=True):
    """Request for the shard's head block, its genesis, and the height of its newest crosslinked block."""


class ResultOf(OwnRead[BlockResult | None], frozen=True):
    """Request for the result of a locally executed block, canonical or not."""

    block_hash: bytes


class Body(OwnRead[bytes | None], frozen=True):
    """Request for the SSZ encoding of a locally executed block, canonical or not."""

    block_hash: bytes


class Blocks(OwnRead[tuple[bytes, ...]], frozen=True):
    """Request for up to `count` SSZ-encoded canonical blocks from `first_height`. Fewer are returned if they exceed the size limit."""

    first_height: int
    count: int


class UserTransactions(OwnRead[tuple[tuple[bytes, bytes], ...]], frozen=True):
    """Request for the (signed bytes, sender) of each user transaction in a locally executed block."""

    block_hash: bytes


class OutgoingBundle(OwnRead[bytes | None], frozen=True):
    """Request for up to `count` outgoing cross-shard receipts, starting at `first_nonce`. The result is SSZ, or None if not stored."""

    destination: int
    first_nonce: int
    count: int


class OutgoingBundles(BlockWork[tuple[bytes | None, ...]], frozen=True):
    """Request for up to `BUNDLES_PER_READ` pages, each as `OutgoingBundle` returns it. As block work, it never runs beside a seal."""

    pages: tuple[OutgoingBundle, ...]


class Ancestry(OwnRead[tuple[tuple[bytes, ...], bytes]], frozen=True):
    """Request for the data that a peer needs to start a state sync at a finalized block.

    The result is (headers, encoded `Summary`). The headers are of the block and its ancestors, newest first. The `Summary` is the parent's,
    or the block's own if this node lacks the parent's. Both are empty for an unknown block.
    """

    block_hash: bytes
    count: int


class StateParts(OwnRead[bytes], frozen=True):
    """Request for trie nodes and code by hash, to serve a syncing peer. The result also includes descendants of those nodes."""

    wanted: tuple[tuple[int, bytes], ...]
    bytes_max: int


class StorageUnderWay(OwnRead[MovingStorage], frozen=True):
    """Request for the contracts that are moving to or from this shard, and whose storage must therefore be copied."""

    block_hash: bytes | None
    """Hash of the block to query, or None for the latest final block. If a hash is given, the result omits departing contracts."""


class CopyStorage(BlockWork[CopyStep], frozen=True):
    """Request to import downloaded trie nodes of a contract's storage. The result lists the trie nodes to fetch next.

    Client calls keep running meanwhile. Fails with InvalidEncoding if `nodes` contains data that was not requested.
    """

    pauses_calls = False

    wanted: RequiredStorage
    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int
    begins: bool
    """True for the first request of a storage download. The executor then discards its list of missing nodes from any earlier attempt."""


class BeginJoining(BlockWork[None], frozen=True):
    """Request to start a state sync. Fails with InvalidBlock or InvalidEncoding if the data about the target block is invalid."""

    above: bytes
    headers: tuple[bytes, ...]
    summary: bytes
    is_direct: bool = False


class Join(BlockWork[JoinStep], frozen=True):
    """State sync request: store downloaded trie nodes and list the next ones. Raises InvalidEncoding for unrequested nodes."""

    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int


class EndJoining(BlockWork[HeadInfo | None], frozen=True):
    """Request to finish a state sync and make the synced block the head.

    Each request does only part of the work. Repeat it until it returns the new head instead of None.
    """


class KeepOutgoing(BlockWork[None], frozen=True):
    """Request to store this shard's outgoing cross-shard receipts, which the node downloaded during state sync."""

    page: bytes
    """The receipts to store, as an SSZ-encoded `primitives.receipts.Bundle`."""
