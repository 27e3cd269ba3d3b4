"""Waits for all messages that a transaction causes, including refunds, callbacks and the messages that these send."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Iterator

from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import POLL_SECONDS
from shardnet.client.traces.mined import sent_id
from shardnet.client.traces.tree import Json

CHECKS_PER_POLL_MAX = 64


class MessageWaiter:
    """Follows the messages of one mined transaction until each is delivered or held."""

    def __init__(self, client: Client, receipt: Json, *, needs_finality: bool) -> None:
        self._client = client
        self._needs_finality = needs_finality
        self._shard_count = int(client.call("shard_getNetwork")["shardCount"], 16)
        self.pending = deque(_sent_by(receipt))
        """The ids of the messages that are neither delivered nor held."""
        self.held = 0
        """Number of messages that a development chain holds back. Only the user can release them."""
        self.failed = 0
        """Number of messages whose delivery failed."""

    def wait(self, deadline: float) -> None:
        """Poll until no message is pending. The last poll starts after `time.monotonic()` has passed `deadline`."""
        while True:
            is_last = time.monotonic() > deadline
            self._poll()
            if is_last or not self.pending:
                return
            time.sleep(POLL_SECONDS)

    def _poll(self) -> None:
        """Check up to `CHECKS_PER_POLL_MAX` pending messages, each once. Those that are still pending go to the end of the queue."""
        unfinished = []
        for _ in range(CHECKS_PER_POLL_MAX):
            if self.pending and not self._finish(name := self.pending.popleft()):
                unfinished.append(name)
        self.pending.extend(unfinished)

    def _finish(self, name: str) -> bool:
        """Return whether a message needs no more waiting. If so, count its outcome and queue the messages that it sent."""
        status = self._client.call("shard_getCrossShardTransaction", name) or {"receipts": []}
        message = next((each for each in status["receipts"] if each["id"] == name), None)
        if message is None:
            return False
        if message.get("held"):
            self.held += 1
            return True
        shard = int(message["destination"], 16)
        if shard == self._shard_count:
            result = (message.get("beacon") or {}).get("result")
            self.failed += result not in (None, "done")
            return result is not None or message["state"] == "delivered"
        delivery = message["delivery"]
        if delivery is None or (self._needs_finality and not delivery["finalized"]):
            return False
        receipt = ShardClient(self._client, shard).call("eth_getTransactionReceipt", delivery["transactionHash"])
        if receipt is None:
            return False
        self.failed += delivery["status"] != "0x1"
        self.pending.extend(_sent_by(receipt))
        return True


def _sent_by(receipt: Json) -> Iterator[str]:
    return filter(None, map(sent_id, receipt["logs"]))
