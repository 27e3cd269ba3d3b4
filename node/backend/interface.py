"""The interface through which JSON-RPC reads immutable views of a node and submits transactions.

Any read may raise these errors of `primitives.errors`: InvalidQuery, whose UNKNOWN_BLOCK is equivalent to returning None;
Interrupted on timeout (code -32002); and Unavailable if the shard cannot serve requests now (code -32005, busy).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from node.backend.beacon_interface import BeaconBackend, ChannelBackend
from node.backend.controls_interface import ControlsBackend
from node.backend.finality import FinalityView
from node.backend.values import BeaconHead, FeedListener, Heads, PoolCounts, PooledTransaction, PoolView, ReceiptProgress, SupplyTerms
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

    def heads(self) -> Heads:
        """Return the shard's current `latest`, `safe` and `finalized` blocks. Never blocks."""
        ...

    def next_block(self, sender: bytes | None = None, nonce: int | None = None) -> NextBlock:
        """Return the block that is expected after `latest`, with the pool's first executable transactions. Never blocks.

        `sender` and `nonce` are those of a simulated call. The block omits the sender's pooled transactions from that nonce on.
        """
        ...

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Run a request on the shard's executor and return its result. Block tags resolve to the blocks in `heads`."""
        ...

    async def accounts(self, wanted: Sequence[tuple[BlockSelector, bytes]]) -> Sequence[AccountView | None]:
        """Return the account for each (block, address) pair, in order; None where the block is unknown."""
        ...

    async def transaction(self, hash: bytes) -> TransactionView | None:
        """Return a transaction by hash, or None unless its block is at or below `latest`."""
        ...

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        """Return a receipt by transaction hash or delivered message id, or None unless its block is at or below `latest`."""
        ...

    async def outgoing_receipt(self, id: bytes) -> OutgoingReceipt | None:
        """Return an outgoing cross-shard receipt by id, or None unless its block is at or below `latest`."""
        ...

    async def outgoing_of(self, transaction_hash: bytes) -> tuple[OutgoingReceipt, ...]:
        """Return the cross-shard receipts that a transaction sent, in order. Empty unless its block is at or below `latest`."""
        ...

    async def submit(self, raw: bytes) -> bytes:
        """Pool and gossip a signed transaction, and return its hash. Raise InvalidTransaction if rejected, Unavailable if overloaded."""
        ...

    async def submit_many(self, raws: Sequence[bytes]) -> Sequence[bytes | Exception]:
        """Pool and gossip signed transactions. Return the hash or error of each, in order. Raise Busy if the admission queue is full."""
        ...

    async def pending_nonce(self, address: bytes) -> int:
        """Return the account's next nonce, counting its executable pooled transactions. Raise Busy if the head keeps changing."""
        ...

    async def pooled_transaction(self, hash: bytes) -> PooledTransaction | None:
        """Return a pooled transaction by hash, or None."""
        ...

    def dropped_transaction(self, hash: bytes) -> Dropped | None:
        """Return why a transaction left the pool unmined. Return None if that is unknown, or if a block that is not yet final has it."""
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
        """Return a shard's backend, or None if this node does not host the shard."""
        ...

    def beacon_head(self) -> BeaconHead:
        """Return the latest finalized beacon block."""
        ...

    @property
    def beacon(self) -> BeaconBackend:
        """Read access to beacon blocks, validators and committees."""
        ...

    def instruct(self, instruction: Instruction) -> None:
        """Pool and gossip a validator's staking or governance request. Raise InvalidBlock (BAD_OPERATION) if the request is invalid."""
        ...

    def accuse(self, evidence: Evidence) -> None:
        """Pool and gossip evidence that a validator cast conflicting votes.

        Raise InvalidBlock (BAD_EVIDENCE) if the votes do not conflict or are badly signed, and Busy above the rate limit.
        """
        ...

    def serves(self, shard: int) -> bool:
        """Return whether JSON-RPC calls for a shard are served locally, rather than forwarded to a peer.

        A shard that is hosted only temporarily is served locally only while it is synced and a local validator is on its committee.
        """
        ...

    def always_hosts(self, shard: int) -> bool:
        """Return whether the node hosts a shard permanently, rather than only while one of its validators is on the shard's committee."""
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

    def peers(self) -> int:
        """Return the number of connected peers."""

    def supply(self) -> SupplyTerms:
        """Return the amounts that make up the total coin supply at the latest finalized beacon block."""
        ...

    def final_at(self, chain: int, height: int) -> int | None:
        """Return when a block became final at this node, in Unix milliseconds, or None if the node has no record of that time."""
        ...

    def arrived_at(self, source: int, destination: int, nonce: int) -> int | None:
        """Return when a cross-shard receipt reached this node and was verified, in Unix milliseconds, or None if that is not known."""
        ...

    def queued_at(self, transaction: bytes) -> int | None:
        """Return when a transaction entered this node's pool, in Unix milliseconds, or None if that is not known.

        Once a transaction has left the pool, the time is kept only if the transaction sent cross-shard messages.
        """
        ...

    async def finality(self, shard: int, epoch: int | None) -> FinalityView | None:
        """Return the latest final beacon block that a light client can verify if it knows the committee that started at `epoch`.

        Return None if no committee started then, or none of its blocks is final yet. `epoch` defaults to that of the latest committee.
        """
        ...

    async def receipt_proof(self, receipt: OutgoingReceipt) -> bytes | None:
        """Return the SSZ finality proof of a hosted shard's receipt, or None until a final beacon block crosslinks it.

        Raises:
            InvalidProof: TOO_LARGE.
            Interrupted: the lookup of receipt ids timed out.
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
        """Count a finished call. `method` is a known name or `unknown`. `outcome` is `ok`, `peer_error` or the error code."""
        ...

    def limit_hit(self, limit: str) -> None:
        """Count a request that exceeded a limit. `limit` is the limit's label in the metrics, such as `batch_calls_max`."""
        ...

    def connections(self, open_now: int) -> None:
        """Record the current number of open connections."""
        ...
