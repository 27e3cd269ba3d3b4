"""Finds the cross-shard messages that a development chain has not delivered yet. The node must host every shard."""

from __future__ import annotations

from collections.abc import Iterator

from node.core.core import Core
from primitives.receipts import Summary


def head_summary(core: Core, shard: int) -> Summary:
    """Return the totals of the messages that a shard's final blocks have sent and delivered."""
    return core.shards[shard].tree.head.executed.summary


def _from_beacon(core: Core, shard: int) -> int:
    """Return how many messages from the beacon chain are due for delivery on a shard."""
    beacon = core.beacon
    due = core.shards[shard].policy.release.due(beacon.number, beacon.final_state.recorded_out(beacon.number, shard).count)
    return max(0, due - head_summary(core, shard).incoming[beacon.number].count)


def held_nonces(core: Core) -> dict[tuple[int, int], range]:
    """Return the nonces of the cross-shard messages whose delivery a developer has paused, keyed by (source, destination)."""
    if not core.production.holds_messages:
        return {}
    summaries = {shard: head_summary(core, shard) for shard in sorted(core.shards)}
    return {
        (source, destination): nonces
        for source, sender in summaries.items()
        for destination, receiver in summaries.items()
        if (nonces := range(receiver.incoming[source].count, sender.outgoing[destination].count))
    }


def count_undelivered(core: Core) -> int:
    """Return how many messages were sent in final blocks but are not delivered yet, excluding those that a developer has paused."""
    beacon = core.beacon.number
    summaries = [head_summary(core, shard) for shard in core.shards]
    sent = sum(channel.count for summary in summaries for channel in summary.outgoing)
    taken = sum(channel.count for summary in (*summaries, core.beacon.final_state.own) for channel in summary.incoming[:beacon])
    return sent - taken - sum(map(len, held_nonces(core).values())) + sum(_from_beacon(core, shard) for shard in core.shards)


def shards_with_deliveries(core: Core) -> Iterator[int]:
    """Yield the shards that have an incoming cross-shard message ready for delivery in their next block."""
    state = core.beacon.final_state
    for shard in core.shards:
        taken = head_summary(core, shard).incoming
        sources = () if core.production.holds_messages else core.shards
        if _from_beacon(core, shard) or any(state.recorded_out(source, shard).count > taken[source].count for source in sources):
            yield shard
