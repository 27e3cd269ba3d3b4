"""Detects a node store that is older than a shard's database, and so may lack votes (docs/contributing/decisions/catching-up.md)."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.state import BeaconState
from consensus.simplex import journal
from node.core.records import HeadRecord, engine_key, head_key
from primitives.headers import ShardHeader


def is_store_older(read: Callable[[bytes], bytes | None], state: BeaconState, shard: int, head: ShardHeader) -> bool:
    """Return whether a shard's database ends with a block (`head`) that nothing in the node's store accounts for.

    A node stores a crosslink or enters a later view before it finalizes a block. The exception is a range of blocks that is not yet
    crosslinked. A crash while such a range is written looks like an older store, which costs only the wait for peers.
    """
    stored = read(head_key(shard))
    if head.number <= max(state.shards[shard].height, 0 if stored is None else HeadRecord.decode(stored).height):
        return False
    extra = head.extra()
    entered = read(engine_key(shard, extra.epoch, journal.VIEW_KEY))
    return entered is None or journal.EnteredView.decode(entered).view <= extra.view
