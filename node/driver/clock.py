"""The node's clock, whose wall time a developer can shift (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

from node.core.effects import Now, Persist
from node.core.records import CLOCK_KEY
from node.driver.loop import clocks

_BYTES = 8


class Clock:
    """A source of monotonic and wall time. Wall time has an adjustable offset; monotonic time, which all timeouts use, has none."""

    def __init__(self, stored: bytes | None = None) -> None:
        self.offset_ms = 0
        """Offset added to the system clock to get the node's wall time, in milliseconds. It may be negative."""
        self._paused_ms: int | None = None
        """The system's time at which the wall time was paused."""
        self.restore(stored)

    def restore(self, stored: bytes | None) -> None:
        """Set the clock offset to the value saved in the database, or to 0 if `stored` is None."""
        self.offset_ms = 0 if stored is None else int.from_bytes(stored, "big", signed=True)

    def __call__(self) -> Now:
        """Return the monotonic time and the wall time. The wall time includes any offset that a developer has set."""
        now = clocks()
        return Now(now.monotonic_ms, (self._paused_ms or now.wall_ms) + self.offset_ms)

    def set_paused(self, is_paused: bool) -> None:
        """Pause the wall time, or let it run on. While it is paused, only `move_to` changes it."""
        wall_ms = self().wall_ms
        self._paused_ms = clocks().wall_ms if is_paused else None
        self.move_to(wall_ms)

    def move_to(self, wall_ms: int) -> None:
        """Shift the clock so that wall time is now `wall_ms`, in Unix milliseconds."""
        self.offset_ms = wall_ms - (self._paused_ms or clocks().wall_ms)

    def record(self) -> Persist:
        """Return the effect that persists the clock offset across restarts."""
        return Persist(CLOCK_KEY, self.offset_ms.to_bytes(_BYTES, "big", signed=True))
