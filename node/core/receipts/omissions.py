"""Lets a leader leave out receipts that too few validators can verify (docs/contributing/decisions/overload.md).

A block that takes only a part of a channel's backlog does not prove that part. If a third of the committee lacks the receipts, the block's
view fails, and failed views lengthen the timeouts of all blocks. So the leader marks those sources as missing in its next blocks.
Only the failure of its own block counts, which a censoring minority cannot cause.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from primitives.blocks import ShardReference
from primitives.receipts import CrossShardReceipt, Summary
from shard.results import BuildContext

OMITTING_BLOCKS_MAX = 3
"""Maximum number of blocks that a leader proposes between two attempts to deliver receipts that it has left out, besides long views."""


def unproven_sources(context: BuildContext, after: Summary) -> dict[int, int]:
    """Return the sources whose receipts a voter must hold to verify a built block, each with its next nonce before that block."""
    recorded = ShardReference.decode(context.reference).inbound
    return {
        source: CrossShardReceipt.decode(receipts[0]).nonce
        for source, receipts in context.available.items()
        if after.incoming[source].count < recorded[source].count
    }


class Omissions:
    """Decides which sources this node leaves out of its next block for one shard."""

    def __init__(self) -> None:
        self._stuck: dict[int, int] = {}
        """The next nonce of each source that may have made a block fail. The source that was tried longest ago comes first."""
        self._failures = 0
        self._blocks_left = 0
        self._proposed: tuple[bytes, Mapping[int, int]] | None = None

    def sources(self, parent: Summary, *, is_long_view: bool = False) -> list[int]:
        """Return the sources to leave out of a block on `parent`. A source is no longer left out once any block has delivered from it.

        A long view makes no attempt, because its failure would stop the shard for many block times.
        """
        self._stuck = {source: nonce for source, nonce in self._stuck.items() if parent.incoming[source].count == nonce}
        if not self._stuck:
            self._failures = 0
        # An attempt has one source, so that a channel that others lack cannot hold back a sound one.
        return list(self._stuck)[0 if self._blocks_left or is_long_view else 1 :]

    def on_proposed(self, root: bytes, unproven: Mapping[int, int], *, is_long_view: bool = False) -> None:
        """Note this node's proposal. `unproven` is the result of `unproven_sources` for it."""
        if self._blocks_left:
            self._blocks_left -= 1
        elif self._stuck and not is_long_view:
            del self._stuck[next(iter(self._stuck))]
        self._proposed = (root, unproven) if unproven else None

    def on_view(self, notarized: Callable[[], bytes]) -> None:
        """Note that a view has started. `notarized` returns the root of the newest notarized block."""
        if self._proposed is not None and self._proposed[0] != notarized():
            self._stuck.update(self._proposed[1])
            self._failures += 1
            self._blocks_left = min(self._failures, OMITTING_BLOCKS_MAX)
        self._proposed = None
