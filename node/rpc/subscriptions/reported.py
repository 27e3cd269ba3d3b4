"""Remembers the logs that each subscription and filter has reported, so that it can report them as `removed` after a reorg.

The shard deletes an undone block before anybody learns of the reorg, so the logs cannot be read again then.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field
from weakref import WeakKeyDictionary

from node.rpc.limits import REPORTED_LOGS_BYTES_MAX
from shard.views import LogView

_LOG_BYTES = 600
"""Approximate memory of a log without its data."""


class MissedEventsError(Exception):
    """Raised when a subscription or filter cannot report everything that has happened."""


@dataclass(slots=True)
class _History:
    """The newest logs of one reader, oldest first."""

    logs: deque[LogView] = field(default_factory=deque)
    size: int = 0
    evicted_height: int = -1
    """Block number of the newest evicted log."""
    first_undone: int | None = None
    """Lowest height that was undone since the reader last took its removed logs."""


class ReportedLogs:
    """The logs that the readers of one shard have reported. A reader is a subscription or a filter, and its logs are freed with it."""

    def __init__(self) -> None:
        self._histories: WeakKeyDictionary[object, _History] = WeakKeyDictionary()
        self._size = 0
        """An upper bound on the total size. Only `_evict` subtracts the logs that have been freed."""

    def add(self, reader: object, logs: Iterable[LogView]) -> None:
        """Record logs that a reader has reported."""
        history = self._histories.get(reader)
        if history is None:
            history = _History()
            self._histories[reader] = history
        for log in logs:
            history.logs.append(log)
            history.size += _size_of(log)
            self._size += _size_of(log)
        if self._size > REPORTED_LOGS_BYTES_MAX:
            self._evict()

    def undo(self, height: int) -> None:
        """Note that the blocks above `height` were undone."""
        for history in self._histories.values():
            history.first_undone = min(history.first_undone or height + 1, height + 1)

    def take_removed(self, reader: object) -> list[LogView]:
        """Delete and return a reader's logs of undone blocks, oldest first. Raise `MissedEventsError` if some of them were evicted."""
        history = self._histories.get(reader)
        if history is None or history.first_undone is None:
            return []
        if history.evicted_height >= history.first_undone:
            raise MissedEventsError
        removed = []
        while history.logs and history.logs[-1].block_number >= history.first_undone:
            removed.append(history.logs.pop())
            history.size -= _size_of(removed[-1])
        history.first_undone = None
        return removed[::-1]

    def _evict(self) -> None:
        """Shrink the histories to three quarters of the limit. A reader keeps all its logs if they fit into an equal share."""
        histories = sorted(self._histories.values(), key=lambda history: history.size)
        room = REPORTED_LOGS_BYTES_MAX * 3 // 4
        self._size = 0
        for place, history in enumerate(histories):
            share = (room - self._size) // (len(histories) - place)
            while history.size > share:
                oldest = history.logs.popleft()
                history.size -= _size_of(oldest)
                history.evicted_height = oldest.block_number
            self._size += history.size


def _size_of(log: LogView) -> int:
    return _LOG_BYTES + len(log.data)
