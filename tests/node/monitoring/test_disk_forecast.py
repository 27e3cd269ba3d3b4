"""The forecast of a full disk, on curves of free space."""

import math
from collections.abc import Callable
from itertools import groupby

import pytest

from node.monitoring.disk_forecast import CLEAR_SECONDS, SAMPLE_SECONDS, Forecast, Forecaster

GB, MINUTE, HOUR, DAY = 10**9, 60, 3600, 86_400


def follow(free: Callable[[int], float], seconds: int, size: int = 500 * GB) -> dict[int, Forecast]:
    forecaster = Forecaster()
    return {time: forecaster.add(int(free(time)), size) for time in range(0, seconds + 1, SAMPLE_SECONDS)}


def warned(forecasts: dict[int, Forecast]) -> list[tuple[int, int]]:
    """Return the first and last time of each warning."""
    runs = (list(times) for is_warning, times in groupby(forecasts, lambda time: forecasts[time].is_warning) if is_warning)
    return [(times[0], times[-1]) for times in runs]


def tooth(time: int, period: int, height: float) -> float:
    return height * (time % period) / period


def test_steady_growth_yields_a_forecast_after_one_minute() -> None:
    forecasts = follow(lambda time: 30 * GB - 10_000 * time, HOUR)
    assert forecasts[0].seconds_left == math.inf
    for time in (MINUTE, HOUR):
        assert (forecasts[time].bytes_per_second, forecasts[time].seconds_left) == (10_000, 3_000_000 - time)
    assert not warned(forecasts)


def test_steady_growth_with_compactions_warns_a_day_before_the_disk_is_full() -> None:
    forecasts = follow(lambda time: (27 * HOUR - time) * 60_000 + 50e6 - tooth(time, 170, 50e6), 4 * HOUR)
    ((start, end),) = warned(forecasts)
    assert (start, end) == (pytest.approx(3 * HOUR, abs=HOUR), 4 * HOUR)
    assert forecasts[end].seconds_left == pytest.approx(23 * HOUR, rel=0.1)


@pytest.mark.parametrize("period", [50, 170, 11 * MINUTE, 47 * MINUTE])
def test_repeating_usage_cycle_is_not_forecast_as_growth(period: int) -> None:
    # Each fall alone would fill the disk within three periods.
    forecasts = follow(lambda time: 6 * GB - tooth(time, period, 2 * GB), 8 * period + 2 * CLEAR_SECONDS)
    settled = {time: forecast for time, forecast in forecasts.items() if time > 3 * period + CLEAR_SECONDS}
    assert not warned(settled)
    assert {forecast.seconds_left for forecast in settled.values()} == {math.inf}


@pytest.mark.parametrize("at", [20, 300, 1805])
def test_single_large_write_causes_no_warning(at: int) -> None:
    assert not warned(follow(lambda time: 30 * GB - 1000 * time - 20 * GB * min(1, max(0, (time - at) / 10)), HOUR))


def test_each_burst_of_disk_writes_triggers_a_warning_within_two_minutes() -> None:
    def free(time: int) -> float:
        writing = time % HOUR - 50 * MINUTE
        return 20 * GB - 1000 * time - 30e6 * max(0, writing)

    forecasts = follow(free, 2 * HOUR - SAMPLE_SECONDS)
    (first, end), (second, _) = warned(forecasts)
    assert 50 * MINUTE < first <= 52 * MINUTE
    assert HOUR <= end <= HOUR + CLEAR_SECONDS
    assert second == HOUR + first
    assert forecasts[55 * MINUTE].seconds_left == pytest.approx(free(55 * MINUTE) / 30e6, rel=0.01)


@pytest.mark.parametrize(("free", "size", "is_low"), [(GB, 500 * GB, True), (2 * GB, 500 * GB, False), (GB // 2, GB, False), (0, GB, True)])
def test_low_free_space_warns_even_if_disk_use_is_steady(free: int, size: int, is_low: bool) -> None:
    assert warned(follow(lambda _: free, 2 * MINUTE, size)) == [(0, 2 * MINUTE)] * is_low


@pytest.mark.parametrize(("high", "period"), [(1.5 * GB, 30 * MINUTE), (50 * GB, 5 * MINUTE)])
def test_free_space_oscillating_around_the_limit_causes_one_warning(high: float, period: int) -> None:
    assert warned(follow(lambda time: high if time % period else GB, HOUR + MINUTE)) == [(0, HOUR + MINUTE)]
