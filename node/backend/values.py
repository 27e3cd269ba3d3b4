"""What a node's views consist of: immutable values (docs/contributing/architecture.md)."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import msgspec


@dataclass(frozen=True, slots=True)
class BlockRef:
    """A block by height and hash (a beacon block by height and root)."""

    number: int
    hash: bytes


@dataclass(frozen=True, slots=True)
class Heads:
    """Where a shard stands; published anew after each change."""

    latest: BlockRef
    safe: BlockRef
    finalized: BlockRef
    """Newest block crosslinked in a finalized beacon block."""
    base_fee: int
    """Of `latest`, wei a gas."""
    next_base_fee: int
    """Of a child of `latest`, wei a gas."""


class PooledTransaction(msgspec.Struct, frozen=True, gc=False):
    """A transaction that waits in the pool."""

    raw: bytes
    """Signed bytes."""
    sender: bytes


@dataclass(frozen=True, slots=True)
class PoolView:
    """Transactions of a pool by sender, each sender's by rising nonce."""

    pending: Mapping[bytes, Mapping[int, PooledTransaction]]
    """Executable now."""
    queued: Mapping[bytes, Mapping[int, PooledTransaction]]
    """Behind a nonce gap."""


@dataclass(frozen=True, slots=True)
class PoolCounts:
    """Transactions in a shard's pool."""

    pending: int
    """Executable now."""
    queued: int
    """Behind a nonce gap."""


@dataclass(frozen=True, slots=True)
class CrosslinkView:
    """What the beacon chain has recorded of a shard."""

    block: BlockRef
    base_fee: int
    """Wei a gas."""


@dataclass(frozen=True, slots=True)
class BeaconHead:
    """The newest finalized beacon block."""

    block: BlockRef
    epoch: int
    view: int
    timestamp: int
    """Seconds since 1970."""
    proposer: int
    parent_root: bytes
    state_root: bytes
    crosslinks: tuple[CrosslinkView, ...]
    """By shard; a shard never crosslinked has its genesis block."""


@dataclass(frozen=True, slots=True)
class SupplyTerms:
    """Every term of the supply invariant at one finalized beacon block, in wei (PROTOCOL 4)."""

    block: BlockRef
    crosslinks: tuple[BlockRef, ...]
    """By shard: the newest crosslinked block, at which the shard's accounts add up to its `supply`."""
    shards: tuple[int, ...]
    """`supply` by shard."""
    in_flight: tuple[tuple[int, int, int], ...]
    """(source, destination, value) of each channel that holds value."""
    stakes: int
    """Own, delegated, queued and unbonding."""
    unclaimed: int
    fee_pool: int
    treasury: int
    genesis: int
    issued: int
    burned: int

    @property
    def imbalance(self) -> int:
        """What exists less what should; 0 unless something is broken."""
        held = sum(self.shards) + sum(value for _, _, value in self.in_flight)
        held += self.stakes + self.unclaimed + self.fee_pool + self.treasury
        return held - (self.genesis + self.issued - self.burned)


@dataclass(frozen=True, slots=True)
class ReceiptProgress:
    """What this node knows of a cross-shard receipt between its source block and its delivery; None: not yet, or not seen."""

    crosslink: BlockRef | None
    """Finalized beacon block that took in the source block."""
    crosslink_timestamp: int | None
    """Its seconds since 1970."""
    bundle_ms: int | None
    """When this node first held the body and knew it for true, milliseconds since 1970."""


@dataclass(frozen=True, slots=True)
class HeadMoved:
    """A chain has a new final head; the beacon chain's moves what is finalized on the shards."""

    chain: int
    number: int
    hash: bytes
    header: bytes
    """RLP of a shard's header; empty for the beacon chain, and for a shard that may run elsewhere."""


class TransactionPooled(msgspec.Struct, frozen=True, gc=False):
    """A transaction was taken into a shard's pool."""

    shard: int
    hash: bytes
    transaction: PooledTransaction


@dataclass(frozen=True, slots=True)
class Reverted:
    """A developer has gone back to a snapshot: every chain has the head it had then, and every pool is empty."""


FeedEvent = HeadMoved | TransactionPooled | Reverted
FeedListener = Callable[[FeedEvent], None]
"""Called on the event loop; must neither wait nor raise."""
