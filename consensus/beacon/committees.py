"""Looks up each chain's committee and leader seed in the beacon state (docs/reference/protocol/beacon.md#epochs-and-committees)."""

from __future__ import annotations

from collections.abc import Container

from consensus.beacon.state import BeaconState, EpochSet, SeatedState
from consensus.committee import Committee
from primitives.types import Epoch, Root
from primitives.votes import Instance


def epoch_set(state: BeaconState, epoch: int) -> EpochSet:
    """Return the validator set of `epoch`, which must still be in `BeaconState.epoch_sets`."""
    found = next((held for held in state.epoch_sets if held.epoch == epoch), None)
    assert found is not None, f"the set of epoch {epoch} is not held at height {state.height}"
    return found


def members_in(state: BeaconState, chain: int, epoch: int) -> EpochSet:
    """Return the members of a chain's committee in `epoch`, with their voting weights.

    Under version 1 of the rules, that is every validator, weighted by stake. From version 2, a shard's members have equal weight.
    """
    if chain == state.beacon or not isinstance(state, SeatedState):
        return epoch_set(state, epoch)
    return state.seated(next(place for place, held in enumerate(state.epoch_sets) if held.epoch == epoch), chain)


def current_set(state: BeaconState) -> EpochSet:
    """Return the validator set of the epoch that contains the next beacon block."""
    return state.epoch_sets[-2]


def committee(state: BeaconState, chain: int, epoch: int) -> Committee:
    """Return a chain's committee in an epoch. The beacon state must still hold that epoch's validator set."""
    return members_in(state, chain, epoch).everyone


def instance_of(state: BeaconState, chain: int) -> Instance:
    """Return the consensus instance that builds the chain's next block, identified by the chain and its committee's first epoch.

    While a shard is changing committees, this is still the instance of the outgoing committee.
    """
    if chain == state.beacon:
        return Instance(chain, current_set(state).runs[chain])
    return Instance(chain, state.shards[chain].instance_epoch)


def committee_of(state: BeaconState, chain: int) -> Committee:
    """Return the committee that builds the chain's next block."""
    return committee(state, chain, instance_of(state, chain).epoch)


def seated_shards(state: BeaconState, validators: Container[int]) -> frozenset[int]:
    """Return the shards whose current or upcoming committee includes any of these validators."""
    near = {held.epoch for held in state.epoch_sets[-2:]}

    def serves(shard: int, epoch: int) -> bool:
        return any(member.index in validators for member in members_in(state, shard, epoch).members)

    return frozenset(
        shard for shard, record in enumerate(state.shards) if any(serves(shard, epoch) for epoch in {record.instance_epoch, *near})
    )


def has_successors(state: BeaconState, shard: int) -> bool:
    """Return whether a block of the shard's current committee has been crosslinked. If so, former members may delete the shard's data."""
    return state.shards[shard].height > state.shards[shard].base_height


def leader_seed(state: BeaconState, chain: int) -> Root:
    """Return the random seed that selects the leader of each view for the chain's current committee."""
    return Root(epoch_set(state, instance_of(state, chain).epoch).seed)


def is_boundary(state: BeaconState, instance: Instance) -> bool:
    """Return whether a block is the last one of `instance`. This depends only on a beacon state, so the block itself is not passed.

    For a beacon block, `state` is its post-state. For a shard block, it is the post-state of the beacon block that it references.
    """
    chain = instance.chain
    if chain == state.beacon:
        return current_set(state).runs[chain] != instance.epoch
    record = state.shards[chain]
    return record.closes_from > 0 or record.instance_epoch != instance.epoch


def compute_epoch(height: int, epoch_length: int) -> Epoch:
    """Return the epoch of a beacon height. Genesis and heights 1 to `epoch_length` are epoch 0."""
    return Epoch(max(height - 1, 0) // epoch_length)
