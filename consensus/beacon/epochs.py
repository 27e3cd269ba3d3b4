"""Epoch processing, and handovers between shard committees (docs/reference/protocol/beacon.md#epochs-and-committees)."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from dataclasses import replace

from consensus.beacon.committees import current_set, epoch_set
from consensus.beacon.economy import settle_epoch
from consensus.beacon.readiness import may_close, prune_ready
from consensus.beacon.seats import Seats, draw_seats, redraw_seats
from consensus.beacon.staked import StakedState
from consensus.beacon.state import BeaconState, EpochSet, FrozenMember, SeatedState, ShardRecord, changed
from primitives.parameters import Committees, Parameters
from primitives.types import Root

REDRAW_EPOCHS_MAX = 16
"""If a shard stops producing crosslinks, all shard committees are redrawn every epoch to revive it, for at most this many epochs."""


def freeze_members(state: BeaconState) -> tuple[FrozenMember, ...]:
    """Return the validator set of a new epoch: every unslashed validator, weighted by its stake.

    If all are slashed, return the previous set, because a chain without a committee could never recover.
    """
    members = tuple(FrozenMember(i, v.public_key, v.stake) for i, v in enumerate(state.validators) if v.slashed_at == 0)
    return members or state.epoch_sets[-1].members


def end_epoch(state: BeaconState, parameters: Parameters) -> BeaconState:
    """End an epoch: choose the validators for two epochs ahead, drop unused validator sets, and reset the vote counters."""
    newest = state.epoch_sets[-1]
    beacon = state.beacon
    if isinstance(state, StakedState):
        state, members, seated = settle_epoch(state, parameters)
    else:
        members = freeze_members(state)
        seated = [member.index for member in members]
    is_same = [members == newest.members] * (beacon + 1)
    if isinstance(state, SeatedState):
        drawn = _next_seats(state, seated, parameters)
        is_same[:beacon] = [seats == before for seats, before in zip(drawn, state.seats[-1], strict=True)]
        state = replace(state, seats=(*state.seats, drawn))
    epoch = newest.epoch + 1
    runs = tuple(began if same else epoch for began, same in zip(newest.runs, is_same, strict=True))
    sets = (*state.epoch_sets, EpochSet(epoch, state.mix, members, runs))
    needed = {newest.epoch, *newest.runs, epoch, *runs, *(record.instance_epoch for record in state.shards)}
    kept = [place for place, held in enumerate(sets) if held.epoch in needed]
    if isinstance(state, SeatedState):
        state = prune_ready(replace(state, seats=tuple(state.seats[place] for place in kept)))
    cleared = (0,) * len(state.validators)
    return replace(state, epoch_sets=tuple(sets[place] for place in kept), votes_due=cleared, votes_seen=cleared)


def first_seats(validators: Sequence[int], seed: bytes, parameters: Parameters) -> Seats:
    """Draw all shard committees from scratch, regardless of who served on them before."""
    if parameters.committees is Committees.EVERYONE:
        return (tuple(validators),) * parameters.shard_count
    return draw_seats(validators, parameters.shard_count, seed, is_wide=parameters.committees is Committees.WIDE)


def _next_seats(state: SeatedState, validators: Sequence[int], parameters: Parameters) -> Seats:
    """Draw the next shard committees. Normally most members keep their seats.

    All committees are drawn from scratch if, during this epoch, a shard had no crosslink or a handover timed out and was forced.
    That is expensive, as nodes must download new shards. So a shard without a crosslink for `REDRAW_EPOCHS_MAX` epochs is ignored.
    """
    epoch_began, long_ago = (state.height - epochs * parameters.epoch_length for epochs in (1, REDRAW_EPOCHS_MAX))
    is_stuck = any(long_ago < height <= epoch_began for height in state.crosslinked_at)
    if parameters.committees is Committees.EVERYONE or is_stuck or any(height > max(epoch_began, 0) for height in state.forced_at):
        return first_seats(validators, state.mix, parameters)
    return redraw_seats(validators, state.seats[-1], state.mix, is_wide=parameters.committees is Committees.WIDE)


def schedule_handovers(state: BeaconState, parent_root: Root, epoch_length: int) -> BeaconState:
    """Start a handover (a change of committee) on each shard that has a new committee. Return the new state.

    From version 2 of the protocol rules, a handover waits until the new committee has synced the shard.
    """
    runs = epoch_set(state, state.epoch).runs
    is_due = [record.closes_from == 0 and record.instance_epoch != began for record, began in zip(state.shards, runs, strict=False)]
    if isinstance(state, SeatedState):
        state = _record_replaced(state, is_due)
        is_due = [due and may_close(state, shard, state.height, epoch_length) for shard, due in enumerate(is_due)]
    shards = tuple(replace(record, closes_from=state.height) if due else record for record, due in zip(state.shards, is_due, strict=True))
    parent_height = state.height - 1
    start = state.handover_start
    roots = state.handover_roots
    if any(0 < record.closes_from <= parent_height for record in shards):
        start, roots = (start, (*roots, parent_root)) if roots else (parent_height, (parent_root,))
    return replace(state, shards=shards, handover_start=start, handover_roots=roots)


def _record_replaced(state: SeatedState, is_due: Sequence[bool]) -> SeatedState:
    """Record the current epoch for each shard whose committee change has just become due. The new members' sync timeout starts then."""
    successions = tuple(
        replace(known, replaced_in=state.epoch) if due and not known.replaced_in else known
        for known, due in zip(state.successions, is_due, strict=True)
    )
    return state if successions == state.successions else replace(state, successions=successions)


def is_boundary_reference(state: BeaconState, record: ShardRecord, reference: bytes) -> bool:
    """Return whether a shard block is its committee's last. `reference` is the root of the beacon block that the shard block references.

    The beacon chain starts a committee handover at some height. The first shard block that references that height or later is the last.
    """
    if record.closes_from == 0:
        return False
    known = itertools.islice(state.handover_roots, max(record.closes_from - state.handover_start, 0), None)
    return reference in known


def open_next_instance(state: BeaconState, shard: int) -> BeaconState:
    """Hand a shard over to its next committee, which builds on the newest crosslinked block. Return the new beacon state."""
    record = state.shards[shard]
    # Use the next block's epoch: this also runs on a parent state, whose own epoch may have ended.
    began = current_set(state).runs[shard]
    opened = replace(record, instance_epoch=began, base_height=record.height, base_hash=record.hash, closes_from=0)
    if isinstance(state, SeatedState):
        served = replace(state.successions[shard], replaced_in=0)
        state = replace(state, successions=changed(state.successions, shard, served))
    return replace(state, shards=changed(state.shards, shard, opened))


def force_handovers(state: BeaconState, handover_blocks: int) -> BeaconState:
    """Force the committee change on each shard where it has been pending for `handover_blocks` beacon blocks or more."""
    for shard, record in enumerate(state.shards):
        if 0 < record.closes_from <= state.height - handover_blocks:
            state = open_next_instance(state, shard)
            if isinstance(state, SeatedState):
                state = replace(state, forced_at=changed(state.forced_at, shard, state.height))
    pending = [record.closes_from for record in state.shards if record.closes_from]
    if not state.handover_roots:
        return state
    if not pending:
        return replace(state, handover_start=0, handover_roots=())
    outdated = max(min(pending) - state.handover_start, 0)
    return replace(state, handover_start=state.handover_start + outdated, handover_roots=state.handover_roots[outdated:])
