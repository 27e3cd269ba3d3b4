"""Readers for the methods that return beacon blocks and their contents."""

from __future__ import annotations

from primitives.api.beacon import BeaconHead, RecordedCrosslink
from shardnet.client.api.reading import Caller, read


def get_head(rpc: Caller) -> BeaconHead:
    """Return the latest finalized beacon block."""
    return read(rpc, "beacon_getHead", BeaconHead)


def get_crosslinks(rpc: Caller, shard: int, first: int, count: int) -> list[RecordedCrosslink]:
    """Return a shard's crosslinks in `count` beacon blocks, starting at block `first`."""
    return read(rpc, "beacon_getCrosslinks", list[RecordedCrosslink], hex(shard), hex(first), hex(count))
