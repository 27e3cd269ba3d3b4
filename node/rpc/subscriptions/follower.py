"""Walks through a shard's new blocks for one group of subscribers. They get every block, or their connections are closed."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from node.rpc.limits import BLOCKS_PER_PASS
from node.rpc.subscriptions.source import ShardSource
from primitives.errors import Interrupted, InvalidQuery, QueryReason, Unavailable


class BlockUnavailableError(Exception):
    """Raised when a block cannot be read at the moment."""


class BlockFollower:
    """The position of one group of subscribers in a shard's chain."""

    def __init__(self, source: ShardSource, is_wanted: Callable[[], bool], on_gap: Callable[[], None]) -> None:
        """Start at the shard's head. `on_gap` is called if a block can never be reported."""
        self._source = source
        self._is_wanted = is_wanted
        self._on_gap = on_gap
        self.height = source.known_height
        """The last block that has been reported, or is being reported."""
        self._rollbacks = 0

    def rewind(self, height: int) -> None:
        """Go back after the blocks above `height` were undone, so that their replacements are reported."""
        self._rollbacks += 1
        self.height = min(self.height, height)

    async def advance(self, newest: int, notify: Callable[[int], Awaitable[None]]) -> bool:
        """Call `notify` for up to `BLOCKS_PER_PASS` blocks that end at `newest` at the latest. Return True if more blocks are ready.

        Stop at a block that cannot be read at the moment, which the next call tries again.
        """
        rollbacks = self._rollbacks
        if not self._is_wanted():
            self.height = max(self.height, newest)
            return False
        try:
            heights = await self._source.heights(self.height + 1, BLOCKS_PER_PASS, newest)
        except (Unavailable, Interrupted):
            return False
        for number in heights:
            if self._rollbacks != rollbacks:
                return False  # `newest` may be undone, and the rollback causes another call
            self.height = number
            try:
                await notify(number)
            except BlockUnavailableError:
                self.height = min(self.height, number - 1)
                return False
            except Exception as error:
                self._on_gap()
                if self._rollbacks == rollbacks:
                    self.height = newest
                if isinstance(error, InvalidQuery) and error.reason is QueryReason.HISTORY_BEGINS:
                    return False  # The shard has skipped this block, and no peer has it.
                raise
        return len(heights) == BLOCKS_PER_PASS
