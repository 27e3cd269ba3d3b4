"""Walks through a shard's new blocks for one group of subscribers. A block that cannot be read at the moment is tried again."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from node.backend.interface import RpcObserver
from node.rpc.limits import HEADS_BEHIND_MAX
from primitives.errors import InvalidQuery, QueryReason


class BlockUnavailableError(Exception):
    """Raised when a block cannot be read at the moment."""


class BlockFollower:
    """The position of one group of subscribers in a shard's chain."""

    def __init__(self, height: int, observe: RpcObserver, is_wanted: Callable[[], bool]) -> None:
        self._observe = observe
        self._is_wanted = is_wanted
        self.height = height
        """The last block that has been reported, or is being reported."""
        self._rollbacks = 0

    def rewind(self, height: int) -> None:
        """Go back after the blocks above `height` were undone, so that their replacements are reported."""
        self._rollbacks += 1
        self.height = min(self.height, height)

    async def advance(self, newest: int, notify: Callable[[int], Awaitable[None]]) -> None:
        """Call `notify` for each block up to `newest`. Stop at a block that cannot be read, which the next call tries again."""
        rollbacks = self._rollbacks
        if newest - self.height > HEADS_BEHIND_MAX:
            self._observe.limit_hit("heads_behind_max")
            self.height = newest - 1
        for number in range(self.height + 1, newest + 1):
            if self._rollbacks != rollbacks:
                return  # `newest` was undone, and the new head causes another call
            self.height = number
            try:
                if self._is_wanted():
                    await notify(number)
            except InvalidQuery as error:
                if error.reason is not QueryReason.HISTORY_BEGINS:
                    raise
                # The shard has skipped this block, and no peer has it.
                self._observe.limit_hit("heads_behind_max")
            except BlockUnavailableError:
                self.height = min(self.height, number - 1)
                return
