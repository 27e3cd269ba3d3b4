"""Decides when a shard's new committee may take over (docs/reference/protocol/beacon.md#epochs-and-committees).

Most of its members must have synced the shard first. Each newcomer confirms this with a `Ready` message on the beacon chain.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from consensus.beacon.committees import compute_epoch
from consensus.beacon.state import BeaconState, SeatedState, Succession, changed
from primitives.operations import Ready

WAIT_EPOCHS_MAX = 8
"""Maximum number of epochs that a new committee gets to download its shard's state. After that, it takes over even if not ready."""
COMMITTEE_CHANGE_BLOCKS = 3
"""Number of beacon blocks that it usually takes to replace a shard's committee.

If fewer blocks are left in the epoch, the next epoch's committee would be the one to take over, so it must have synced the shard too.
"""


def ready_error(state: BeaconState, ready: Ready) -> str:
    """Check a validator's claim that it has synced a shard, except for the signature. Return an error text, or "" if valid."""
    if not isinstance(state, SeatedState):
        return "this network's rules do not use readiness messages"
    if ready.shard >= state.beacon:
        return f"there is no shard {ready.shard}"
    place = next((place for place in (-2, -1) if state.epoch_sets[place].epoch == ready.epoch), None)
    if place is None:
        return f"epoch {ready.epoch} is neither the current epoch nor the next"
    if ready.validator not in state.seats[place][ready.shard]:
        return f"validator {ready.validator} has no seat on shard {ready.shard} in epoch {ready.epoch}"
    if ready.validator in _ready(state, ready.shard):
        return f"validator {ready.validator} has already reported that it is ready for shard {ready.shard}"
    return ""


def record_ready(state: SeatedState, ready: Ready) -> SeatedState:
    """Return the state after recording a validator's announcement that it has synced a shard."""
    known = state.successions[ready.shard]
    updated = replace(known, ready=tuple(sorted((*known.ready, ready.validator))))
    return replace(state, successions=changed(state.successions, ready.shard, updated))


def may_close(state: SeatedState, shard: int, height: int, epoch_length: int) -> bool:
    """Return whether a shard may start changing committees: either the new committee has synced the shard, or the wait has timed out."""
    replaced_in = state.successions[shard].replaced_in
    if replaced_in and compute_epoch(height, epoch_length) - replaced_in >= WAIT_EPOCHS_MAX:
        return True
    is_near_end = compute_epoch(height + COMMITTEE_CHANGE_BLOCKS, epoch_length) > compute_epoch(height, epoch_length)
    ready = _ready(state, shard)
    successors = [seats[shard] for seats in state.seats[-2:]]
    return all(3 * len(ready.intersection(seats)) > 2 * len(seats) for seats in successors[: 1 + is_near_end])


def enables_close(state: BeaconState, readies: Iterable[Ready], epoch_length: int) -> bool:
    """Return whether these `Ready` messages would unblock a committee change that is waiting for new members to sync."""
    if not isinstance(state, SeatedState):
        return False
    updated = state
    for ready in readies:
        updated = record_ready(updated, ready)
    began = state.epoch_sets[-2].runs
    place = (state.height + 1, epoch_length)
    due = [shard for shard, record in enumerate(state.shards) if record.closes_from == 0 and record.instance_epoch != began[shard]]
    return any(may_close(updated, shard, *place) and not may_close(state, shard, *place) for shard in due)


def prune_ready(state: SeatedState) -> SeatedState:
    """Forget that a validator has synced a shard (its `Ready` record) if it has no seat there in the next two epochs.

    Such a validator may delete the shard's data, so the record could become false.
    """

    def seated(shard: int, known: Succession) -> Succession:
        return replace(known, ready=tuple(index for index in known.ready if any(index in seats[shard] for seats in state.seats[-2:])))

    return replace(state, successions=tuple(seated(shard, known) for shard, known in enumerate(state.successions)))


def _ready(state: SeatedState, shard: int) -> set[int]:
    opened = state.shards[shard].instance_epoch
    place = next(place for place, held in enumerate(state.epoch_sets) if held.epoch == opened)
    return {*state.successions[shard].ready, *state.seats[place][shard]}
