"""Exact percentages of amounts, which can have more digits than a float holds."""

from __future__ import annotations

from fractions import Fraction


def percent_of(amount: int, percent: float) -> int:
    """Return `percent` percent of `amount`, rounded down. `percent` counts as the decimal that it prints as, so 0.1 is exactly a tenth."""
    return amount * Fraction(str(percent)) // 100
