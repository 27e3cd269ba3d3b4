"""The node's own executor requests: block work, executor control and quick reads."""

from __future__ import annotations

from collections.abc import Mapping

from node.executors.requests.base import BlockWork, Control, OwnRead
from primitives.receipts import CrossShardReceipt
from shard.moving.records import RequiredStorage
from shard.results import BlockResult, BuildContext, BuiltBlock, CopyStep, FillProgress, FinalizedBlock, HeadInfo, JoinStep, MovingStorage

Receipts = dict[int, tuple[bytes, ...]]
"""SSZ-encoded inbound cross-shard receipts, by source chain."""


def encode_receipts(available: Mapping[int, tuple[CrossShardReceipt, ...]]) -> Receipts:
    """Encode inbound cross-shard receipts for an executor request."""
    return {source: tuple(receipt.encode() for receipt in receipts) for source, receipts in available.items()}


class Fill(BlockWork[FillProgress], frozen=True):
    """Request to add transactions to the block being built, without sealing it. May fail with InvalidBlock (WRONG_PARENT)."""

    pauses_calls = False

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """Transactions to try, in order, as (signed bytes, sender)."""
    budget_ms: float


class Build(BlockWork[BuiltBlock], frozen=True):
    """Request to execute more transactions in the block being built, and then seal that block."""

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """Transactions to try, in order, as (signed bytes, sender)."""
    budget_ms: float


class Execute(BlockWork[BlockResult], frozen=True):
    """Request to validate and execute a block.

    Raises:
        InvalidBlock: the block is invalid.
        Interrupted: execution_withdrawn. The executor keeps nothing of the block.
    """

    block: bytes
    """SSZ of `primitives.blocks.ShardBlock`."""
    reference: bytes
    """SSZ of `primitives.blocks.ShardReference`."""
    coinbase: bytes
    available: Receipts | None
    """The verified inbound cross-shard receipts, which the block's deliveries must match. None skips that check."""
    number: int | None
    """Increasing id by which `WithdrawExecutions` can abort this execution. None if it cannot be withdrawn."""


class Finalize(BlockWork[tuple[FinalizedBlock, ...]], frozen=True):
    """Request to make a block and its ancestors canonical."""

    block_hash: bytes


class Truncate(BlockWork[tuple[FinalizedBlock, ...]], frozen=True):
    """Request to undo the canonical blocks above a given block."""

    block_hash: bytes


class SetFinalized(BlockWork[None], frozen=True):
    """Request to advance the `finalized` tag to a height."""

    height: int


class PruneOutgoing(BlockWork[None], frozen=True):
    """Request to delete the stored cross-shard receipts that the destination shard has already delivered."""

    destination: int
    below_nonce: int


class Settle(BlockWork[None], frozen=True):
    """A no-op request that acts as a barrier: writes run in order, so its response shows that all earlier ones have finished."""


class WithdrawExecutions(Control[None], frozen=True):
    """Request to abort the block execution with this number and all lower ones. Finished executions keep their results."""

    number: int


class Hold(Control[None], frozen=True):
    """Request to close the database so that its files can be copied or replaced."""


class Resume(Control[HeadInfo], frozen=True):
    """Request to reopen the database after `Hold`. The result is its head."""


class Head(OwnRead[HeadInfo], frozen=True):
    """Request for the latest canonical block and the crosslinked height."""


class LearnSenders(OwnRead[None], frozen=True):
    """Request to cache transaction senders, so that executing a block need not recover them again."""

    senders: tuple[tuple[bytes, bytes], ...]
    """(transaction hash, sender address) pairs that this node recovered itself."""


class ResultOf(OwnRead[BlockResult | None], frozen=True):
    """Request for the result of a locally executed block, canonical or not."""

    block_hash: bytes


class Body(OwnRead[bytes | None], frozen=True):
    """Request for the SSZ encoding of a locally executed block, canonical or not."""

    block_hash: bytes


class Blocks(OwnRead[tuple[bytes, ...]], frozen=True):
    """Request for a range of SSZ-encoded canonical blocks, as many as fit in one page."""

    first_height: int
    count: int


class UserTransactions(OwnRead[tuple[tuple[bytes, bytes], ...]], frozen=True):
    """Request for the (signed bytes, sender) of each user transaction in a locally executed block."""

    block_hash: bytes


class OutgoingBundle(OwnRead[bytes | None], frozen=True):
    """Request for up to `count` cross-shard receipts sent to one destination, as an SSZ `Bundle`. None if `first_nonce` is unknown."""

    destination: int
    first_nonce: int
    count: int


class Ancestry(OwnRead[tuple[tuple[bytes, ...], bytes]], frozen=True):
    """Request for the headers of a final block and its ancestors, newest first, plus the `Summary` (value totals) of its parent.

    Both are empty if the block is unknown.
    """

    block_hash: bytes
    count: int


class StateParts(OwnRead[bytes], frozen=True):
    """Request for trie nodes and code by hash, for a peer's state sync. Each node in the result is followed by its descendants."""

    wanted: tuple[tuple[int, bytes], ...]
    bytes_max: int


class StorageUnderWay(OwnRead[MovingStorage], frozen=True):
    """Request for the contracts whose storage is moving to or from this shard."""

    block_hash: bytes | None
    """The block to read at, or None for the latest final block."""


class CopyStorage(BlockWork[CopyStep], frozen=True):
    """Request to import part of a contract's storage and list the parts to fetch next. Does not pause client calls.

    Fails with InvalidEncoding if `nodes` contains data that was not requested.
    """

    pauses_calls = False

    wanted: RequiredStorage
    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int
    begins: bool
    """True on the first request of a storage copy. The executor then forgets which nodes an earlier attempt was waiting for."""


class BeginJoining(BlockWork[None], frozen=True):
    """Request to set the target block of a state sync. Fails with InvalidBlock or InvalidEncoding if the data does not match it."""

    above: bytes
    headers: tuple[bytes, ...]
    summary: bytes


class Join(BlockWork[JoinStep], frozen=True):
    """Request to import state sync data and list the parts to fetch next. Fails with InvalidEncoding on unrequested data."""

    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int


class EndJoining(BlockWork[HeadInfo | None], frozen=True):
    """Request to finish a state sync and make the synced block the head. Returns None while still summing balances: send it again."""


class KeepOutgoing(BlockWork[None], frozen=True):
    """Request to store downloaded cross-shard receipts that the shard sent in blocks that a state sync skipped."""

    page: bytes
    """SSZ of `primitives.receipts.Bundle`."""
