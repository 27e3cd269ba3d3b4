"""Readers for the methods that describe committees and prove finality."""

from __future__ import annotations

from primitives.api.committees import FinalityProof
from shardnet.client.api.reading import Caller, read_optional


def get_finality(rpc: Caller, shard: int, epoch: int | None = None) -> FinalityProof | None:
    """Return the latest finality proof for a light client that trusts the committee of `epoch`, or None if there is no proof.

    By default, the light client trusts the latest committee.
    """
    arguments = [hex(shard)] if epoch is None else [hex(shard), hex(epoch)]
    return read_optional(rpc, "beacon_getFinality", FinalityProof, *arguments)
