"""Decides when the setting `checkpoint_start` makes a node skip beacon blocks (docs/contributing/decisions/catching-up.md).

Blocks below the trusted root are unproven until a replay reaches it, so a node either replays all of them or none. Above the root, only a
peer's claim shows a gap. The wait for a checkpoint then ends after `WAIT_MS`, and the node replays while it keeps asking.
"""

from __future__ import annotations

from node.core.context import Context
from node.core.effects import Peer
from node.core.sync.ranges import is_far

REPLAY_BLOCKS_MAX = 2_048
"""A node with blocks replays a gap of at most this many beacon blocks. So a short stop costs no history."""
WAIT_MS = 20_000
"""Time in ms after which a missing checkpoint is reported, and no longer delays the blocks above the trusted root."""
RETRY_MS = 10_000
"""Interval in ms between the rounds of requests while a checkpoint is missed."""
NO_CHECKPOINT = "no peer offers a checkpoint that follows from the trusted_root: check that value and connect the node that printed it"


def _is_long(height: int, final: int) -> bool:
    return height > final + REPLAY_BLOCKS_MAX if final else is_far(height, final)


class CheckpointStart:
    """The operator's request to skip to a checkpoint. Without the setting, it names no peers and delays nothing.

    `final` is the height of the node's final beacon block.
    """

    def __init__(self, context: Context) -> None:
        self._context = context
        self._trusted = context.trusted if context.checkpoint_start else None
        self._since_ms: int | None = None
        """Time at which the wait for a checkpoint began."""
        self.is_overdue = False
        """True once the wait has ended. Progress does not extend it, because a peer could drip changes of committee."""
        self.is_missed = False
        """True while no change of committee has been verified for `WAIT_MS` of a wait."""
        self._progress_ms = 0
        self._lineage_height = 0
        self._has_warned = False

    def skips_root(self, final: int) -> bool:
        """Return whether the trusted block is too far ahead for a replay. The node then finalizes no block before its checkpoint."""
        return self._trusted is not None and _is_long(self._trusted.height, final)

    def is_worth(self, height: int, final: int) -> bool:
        """Return whether the node should skip to `height`."""
        if self._trusted is None or height < self._trusted.height:
            return False
        return _is_long(self._trusted.height if final < self._trusted.height else height, final)

    def peers(self, final: int, timestamp: int) -> list[Peer]:
        """Return the peers that claim a height that is worth skipping to. A recent `timestamp` of the final block disproves them."""
        context = self._context
        if self._trusted is None or (context.is_recent(timestamp) and not self.skips_root(final)):
            return []
        return [peer for peer, height in context.fetcher.heights(context.parameters.beacon).items() if self.is_worth(height, final)]

    def holds_ranges(self, final: int, timestamp: int) -> bool:
        """Return whether the node expects a checkpoint, and so requests no ranges of beacon blocks."""
        return self.skips_root(final) or (not self.is_overdue and bool(self.peers(final, timestamp)))

    def restart(self) -> None:
        """Allow a new wait, because a checkpoint has arrived."""
        self._since_ms = None
        self.is_overdue = False
        self.is_missed = False

    def advance(self, final: int, lineage_height: int, *, has_peers: bool) -> None:
        """Start or end the wait, and warn once if it fails. `lineage_height` is that of the newest verified change of committee.

        A trusted root above every peer's height leaves no peer to ask, and must be reported too.
        """
        context = self._context
        if self._trusted is None:
            return
        now_ms = context.now.monotonic_ms
        heights = context.fetcher.heights(context.parameters.beacon).values()
        is_wanted = has_peers or (self.skips_root(final) and bool(heights))
        if self._since_ms is None or lineage_height > self._lineage_height:
            self._progress_ms = now_ms
        self._lineage_height = lineage_height
        if is_wanted and self._since_ms is None:
            self._since_ms = now_ms
        self.is_overdue = self._since_ms is not None and now_ms - self._since_ms >= WAIT_MS
        self.is_missed = now_ms - self._progress_ms >= WAIT_MS
        if is_wanted and self.is_missed and not self._has_warned:
            self._has_warned = True
            compared = {"trusted_height": str(self._trusted.height), "peer_height": str(max(heights))}
            context.observe("checkpoints_missed", seconds=str(WAIT_MS // 1000), **compared)
