"""Receipts sent by the beacon chain. Every node derives them from beacon blocks (docs/reference/protocol/economy.md#staking-messages)."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.staked import OutgoingReceipt, StakedState
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.records import sent_key
from primitives.receipts import Bundle, CrossShardReceipt


def stored_receipts(context: Context, shard: int) -> list[OutgoingReceipt]:
    """Return the beacon chain's undelivered receipts for `shard` from the store."""
    return [OutgoingReceipt.decode(data) for data in context.scan(sent_key(shard)).values()]


class Outgoing:
    """Tracks the receipts that finalized beacon blocks have sent to shards, until the shards process them."""

    def __init__(self, context: Context, on_sent: Callable[[CrossShardReceipt, int, int], None]) -> None:
        """Load the undelivered receipts. `on_sent` gets each new one, its block's height, and how many wait for its destination."""
        self._context = context
        self._on_sent = on_sent
        shards = range(context.parameters.shard_count)
        self._undelivered = [{sent.receipt.nonce: sent for sent in stored_receipts(context, shard)} for shard in shards]

    def follow(self, state: BeaconState) -> None:
        """Store the cross-shard receipts that the final beacon block with this `state` sent, and delete those that have been delivered."""
        if not isinstance(state, StakedState):
            return
        for sent in state.economy.sent:
            receipt = sent.receipt
            self._undelivered[receipt.destination][receipt.nonce] = sent
            self._context.persist(sent_key(receipt.destination, receipt.nonce), sent.encode())
            self._on_sent(receipt, state.height, len(self._undelivered[receipt.destination]))
        for shard, undelivered in enumerate(self._undelivered):
            taken = state.recorded_in(state.beacon, shard).count
            for nonce in [nonce for nonce in undelivered if nonce < taken]:
                del undelivered[nonce]
                self._context.persist(sent_key(shard, nonce), None)

    def replace(self, receipts: list[OutgoingReceipt]) -> None:
        """Replace all stored receipts with the undelivered ones from a beacon checkpoint."""
        for shard, undelivered in enumerate(self._undelivered):
            for nonce in undelivered:
                self._context.persist(sent_key(shard, nonce), None)
            undelivered.clear()
        for sent in receipts:
            self._undelivered[sent.receipt.destination][sent.receipt.nonce] = sent
            self._context.persist(sent_key(sent.receipt.destination, sent.receipt.nonce), sent.encode())

    def page(self, shard: int, first: int, end: int) -> Bundle | None:
        """Return a range of the receipts that the beacon chain sent to a shard, as one batch. Return None if any is missing."""
        found = [self._undelivered[shard][nonce] for nonce in range(first, end) if nonce in self._undelivered[shard]]
        if not found or len(found) != end - first:
            return None
        receipts = tuple(sent.receipt for sent in found)
        return Bundle(self._context.parameters.beacon, shard, first, found[0].accumulator_before, receipts)
