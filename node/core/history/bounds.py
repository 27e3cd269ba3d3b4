"""Reports the oldest beacon block that a pruned node still stores, and the oldest beacon block that each shard needs."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.lineage import SetProof
from consensus.beacon.state import BeaconState
from node.core import records
from node.core.context import Scan
from p2p.messages import BeaconHandover
from primitives.blocks import BeaconBlock
from primitives.headers import ShardHeader

Read = Callable[[bytes], bytes | None]
"""A function that returns a record of the node's store, or None."""


def read_height(read: Read, key: bytes) -> int:
    """Return the height that is stored under `key`, or 0."""
    return int.from_bytes((read(key) or b"")[:8], "big")


def beacon_begins(read: Read) -> int:
    """Return the height at which this node's unbroken history of beacon blocks starts. It is 0 if none are missing."""
    return max(read_height(read, records.BEGINS_KEY), read_height(read, records.JUMP_KEY))


def lineage_begins(read: Read) -> int:
    """Return the first epoch from which this node knows every beacon committee. It is 0 unless a checkpoint start has skipped some."""
    anchor = read(records.ANCHOR_KEY)
    return 0 if anchor is None else SetProof.decode(BeaconHandover.decode(anchor).successor).members.epoch


def shard_height_min(read: Read, state: BeaconState, shard: int) -> int:
    """Return the lowest height from which this node can sync a shard, given how far it has pruned the beacon chain."""
    return min(state.shards[shard].height, max(read_height(read, records.resume_key(shard)), int(beacon_begins(read) > 0)))


def crosslink_reference(read: Read, state: BeaconState, shard: int) -> int | None:
    """Return the height of the beacon block that a shard's newest crosslinked block references, or None if unknown."""
    linked_at = read_height(read, records.crosslink_key(shard, state.shards[shard].height))
    stored = read(records.beacon_block_key(state.beacon, linked_at)) if linked_at else None
    if stored is None:
        return None
    link = next(link for link in BeaconBlock.decode(stored).crosslinks if link.shard == shard)
    key = records.beacon_root_key(state.beacon, ShardHeader.decode(link.header).parent_beacon_block_root)
    return None if read(key) is None else read_height(read, key)


def can_join(read: Read, state: BeaconState, shard: int) -> bool:
    """Return whether this node has enough beacon history to start following a shard by state sync."""
    if not beacon_begins(read):
        return True
    return state.shards[shard].height > shard_height_min(read, state, shard) and crosslink_reference(read, state, shard) is not None


def names_its_committee(scan: Scan, shard: int, header: ShardHeader) -> bool:
    """Return whether a shard header names the right committee for its height, according to this node's records."""
    if not header.number:
        return True
    named = header.extra().epoch
    openings = [records.Opening.decode(data) for data in scan(records.instance_key(shard), records.instance_key(shard, named)).values()]
    return named == max([0, *[opening.members.epoch for opening in openings if opening.base_height < header.number]])
