"""A model of Grafana's stat panel: the name, value and colour that it shows for each result of a query."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, NamedTuple

from tests.docker.dashboard import expand, graphs

GRAY = "#6e6e6e"


class Tile(NamedTuple):
    """One coloured field of a panel."""

    name: str
    value: float | None
    color: str


NO_DATA = Tile("No data", None, GRAY)


def stat_panels() -> list[dict[str, Any]]:
    return [panel for panel in graphs() if panel["type"] == "stat"]


def first_row() -> list[dict[str, Any]]:
    return sorted((panel for panel in graphs() if panel["gridPos"]["y"] == 0), key=lambda panel: panel["gridPos"]["x"])


def tiles(panel: dict[str, Any], query: Callable[[str], list[dict[str, Any]]]) -> list[Tile]:
    """Return a panel's tiles by name, given a function that runs an instant query. A panel without results has one tile."""
    found = [
        tile_of(panel, target, series["metric"], float(series["value"][1]))
        for target in panel["targets"]
        for series in query(expand(target["expr"]))
    ]
    defaults = panel["fieldConfig"]["defaults"]
    return sorted(found) or [Tile(defaults.get("noValue", "No data"), None, defaults["thresholds"]["steps"][0]["color"])]


def tile_of(panel: dict[str, Any], target: dict[str, Any], labels: dict[str, str], value: float) -> Tile:
    """Return the tile of one series. Its colour is that of its query's override, or else of the highest threshold that it reaches."""
    name = re.sub(r"{{(\w+)}}", lambda match: labels.get(match[1], ""), target["legendFormat"]).strip()
    steps = panel["fieldConfig"]["defaults"]["thresholds"]["steps"]
    color = [step["color"] for step in steps if step["value"] is None or value >= step["value"]][-1]
    for override in panel["fieldConfig"]["overrides"]:
        (only,) = override["properties"]
        assert (override["matcher"]["id"], only["id"], only["value"]["mode"]) == ("byFrameRefID", "color", "fixed"), "extend the model"
        if override["matcher"]["options"] == target["refId"]:
            color = only["value"]["fixedColor"]
    return Tile(name, value, color)
