"""Describes the outcome of a delivered message, from the response of shard_getOutcome or shard_getCrossShardTransaction."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from primitives.api.message_status import Delivery, MessageStatus
from primitives.api.messages import CrossShardMessage
from primitives.api.outcomes import CausedMessage
from primitives.support.texts import printable
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import error_owners
from shardnet.client.api.messages import get_message
from shardnet.client.api.outcomes import get_caused
from shardnet.client.api.reading import Caller
from shardnet.client.calls import explain_delivery
from shardnet.client.format import with_checksum
from shardnet.client.rpc import BatchClient, ShardClient
from shardnet.client.sender import NotCompleted
from shardnet.client.traces.calls import describe_failure, from_hex
from shardnet.client.traces.tree import OUTBOX

CREDIT = 0
WITH_CALLBACK = 3
RESULT = 4
"""Three kinds of message. They repeat `primitives.receipts.ReceiptKind`, which is too slow to import for every command that sends."""


class DeliveredMessage(NamedTuple):
    """A message whose delivery is known."""

    message: CrossShardMessage
    delivery: Delivery


def as_delivered(message: MessageStatus | CausedMessage | None) -> DeliveredMessage | None:
    """Return a message with its delivery, or None if either is unknown."""
    return None if message is None or message.delivery is None else DeliveredMessage(message, message.delivery)


def read_delivered(destination: ShardClient, id: str) -> DeliveredMessage:
    """Return the status of a message that has been delivered. Raise NotCompleted if the node does not report its delivery."""
    delivered = as_delivered(get_message(destination, id))
    if delivered is None:
        raise NotCompleted(f"the node reports no delivery of message {id}: use a node that has the blocks of both shards")
    return delivered


def replies_to(client: Caller, id: str) -> list[str] | None:
    """Return the id of the refund or result that a call has sent back, in a list that may be empty. Return None until the call has run."""
    messages = get_caused(client, id)
    if not messages or not messages[0].has_run:
        return None
    return [each.id for each in messages if each.parent == id and each.sender == OUTBOX]


def failure_of(client: BatchClient, delivered: DeliveredMessage, abis: Callable[[], Abis]) -> str:
    """Return a suffix such as " (reason)" that says why a cross-shard delivery failed, or "" if no error was reported."""
    return f" ({reason_of(client, delivered, abis)})" if delivered.delivery.error else ""


def reason_of(client: BatchClient, delivered: DeliveredMessage, abis: Callable[[], Abis]) -> str:
    """Return the cause of a failed delivery in printable words."""
    message, delivery = delivered
    output = from_hex(delivery.revert_data)
    known = abis()
    owners = error_owners(ShardClient(client, message.destination), known, message.to, hex(delivery.block.number), output)
    return printable(describe_failure(known, delivery.error or "failed", output, owners))


def ran_nothing(message: CrossShardMessage) -> str:
    """Return the warning for a cross-shard call or callback whose target address has no code."""
    return f"the {noun_of(message)} ran nothing (no code at {with_checksum(message.to)})"


def problems_of(client: BatchClient, message: CausedMessage, abis: Callable[[], Abis]) -> Iterator[str]:
    """Yield a warning if a cross-shard message failed or reached an address without code."""
    delivered = as_delivered(message)
    if delivered is None:
        return
    where = f"on shard {message.destination}"
    if not delivered.delivery.has_succeeded:
        explain_delivery(ShardClient(client, message.destination), delivered.delivery)
        yield f"the {noun_of(message)} failed {where}{failure_of(client, delivered, abis)}"
    elif delivered.delivery.found_no_code:
        yield f"{ran_nothing(message)} {where}"


def noun_of(message: CrossShardMessage) -> str:
    """Return "callback" for a message that carries a result, and "call" for any other."""
    return "callback" if message.kind == RESULT else "call"
