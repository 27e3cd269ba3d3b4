"""Finds the beacon block that crosslinked a shard block, in a store that may lack the older crosslinks."""

from __future__ import annotations

from node.backend.beacon_reads import pruned_error
from node.core.history.bounds import beacon_begins
from node.core.records import crosslink_key
from node.driver.store import NodeStore


def find_crosslink(store: NodeStore, shard: int, height: int, crosslinked: int) -> tuple[int, int] | None:
    """Return the height and timestamp of the beacon block that crosslinked a shard's block, or None if none has yet.

    `crosslinked` is the height of the shard's newest crosslink. Raise `InvalidQuery` (HISTORY_BEGINS) if the record may be pruned.
    """
    key, begins = crosslink_key(shard, height), beacon_begins(store.read)
    found = store.first_from(key, key[:-8])
    if found is None:
        if begins and height <= crosslinked:
            raise pruned_error(begins)
        return None
    if begins:
        # The next stored crosslink is the block's own only if none is missing between it and the one before.
        certain = found if found[0] == key else store.last_below(key, key[:-8])
        if certain is None or int.from_bytes(certain[1][:8], "big") < begins:
            raise pruned_error(begins)
    return int.from_bytes(found[1][:8], "big"), int.from_bytes(found[1][8:], "big")
