"""The immutable values that a node's backend returns to JSON-RPC."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import msgspec


@dataclass(frozen=True, slots=True)
class BlockRef:
    """A block's height and hash. For a beacon block, the hash is its root."""

    number: int
    hash: bytes


@dataclass(frozen=True, slots=True)
class Heads:
    """A shard's `latest`, `safe` and `finalized` blocks and its base fees, at one moment."""

    latest: BlockRef
    safe: BlockRef
    finalized: BlockRef
    """The shard's newest block with a finalized crosslink. It is capped at `latest` while this node is catching up."""
    base_fee: int
    """Base fee of the `latest` block, in wei per gas."""
    next_base_fee: int
    """Base fee of the block after `latest`, in wei per gas."""
    tip_min: int = 0
    """Lowest tip to suggest, in wei per gas. A rollup's sequencer sets it, so that the suggested fees pay for posting."""


class PooledTransaction(msgspec.Struct, frozen=True, gc=False):
    """A transaction in the pool, with its sender."""

    raw: bytes
    sender: bytes


@dataclass(frozen=True, slots=True)
class PoolView:
    """A pool's transactions by sender and ascending nonce."""

    pending: Mapping[bytes, Mapping[int, PooledTransaction]]
    """Transactions that can execute now."""
    queued: Mapping[bytes, Mapping[int, PooledTransaction]]
    """Transactions that wait behind a nonce gap."""


@dataclass(frozen=True, slots=True)
class PoolCounts:
    """The numbers of transactions in a shard's pool."""

    pending: int
    """Number of transactions that can execute now."""
    queued: int
    """Number of transactions that wait behind a nonce gap."""


@dataclass(frozen=True, slots=True)
class CrosslinkView:
    """A shard's latest crosslinked block, as the beacon chain records it."""

    block: BlockRef
    base_fee: int
    """The shard's base fee, in wei per gas."""


@dataclass(frozen=True, slots=True)
class BeaconHead:
    """Summary of the latest finalized beacon block."""

    block: BlockRef
    epoch: int
    view: int
    timestamp: int
    """Block timestamp in Unix seconds."""
    proposer: int
    parent_root: bytes
    state_root: bytes
    crosslinks: tuple[CrosslinkView, ...]
    """The latest crosslinked block of each shard. For a shard that has no crosslink yet, this is its genesis block."""


@dataclass(frozen=True, slots=True)
class SupplyTerms:
    """The amounts that make up the coin supply at one finalized beacon block, in wei (docs/reference/protocol/beacon.md#beacon-blocks)."""

    block: BlockRef
    crosslinks: tuple[BlockRef, ...]
    """Each shard's latest crosslinked block. An audit sums the account balances at that block, and compares the sum with `shards`."""
    shards: tuple[int, ...]
    """The coin supply of each shard in wei, as the beacon chain records it."""
    in_flight: tuple[tuple[int, int, int], ...]
    """Coins sent between shards but not yet delivered, as one (source shard, destination shard, wei) entry per channel."""
    stakes: int
    """Total stake in wei: the validators' own stake, delegations, and stake that is queued or unbonding."""
    unclaimed: int
    fee_pool: int
    treasury: int
    genesis: int
    issued: int
    burned: int

    @property
    def imbalance(self) -> int:
        """Actual minus expected supply, in wei. Anything but 0 indicates a bug."""
        held = sum(self.shards) + sum(value for _, _, value in self.in_flight)
        held += self.stakes + self.unclaimed + self.fee_pool + self.treasury
        return held - (self.genesis + self.issued - self.burned)


@dataclass(frozen=True, slots=True)
class ReceiptProgress:
    """The delivery progress of a cross-shard receipt. Each field is one stage, and is None until this node has seen that stage."""

    crosslink: BlockRef | None
    """The finalized beacon block that crosslinked the receipt's source block."""
    crosslink_timestamp: int | None
    """Timestamp of the crosslinking beacon block, in Unix seconds."""
    bundle_ms: int | None
    """Time at which the cross-shard receipt reached this node and was verified, in Unix milliseconds."""
    is_pruned: bool = False
    """True if the receipt is crosslinked, but this node no longer knows by which beacon block."""
    is_delivered: bool = False
    """True if the destination shard's counter includes the receipt. Unlike the block of the delivery, the counter is never pruned."""
    is_held: bool = False
    """True if a developer holds the receipt."""


@dataclass(frozen=True, slots=True)
class HeadMoved:
    """Feed event: a chain has a new final head. A new beacon head also advances the shards' `finalized` blocks."""

    chain: int
    number: int
    hash: bytes
    header: bytes
    """The new head's RLP-encoded header. Empty for the beacon chain, and for shards that this node does not host permanently."""


class TransactionPooled(msgspec.Struct, frozen=True, gc=False):
    """Feed event: a transaction entered a shard's pool."""

    shard: int
    hash: bytes
    transaction: PooledTransaction


@dataclass(frozen=True, slots=True)
class Reverted:
    """Feed event: all chains were reverted to a snapshot, and all pools are empty."""

    is_reset: bool = False
    """True if the chains start anew, possibly as forks of other chains. No earlier block survives then."""


FeedEvent = HeadMoved | TransactionPooled | Reverted
FeedListener = Callable[[FeedEvent], None]
"""A callback for feed events. It runs on the event loop and must not block or raise."""


@dataclass(frozen=True, slots=True)
class Replay:
    """The progress of a chain that executes the blocks that it has missed."""

    chain: int
    height: int
    target: int
    """Height of the chain at the node's peers."""
    seconds_left: int | None
    """None if the node is not gaining on its peers."""
    advice: str | None
    """A way to save the time of a long replay."""
