"""Reads the receipts after a load run, because only successful transactions count."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from benchmarks.load.watching import CALL_TIMEOUT_SECONDS, ObservedBlock, ShardObservations
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client

BLOCK_RECEIPTS_MAX = 10_000
"""Largest block whose receipts are fetched in one call. A node also refuses a smaller block if its receipts have many logs."""
SAMPLE = 20
"""Number of receipts in a block's sample. Fetching all of them from anvil would take longer than the run."""
BATCH_CALLS = 200
"""Receipts per batch request when a block is too large to fetch them in one call."""
_OUTBOX = "0x" + OUTBOX.hex()
_SENT = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()


@dataclass(slots=True)
class Receipts:
    """The failed and the cross-shard transactions of a run, according to their receipts."""

    failed: set[str] = field(default_factory=set)
    """Hashes of the transactions that were mined but reverted."""
    deliveries: dict[str, str] = field(default_factory=dict)
    """Maps the hash of each delivery on the destination shard to the hash of the transaction that sent it."""

    def add(self, receipts: Iterable[dict[str, Any]]) -> None:
        """Record the failures and cross-shard messages in these JSON-RPC receipts."""
        for receipt in receipts:
            name = receipt["transactionHash"]
            if receipt["status"] != "0x1":
                self.failed.add(name)
            for log in receipt["logs"]:
                if log["address"] == _OUTBOX and log["topics"][0] == _SENT:
                    self.deliveries[log["topics"][1]] = name


def read_receipts(shards: Sequence[ShardObservations], *, is_sampled: bool = False) -> Receipts:
    """Read the receipts of a run's mined transactions. If `is_sampled`, read only a sample from each block."""
    found = Receipts()
    for seen in shards:
        client = Client(seen.url, CALL_TIMEOUT_SECONDS)
        for block in seen.blocks:
            if block.ours:
                found.add(_receipts_of(client, block, is_sampled))
        client.close()
    return found


def _receipts_of(client: Client, block: ObservedBlock, is_sampled: bool) -> Iterator[dict[str, Any]]:
    """Yield the receipts of the run's transactions in one block."""
    if is_sampled:
        yield from client.batch([("eth_getTransactionReceipt", (name,)) for name in block.ours[:: 1 + len(block.ours) // SAMPLE]])
        return
    if len(block.ours) + len(block.others) <= BLOCK_RECEIPTS_MAX:
        ours = set(block.ours)
        with suppress(CallRefused):
            receipts = client.call("eth_getBlockReceipts", hex(block.number))
            yield from (receipt for receipt in receipts if receipt["transactionHash"] in ours)
            return
    for first in range(0, len(block.ours), BATCH_CALLS):
        yield from client.batch([("eth_getTransactionReceipt", (name,)) for name in block.ours[first : first + BATCH_CALLS]])
