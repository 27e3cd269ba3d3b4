"""A timer that limits CPU time and wall-clock time together."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import NamedTuple

from primitives.errors import Interrupted
from shard.engine.interface import Meter

CPU_LIMIT = "transaction_cpu_ms"
"""Name that an expired `CpuTimer` puts in `Interrupted.limit`, so that callers can tell it from other interruptions."""


class Clocks(NamedTuple):
    """The wall clock and the calling thread's CPU clock, both in seconds."""

    monotonic: Callable[[], float]
    cpu_time: Callable[[], float]


class CpuTimer:
    """A timer that starts when it is created. It expires after `cpu_ms` of the thread's CPU time or `wall_ms` of wall-clock time.

    `monotonic` and `cpu_time` return the wall clock and the thread's CPU clock, in seconds.
    """

    def __init__(self, monotonic: Callable[[], float], cpu_time: Callable[[], float], cpu_ms: float, wall_ms: float = math.inf) -> None:
        self._monotonic = monotonic
        self._cpu_time = cpu_time
        now = monotonic()
        self._cpu_end = cpu_time() + cpu_ms / 1000
        self._wall_end = now + wall_ms / 1000
        self._next_reading = now

    def check(self) -> None:
        """Raise `Interrupted` if the timer has expired. This method is cheap enough to serve as the EVM's interrupt check."""
        now = self._monotonic()
        if now < self._next_reading:
            return
        left = min(self._cpu_end - self._cpu_time(), self._wall_end - now)
        if left <= 0:
            raise Interrupted(CPU_LIMIT, "execution too slow for this network")
        # Reading the CPU clock is a system call. That clock never runs faster than the wall clock, so no earlier reading is needed.
        self._next_reading = now + left

    def added_to(self, meter: Meter) -> Meter:
        """Wrap the engine's periodic interrupt check, so that it also enforces this timer."""

        def check_both() -> None:
            meter()
            self.check()

        return check_both
