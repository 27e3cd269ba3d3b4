"""Estimates when a disk will be full, from samples of its free space (docs/guide/monitoring.md#disk-warning).

The samples cover the whole file system, so the writes of other programs count too. Compactions and pruning make free space rise and fall.
A disk runs out at a low point of that curve, so only the low points are extrapolated.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from statistics import median

SAMPLE_SECONDS = 10
HISTORY_SECONDS = 24 * 3600
"""Age of the oldest sample. Cycles of up to half this length do not count as growth."""
SHORT_WINDOWS_SECONDS = (7200, 900, 120)
"""Recent parts of the history that are examined separately, to detect a sudden rise of the rate."""
PARTS = 6
"""Number of equal parts of a window. A single large write changes at most two of the five steps between them, and so not their median."""
HORIZON_FACTOR = 12
"""A trend causes a warning only if it fills the disk within this multiple of the time for which it was observed."""
WARN_SECONDS = 24 * 3600
"""The warning starts with less time left than this."""
LOW_BYTES = 1024**3
"""The warning starts, whatever the rate, with less free space than both this size and `LOW_SHARE` of the disk."""
LOW_SHARE = 0.1
"""Share of the disk that replaces `LOW_BYTES` as the limit of free space if it is smaller."""
CLEAR_FACTOR = 2
"""The warning ends once time and space have exceeded this multiple of their limits for `CLEAR_SECONDS`."""
CLEAR_SECONDS = 600


@dataclass(frozen=True, slots=True)
class Forecast:
    """A disk's free space at one moment, with an estimate of when it will run out."""

    free_bytes: int
    size_bytes: int
    bytes_per_second: float
    """Rate at which the disk fills; 0 if it does not, or if there are too few samples."""
    seconds_left: float
    """Time until the disk is full; infinite at a rate of 0."""
    is_warning: bool


@dataclass(frozen=True, slots=True)
class _Trend:
    bytes_per_second: float = 0.0
    seconds_left: float = math.inf
    horizon_seconds: float = 0.0
    """The trend causes a warning with less time left than this."""


def _trend(history: Sequence[int], window_seconds: int) -> _Trend:
    """Estimate a disk's fill rate in bytes per second, and the seconds until it is full. `history` holds samples of its free bytes."""
    part = min(len(history), window_seconds // SAMPLE_SECONDS) // PARTS
    if not part:
        return _Trend()
    start = len(history) - PARTS * part
    # The few samples that do not fill a part are no older low point.
    older_low = min(history[:start]) if start >= PARTS else math.inf
    lows = [min(older_low, min(history[at : at + part])) for at in range(start, len(history), part)]
    half = PARTS // 2
    # The median ignores single writes. The comparison of both halves ignores cycles that are longer than a part.
    step = min(median(before - after for before, after in pairwise(lows)), (min(lows[:half]) - min(lows[half:])) / half)
    if step <= 0:
        return _Trend()
    rate = step / (part * SAMPLE_SECONDS)
    return _Trend(rate, lows[-1] / rate, min(WARN_SECONDS, HORIZON_FACTOR * PARTS * part * SAMPLE_SECONDS))


class Forecaster:
    """Turns samples of free space, taken every `SAMPLE_SECONDS`, into forecasts."""

    def __init__(self) -> None:
        self._history: deque[int] = deque(maxlen=HISTORY_SECONDS // SAMPLE_SECONDS)
        self._clear_in_seconds = 0

    def add(self, free_bytes: int, size_bytes: int) -> Forecast:
        """Record a sample, and return the new forecast."""
        if free_bytes > 2 * min(self._history, default=free_bytes):
            # Space was freed. The old low point would hide more than half of the next fall.
            self._history.clear()
        self._history.append(free_bytes)
        history = list(self._history)
        trends = [_trend(history, seconds) for seconds in (HISTORY_SECONDS, *SHORT_WINDOWS_SECONDS)]
        margin = CLEAR_FACTOR if self._clear_in_seconds else 1
        urgent = [trend for trend in trends if trend.seconds_left < margin * trend.horizon_seconds]
        if urgent or free_bytes < margin * min(LOW_BYTES, LOW_SHARE * size_bytes):
            self._clear_in_seconds = CLEAR_SECONDS
        else:
            self._clear_in_seconds = max(0, self._clear_in_seconds - SAMPLE_SECONDS)
        trend = min(urgent, key=lambda each: each.seconds_left, default=trends[0])
        return Forecast(free_bytes, size_bytes, trend.bytes_per_second, trend.seconds_left, self._clear_in_seconds > 0)
