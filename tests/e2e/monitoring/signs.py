"""Reads the signs of trouble that an operator sees: firing alerts, and panels whose thresholds give a value a warning colour."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from tests.docker.dashboard import graphs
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
    for target in panel["targets"] if "thresholds" in panel["fieldConfig"]["defaults"] else ():
        for series in prometheus.query(target["expr"]):
            legend = re.sub(r"{{(\w+)}}", lambda match, series=series: series["metric"][match[1]], target["legendFormat"])
            if _color(panel, legend, float(series["value"][1])) in WARNING_COLORS:
                yield _line(panel["title"], legend)


def _color(panel: dict[str, Any], legend: str, value: float) -> str:
    """Return the colour that Grafana gives a value: that of the highest threshold that it reaches."""
    thresholds = panel["fieldConfig"]["defaults"]["thresholds"]
    for override in panel["fieldConfig"]["overrides"]:
        if override["matcher"] == {"id": "byName", "options": legend}:
            thresholds = next((each["value"] for each in override["properties"] if each["id"] == "thresholds"), thresholds)
    return [step["color"] for step in thresholds["steps"] if step["value"] is None or value >= step["value"]][-1]


def _line(name: str, subject: str) -> str:
    return f"{name}: {subject}" if subject else name
