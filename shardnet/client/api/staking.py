"""Readers for the methods of staking and governance."""

from __future__ import annotations

from primitives.api.forms import Data
from primitives.api.staking import Delegation, GovernanceProposal, Stakes, StakingOutcome
from shardnet.client.api.reading import Caller, read, read_optional


def get_stakes(rpc: Caller) -> Stakes:
    """Return the validators' stakes and the current limits of staking."""
    return read(rpc, "beacon_getStakes", Stakes)


def get_delegations(rpc: Caller, account: str) -> list[Delegation]:
    """Return an account's delegations on all shards, with their unsettled requests."""
    return read(rpc, "beacon_getDelegations", list[Delegation], account)


def get_staking_outcome(rpc: Caller, operation: str) -> StakingOutcome | None:
    """Return the outcome of the request with the ID `operation`, or None if the beacon chain has not processed it yet."""
    return read_optional(rpc, "beacon_getStakingOperation", StakingOutcome, operation)


def get_proposals(rpc: Caller) -> list[GovernanceProposal]:
    """Return the governance proposals that are open, or have passed but are not yet in effect."""
    return read(rpc, "beacon_getProposals", list[GovernanceProposal])


def send_operation(rpc: Caller, signed: str) -> str:
    """Submit a request that a validator has signed, given in hex. Return its ID."""
    return read(rpc, "beacon_sendOperation", Data, signed)
