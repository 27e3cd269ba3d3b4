"""Limits what a sequencer loses on batches whose fees do not cover their cost."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.headers import ShardHeader
from shard.rollup.rules import PostedBlock
from shard.transactions import decode_transaction
from shardnet.apps.rollup.admission import BATCH_GAS, calldata_gas, charged_gas
from shardnet.apps.rollup.ledger import Entry

SUBSIDY_GAS = 20 * BATCH_GAS
"""Shard gas that a sequencer spends at a loss: at most this much at once, and this much more per `SUBSIDY_SECONDS`."""
SUBSIDY_SECONDS = 3600
PAYOUT_GAS = 40_000
"""Approximate shard gas of paying out one withdrawal to a new account."""


class Subsidy:
    """The shard gas that a sequencer may still spend at a loss. Time and profitable batches refill it. Times are Unix times."""

    def __init__(self, now: float) -> None:
        self._gas, self._at = float(SUBSIDY_GAS), now

    def is_spent(self, now: float) -> bool:
        return self._left(now) <= 0

    def charge(self, loss_gas: int, now: float) -> None:
        """Record a batch's loss, which is negative for a profit. A debt is carried forward."""
        self._gas, self._at = self._left(now) - loss_gas, now

    def _left(self, now: float) -> float:
        return min(SUBSIDY_GAS, self._gas + max(0, now - self._at) * SUBSIDY_GAS / SUBSIDY_SECONDS)


def cost_gas(parent: Entry, batch: Sequence[Entry]) -> int:
    """Return the approximate shard gas of posting and settling the blocks that follow `parent`."""
    return BATCH_GAS + sum(calldata_gas(entry.data) for entry in batch) + PAYOUT_GAS * (batch[-1].sent - parent.sent)


def earned_wei(parent: Entry, batch: Sequence[Entry]) -> int:
    """Return the least that the blocks that follow `parent` earn: their base fees, and the tips on the gas that is always charged."""
    earned = batch[-1].output.burned - parent.output.burned
    for entry in batch:
        base_fee = ShardHeader.decode(entry.header).base_fee_per_gas
        transactions = map(decode_transaction, PostedBlock.decode(entry.data).transactions)
        earned += sum(each.effective_tip(base_fee) * charged_gas(each) for each in transactions)
    return earned
