"""Finds the cross-shard messages that a development chain has not delivered yet. The node must host every shard."""

from __future__ import annotations

from collections.abc import Iterator

from node.core.core import Core
from primitives.receipts import Summary


def _summary(core: Core, shard: int) -> Summary:
    outcome = core.shards[shard].tree.head.outcome
    assert outcome is not None, "the final head is executed"
    return outcome.summary


def _from_beacon(core: Core, shard: int) -> int:
    """Return the number of messages from the beacon chain that a shard should deliver now."""
    beacon = core.beacon
    due = beacon.outgoing.due(shard, beacon.final_state.recorded_out(beacon.number, shard).count)
    return max(0, due - _summary(core, shard).incoming[beacon.number].count)


def count_undelivered(core: Core) -> int:
    """Return the number of messages that a final block of any chain has sent, and that wait for delivery."""
    beacon, summaries = core.beacon.number, [_summary(core, shard) for shard in core.shards]
    sent = sum(channel.count for summary in summaries for channel in summary.outgoing)
    taken = sum(channel.count for summary in (*summaries, core.beacon.final_state.own) for channel in summary.incoming[:beacon])
    return sent - taken + sum(_from_beacon(core, shard) for shard in core.shards)


def shards_with_deliveries(core: Core) -> Iterator[int]:
    """Yield the shards whose next block can deliver a message, because the beacon chain has recorded it."""
    state = core.beacon.final_state
    for shard in core.shards:
        taken = _summary(core, shard).incoming
        if _from_beacon(core, shard) or any(state.recorded_out(source, shard).count > taken[source].count for source in core.shards):
            yield shard
