"""Finds out what a step has changed on the chains."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from shardnet.client.calls import CALL_TRACER
from shardnet.client.rpc import ShardClient
from shardnet.dev.exploring.asserts import trace_shows_assert

_EDGE_BLOCKS = 16
"""If a step has mined very many blocks, only this many at each end are searched for transactions."""


@dataclass(frozen=True, slots=True)
class Activity:
    """The changes that one step, delivery or job has made to the chains."""

    blocks: tuple[range, ...] = ()
    """For a step, the blocks that it has mined on each shard."""
    id: str | None = None
    """For a message or job from before the order, its id. All others are in the tree of a step."""
    is_idle: bool = False
    """Whether this is a step that did not revert, mined no block and did not move the clock."""


class MinedReverts(NamedTuple):
    """The transactions that a step has mined although they reverted. The step need not have noticed."""

    are_all: bool
    """Whether the step has mined transactions, and none of them succeeded."""
    shows_assert: bool


class StepWatch:
    """Compares the chains before and after a step. Create it just before the step runs."""

    def __init__(self, shards: Sequence[ShardClient], *, may_move_clock: bool) -> None:
        self._shards = shards
        self._heights = self._read_heights()
        self._started = time.monotonic()
        self._timestamp = self._read_timestamp() if may_move_clock else None

    def finish(self, *, success: bool) -> Activity:
        """Return the step's activity. `success` is false if it has reverted or raised."""
        blocks = tuple(range(before + 1, after + 1) for before, after in zip(self._heights, self._read_heights(), strict=True))
        has_mined = any(each.start != each.stop for each in blocks)
        return Activity(blocks, is_idle=success and not has_mined and not self._has_moved_clock())

    def _has_moved_clock(self) -> bool:
        if self._timestamp is None:
            return False
        seconds = self._read_timestamp() - self._timestamp
        # The clock also runs by itself, and timestamps are whole seconds.
        return not 0 <= seconds < time.monotonic() - self._started + 1

    def _read_heights(self) -> list[int]:
        return [int(shard.call("eth_blockNumber"), 16) for shard in self._shards]

    def _read_timestamp(self) -> int:
        return int(self._shards[0].call("eth_getBlockByNumber", "pending", False)["timestamp"], 16)


def hashes_of(shards: Sequence[ShardClient], activity: Activity) -> Iterator[str]:
    """Yield the hashes whose call trees show an activity."""
    if activity.id is not None:
        yield activity.id
    for _, receipt in _receipts(shards, activity):
        yield receipt["transactionHash"]


def read_reverts(shards: Sequence[ShardClient], activity: Activity) -> MinedReverts:
    """Return what has reverted among the transactions that a step has mined."""
    receipts = list(_receipts(shards, activity))
    reverted = [(shard, receipt["transactionHash"]) for shard, receipt in receipts if receipt["status"] != "0x1"]
    frames = (shard.call("debug_traceTransaction", hash, CALL_TRACER) for shard, hash in reverted)
    return MinedReverts(are_all=bool(receipts) and len(reverted) == len(receipts), shows_assert=any(map(trace_shows_assert, frames)))


def _receipts(shards: Sequence[ShardClient], activity: Activity) -> Iterator[tuple[ShardClient, dict[str, str]]]:
    for shard, blocks in zip(shards, activity.blocks, strict=False):
        for number in (*blocks[:_EDGE_BLOCKS], *blocks[_EDGE_BLOCKS:][-_EDGE_BLOCKS:]):
            for receipt in shard.call("eth_getBlockReceipts", hex(number)):
                yield shard, receipt
