"""Inputs and results of a shard's block work, as exchanged between the node and its executor."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

import msgspec

from primitives.blocks import ShardReference
from primitives.receipts import CrossShardReceipt
from shard.moving.records import RequiredStorage
from shard.views import Big


class BuildContext(msgspec.Struct, frozen=True):
    """All inputs of a new block that come from outside its shard. Create it with `of`."""

    reference: bytes
    """The SSZ-encoded ShardReference: the newest final beacon block's data for this shard."""
    coinbase: bytes
    """The proposer's registered address."""
    epoch: int
    """The shard's consensus epoch in which the block is proposed."""
    view: int
    proposer: int
    """Validator index of the block's proposer."""
    timestamp: int
    """Unix time in seconds at which the block is scheduled. The header gets the later of this and the parent's timestamp."""
    available: dict[int, tuple[bytes, ...]]
    """The SSZ-encoded inbound receipts that this node has, by source, starting at the first undelivered one."""
    work_ms_max: int | None = None
    """CPU time at which the block counts as full, so that other validators can execute it in time. None for no limit."""

    @classmethod
    def of(
        cls, reference: ShardReference, coinbase: bytes, epoch: int, view: int, proposer: int, timestamp: int,
        available: Mapping[int, tuple[CrossShardReceipt, ...]],
    ) -> BuildContext:  # fmt: skip
        """Create a context from a decoded reference and decoded receipts."""
        encoded = {source: tuple([receipt.encode() for receipt in receipts]) for source, receipts in available.items()}
        return cls(reference.encode(), coinbase, epoch, view, proposer, timestamp, encoded)

    def receipts(self) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """Decode and return the available inbound receipts, by source."""
        return {source: tuple([CrossShardReceipt.decode(data) for data in receipts]) for source, receipts in self.available.items()}


class BlockResult(msgspec.Struct, frozen=True):
    """The outcome of executing a valid block, as reported to the node."""

    hash: bytes
    parent: bytes
    number: int
    timestamp: int
    header: bytes
    """The RLP-encoded `primitives.headers.ShardHeader`."""
    summary: bytes
    """The SSZ-encoded `primitives.receipts.Summary` after the block."""
    gas_used: int
    base_fee: Big
    next_base_fee: Big
    """Base fee of the next block, in wei per gas."""
    transaction_hashes: tuple[bytes, ...]
    """Hashes of the block's user transactions, in order."""
    senders: dict[bytes, tuple[int, Big]]
    """New (nonce, balance) of each externally owned account whose nonce rose or whose balance fell in the block."""
    execution_ms: int
    supply: Big
    """Sum of all balances after the block, in wei: the genesis supply plus every block's balance change."""


class RejectedTransaction(msgspec.Struct, frozen=True):
    """A candidate transaction that was found invalid while building a block."""

    hash: bytes
    code: str
    """Code of the `TransactionReason` for the rejection."""
    message: str


class FillProgress(msgspec.Struct, frozen=True):
    """Status of a block that is still being filled with transactions."""

    waiting: int
    """Number of queued transactions that have not been tried yet."""
    is_full: bool
    worked_ms: float
    """CPU time spent on the block's user transactions so far."""
    rejected: tuple[RejectedTransaction, ...]
    too_slow: tuple[bytes, ...]
    """Hashes of the transactions that exceeded the per-transaction timeout."""


class BuiltBlock(msgspec.Struct, frozen=True):
    """A block that this node has built and executed, with the candidates that it rejected."""

    block: bytes
    """The SSZ-encoded `primitives.blocks.ShardBlock`."""
    result: BlockResult
    rejected: tuple[RejectedTransaction, ...]
    too_slow: tuple[bytes, ...]
    """Hashes of the transactions that exceeded the per-transaction timeout since the last progress report."""
    received_more: int = 0
    """Number of optional inbound receipts that the block delivers beyond the mandatory ones."""


class EndedMove(msgspec.Struct, frozen=True):
    """A finished move of a contract, or a group of contracts, between shards."""

    source: int
    target: int
    outcome: str
    """How the move ended: `opened` on the target shard, `returned` to the source after leaving, or `cancelled`."""


class FinalizedBlock(msgspec.Struct, frozen=True):
    """Report of a block that became canonical, for the node's transaction pool, cross-shard receipt relay and metrics."""

    hash: bytes
    number: int
    timestamp: int
    transaction_hashes: tuple[bytes, ...]
    senders: dict[bytes, tuple[int, Big]]
    gas_used: int
    next_base_fee: Big
    receipts_delivered: int
    sent: dict[int, tuple[int, int]]
    """Nonce range [first, end) of the cross-shard receipts that the block sent, by destination."""
    programs_forgotten: int = 0
    """Number of contracts evicted from the engine's translation cache since the last report."""
    senders_recovered: int = 0
    """Number of senders that the executor recovered from signatures since the last report."""
    gas: tuple[int, int, int] = (0, 0, 0)
    """Gas used by local user transactions, by cross-shard credits, and by cross-shard calls."""
    crossing: tuple[int, int] = (0, 0)
    """Two counts of the block's transactions: those that sent a cross-shard message, and those in which a contract called another shard."""
    load_dropped: tuple[int, int] = (0, 0)
    """Two counts of lost load statistics: table entries evicted for lack of space, and transactions left out of the block's record."""
    moves: tuple[EndedMove, ...] = ()


class HeadInfo(msgspec.Struct, frozen=True):
    """The head and genesis of a shard's stored chain, which the node reads at startup."""

    result: BlockResult
    """Result of the newest canonical block. If that is the genesis block, its `parent` is all zeros."""
    finalized_number: int
    """Stored height of the newest crosslinked block."""
    genesis_header: bytes
    genesis_supply: Big


class JoinStep(msgspec.Struct, frozen=True):
    """Progress of downloading a shard's state from peers."""

    wanted: tuple[tuple[tuple[int, bytes], ...], ...]
    """The next requests to send to peers. Each lists trie nodes or code as (kind, hash) pairs."""
    nodes: int
    """Number of trie nodes and code entries received so far."""
    share: float
    """Fraction of all accounts that has been downloaded."""
    is_done: bool
    """True once the whole state is downloaded and its balances are summed."""


class CopyState(StrEnum):
    """Download status of the code and storage of a contract that is moving to this shard."""

    UNDER_WAY = "under_way"
    DONE = "done"
    """The contract's code and storage are fully downloaded."""
    REFUSED = "refused"
    """The contract's code or storage is too large or invalid, so the contract can never be activated on this shard."""


class CopyStep(msgspec.Struct, frozen=True):
    """Progress of downloading the storage of a contract that is moving to this shard."""

    wanted: tuple[tuple[tuple[int, bytes], ...], ...]
    """The next requests to send to peers. Each lists trie nodes or code as (kind, hash) pairs."""
    nodes: int
    state: CopyState

    @property
    def is_done(self) -> bool:
        """True once the download has finished or been rejected."""
        return self.state is not CopyState.UNDER_WAY


class Leaving(msgspec.Struct, frozen=True):
    """A contract that is about to move to another shard."""

    target: int
    blocks: int
    """Number of blocks until the contract may leave."""
    storage: RequiredStorage
    """The contract's current storage root and code hash, from which the target shard can start downloading early."""


class MovingStorage(msgspec.Struct, frozen=True):
    """The contracts whose storage must be copied to or from this shard because they are moving."""

    arrived: tuple[RequiredStorage, ...]
    """Contracts that have arrived on this shard, but whose storage is not downloaded yet."""
    leaving: tuple[Leaving, ...]
