"""Cross-shard messages."""

from __future__ import annotations

from primitives.api.forms import Data, Quantity, Record


class MessageContent(Record, kw_only=True):
    """The fields of a cross-shard message, apart from its channel."""

    id: Data
    """The message's id, which is also the hash of the transaction that delivers it."""
    nonce: Quantity
    """The message's position in the channel from its source to its destination, counted from 0."""
    kind: Quantity
    """The type of the message: 0 for a transfer or refund, 1 for a call, 2 for a call whose unused fee is refunded on the destination,
    3 for a call with a callback, 4 for the result of such a call, and 6 for a part of a contract's move."""
    sender: Data
    """The account that sent the message on the source. For a refund or result, this is Outbox."""
    to: Data
    """The recipient on the destination. For a result, this is the contract whose callback runs."""
    amount: Quantity
    """The value for `to`, in wei. For a result, this is the refund, which goes to `refundTo`."""
    gas_limit: Quantity
    """The gas limit of the call or callback on the destination."""
    fee: Quantity
    """The fee that was prepaid for gas on the destination, in wei."""
    refund_to: Data
    """The account that receives the unused fee, and also `amount` if the call fails. It is the zero address for a plain transfer,
    which has no fee and runs no code."""
    data: Data
    """The calldata. For a call with a callback, it starts with 8 bytes that hold the callback's gas limit. For a result, it encodes the
    id and outcome of the call."""


class CrossShardMessage(MessageContent, kw_only=True):
    """A cross-shard message and its channel."""

    source: Quantity
    """The number of the shard that sent the message."""
    destination: Quantity
    """The number of the destination shard. For a message to the beacon chain, this is the number of shards."""


class PendingMessages(Record):
    """The counters of the channel from one shard to another, and one page of its undelivered messages."""

    source: Quantity
    """The number of the source shard."""
    destination: Quantity
    """The number of the destination shard."""
    sent: Quantity
    """The number of messages sent since genesis, as far as this node knows."""
    crosslinked: Quantity
    """The number of messages since genesis whose source block has been crosslinked. Only these can be delivered."""
    delivered: Quantity
    """The number of messages delivered since genesis, as far as this node knows."""
    closed: bool
    """Whether the channel rejects new messages because its backlog is too long."""
    receipts: list[PendingMessage]
    """Up to 64 undelivered messages, in the order of their nonces."""
    next: Quantity | None
    """The `nonce` argument for the next page, or null if this is the last page."""


class PendingMessage(MessageContent, kw_only=True):
    """A message that has not been delivered yet."""

    state: str
    """`crosslinked` if the beacon chain has recorded the block that sent the message, and otherwise `sent`."""


class UnsignedTransfer(Record):
    """The fields of a transaction that sends coins to another shard. Add a nonce, gas and fees, then sign it."""

    chain_id: Quantity
    """The chain ID of the source shard."""
    to: Data
    """The address of Outbox."""
    data: Data
    """The calldata for Outbox."""
    value: Quantity
    """The transaction's value, in wei. It is the requested amount plus `fee`."""
    fee: Quantity
    """The fee for the delivery, in wei. It is 0 unless the recipient is a contract."""


class UnsignedCall(UnsignedTransfer):
    """The fields of a transaction that calls a contract on another shard. Add a nonce, gas and fees, then sign it."""

    fee: Quantity
    """The prepaid fee for the call and any callback, in wei. It is normally `quote` plus 25%, and never below `quote`."""
    quote: Quantity
    """The lowest fee that Outbox accepts both in the source's latest block and in its next block, in wei."""


class MessageProof(Record):
    """A proof that a shard has sent a message. Anybody who has the genesis file can verify it offline."""

    id: Data
    """The message's id."""
    source: Quantity
    """The number of the shard that sent the message."""
    destination: Quantity
    """The number of the destination shard. For a message to the beacon chain, this is the number of shards."""
    nonce: Quantity
    """The message's position in its channel, counted from 0."""
    proof: Data
    """The encoded proof, which `shardnet verify-receipt` checks."""
