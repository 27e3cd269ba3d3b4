"""Reads the receipts of a run once it is over: a transaction counts only if it succeeded."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

from benchmarks.load.watching import CALL_SECONDS_MAX, Seen, SeenBlock
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import Client

BLOCK_RECEIPTS_MAX = 10_000
"""Receipts asked for at once. An answer may have 25 MiB, and a receipt takes up to 2 KiB."""
ANVIL_SAMPLE = 20
"""Receipts read of each block of anvil, which needs longer for all of them than for the whole run."""
BATCH_CALLS = 200
"""Single receipts in one request, where a block has more."""
_OUTBOX = "0x" + OUTBOX.hex()
_SENT = "0x" + OUTBOX_CONTRACT.topics["Sent"].hex()


@dataclass(slots=True)
class Receipts:
    """What the receipts of a run say."""

    failed: set[str] = field(default_factory=set)
    """Hashes of transactions that are in a block and reverted."""
    deliveries: dict[str, str] = field(default_factory=dict)
    """The crossing transaction by the hash of its delivery on the other shard."""

    def add(self, receipts: Iterable[dict[str, Any]]) -> None:
        """Takes in receipts as JSON-RPC returns them."""
        for receipt in receipts:
            name = receipt["transactionHash"]
            if receipt["status"] != "0x1":
                self.failed.add(name)
            for log in receipt["logs"]:
                if log["address"] == _OUTBOX and log["topics"][0] == _SENT:
                    self.deliveries[log["topics"][1]] = name


def read_receipts(shards: Sequence[Seen], *, is_anvil: bool = False) -> Receipts:
    """The receipts of all transactions of the run that are in blocks; of anvil, a sample."""
    found = Receipts()
    for seen in shards:
        client = Client(seen.url, CALL_SECONDS_MAX)
        for block in seen.blocks:
            if block.ours:
                found.add(_receipts_of(client, block, is_anvil))
        client.close()
    return found


def _receipts_of(client: Client, block: SeenBlock, is_anvil: bool) -> Iterator[dict[str, Any]]:
    """The receipts of the run's transactions in a block."""
    if is_anvil:
        yield from client.batch([("eth_getTransactionReceipt", (name,)) for name in block.ours[:: 1 + len(block.ours) // ANVIL_SAMPLE]])
        return
    if len(block.ours) + len(block.others) <= BLOCK_RECEIPTS_MAX:
        ours = set(block.ours)
        yield from (receipt for receipt in client.call("eth_getBlockReceipts", hex(block.number)) if receipt["transactionHash"] in ours)
        return
    for first in range(0, len(block.ours), BATCH_CALLS):
        yield from client.batch([("eth_getTransactionReceipt", (name,)) for name in block.ours[first : first + BATCH_CALLS]])
