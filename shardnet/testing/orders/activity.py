"""Finds out what the steps of an order have sent, and shows the call trees of that. Mirrors shardnet-kit's order-activity.js."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

from shardnet.testing.shards import Shard

TREES_MAX = 10
"""Maximum number of call trees in a report."""
TREE_LINES_MAX = 60
"""Maximum number of lines that a report shows of one tree."""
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


class StepWatch:
    """Compares the chains before and after a step. Create it just before the step runs."""

    def __init__(self, shards: Sequence[Shard], *, may_move_clock: bool) -> None:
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
        return [int(shard.rpc("eth_blockNumber"), 16) for shard in self._shards]

    def _read_timestamp(self) -> int:
        return int(self._shards[0].rpc("eth_getBlockByNumber", "pending", False)["timestamp"], 16)


def describe_trees(shards: Sequence[Shard], lines: Sequence[str], activities: Sequence[Activity], trace: Callable[[str], str]) -> list[str]:
    """Return a report's lines with the trees of the order that has just run. `trace` returns the tree of a hash as text."""
    sent = ((number, hash) for number, activity in enumerate(activities, 1) for hash in _hashes(shards, activity))
    report = []
    shown = set()
    try:
        for number, hash in islice(sent, TREES_MAX):
            if (tree := trace(hash)) not in shown:
                shown.add(tree)
                report += [f"Call tree of line {number} ({lines[number - 1]}):", *(f"  {line}" for line in _shortened(tree))]
        if next(sent, None):
            report.append(f"Only the first {TREES_MAX} call trees are shown: use keep=True, and trace the others.")
    except Exception as error:
        # This must not hide the failure that the search found.
        report.append(f"A call tree is missing: {error}")
    return report


def _hashes(shards: Sequence[Shard], activity: Activity) -> Iterator[str]:
    if activity.id is not None:
        yield activity.id
    for shard, blocks in zip(shards, activity.blocks, strict=False):
        for number in (*blocks[:_EDGE_BLOCKS], *blocks[_EDGE_BLOCKS:][-_EDGE_BLOCKS:]):
            yield from shard.rpc("eth_getBlockByNumber", hex(number), False)["transactions"]


def _shortened(tree: str) -> list[str]:
    lines = tree.splitlines()
    if len(lines) <= TREE_LINES_MAX:
        return lines
    return [*lines[:TREE_LINES_MAX], f"(the tree has {len(lines)} lines: use keep=True, and trace its transaction)"]
