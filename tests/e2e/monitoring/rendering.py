"""The dashboard in Chromium, drawn by Grafana's npm packages with data from a real Prometheus.

Grafana's code resolves the selectors, fills them into the queries, applies units, thresholds and overrides, and lays out the panels.
The page in the folder `grafana` only connects those packages, in place of Grafana's application.
"""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.docker.dashboard import dashboard
from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.harness import ROOT, wait_for
from tests.e2e.monitoring.grafana_server import PACKAGES, serving
from tests.e2e.prometheus import Prometheus

WINDOW_PIXELS = (1140, 900)
"""The space that a laptop's screen leaves beside Grafana's menu."""
FONT_PIXELS_MIN = 12
"""The size of Grafana's legends."""


class Tile(NamedTuple):
    """One coloured field of a panel. Its name is empty if it shows only a value."""

    name: str
    value: str
    color: str


NO_DATA = Tile("", "No data", "#6e6e6e")


@dataclass(frozen=True)
class Screen:
    """The dashboard's content at one moment."""

    selectors: dict[str, list[str]]
    """The choices of each selector."""
    tiles: dict[str, list[Tile]]
    """The sorted tiles of each stat panel, by its title."""
    lines: dict[str, dict[str, str | None]]
    """The current lines of each graph, with the colour of the threshold that each has reached, if the graph has thresholds."""
    illegible: list[str]
    """The titles of panels and the texts of tiles that are too small or cut off."""


class Dashboard:
    """The dashboard in a browser's tab."""

    def __init__(self, page: Page, url: str) -> None:
        self.page = page
        self._url = url

    def load(self) -> None:
        """Open the dashboard anew, with its default selections."""
        self.page.open("about:blank")
        self.page.open(self._url)
        self.page.wait("window.dashboard?.read()")

    def select(self, selector: str, value: str | list[str]) -> None:
        self.page.evaluate(f"dashboard.select({json.dumps(selector)}, {json.dumps(value)})")

    def read(self, at: datetime | None = None) -> Screen:
        """Refresh the dashboard, and return its content now or at an earlier time. Fail if a selector, a query or the page has an error."""
        self.page.evaluate(f"dashboard.refresh({json.dumps(at.isoformat() if at else 'now')})")
        shown = self.page.wait("dashboard.read()")
        panels = shown["panels"]
        errors = [each["error"] for each in shown["selectors"]] + [panel["errors"] for panel in panels] + self.page.problems
        assert not any(errors), list(filter(None, errors))
        return Screen(
            selectors={each["name"]: each["options"] for each in shown["selectors"]},
            tiles={panel["title"]: _tiles(panel) for panel in panels if panel["tiles"]},
            lines={panel["title"]: {line["name"]: line["color"] for line in panel["lines"]} for panel in panels if not panel["tiles"]},
            illegible=[text for panel in panels for text in _illegible(panel)],
        )

    def wait_for(self, what: str, accepts: Callable[[Screen], bool]) -> Screen:
        """Return the content once `accepts` is true of it, and assert that it is legible. Print the last tiles that were read."""
        latest: list[Screen] = []

        def is_accepted() -> bool:
            latest[:] = [self.read()]
            return accepts(latest[0])

        try:
            wait_for(what, is_accepted)
        finally:
            print(what, *(screen.tiles for screen in latest))
        assert not latest[0].illegible, latest[0].illegible
        return latest[0]


def _tiles(panel: dict[str, Any]) -> list[Tile]:
    return sorted(Tile(tile["name"], tile["value"], tile["color"]) for tile in panel["tiles"])


def _illegible(panel: dict[str, Any]) -> Iterator[str]:
    if not panel["titleFits"]:
        yield f"{panel['title']}: the title is cut off"
    for text in (text for tile in panel["tiles"] for text in tile["texts"]):
        if text["pixels"] < FONT_PIXELS_MIN:
            yield f"{panel['title']}: {text['text']!r} has {text['pixels']:.0f} px"
        if not text["fits"]:
            yield f"{panel['title']}: {text['text']!r} is cut off"


def require_grafana() -> None:
    if not PACKAGES.exists():
        pytest.skip("Grafana's packages are not installed: run make clients with Node 22 or micromamba")


@contextmanager
def rendering(prometheus: Prometheus, folder: Path, **changes: object) -> Iterator[Dashboard]:
    """Open the dashboard during a `with` block. `changes` replace fields of its JSON, such as `panels` or `time`."""
    path = os.pathsep.join([str(ROOT / ".venv/node22/bin"), os.environ["PATH"]])
    subprocess.run(["node", PACKAGES.with_name("build.js"), folder / "bundle"], env=os.environ | {"PATH": path}, check=True)
    wait_for("first scrape", lambda: bool(prometheus.query("up")))
    with serving(folder / "bundle", dashboard() | changes, f"http://{prometheus.address}") as url, browsing(folder) as page:
        page.resize(*WINDOW_PIXELS)
        opened = Dashboard(page, url)
        opened.load()
        yield opened
