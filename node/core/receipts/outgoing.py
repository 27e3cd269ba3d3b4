"""Receipts sent by the beacon chain. Every node derives them from beacon blocks (docs/reference/protocol/economy.md#staking-messages)."""

from __future__ import annotations

from consensus.beacon.staked import OutgoingReceipt, StakedState
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.records import sent_key
from primitives.receipts import Bundle


class Outgoing:
    """Receipts from the beacon chain that their destination shards have not processed yet, as of the final beacon head."""

    def __init__(self, context: Context, state: BeaconState) -> None:
        self._context = context
        self._undelivered: list[dict[int, OutgoingReceipt]] = []
        for shard in range(state.beacon):
            stored = (OutgoingReceipt.decode(data) for data in context.scan(sent_key(shard)).values())
            self._undelivered.append({sent.receipt.nonce: sent for sent in stored})

    def follow(self, state: BeaconState) -> None:
        """Store the receipts that a newly final beacon block sent, given its post-state. Delete those that shards have processed."""
        if not isinstance(state, StakedState):
            return
        for sent in state.economy.sent:
            receipt = sent.receipt
            self._undelivered[receipt.destination][receipt.nonce] = sent
            self._context.persist(sent_key(receipt.destination, receipt.nonce), sent.encode())
        for shard, undelivered in enumerate(self._undelivered):
            taken = state.recorded_in(state.beacon, shard).count
            for nonce in [nonce for nonce in undelivered if nonce < taken]:
                del undelivered[nonce]
                self._context.persist(sent_key(shard, nonce), None)

    def page(self, shard: int, first: int, end: int) -> Bundle | None:
        """Return the beacon chain's receipts [first, end) for a shard as one batch, or None if any of them is not stored."""
        found = [self._undelivered[shard][nonce] for nonce in range(first, end) if nonce in self._undelivered[shard]]
        if not found or len(found) != end - first:
            return None
        receipts = tuple(sent.receipt for sent in found)
        return Bundle(self._context.parameters.beacon, shard, first, found[0].accumulator_before, receipts)
