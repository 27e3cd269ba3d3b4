"""Waits for the cross-shard messages that a scenario's transaction has caused, and sums the fees of their deliveries."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Mapping
from functools import partial
from typing import Any, NamedTuple

from shardnet.apps.scenarios.chain import NotPlayed, Receipt, ScenarioShard, read_receipt
from shardnet.client.abis import Abis
from shardnet.client.deliveries import read_delivered, reason_of
from shardnet.client.rpc import BatchClient


class MessageFailed(NotPlayed):
    """Raised when a transaction has succeeded, but a message that it caused has failed on its destination shard."""

    def __init__(self, words: str, failure: Failure) -> None:
        problem = f"a message of the transaction '{words}' failed on shard {failure.shard} ({failure.reason})"
        super().__init__(f"{problem}: check its arguments and its gas, or send it with stage.attempt if it may fail")
        self.reason = failure.reason


class Failure(NamedTuple):
    """The place and cause of a failed delivery."""

    shard: int
    reason: str


class Deliveries(NamedTuple):
    """The result of all messages of one transaction."""

    cost: int
    """The gas fees of the deliveries, in wei."""
    failure: Failure | None
    """The first delivery that failed."""


def follow(client: BatchClient, chains: Mapping[int, ScenarioShard], shard_count: int, receipt: Receipt, seconds_max: float) -> Deliveries:
    """Wait for a transaction's messages, including replies, callbacks and refunds. Raise NotPlayed unless all arrive in `seconds_max`.

    `chains` holds the scenario's shards by their numbers in the network. Messages to the beacon chain are not followed.
    """
    deadline = time.monotonic() + seconds_max
    pending = deque(receipt.messages)
    cost = 0
    failure = None
    while pending:
        message = pending[0]
        if message.destination >= shard_count:
            pending.popleft()
            continue
        chain = chains.get(message.destination)
        if chain is None:
            problem = f"a message goes to shard {message.destination}, which this run does not use"
            raise NotPlayed(f"{problem}: raise SHARDS, and give contracts their shard numbers through stage.number")
        # A delivery's transaction hash is the id of its message.
        delivery: dict[str, Any] | None = chain.ask("eth_getTransactionReceipt", message.id)
        if delivery is None:
            chain.pause(deadline, "waits for a message")
            continue
        pending.popleft()
        delivered = read_receipt(delivery)
        cost += delivered.cost
        pending += delivered.messages
        if delivery["status"] != "0x1" and failure is None:
            reason = reason_of(client, read_delivered(chain.rpc, message.id), partial(Abis, chain.compiled))
            failure = Failure(chain.shard, reason.removeprefix("reverted: "))
        if delivered.messages:
            chain.check_deadline(deadline, "keeps sending messages")
    return Deliveries(cost, failure)
