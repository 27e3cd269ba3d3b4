"""Readers for the methods that describe committees and prove finality."""

from __future__ import annotations

from primitives.api.committees import EpochCommittees, FinalityProof, RegisteredValidator
from shardnet.client.api.reading import Caller, read, read_optional


def get_validators(rpc: Caller) -> list[RegisteredValidator]:
    """Return all registered validators, in the order of their indices."""
    return read(rpc, "beacon_getValidators", list[RegisteredValidator])


def get_committees(rpc: Caller, epoch: int | None = None) -> EpochCommittees:
    """Return the committees of an epoch. The default is the current epoch."""
    arguments = [] if epoch is None else [hex(epoch)]
    return read(rpc, "beacon_getCommittees", EpochCommittees, *arguments)


def get_finality(rpc: Caller, shard: int, epoch: int | None = None) -> FinalityProof | None:
    """Return the latest finality proof for a light client that trusts the committee of `epoch`, or None if there is no proof.

    By default, the light client trusts the latest committee.
    """
    arguments = [hex(shard)] if epoch is None else [hex(shard), hex(epoch)]
    return read_optional(rpc, "beacon_getFinality", FinalityProof, *arguments)
