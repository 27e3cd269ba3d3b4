"""What the JSON-RPC server asks of a node: immutable views in, transactions out (ARCHITECTURE, pure core and processes).

Every read may raise `primitives.errors.InvalidQuery`, whose UNKNOWN_BLOCK says the same as answering None;
`primitives.errors.Interrupted` when its time is up (answered -32002); and `primitives.errors.Unavailable` when the shard cannot
be asked now (answered -32005, busy).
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
from shard.views import AccountView, BlockSelector, OutgoingReceipt, ReceiptView, TransactionView


class Feed(Protocol):
    """What goes on in the node, as it happens."""

    def listen(self, listener: FeedListener) -> None:
        """Has `listener` called with every event from now on."""
        ...


class ShardBackend(Protocol):
    """One hosted shard."""

    def heads(self) -> Heads:
        """The published heads; never waits."""
        ...

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Answers a request of `node.executors.requests`. Tags mean the blocks that `heads` names."""
        ...

    async def accounts(self, wanted: Sequence[tuple[BlockSelector, bytes]]) -> Sequence[AccountView | None]:
        """Many accounts by block and address, in order. An unknown block gives None."""
        ...

    async def transaction(self, hash: bytes) -> TransactionView | None:
        """A transaction in a block up to `latest`."""
        ...

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        """The receipt of a transaction in a block up to `latest`. A delivered message has its id as transaction hash."""
        ...

    async def outgoing_receipt(self, id: bytes) -> OutgoingReceipt | None:
        """A cross-shard receipt that a block up to `latest` sent."""
        ...

    async def outgoing_of(self, transaction_hash: bytes) -> tuple[OutgoingReceipt, ...]:
        """Cross-shard receipts that a transaction in a block up to `latest` sent, in order."""
        ...

    async def submit(self, raw: bytes) -> bytes:
        """Takes a signed transaction into the pool and passes it on; its hash.

        Raises:
            InvalidTransaction: refused.
            Unavailable: there is no room to check it now.
        """
        ...

    async def submit_many(self, raws: Sequence[bytes]) -> Sequence[bytes | Exception]:
        """As `submit` for many transactions; returns for each, in order, its hash or the error.

        Raises:
            Busy: there is no room to check them now.
        """
        ...

    async def pending_nonce(self, address: bytes) -> int:
        """Next nonce after the account's executable transactions in the pool, of one moment; raises Busy, `head_reads_max`."""
        ...

    async def pooled_transaction(self, hash: bytes) -> PooledTransaction | None:
        """A transaction that waits in the pool."""
        ...

    def pool_counts(self) -> PoolCounts:
        """What the pool holds; never waits."""
        ...

    def pool_content(self, sender: bytes | None) -> PoolView:
        """All transactions of the pool, or those of one sender; never waits."""
        ...


class NetworkBackend(Protocol):
    """One node. Everything that is not async is a view that is ready and never waits."""

    @property
    def genesis(self) -> Genesis:
        """What the network agreed on."""
        ...

    @property
    def feed(self) -> Feed:
        """Heads and pooled transactions as they come."""
        ...

    def shard(self, shard: int) -> ShardBackend | None:
        """A shard of this network; None when this node does not host it."""
        ...

    def beacon_head(self) -> BeaconHead:
        """The newest finalized beacon block."""
        ...

    @property
    def beacon(self) -> BeaconBackend:
        """The beacon chain in full."""
        ...

    def instruct(self, instruction: Instruction) -> None:
        """Takes a validator's instruction in and passes it on.

        Raises:
            InvalidBlock: BAD_OPERATION: it could not be carried out, or is badly signed.
        """
        ...

    def accuse(self, evidence: Evidence) -> None:
        """Takes two contradicting votes of a validator in and passes them on.

        Raises:
            InvalidBlock: BAD_EVIDENCE: an honest validator may cast both, or it has not signed them.
        """
        ...

    def serves(self, shard: int) -> bool:
        """Whether this node's shard is what its clients see: it keeps the shard, or has had it since the epoch before its seat there."""
        ...

    def always_hosts(self, shard: int) -> bool:
        """Whether a shard runs here as long as the node does. Others may come and go with the seats of its validators."""
        ...

    @property
    def channels(self) -> ChannelBackend:
        """The channels between shards."""
        ...

    @property
    def controls(self) -> ControlsBackend:
        """A developer's orders; raises InvalidControl (NOT_GRANTED, NOT_ALONE) where there are none."""

    def committee(self, chain: int) -> tuple[int, ...]:
        """Validator indices that run a chain in the current epoch, in committee order."""
        ...

    def joining(self, shard: int) -> float | None:
        """Part of a shard's accounts that has come from peers, while the shard is on its way to this node; else None."""
        ...

    def peers(self) -> int:
        """Connected peers."""

    def supply(self) -> SupplyTerms:
        """Every term of the supply invariant."""
        ...

    def final_at(self, chain: int, height: int) -> int | None:
        """When a block became final at this node, milliseconds since 1970; None where it was not there, or has forgotten."""
        ...

    def arrived_at(self, source: int, destination: int, nonce: int) -> int | None:
        """When this node had a receipt's body and knew it for true, milliseconds since 1970; None: not yet, or as for `final_at`."""
        ...

    def queued_at(self, transaction: bytes) -> int | None:
        """When this node's pool took a transaction that sent messages, milliseconds since 1970; None where it did not, or forgot."""
        ...

    async def finality(self, shard: int, epoch: int | None) -> FinalityView | None:
        """The newest final beacon block that a light client can check, who knows the committee whose run began in `epoch`.

        None if no committee's run began there, or none of its blocks is final yet. Without an epoch the client takes the newest committee.
        """
        ...

    async def receipt_proof(self, receipt: OutgoingReceipt) -> bytes | None:
        """SSZ of the proof that a receipt of a hosted shard is final; None while it is not crosslinked in a final beacon block.

        Raises:
            InvalidProof: TOO_LARGE.
            Interrupted: looking up the ids took too long.
        """
        ...

    async def receipt_progress(self, receipt: OutgoingReceipt) -> ReceiptProgress:
        """How far a cross-shard receipt has come."""
        ...

    def is_ready(self) -> bool:
        """Whether the node has caught up with the network and answers for it."""
        ...

    def health(self) -> list[str]:
        """What is wrong, a sentence each; empty when all is well."""
        ...


class RpcObserver(Protocol):
    """Where the server reports to; each call is made on the event loop and must not wait."""

    def request(self, method: str, outcome: str) -> None:
        """A call was answered; `method` is a known name or `unknown`, `outcome` is `ok` or the error code."""
        ...

    def limit_hit(self, limit: str) -> None:
        """A limit of `node.rpc.limits`, in lower case, refused something."""
        ...

    def connections(self, open_now: int) -> None:
        """The number of open connections changed."""
        ...
