"""A timeout that restarts whenever a wait makes progress.

New blocks and epochs only show that the network is alive. If they alone restart a timeout, the wait may never end. So each wait must
count something that leads to its goal, or name the last count that it accepts as progress.
"""

from __future__ import annotations

import time


class Progress:
    """The deadline of a wait, which moves while a count grows."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._count = -1
        self._deadline = time.monotonic() + seconds

    def deadline(self, count: int) -> float:
        """Return the deadline in `time.monotonic`. It is `seconds` after the highest count so far was first seen."""
        if count > self._count:
            self._count = count
            self._deadline = time.monotonic() + self._seconds
        return self._deadline
