"""Events that the core receives and effects that it returns (docs/contributing/architecture.md#core-and-driver).

Each call to the core returns a list of effects. The driver (daemon or simulator) first writes the `Persist` effects in one batch, with
fsync if any is durable. It then performs the other effects in order. So no vote or finalization leaves the node before it is on disk.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from p2p.messages import Finality, GossipPayload, Request, Response
from p2p.topics import Topic
from primitives.blocks import ShardReference
from primitives.errors import InvalidBlock, Reason
from primitives.receipts import Bundle
from primitives.types import Address
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress, FinalizedBlock
from shard.transactions import Transaction
from shard.transactions.handover import CheckedTransaction

Peer = str
"""A peer ID in text form."""


@dataclass(frozen=True, slots=True)
class Now:
    """The monotonic and wall-clock time of an event. The core reads no clock itself."""

    monotonic_ms: int
    """Monotonic time in milliseconds, used for all timeouts."""
    wall_ms: int
    """Unix time in milliseconds, used only for timestamps."""


class Submission(NamedTuple):
    """A user transaction that has passed the checks for entering the pool, with its sender's current nonce and balance."""

    transaction: Transaction
    sender: Address
    nonce: int
    balance: int
    is_local: bool
    """True if a client of this node sent the transaction, so it must be gossiped."""
    is_delegated: bool = False
    """True if the sender has an EIP-7702 delegation."""


@dataclass(frozen=True, slots=True)
class Tick:
    """Event: the time given by `Core.deadline_ms` has been reached."""


@dataclass(frozen=True, slots=True)
class GossipReceived:
    """Event: a gossip message arrived. `peer` is its author and signer, not necessarily the peer that relayed it."""

    peer: Peer
    topic: Topic
    message: GossipPayload


@dataclass(frozen=True, slots=True)
class PeerConnected:
    """Event: a peer has connected and can receive requests."""

    peer: Peer


@dataclass(frozen=True, slots=True)
class PeerDisconnected:
    """Event: a peer has disconnected."""

    peer: Peer


@dataclass(frozen=True, slots=True)
class ResponseReceived:
    """Event: a request to a peer has completed. `response` is None if the peer had nothing, or the request failed or timed out."""

    request_id: int
    response: Response | None


@dataclass(frozen=True, slots=True)
class RequestOverdue:
    """Event: a request has outlasted the usual timeout. It goes on, because data from the peer keeps arriving."""

    request_id: int


@dataclass(frozen=True, slots=True)
class SlowTransfer:
    """Event: a link has held up a large message to or from a peer. Any peer can cause this, so it proves nothing by itself."""


@dataclass(frozen=True, slots=True)
class BlockExecuted:
    """Event: an `Execute` job has finished. `result` is None if the executor crashed."""

    shard: int
    root: bytes
    result: BlockResult | InvalidBlock | None


@dataclass(frozen=True, slots=True)
class ExecutionWithdrawn:
    """Event: the execution of a shard block was cancelled, so it is still unknown whether the block is valid."""

    shard: int
    root: bytes
    lacks_storage: bool = False
    """True if execution stopped because a contract has moved here from another shard and its storage has not arrived yet."""


@dataclass(frozen=True, slots=True)
class BlockFilled:
    """Event: the executor has added transactions to an unfinished block. `filled` is None if the executor crashed."""

    shard: int
    parent: bytes
    view: int
    filled: FillProgress | None


@dataclass(frozen=True, slots=True)
class BlockBuilt:
    """Event: the executor has finished building a block. `built` is None if the build failed."""

    shard: int
    parent: bytes
    view: int
    built: BuiltBlock | None


@dataclass(frozen=True, slots=True)
class ShardFinalized:
    """Event: a `Finalize` job has written `blocks`, oldest first, to disk. `blocks` is None if the executor crashed."""

    shard: int
    root: bytes
    blocks: tuple[FinalizedBlock, ...] | None


@dataclass(frozen=True, slots=True)
class OutgoingRead:
    """Event: the executor's response to `ReadOutgoing`. `bundle` has the requested cross-shard receipts, or is None if unavailable."""

    source: int
    destination: int
    bundle: Bundle | None
    is_missing: bool = False
    """The request's `is_missing`."""


@dataclass(frozen=True, slots=True)
class ShardTruncated:
    """Event: a `Truncate` job has rolled a shard back and synced it to disk."""

    shard: int
    root: bytes
    result: BlockResult | None
    """Execution result of the new head block, or None if the executor crashed."""
    accounts: Mapping[bytes, tuple[int, int]]
    """(nonce, balance) after the rollback, by address. Lists each account whose nonce rose or balance fell in the removed blocks."""
    transactions: tuple[bytes, ...]
    """Raw signed user transactions of the removed blocks, oldest first. The newest may be left out, to bound their size."""


@dataclass(frozen=True, slots=True)
class AcceptVersion:
    """Event: the operator accepts an upgrade to a block version. None withdraws the acceptance."""

    version: int | None


@dataclass(frozen=True, slots=True)
class KeysChecked:
    """Event: the search for another node that votes with this node's validator keys has a result."""

    are_in_use: bool


class Control:
    """Event: a command for the node's production policy. Each policy defines the subclasses that it accepts."""

    __slots__ = ()


Event = (
    Tick
    | GossipReceived
    | PeerConnected
    | PeerDisconnected
    | ResponseReceived
    | RequestOverdue
    | SlowTransfer
    | BlockExecuted
    | ExecutionWithdrawn
    | BlockFilled
    | BlockBuilt
    | ShardFinalized
    | ShardTruncated
    | OutgoingRead
    | AcceptVersion
    | KeysChecked
    | Control
)


@dataclass(frozen=True, slots=True)
class Persist:
    """Effect: write a record to the node's store, or delete it if `value` is None. A durable write is synced before other effects run."""

    key: bytes
    value: bytes | None
    durable: bool = True


@dataclass(frozen=True, slots=True)
class Publish:
    """Effect: gossip a message on a topic."""

    topic: Topic
    message: GossipPayload


@dataclass(frozen=True, slots=True)
class Notify:
    """Effect: send a one-way message to a connected peer. It is lost if the peer has disconnected."""

    peer: Peer
    message: Finality


@dataclass(frozen=True, slots=True)
class SendRequest:
    """Effect: send a request to one peer. Exactly one `ResponseReceived` follows."""

    request_id: int
    peer: Peer
    request: Request


@dataclass(frozen=True, slots=True)
class CancelRequest:
    """Effect: make a request fail now, so that it frees the link."""

    request_id: int


@dataclass(frozen=True, slots=True)
class Execute:
    """Effect: validate and execute a shard block on its parent."""

    shard: int
    root: bytes
    block: bytes
    reference: ShardReference
    coinbase: bytes
    certified: bool = False
    """True if the block is already final, so its execution is never cancelled."""
    senders: tuple[tuple[bytes, bytes], ...] = ()
    """The (hash, sender) pairs of the transactions that were pooled since the last execution."""


@dataclass(frozen=True, slots=True)
class Withdraw:
    """Effect: cancel the execution of a block. The reply is `ExecutionWithdrawn`, or `BlockExecuted` if it had already finished."""

    shard: int
    root: bytes


@dataclass(frozen=True, slots=True)
class Build:
    """Effect: run one step of building a shard block. The executor replies `BlockBuilt` after the last step, else `BlockFilled`."""

    shard: int
    parent: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """Transactions to try to append to the block in this step, in order. Each is (raw signed bytes, sender)."""
    budget_ms: int
    """Wall-clock time allowed for executing transactions in this step."""
    is_sealed: bool
    checked: tuple[CheckedTransaction, ...] = ()
    """The candidates in decoded form, so that the executor need not decode and check them again. Any of them may be missing."""


@dataclass(frozen=True, slots=True)
class Finalize:
    """Effect: make a shard block and its ancestors canonical, and sync them to disk."""

    shard: int
    root: bytes


@dataclass(frozen=True, slots=True)
class Truncate:
    """Effect: roll a shard's chain back to the block with hash `root`. Emitted after a fork or a forced committee change."""

    shard: int
    root: bytes


@dataclass(frozen=True, slots=True)
class MarkCrosslinked:
    """Effect: tell a shard's executor that the block at `height` is crosslinked. It becomes the JSON-RPC `finalized` block.

    `taken` says how many of this shard's receipts each destination chain has processed. The executor may delete the processed receipts.
    """

    shard: int
    height: int
    taken: Mapping[int, int]


@dataclass(frozen=True, slots=True)
class ReadOutgoing:
    """Effect: read the cross-shard receipts [first_nonce, end_nonce) for `destination` from the source shard's local executor."""

    source: int
    destination: int
    first_nonce: int
    end_nonce: int
    is_missing: bool = False
    """True if the receipts are read because their destination on this node lacks them. They are then not gossiped."""


@dataclass(frozen=True, slots=True)
class Admit:
    """Effect: validate raw transactions outside the core, then pass them to `Core.submit` to enter the pool.

    The core emits this for the transactions of rolled-back blocks. The daemon and simulator also use it for transactions from peers.
    """

    shard: int
    peer: Peer | None
    transactions: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class Penalize:
    """Effect: lower a peer's score for misbehaviour."""

    peer: Peer
    reason: Reason


@dataclass(frozen=True, slots=True)
class Observe:
    """Effect: record a metric or log event. `node.monitoring.metrics` defines the names."""

    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    value: float = 1.0


Effect = (
    Persist
    | Publish
    | Notify
    | SendRequest
    | CancelRequest
    | Execute
    | Withdraw
    | Build
    | Finalize
    | Truncate
    | MarkCrosslinked
    | ReadOutgoing
    | Admit
    | Penalize
    | Observe
)
