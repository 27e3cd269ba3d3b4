"""Reads the signs of trouble that an operator sees: firing alerts, and panels whose thresholds give a value a warning colour."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from tests.docker.dashboard import graphs
from tests.docker.tiles import tiles
from tests.e2e.prometheus import Prometheus

WARNING_COLORS = ("orange", "red")
FIRING = 'ALERTS{alertstate="firing", alertname!="ShardnetDiskFilling"}'
"""The disk belongs to the machine, not to the test."""


def signs(prometheus: Prometheus) -> set[str]:
    """Return one line per sign: an alert with its labels, or a panel's title with the legend of the series."""
    return {*_alerts(prometheus), *(sign for panel in graphs() for sign in _warnings(prometheus, panel))}


def _alerts(prometheus: Prometheus) -> Iterator[str]:
    for series in prometheus.query(FIRING):
        labels = series["metric"]
        subject = [f"{name} {labels[name]}" for name in ("chain", "validator") if name in labels]
        yield _line(labels["alertname"], " ".join([labels.get("instance", ""), *subject]).strip())


def _warnings(prometheus: Prometheus, panel: dict[str, Any]) -> Iterator[str]:
    if "thresholds" in panel["fieldConfig"]["defaults"] and panel["title"] != "Firing alerts":  # `_alerts` has more detail.
        yield from (_line(panel["title"], tile.name) for tile in tiles(panel, prometheus.query) if tile.color in WARNING_COLORS)


def _line(name: str, subject: str) -> str:
    return f"{name}: {subject}" if subject else name
