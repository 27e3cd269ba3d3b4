"""Notifications of `shard_subscribe`."""

from __future__ import annotations

from msgspec import UNSET, UnsetType

from primitives.api.forms import BlockId, Data, Quantity, Record
from primitives.api.message_status import Moment


class FinalizedNotification(Record):
    """The `result` of a notification for the topic `finalized`. It reports a shard's new finalized block."""

    shard: Quantity
    """The shard's number."""
    number: Quantity
    """The number of the shard's latest crosslinked block. Earlier blocks of the same crosslink get no notification of their own."""
    hash: Data
    """The hash of that block."""
    beacon: BlockId
    """The latest finalized beacon block, as of which the shard's block is crosslinked."""
    timestamp: Quantity
    """The beacon block's timestamp, as Unix time in seconds."""


class MessageStep(Record, kw_only=True):
    """The part of `MessageNotification` that depends on the event."""

    event: str
    """The step that the message has taken: `sent`, `crosslinked`, `received` (by this node, with a valid proof) or `delivered`."""
    block: BlockId | UnsetType = UNSET
    """The block of the source for `sent`, of the beacon chain for `crosslinked`, or of the destination for `delivered`. It is missing for
    `received`."""
    timestamp: Quantity
    """The timestamp of `block`, as Unix time in seconds. For `received`, it is the time of arrival on the node's clock."""
    timestamp_ms: Quantity | UnsetType = UNSET
    """The time of arrival, as Unix time in milliseconds. It is present only for `received`."""
    transaction_hash: Data | UnsetType = UNSET
    """The transaction that sent or delivered the message. It is present only for `sent` and `delivered`."""
    queued: Moment | UnsetType | None = UNSET
    """When the transaction entered this node's mempool, or null if the node has no record of that. It is present only for `sent`."""
    status: Quantity | UnsetType | None = UNSET
    """1 if the delivery succeeded, 0 if it failed, or null if its block has since been rolled back. It is present only for `delivered`."""
    final: Moment | UnsetType | None = UNSET
    """When this node saw `block` confirmed by its committee, or null if it has no record of that. It is missing for `received`."""


class MessageNotification(MessageStep, kw_only=True):
    """The `result` of a notification for the topic `receipts`. It reports one step of a cross-shard message."""

    id: Data
    """The message's id."""
    source: Quantity
    """The number of the shard that sent the message. For a message from the beacon chain, this is the number of shards."""
    destination: Quantity
    """The number of the destination shard. For a message to the beacon chain, this is the number of shards."""
    nonce: Quantity
    """The message's position in its channel, counted from 0."""
    kind: Quantity
    """The type of the message, as in `MessageStatus`."""
    sender: Data
    """The account that sent the message on the source. For a refund or result, this is Outbox."""
    to: Data
    """The recipient on the destination."""
    amount: Quantity
    """The value that the message carries, in wei."""


NOTIFICATIONS = {"finalized": FinalizedNotification, "receipts": MessageNotification}
"""The record that each topic of `shard_subscribe` sends."""
