"""Percentages of amounts are exact."""

import pytest

from primitives.support.percentages import percent_of


@pytest.mark.parametrize(
    ("amount", "percent", "part"),
    [(5 * 10**29, 50.0, 25 * 10**28), (10**30, 33.3, 333 * 10**27), (10**30, 1e-7, 10**21), (2**127 - 1, 100.0, 2**127 - 1), (3, 50, 1)],
)
def test_percentage_is_exact_and_rounded_down(amount: int, percent: float, part: int) -> None:
    assert percent_of(amount, percent) == part
