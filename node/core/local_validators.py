"""Decides whether a node runs all validators of its network (docs/contributing/decisions/staking.md).

A deposit alone changes nothing: a validator that has never voted has a negligible weight and no seat, so it builds no blocks. Committees
are known an epoch ahead. A node therefore learns from its own final blocks that it shares the chains, before another node can extend them.
"""

from __future__ import annotations

from collections.abc import Collection

from consensus.beacon.committees import instance_of, members_in
from consensus.beacon.state import BeaconState
from consensus.economy.weights import UNTRUSTED
from primitives.genesis import Genesis


def runs_all_validators(local: Collection[int], genesis: Genesis, state: BeaconState | None = None) -> bool:
    """Return whether `local` has every validator of the genesis, and every one whose vote counts in `state` or in its next epoch."""
    own = set(local)
    return own.issuperset(range(len(genesis.validators))) and (state is None or own >= _voters(state))


def _voters(state: BeaconState) -> set[int]:
    """Return the validators that have a seat or voting weight in a running or an upcoming committee."""
    voters: set[int] = set()
    for chain in range(state.beacon + 1):
        for epoch in {instance_of(state, chain).epoch, *(held.epoch for held in state.epoch_sets[-2:])}:
            members = members_in(state, chain, epoch).members
            # The least weight counts if all members have it, as seats do.
            voters.update(member.index for member in [each for each in members if each.stake > UNTRUSTED] or members)
    return voters
