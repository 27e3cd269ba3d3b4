"""Remembers the beacon state before each checkpoint, so that the node can replay the skipped blocks later."""

from __future__ import annotations

from dataclasses import dataclass, replace

from consensus.beacon.state import BeaconState
from node.core import records
from node.core.context import Context
from node.core.history.bounds import read_height
from node.core.history.checkpoints import decode_state
from primitives.types import Root

GAP_PREFIX = b"G"
"""Prefix of the store keys of gaps. The key continues with the gap's end (8 bytes)."""
GAPS_MAX = 8
"""Maximum number of stored gaps. Beyond it, the two oldest are merged, and the blocks between them are replayed again."""


@dataclass(frozen=True, slots=True)
class Gap:
    """The beacon blocks above `state` and below height `end`, which this node has skipped."""

    state: BeaconState
    root: Root
    """Root of the block that led to `state`."""
    floor: int
    """Height from which the stored history is unbroken up to `state`, unless it is pruned."""
    end: int

    @property
    def key(self) -> bytes:
        return GAP_PREFIX + self.end.to_bytes(8, "big")

    def encode(self) -> bytes:
        return self.floor.to_bytes(8, "big") + self.root + self.state.encode()


class Gaps:
    """The gaps in a node's beacon history. Every change is persisted at once, and keeps `records.JUMP_KEY` up to date."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._jump = read_height(context.read, records.JUMP_KEY)
        self.by_end: dict[int, Gap] = {}
        for key, data in context.scan(GAP_PREFIX).items():
            end = int.from_bytes(key[1:], "big")
            self.by_end[end] = Gap(decode_state(data[40:], context.parameters), Root(data[8:40]), int.from_bytes(data[:8], "big"), end)

    @property
    def skipped_below(self) -> int:
        """Height of the newest checkpoint below which blocks are missing, or 0."""
        return self._jump

    def open(self, state: BeaconState, root: Root, end: int) -> None:
        """Record a jump from the final head (`state` and `root`) to the checkpoint at height `end`."""
        for pruned in [gap for gap in self.by_end.values() if gap.end <= read_height(self._context.read, records.BEGINS_KEY)]:
            self._forget(pruned)
        self._add(Gap(state, root, self._jump, end))
        self._set_jump(end)

    def split(self, gap: Gap, state: BeaconState, root: Root) -> Gap:
        """Divide a gap at a verified state inside it. Return the newer part."""
        newer = Gap(state, root, state.height, gap.end)
        self._put(newer)
        self._add(replace(gap, end=state.height))
        return newer

    def shrink(self, gap: Gap, state: BeaconState, root: Root) -> None:
        """Record that the blocks of a gap are stored up to `state`. Close the gap if none is left."""
        if state.height < gap.end:
            self._put(replace(gap, state=state, root=root))
            return
        self._forget(gap)
        if self._jump == gap.end:
            self._set_jump(gap.floor)
        for newer in [newer for newer in self.by_end.values() if newer.floor == gap.end]:
            self._put(replace(newer, floor=gap.floor))

    def _forget(self, gap: Gap) -> None:
        del self.by_end[gap.end]
        self._context.persist(gap.key, None)

    def _add(self, gap: Gap) -> None:
        self._put(gap)
        if len(self.by_end) > GAPS_MAX:
            self._context.observe("limit_hits", limit="beacon_gaps_max")
            oldest, second = (self.by_end[end] for end in sorted(self.by_end)[:2])
            self._forget(oldest)
            self._put(replace(oldest, end=second.end))

    def _put(self, gap: Gap) -> None:
        self.by_end[gap.end] = gap
        self._context.persist(gap.key, gap.encode())

    def _set_jump(self, height: int) -> None:
        self._jump = height
        self._context.persist(records.JUMP_KEY, height.to_bytes(8, "big") if height else None)
