"""Lowers the CPU priority of an executor's threads that serve clients and peers. A vote waits for block work, so that keeps the node's."""

from __future__ import annotations

import os
import threading

from node.executors.requests.base import Lane

NICE = 5
"""Niceness added to every thread that does not work on blocks."""
_URGENT = frozenset({Lane.BLOCK, Lane.CONTROL})
_NICENESS = os.nice(0) + NICE
_THREAD = threading.local()


def set_priority(lane: Lane) -> None:
    """Give the calling thread the priority of its lane. Only Linux has one per thread; elsewhere, this lowers the whole process."""
    if lane not in _URGENT and not hasattr(_THREAD, "is_lowered"):
        _THREAD.is_lowered = True
        os.nice(max(0, _NICENESS - os.nice(0)))
