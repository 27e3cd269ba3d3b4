"""The progress of a message."""

from __future__ import annotations

from msgspec import UNSET, UnsetType

from primitives.api.forms import BlockId, Data, Quantity, Record
from primitives.api.messages import CrossShardMessage


class CrossShardTransaction(Record, kw_only=True):
    """A transaction and the cross-shard messages that it has sent."""

    transaction_hash: Data
    """The hash of the transaction, even if the argument was a message id."""
    queued: Moment | UnsetType | None = UNSET
    """When the transaction entered this node's mempool. It is present only while a transaction to Outbox is pending."""
    receipts: list[MessageStatus]
    """The transaction's first 64 messages, or only the requested message if the argument was an id. It is empty while the transaction is
    pending."""


class MessageStatus(CrossShardMessage, kw_only=True):
    """A cross-shard message, and each step that it has taken so far."""

    state: str
    """`sent`, `crosslinked` once the beacon chain has recorded the block that sent the message, or `delivered`."""
    outcome: str | None
    """`success`, `refunded` if the delivery failed and sent a refund or result back, or `failed` if it failed and sent nothing back. It is
    null while the outcome is unknown."""
    queued: Moment | None
    """When the transaction that sent the message entered this node's mempool, or null if the node has no record of that."""
    sent: Sending
    """The step on the source shard."""
    crosslink: MessageCrosslink | None
    """The step on the beacon chain. It is null before the crosslink, and if the node lacks that beacon block."""
    bundle: Moment | None
    """When this node had received and verified the message. It is null until then, after a restart, and without the destination shard."""
    delivery: Delivery | None
    """The step on the destination. It is null before the delivery, and if no reachable node has that block any more."""
    returned: MessageStatus | None
    """The refund or result that the delivery sent back to the source, or null if there is none yet."""
    callback: Callback | None
    """The callback, for a call that requests one and for its result. It is null for other messages."""
    beacon: BeaconResult | None = None
    """The beacon chain's response to a staking or governance request. It is null unless `destination` is the beacon chain."""
    held: bool | UnsetType = UNSET
    """True while `shardnet dev` holds the message back. Otherwise it is missing."""

    @property
    def is_held(self) -> bool:
        return self.held is True


class Moment(Record):
    """A time on the node's own clock. A node has none for old messages, or for steps during which it was down or over a minute behind."""

    timestamp: Quantity
    """The Unix time in seconds."""
    timestamp_ms: Quantity
    """The Unix time in milliseconds."""


class Sending(Record):
    """The transaction and block that sent a message."""

    final: Moment | None
    """When this node saw the shard's committee confirm the block, or null if it has no record of that."""
    block: BlockId
    """The block of the source shard."""
    timestamp: Quantity | None
    """The block's timestamp, as Unix time in seconds. It is null if the node lacks the block's header."""
    transaction_hash: Data
    """The hash of the transaction that sent the message. If another message's delivery sent it, this is that message's id."""
    finalized: bool
    """Whether the beacon chain has crosslinked the block. From then on, the message cannot be rolled back."""


class MessageCrosslink(Record):
    """The beacon block that recorded a message's source block."""

    block: BlockId
    """The beacon block."""
    timestamp: Quantity
    """The block's timestamp, as Unix time in seconds."""
    final: Moment | None
    """When this node saw the block become final, or null if it has no record of that."""


class Execution(Record, kw_only=True):
    """The outcome of a real or simulated execution."""

    status: Quantity
    """1 for success, and 0 for failure."""
    gas_used: Quantity
    """The gas used, as in a transaction receipt."""
    error: str | None = None
    """The cause of a failure, such as `execution reverted` or `out of gas`, or null after a success. It starts with `not run` if the
    destination did not execute a message's call, for example because the contract is missing."""
    revert_data: Data | None = None
    """The first 1,024 bytes of the revert data, or null if `error` is null."""
    revert_reason: str | None = None
    """The text of an `Error(string)` or `Panic(uint256)` in `revertData`, or null if it holds neither."""
    no_code: bool | UnsetType = UNSET
    """Whether the call went to an address without code, and so succeeded without running anything."""

    @property
    def has_succeeded(self) -> bool:
        return self.status == 1

    @property
    def found_no_code(self) -> bool:
        return self.no_code is True


class Delivery(Execution, kw_only=True):
    """The execution of a message on its destination. The beacon chain uses no gas, and its `error` starts with `rejected`."""

    final: Moment | None
    """When this node saw the destination's committee confirm the block, or null if it has no record of that."""
    block: BlockId
    """The block of the destination."""
    timestamp: Quantity
    """The block's timestamp, as Unix time in seconds."""
    transaction_hash: Data
    """The hash of the delivery's transaction, which equals the message's id."""
    finalized: bool
    """Whether the block is finalized. A shard's block is finalized once the beacon chain has crosslinked it."""


class Callback(Record, kw_only=True):
    """The result of a call with a callback, and the execution of that callback on the caller's shard."""

    gas: Quantity
    """The callback's gas limit."""
    call_succeeded: bool | None
    """Whether the call succeeded, or null until it has been delivered."""
    return_data: Data | None
    """The call's return or revert data as the callback receives it, or null until the call has been delivered."""
    outcome: str | None
    """The outcome of the callback itself: `success` or `failed`. It is null until the result has been delivered."""
    block: BlockId | None
    """The block that delivered the result, or null until then."""
    transaction_hash: Data | None
    """The hash of the transaction that delivered the result, or null until then."""
    error: str | None = None
    """The cause of the callback's failure, as in `delivery`. It is null unless the callback has failed."""
    revert_data: Data | None = None
    """The first 1,024 bytes of the callback's revert data, or null if `error` is null."""
    revert_reason: str | None = None
    """The text of an `Error(string)` or `Panic(uint256)` in `revertData`, or null if it holds neither."""
    no_code: bool | UnsetType = UNSET
    """Whether the callback went to an address without code, and so succeeded without running anything."""


class BeaconResult(Record):
    """The beacon chain's response to a message."""

    result: str | None
    """`done`, or the reason for a rejection: `malformed`, `not_from_staking`, `second_order`, `fee_short`, `bond_short`, `known_key`,
    `bad_proof`, `commission_too_high`, `registry_full`, `not_the_owner`, `has_left`, `needs_the_key` or `refused`. It is null until the
    message is processed, and if the node lacks the result because it synced its state later."""
