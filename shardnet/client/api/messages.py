"""Readers for the methods that track and simulate cross-shard messages."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from primitives.api.message_simulation import Simulation
from primitives.api.message_status import CrossShardTransaction, MessageStatus
from shardnet.client.api.reading import Caller, parse, read, read_optional
from shardnet.client.rpc import BatchClient

IDS_PER_BATCH_MAX = 64


def get_messages(rpc: Caller, name: str) -> list[MessageStatus]:
    """Return the first 64 messages of the transaction with the hash `name`, or the message with that id. The list may be empty."""
    found = read_optional(rpc, "shard_getCrossShardTransaction", CrossShardTransaction, name)
    return [] if found is None else found.receipts


def get_message(rpc: Caller, id: str) -> MessageStatus | None:
    """Return the message with this id, or None if the node does not know it."""
    return next((message for message in get_messages(rpc, id) if message.id == id), None)


def get_each_message(client: BatchClient, ids: Sequence[str]) -> Iterator[MessageStatus]:
    """Yield the messages with these ids, leaving out those that the node does not know."""
    method = "shard_getCrossShardTransaction"
    for first in range(0, len(ids), IDS_PER_BATCH_MAX):
        results = client.batch([(method, (id,)) for id in ids[first : first + IDS_PER_BATCH_MAX]])
        for result in filter(None, results):
            yield from parse(method, result, CrossShardTransaction).receipts


def simulate_transaction(rpc: Caller, call: dict[str, str]) -> Simulation:
    """Return the predicted outcome of an `eth_call` object and of its messages. `rpc` is the endpoint of the transaction's shard."""
    return read(rpc, "shard_simulateTransaction", Simulation, call)
