"""Finds the cross-shard messages that a development chain has not delivered yet. The node must host every shard."""

from __future__ import annotations

from collections.abc import Iterator

from node.core.core import Core
from primitives.receipts import Summary


def _summary(core: Core, shard: int) -> Summary:
    outcome = core.shards[shard].tree.head.outcome
    assert outcome is not None, "the final head is executed"
    return outcome.summary


def count_undelivered(core: Core) -> int:
    """Return the number of messages that a final block of any chain has sent, and that no final block has delivered."""
    summaries = [core.beacon.final_state.summary_of(core.beacon.number), *(_summary(core, shard) for shard in core.shards)]
    return sum(sent.count - taken.count for summary in summaries for sent, taken in zip(summary.outgoing, summary.incoming, strict=True))


def shards_with_deliveries(core: Core) -> Iterator[int]:
    """Yield the shards whose next block can deliver a message, because the beacon chain has recorded it."""
    state = core.beacon.final_state
    for shard in core.shards:
        if any(state.recorded_out(source, shard).count > taken.count for source, taken in enumerate(_summary(core, shard).incoming)):
            yield shard
