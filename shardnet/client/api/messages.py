"""Readers for the methods that track and simulate cross-shard messages."""

from __future__ import annotations

from primitives.api.message_simulation import Simulation
from primitives.api.message_status import CrossShardTransaction, MessageStatus
from shardnet.client.api.reading import Caller, read, read_optional


def get_messages(rpc: Caller, name: str) -> list[MessageStatus]:
    """Return the first 64 messages of the transaction with the hash `name`, or the message with that id. The list may be empty."""
    found = read_optional(rpc, "shard_getCrossShardTransaction", CrossShardTransaction, name)
    return [] if found is None else found.receipts


def get_message(rpc: Caller, id: str) -> MessageStatus | None:
    """Return the message with this id, or None if the node does not know it."""
    return next((message for message in get_messages(rpc, id) if message.id == id), None)


def simulate_transaction(rpc: Caller, call: dict[str, str]) -> Simulation:
    """Return the predicted outcome of an `eth_call` object and of its messages. `rpc` is the endpoint of the transaction's shard."""
    return read(rpc, "shard_simulateTransaction", Simulation, call)
