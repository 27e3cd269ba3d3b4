"""Limits the time for which each validator or configured peer is awaited.

All absences share one period until the holder has been back for a while. So a second restart gets the rest of the period, but a crash loop
cannot renew it. A validator's period belongs to its key, because a new peer id costs nothing.
"""

from __future__ import annotations

from collections.abc import Set
from dataclasses import dataclass

import trio

HOLDER_ABSENCE_SECONDS_MAX = 300.0
"""Total time for which a node expects a disconnected peer to return with its history. It covers a restart, an upgrade or a reboot."""
RENEWAL_SECONDS = 600.0
"""Time for which a holder must serve a chain without a break to get a new period."""

Claim = tuple[str | int, int]
"""A configured peer's id or a validator's index, and a chain that it holds."""


@dataclass(slots=True)
class _Period:
    away_seconds: float = 0.0
    back_seconds: float = 0.0


class Periods:
    """The periods that are partly or fully used. There is at most one for each chain and each validator or configured peer."""

    def __init__(self) -> None:
        self._periods: dict[Claim, _Period] = {}
        self._counted_at: float | None = None

    def is_over(self, claim: Claim) -> bool:
        return self._periods.get(claim, _Period()).away_seconds >= HOLDER_ABSENCE_SECONDS_MAX

    def count(self, *, away: Set[Claim], present: Set[Claim]) -> None:
        """Count the time since the last call. A validator with several peer ids can be in both sets, and then counts as away."""
        now = trio.current_time()
        elapsed = 0.0 if self._counted_at is None else now - self._counted_at
        self._counted_at = now
        for claim in away:
            self._periods.setdefault(claim, _Period()).away_seconds += elapsed
        for claim, period in list(self._periods.items()):
            period.back_seconds = period.back_seconds + elapsed if claim in present and claim not in away else 0.0
            if period.back_seconds >= RENEWAL_SECONDS:
                del self._periods[claim]
