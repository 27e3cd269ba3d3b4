"""When the next committee of a shard can take over: most of its members hold the shard's state (PROTOCOL 3).

Members of the open committee count by themselves. The others say `Ready`, and the state records them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from consensus.beacon.committees import compute_epoch
from consensus.beacon.state import BeaconState, SeatedState, Succession, changed
from primitives.operations import Ready

WAIT_EPOCHS_MAX = 8
"""Epochs after which a committee that was replaced is closed although its successors are not ready."""
CLOSING_BLOCKS = 3
"""Beacon blocks that it usually takes to close an instance. The one that opens is that of the epoch in which it ends."""


def ready_error(state: BeaconState, ready: Ready) -> str:
    """Returns why a block on this state may not carry a `Ready`, whatever its signature; empty if it may."""
    if not isinstance(state, SeatedState):
        return "this network's committees do not wait for it"
    if ready.shard >= state.beacon:
        return f"there is no shard {ready.shard}"
    place = next((place for place in (-2, -1) if state.epoch_sets[place].epoch == ready.epoch), None)
    if place is None:
        return f"epoch {ready.epoch} is neither this one nor the next"
    if ready.validator not in state.seats[place][ready.shard]:
        return f"validator {ready.validator} has no seat on shard {ready.shard} in epoch {ready.epoch}"
    if ready.validator in _ready(state, ready.shard):
        return f"validator {ready.validator} is known to be ready for shard {ready.shard}"
    return ""


def record_ready(state: SeatedState, ready: Ready) -> SeatedState:
    """Returns the state with the validator among those that are ready."""
    known = state.successions[ready.shard]
    updated = replace(known, ready=tuple(sorted((*known.ready, ready.validator))))
    return replace(state, successions=changed(state.successions, ready.shard, updated))


def may_close(state: SeatedState, shard: int, height: int, epoch_length: int) -> bool:
    """Whether the open committee no longer has to wait for its successors at a beacon height whose epoch has another committee."""
    replaced_in = state.successions[shard].replaced_in
    if replaced_in and compute_epoch(height, epoch_length) - replaced_in >= WAIT_EPOCHS_MAX:
        return True
    is_near_end = compute_epoch(height + CLOSING_BLOCKS, epoch_length) > compute_epoch(height, epoch_length)
    ready, successors = _ready(state, shard), [seats[shard] for seats in state.seats[-2:]]
    return all(3 * len(ready.intersection(seats)) > 2 * len(seats) for seats in successors[: 1 + is_near_end])


def enables_close(state: BeaconState, readies: Iterable[Ready], epoch_length: int) -> bool:
    """Whether a block on this state that carries these lets an instance close that would go on without them."""
    if not isinstance(state, SeatedState):
        return False
    updated = state
    for ready in readies:
        updated = record_ready(updated, ready)
    began, place = state.epoch_sets[-2].runs, (state.height + 1, epoch_length)
    due = [shard for shard, record in enumerate(state.shards) if record.closes_from == 0 and record.instance_epoch != began[shard]]
    return any(may_close(updated, shard, *place) and not may_close(state, shard, *place) for shard in due)


def prune_ready(state: SeatedState) -> SeatedState:
    """At the end of an epoch: who has no seat in the two epochs to come may give the shard's state up, and no longer counts."""

    def seated(shard: int, known: Succession) -> Succession:
        return replace(known, ready=tuple(index for index in known.ready if any(index in seats[shard] for seats in state.seats[-2:])))

    return replace(state, successions=tuple(seated(shard, known) for shard, known in enumerate(state.successions)))


def _ready(state: SeatedState, shard: int) -> set[int]:
    opened = state.shards[shard].instance_epoch
    place = next(place for place, held in enumerate(state.epoch_sets) if held.epoch == opened)
    return {*state.successions[shard].ready, *state.seats[place][shard]}
