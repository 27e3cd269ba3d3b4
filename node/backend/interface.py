"""The interface through which JSON-RPC reads a node's state and submits transactions. All results are immutable.

Any read may raise Interrupted on timeout (JSON-RPC code -32002), Unavailable if the shard is busy (code -32005), or InvalidQuery.
Callers must treat InvalidQuery with the reason UNKNOWN_BLOCK like a result of None. The errors are defined in `primitives.errors`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from node.admission.rollback_gate import RollbackGate
from node.backend.beacon_interface import BeaconBackend, ChannelBackend, VersionsView
from node.backend.controls_interface import ControlsBackend
from node.backend.finality import FinalityView
from node.backend.values import (
    BeaconHead,
    FeedListener,
    Heads,
    PoolCounts,
    PooledTransaction,
    PoolView,
    ReceiptProgress,
    Replay,
    SupplyTerms,
)
from node.executors.requests.base import ClientRequest, Result
from primitives.blocks import Evidence
from primitives.genesis import Genesis
from primitives.instructions import Instruction
from shard.pool import Dropped
from shard.views import AccountView, BlockSelector, NextBlock, OutgoingReceipt, ReceiptView, TransactionView


class Feed(Protocol):
    """A stream of node events: new heads, pooled transactions and reverts."""

    def listen(self, listener: FeedListener) -> None: ...


class ShardBackend(Protocol):
    """Access to the chain and transaction pool of a shard that this node hosts."""

    rollbacks: RollbackGate

    def heads(self) -> Heads:
        """Return the shard's current `latest`, `safe` and `finalized` blocks. Never blocks."""
        ...

    def next_block(self, sender: bytes | None = None, nonce: int | None = None) -> NextBlock:
        """Return the `pending` block: a prediction of the next block, filled from the transaction pool. Never blocks.

        To simulate a transaction, pass its `sender` and `nonce`. That sender's pooled transactions with this nonce or higher are left out.
        """
        ...

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Run a request on the shard's executor and return the result. Block tags such as `latest` are resolved with `self.heads()`."""
        ...

    async def accounts(self, wanted: Sequence[tuple[BlockSelector, bytes]]) -> Sequence[AccountView | None]:
        """Return the account for each (block, address) pair, in order; None where the block is unknown."""
        ...

    async def transaction(self, hash: bytes) -> TransactionView | None:
        """Return a mined transaction by hash. Return None if it is unknown or its block is newer than `latest`."""
        ...

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        """Return the receipt of a transaction or delivered cross-shard message. None if it is unknown or above block `latest`."""
        ...

    async def outgoing_receipt(self, id: bytes) -> OutgoingReceipt | None:
        """Return a cross-shard receipt that this shard sent. Return None if the id is unknown or its block is newer than `latest`."""
        ...

    async def outgoing_of(self, transaction_hash: bytes) -> tuple[OutgoingReceipt, ...]:
        """Return the cross-shard receipts that a transaction sent, in order. Return () if the transaction is newer than `latest`."""
        ...

    async def submit(self, raw: bytes) -> bytes:
        """Pool and gossip a signed transaction, and return its hash. Raise InvalidTransaction if rejected, Unavailable if overloaded."""
        ...

    async def submit_many(self, raws: Sequence[bytes]) -> Sequence[bytes | Exception]:
        """Pool and gossip signed transactions. Return the hash or error of each, in order. Raise Busy if the admission queue is full."""
        ...

    async def pending_nonce(self, address: bytes) -> int:
        """Return an account's next nonce, counting its pending transactions. Raise Busy if new blocks keep interrupting the read."""
        ...

    async def pooled_transaction(self, hash: bytes) -> PooledTransaction | None:
        """Return a pooled transaction by hash, or None."""
        ...

    def dropped_transaction(self, hash: bytes) -> Dropped | None:
        """Return why a transaction was dropped from the pool. Return None if no drop is on record, or if a recent block includes it."""
        ...

    def is_uncontested(self, hash: bytes) -> bool:
        """Return whether a transaction is pooled, and the pool has seen no other one with its sender and nonce."""
        ...

    def head_age_ms(self) -> int:
        """Return the time since the timestamp of block `latest`."""
        ...

    def builds_blocks(self) -> bool:
        """Return whether this node runs a validator of the shard's current committee."""
        ...

    def pool_counts(self) -> PoolCounts:
        """Return the numbers of pending and queued transactions in the pool. Never blocks."""
        ...

    def pool_content(self, sender: bytes | None) -> PoolView:
        """Return all pooled transactions, or only those of `sender`. Never blocks."""
        ...


class NetworkBackend(Protocol):
    """Access to one node for JSON-RPC. Synchronous methods never block."""

    @property
    def genesis(self) -> Genesis: ...

    @property
    def feed(self) -> Feed:
        """The stream of new heads and pooled transactions."""
        ...

    def shard(self, shard: int) -> ShardBackend | None:
        """Return a shard's backend, or None if this node does not host the shard, or is still catching up after getting a seat on it."""
        ...

    def beacon_head(self) -> BeaconHead:
        """Return the latest finalized beacon block."""
        ...

    @property
    def beacon(self) -> BeaconBackend:
        """Read access to beacon blocks, validators and committees."""
        ...

    def instruct(self, instruction: Instruction) -> None:
        """Add a validator's staking or governance request to the pool, and gossip it. Raise InvalidBlock (BAD_OPERATION) if invalid."""
        ...

    def accuse(self, evidence: Evidence) -> None:
        """Pool and gossip evidence that a validator cast conflicting votes.

        Raise InvalidBlock (BAD_EVIDENCE) if the votes do not conflict or are badly signed, and Busy above the rate limit.
        """
        ...

    def serves(self, shard: int) -> bool:
        """Return True if this node handles a shard's JSON-RPC calls itself, or False if it forwards them to a peer.

        If the shard is hosted only temporarily, it must be synced, and one of this node's validators must be on its committee.
        """
        ...

    def runs_all_validators(self) -> bool:
        """Return whether all blocks are built from this node's pools."""
        ...

    def always_hosts(self, shard: int) -> bool:
        """Return whether the node hosts a shard permanently. Other shards are hosted only while the node validates them."""
        ...

    @property
    def channels(self) -> ChannelBackend:
        """Read access to the message channels between shards."""
        ...

    @property
    def controls(self) -> ControlsBackend:
        """The development controls. Raises InvalidControl (NOT_GRANTED, NOT_ALONE) if they are unavailable."""

    def committee(self, chain: int) -> tuple[int, ...]:
        """Return the validator indices of a chain's current committee, in committee order."""
        ...

    def joining(self, shard: int) -> float | None:
        """Return the fraction of a shard's accounts that state sync has downloaded, or None if the shard is not syncing."""
        ...

    def replays(self) -> list[Replay]:
        """Return the progress of each chain that is replaying its peers' blocks."""
        ...

    def claimed_height(self, shard: int) -> int:
        """Return the height that peers report for a shard while this node catches up, or else 0."""
        ...

    def versions(self) -> VersionsView | None:
        """Return the active block version, the accepted one and the possible upgrades. Return None on a rollup, which has no upgrades."""
        ...

    def peers(self) -> int:
        """Return the number of connected peers."""

    def supply(self) -> SupplyTerms:
        """Return the amounts that make up the total coin supply at the latest finalized beacon block."""
        ...

    def final_at(self, chain: int, height: int) -> int | None:
        """Return when a block became final at this node, in Unix milliseconds, or None if the node has no record of that time."""
        ...

    def arrived_at(self, source: int, destination: int, nonce: int) -> int | None:
        """Return the Unix time in milliseconds at which this node received and verified a cross-shard receipt, or None if unknown."""
        ...

    def queued_at(self, transaction: bytes) -> int | None:
        """Return when a transaction entered this node's pool, in Unix milliseconds, or None if that is not known.

        The node forgets this time when the transaction leaves the pool, except for transactions that sent cross-shard messages.
        """
        ...

    async def finality(self, shard: int, epoch: int | None) -> FinalityView | None:
        """Return the newest finality proof that a light client of `shard` can verify, or None if there is none.

        `epoch` identifies the beacon committee that the client trusts, by the start of its term. None means the latest committee.
        """
        ...

    async def receipt_proof(self, receipt: OutgoingReceipt) -> bytes | None:
        """Return the SSZ-encoded finality proof of a receipt from a hosted shard, or None if the receipt is not finalized yet.

        Raises:
            InvalidProof: TOO_LARGE.
            Interrupted: reading the data for the proof timed out.
        """
        ...

    async def receipt_progress(self, receipt: OutgoingReceipt) -> ReceiptProgress:
        """Return which beacon block crosslinked a cross-shard receipt, and when the receipt reached this node."""
        ...

    def is_ready(self) -> bool:
        """Return whether the node has caught up with the network and can serve clients."""
        ...

    def health(self) -> list[str]:
        """Return one sentence per current problem. An empty list means healthy."""
        ...


class RpcObserver(Protocol):
    """Receives the JSON-RPC server's metrics. Methods run on the event loop and must not block."""

    def request(self, method: str, outcome: str) -> None:
        """Count a finished JSON-RPC call. `method` is a known name or "unknown". `outcome` is "ok", "peer_error" or the error code."""
        ...

    def limit_hit(self, limit: str) -> None:
        """Count a request that exceeded a limit. `limit` is the limit's label in the metrics, such as `batch_calls_max`."""
        ...

    def connections(self, open_now: int) -> None:
        """Record the current number of open connections."""
        ...
