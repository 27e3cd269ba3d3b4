"""Measures a shard's load from the gas and call statistics that are stored with each canonical block."""

from __future__ import annotations

import msgspec

from primitives.forks import GENESIS_VERSION
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shard.executor.store.schema import LOAD_TABLE, StoredBlock
from shard.executor.store.store import LOAD_RETENTION_HEIGHTS, BlockStore, finalized_of
from shard.placement.measure import LoadMeter, ShardLoad
from shard.placement.prices import Limits
from shard.placement.record import RecordedPage
from shard.results import FinalizedBlock

RECOUNTED_BLOCKS = 256
"""Number of recent blocks from which a shard's gas and call statistics are rebuilt after a restart or rollback."""
PAGE_BLOCKS_MAX = 256
"""Maximum number of blocks in one page of per-block load statistics."""
PAGE_BYTES_MAX = 512 * 1024
"""Size limit of one page of per-block load statistics. The page's last block may exceed it."""


class LoadCounter:
    """Accumulates load statistics as blocks become canonical, starting from the most recent stored blocks."""

    def __init__(self, store: BlockStore, shard: int, parameters: Parameters, *, is_lazy: bool = False) -> None:
        """Compute the shard's load statistics from its stored blocks. If `is_lazy` is true, defer this until the first `read`."""
        self._store = store
        self._shard = shard
        self._parameters = parameters
        self._measure = None if is_lazy else self._recount(RECOUNTED_BLOCKS)

    def on_rollback(self) -> None:
        """Count the newest canonical blocks again, so that undone blocks no longer count."""
        self._measure = self._recount(RECOUNTED_BLOCKS)

    def _recount(self, blocks: int) -> LoadMeter:
        store = self._store
        newest = store.latest()
        measure = LoadMeter(self._shard, Limits.of(self._parameters, _version_of(newest)), self._parameters.epoch_length)
        latest = newest.result.number
        for height in range(max(1, latest - blocks + 1), latest + 1):
            block_hash = store.canonical(height)
            load = None if block_hash is None else store.load(block_hash)
            if load is not None:
                measure.see(height, load)
        return measure

    def finalized(self, block: StoredBlock) -> FinalizedBlock:
        """Add a newly finalized block to the load statistics, and return the event that announces the block."""
        event = finalized_of(block)
        load = self._store.load(block.result.hash)
        if load is None:
            # An earlier release executed this block.
            return event
        dropped = 0
        if self._measure is not None:
            before = self._measure.dropped
            self._measure.limits = Limits.of(self._parameters, _version_of(block))
            self._measure.see(event.number, load)
            dropped = self._measure.dropped - before
        return msgspec.structs.replace(
            event, gas=msgspec.structs.astuple(load.gas), crossing=(load.crossing, load.split), load_dropped=(dropped, load.left_out)
        )

    def recorded(self, first: int, count: int) -> RecordedPage:
        """Return gas and call statistics for up to `count` canonical blocks from height `first`. Skip blocks without statistics."""
        latest = self._store.latest().result.number
        blocks = list[tuple[int, bytes]]()
        versions = dict[int, int]()
        size = 0
        height = max(first, latest - LOAD_RETENTION_HEIGHTS + 1, 1)
        end = min(height + min(count, PAGE_BLOCKS_MAX), latest + 1)
        while height < end and size < PAGE_BYTES_MAX:
            block_hash = self._store.canonical(height)
            if block_hash is not None and (data := self._store.database.get(LOAD_TABLE + block_hash)) is not None:
                blocks.append((height, data))
                size += len(data)
                block = self._store.block(block_hash)
                if block is not None and (version := _version_of(block)) != GENESIS_VERSION:
                    versions[height] = version
            height += 1
        return RecordedPage(tuple(blocks), height if height <= latest else None, versions)

    def read(self) -> ShardLoad:
        """Return the load statistics so far. Safe to call from any thread."""
        if self._measure is None:
            self._measure = self._recount(LOAD_RETENTION_HEIGHTS)
        return self._measure.load()


def _version_of(block: StoredBlock) -> int:
    return ShardHeader.decode(block.result.header).version
