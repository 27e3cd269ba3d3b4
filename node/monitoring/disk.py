"""Watches the disk of the data folder, and reports it in `/health`, the log and metrics (docs/guide/monitoring.md#disk-warning).

The warning is not a health problem. The node still works, so probes must pass.
"""

from __future__ import annotations

import logging
import math
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import trio
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from node.monitoring.disk_forecast import SAMPLE_SECONDS, Forecast, Forecaster
from primitives.support.log_events import LogEvent

REPEAT_SECONDS = 3600
"""Interval at which an ongoing warning is logged again. It is logged sooner whenever the time left has halved."""
_LOG = logging.getLogger("shardnet.node")
_GAUGES = {
    "shardnet_disk_free_bytes": ("free_bytes", "Free space on the disk of the data folder."),
    "shardnet_disk_size_bytes": ("size_bytes", "Size of the disk of the data folder."),
    "shardnet_disk_time_left_seconds": ("seconds_left", "Time until that disk is full at the present rate; +Inf if it is not filling."),
    "shardnet_disk_warning": ("is_warning", "1 while the node warns of a full disk, otherwise 0."),
}


class DiskMonitor(Collector):
    """Periodically measures a disk's free space, and keeps the latest forecast of when the disk will be full."""

    def __init__(self) -> None:
        self.forecast: Forecast | None = None
        """None before the first sample, and while the file system reports no size."""
        self._logged: tuple[float, float] | None = None
        """The time of the last logged warning and its seconds left. None once the warning has ended."""

    async def run(self, folder: Path) -> None:
        """Sample the disk of `folder` until cancelled."""
        forecaster = Forecaster()
        while True:
            # A network file system may never respond.
            self.forecast = await trio.to_thread.run_sync(_sample, folder, forecaster, abandon_on_cancel=True)  # type: ignore[call-arg]
            if self.forecast is not None:
                self._log(self.forecast)
            await trio.sleep(SAMPLE_SECONDS)

    def health_fields(self) -> dict[str, Any]:
        """Return the `disk` field of `/health`."""
        forecast = self.forecast
        return {"disk": None if forecast is None else _fields(forecast) | {"warning": _warning(forecast) if forecast.is_warning else None}}

    def collect(self) -> Iterator[GaugeMetricFamily]:
        for name, (field, meaning) in _GAUGES.items():
            yield GaugeMetricFamily(name, meaning, value=None if self.forecast is None else float(getattr(self.forecast, field)))

    def _log(self, forecast: Forecast) -> None:
        now = trio.current_time()
        logged = self._logged
        if not forecast.is_warning:
            if logged is not None:
                _LOG.info(LogEvent("disk_low_over", free_bytes=forecast.free_bytes))
            self._logged = None
        elif logged is None or now - logged[0] >= REPEAT_SECONDS or forecast.seconds_left < logged[1] / 2:
            self._logged = now, forecast.seconds_left
            known = {name: value for name, value in _fields(forecast).items() if value is not None}
            _LOG.warning(LogEvent("disk_low", "disk_low {warning}", warning=_warning(forecast), **known))


def _sample(folder: Path, forecaster: Forecaster) -> Forecast | None:
    """Measure the disk that holds `folder` and return the updated forecast. Return None if the disk's size is unknown."""
    try:
        usage = shutil.disk_usage(folder)
    except OSError:
        return None
    return forecaster.add(usage.free, usage.total) if usage.total else None


def _fields(forecast: Forecast) -> dict[str, Any]:
    return {
        "free_bytes": forecast.free_bytes,
        "size_bytes": forecast.size_bytes,
        "bytes_per_second": round(forecast.bytes_per_second),
        "seconds_left": None if math.isinf(forecast.seconds_left) else round(forecast.seconds_left),
    }


def _warning(forecast: Forecast) -> str:
    """Return a one-sentence warning that the disk is filling up, including the remedy."""
    free = f"{forecast.free_bytes / 10**9:,.1f} GB" if forecast.free_bytes >= 10**9 else f"{forecast.free_bytes // 10**6} MB"
    left = "" if math.isinf(forecast.seconds_left) else f" and will be full in about {_duration(forecast.seconds_left)} at the present rate"
    return f"the disk has {free} free{left}: free some space, or restart with --keep 24h (or less) to prune old history"


def _duration(seconds: float) -> str:
    for unit, length in (("days", 86_400), ("hours", 3600), ("minutes", 60)):
        if seconds >= 2 * length:
            return f"{seconds / length:,.0f} {unit}"
    return f"{seconds:.0f} s"
