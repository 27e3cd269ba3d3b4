"""Backpressure: closing channels whose backlog of receipts is too long (docs/reference/protocol/receipts.md#cross-shard-receipts)."""

from __future__ import annotations

from dataclasses import replace

from consensus.beacon.state import BeaconState


def update_channels(state: BeaconState, backlog_max: int) -> BeaconState:
    """Close each shard-to-shard channel with more than `backlog_max` undelivered receipts. Reopen it below `backlog_max / 2`."""
    shards = []
    for source, record in enumerate(state.shards):
        closed = list(record.closed)
        for destination in range(state.beacon):
            waiting = state.recorded_out(source, destination).count - state.recorded_in(source, destination).count
            if waiting > backlog_max:
                closed[destination] = 1
            elif 2 * waiting < backlog_max:
                closed[destination] = 0
        shards.append(record if tuple(closed) == record.closed else replace(record, closed=tuple(closed)))
    return replace(state, shards=tuple(shards))
