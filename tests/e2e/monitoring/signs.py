"""Reads the signs of trouble that an operator sees: firing alerts, and panels whose thresholds give a value a warning colour."""

from __future__ import annotations

from collections.abc import Iterator

from tests.docker.dashboard import graphs
from tests.e2e.monitoring.rendering import Screen
from tests.e2e.prometheus import Prometheus

WARNING_COLORS = ("orange", "red")
FIRING = 'ALERTS{alertstate="firing", alertname!="ShardnetDiskFilling"}'
"""The disk belongs to the machine, not to the test."""
PANELS = [panel for panel in graphs() if "thresholds" in panel["fieldConfig"]["defaults"]]
"""The panels that can show a warning colour."""


def signs(prometheus: Prometheus, screen: Screen) -> set[str]:
    """Return one line per sign: an alert with its labels, or a panel's title with the legend of the series."""
    return {*_alerts(prometheus), *_warnings(screen)}


def _alerts(prometheus: Prometheus) -> Iterator[str]:
    for series in prometheus.query(FIRING):
        labels = series["metric"]
        subject = [f"{name} {labels[name]}" for name in ("chain", "validator") if name in labels]
        yield _line(labels["alertname"], " ".join([labels.get("instance", ""), *subject]).strip())


def _warnings(screen: Screen) -> Iterator[str]:
    for title, tiles in screen.tiles.items():
        if title != "Firing alerts":  # `_alerts` has more detail.
            yield from (_line(title, tile.name) for tile in tiles if tile.color in WARNING_COLORS)
    for title, lines in screen.lines.items():
        yield from (_line(title, name) for name, color in lines.items() if color in WARNING_COLORS)


def _line(name: str, subject: str) -> str:
    return f"{name}: {subject}" if subject else name
