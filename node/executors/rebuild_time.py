"""Keeps the time that compact storage takes to read old states from counting against a batch (docs/contributing/decisions/storage.md)."""

from __future__ import annotations

from contextvars import ContextVar

import trio

_REBUILD_SECONDS = ContextVar("rebuild_seconds", default=0.0)
"""The total duration of the current task's requests that have needed a rebuild."""


def rebuild_seconds() -> float:
    """Return the time that the current task has waited for rebuilds so far."""
    return _REBUILD_SECONDS.get()


def count_rebuild_since(began: float) -> None:
    """Record that the current task has waited for a rebuild since the trio time `began`."""
    _REBUILD_SECONDS.set(_REBUILD_SECONDS.get() + trio.current_time() - began)


class BatchDeadline:
    """A deadline that moves by the duration of each request of the current task that needs a rebuild."""

    def __init__(self, seconds: float) -> None:
        self._end = trio.current_time() + seconds
        self._rebuild_seconds = _REBUILD_SECONDS.get()

    @property
    def has_passed(self) -> bool:
        return trio.current_time() >= self._end + (_REBUILD_SECONDS.get() - self._rebuild_seconds)

    @property
    def has_passed_with_rebuilds(self) -> bool:
        """Whether the time is over if rebuilds count too."""
        return trio.current_time() >= self._end
