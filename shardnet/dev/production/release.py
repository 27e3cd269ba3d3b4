"""The two reasons for which `shardnet dev` keeps a receipt out of a block: the developer holds it, or it is not worth a block."""

from __future__ import annotations

from collections.abc import Mapping

from consensus.beacon.economy import is_empty_settlement
from node.core.context import Context
from node.core.receipts.outgoing import stored_receipts
from node.core.receipts.release import Release
from node.core.records import HOLD_KEY
from primitives.receipts import CrossShardReceipt
from shardnet.dev.production.events import HoldMessages

DEFERRED_MAX = 256
"""Maximum number of empty end-of-epoch receipts that are deferred per shard. At the limit, all are delivered."""


class Hold:
    """Lets a developer keep cross-shard messages out of new blocks (docs/contributing/decisions/explore.md). Validation ignores it."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.is_on = context.read(HOLD_KEY) is not None
        self._passing: Mapping[tuple[int, int], int] = {}

    def apply(self, event: HoldMessages) -> None:
        """Pause or resume the delivery of cross-shard messages, as `event` requests."""
        self.is_on = event.is_on
        self._passing = event.passing
        self._context.persist(HOLD_KEY, b"\x01" if event.is_on else None)

    def released(self, source: int, destination: int, count: int) -> int:
        """Return how many of a channel's first `count` messages may be delivered. This is `count`, unless a developer paused delivery."""
        return min(count, self._passing.get((source, destination), 0)) if self.is_on else count


class Deferral:
    """Delays the beacon chain's empty end-of-epoch receipts, so that idle shards need not build blocks for them.

    They are released with the next non-empty receipt, or when a developer mines the last block of an epoch.
    """

    def __init__(self, context: Context) -> None:
        self.due = [_count_through_last_nonempty(context, shard) for shard in range(context.parameters.shard_count)]
        """For each shard, how many of the beacon chain's receipts may be delivered."""

    def on_sent(self, receipt: CrossShardReceipt, waiting: int, *, is_mined: bool) -> None:
        """Release `receipt` and all before it, unless it can be deferred. With it, `waiting` receipts are undelivered."""
        if is_mined or not is_empty_settlement(receipt) or waiting >= DEFERRED_MAX:
            self.due[receipt.destination] = receipt.nonce + 1


def _count_through_last_nonempty(context: Context, shard: int) -> int:
    return max((sent.receipt.nonce + 1 for sent in stored_receipts(context, shard) if not is_empty_settlement(sent.receipt)), default=0)


class DevRelease(Release):
    """Applies the deferral to one shard's receipts from the beacon chain, and the hold to those from other shards."""

    def __init__(self, shard: int, beacon: int, deferral: Deferral, hold: Hold) -> None:
        self._shard = shard
        self._beacon = beacon
        self._deferral = deferral
        self._hold = hold

    def due(self, source: int, recorded: int) -> int:
        return min(recorded, self._deferral.due[self._shard]) if source == self._beacon else recorded

    def released(self, source: int, recorded: int) -> int:
        return self.due(source, recorded) if source == self._beacon else self._hold.released(source, self._shard, recorded)
