"""Receipts sent by the beacon chain. Every node derives them from beacon blocks (docs/reference/protocol/economy.md#staking-messages)."""

from __future__ import annotations

from consensus.beacon.economy import is_empty_settlement
from consensus.beacon.staked import OutgoingReceipt, StakedState
from consensus.beacon.state import BeaconState
from node.core.context import Context
from node.core.records import sent_key
from primitives.receipts import Bundle

DEFERRED_MAX = 256
"""Maximum number of empty end-of-epoch receipts that a node without peers defers per shard. At the limit, all are delivered."""


class Outgoing:
    """Tracks the receipts that finalized beacon blocks have sent to shards, until the shards process them."""

    def __init__(self, context: Context, state: BeaconState) -> None:
        self._context = context
        self._undelivered: list[dict[int, OutgoingReceipt]] = []
        for shard in range(state.beacon):
            stored = (OutgoingReceipt.decode(data) for data in context.scan(sent_key(shard)).values())
            self._undelivered.append({sent.receipt.nonce: sent for sent in stored})
        self._due = [
            max((nonce + 1 for nonce, sent in found.items() if not is_empty_settlement(sent.receipt)), default=0)
            for found in self._undelivered
        ]

    def due(self, shard: int, recorded: int) -> int:
        """Return how many of the `recorded` receipts that the beacon chain has sent to `shard` may be delivered now. Normally all may.

        The exception is a node without peers. It delays empty end-of-epoch receipts, so that idle shards need not build blocks for them.
        It releases them with the next non-empty receipt, or when a developer mines the last block of an epoch.
        """
        return min(recorded, self._due[shard]) if self._context.is_alone else recorded

    def follow(self, state: BeaconState, *, is_mined: bool = False) -> None:
        """Store the cross-shard receipts that a finalized beacon block sent, and delete those that have been delivered.

        `state` is the state after the block. `is_mined` is True if a developer command produced the block.
        """
        if not isinstance(state, StakedState):
            return
        for sent in state.economy.sent:
            receipt = sent.receipt
            self._undelivered[receipt.destination][receipt.nonce] = sent
            self._context.persist(sent_key(receipt.destination, receipt.nonce), sent.encode())
            if is_mined or not is_empty_settlement(receipt) or len(self._undelivered[receipt.destination]) >= DEFERRED_MAX:
                self._due[receipt.destination] = receipt.nonce + 1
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
