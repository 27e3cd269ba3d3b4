"""The load of a shard: counted as blocks become final, and recorded with them."""

from __future__ import annotations

import msgspec

from primitives.parameters import Parameters
from shard.executor.schema import LOAD_TABLE, StoredBlock
from shard.executor.store import LOAD_RETENTION_HEIGHTS, BlockStore, finalized_of
from shard.placement.measure import LoadMeter, ShardLoad
from shard.placement.prices import Limits
from shard.placement.record import RecordedPage
from shard.results import FinalizedBlock

RECOUNTED_BLOCKS = 256
"""Newest blocks that are counted again when the store is opened or blocks were undone."""
PAGE_BLOCKS_MAX, PAGE_BYTES_MAX = 256, 512 * 1024
"""Of one page of records. The last block of a page may exceed the bytes."""


class LoadCounter:
    """Counts the final blocks of a store, beginning with the newest ones that are there."""

    def __init__(self, store: BlockStore, shard: int, parameters: Parameters) -> None:
        self._store = store
        self._measure = LoadMeter(shard, Limits.of(parameters), parameters.epoch_length)
        latest = store.latest().result.number
        for height in range(max(1, latest - RECOUNTED_BLOCKS + 1), latest + 1):
            block_hash = store.canonical(height)
            load = None if block_hash is None else store.load(block_hash)
            if load is not None:
                self._measure.see(height, load)

    def finalized(self, block: StoredBlock) -> FinalizedBlock:
        """Counts a block that became canonical. Returns what is told of it."""
        event, load = finalized_of(block), self._store.load(block.result.hash)
        if load is None:
            # executed by an earlier release
            return event
        dropped = self._measure.dropped
        self._measure.see(event.number, load)
        return msgspec.structs.replace(
            event, gas=msgspec.structs.astuple(load.gas), crossing=(load.crossing, load.split),
            load_dropped=(self._measure.dropped - dropped, load.left_out),
        )  # fmt: skip

    def recorded(self, first: int, count: int) -> RecordedPage:
        """Records of final blocks from a height on, as many as fit one page. Blocks whose records are gone are left out."""
        latest = self._store.latest().result.number
        blocks, size = list[tuple[int, bytes]](), 0
        height = max(first, latest - LOAD_RETENTION_HEIGHTS + 1, 1)
        end = min(height + min(count, PAGE_BLOCKS_MAX), latest + 1)
        while height < end and size < PAGE_BYTES_MAX:
            block_hash = self._store.canonical(height)
            data = None if block_hash is None else self._store.database.get(LOAD_TABLE + block_hash)
            if data is not None:
                blocks.append((height, data))
                size += len(data)
            height += 1
        return RecordedPage(tuple(blocks), height if height <= latest else None)

    def read(self) -> ShardLoad:
        """What has been counted. Any thread may ask."""
        return self._measure.load()
