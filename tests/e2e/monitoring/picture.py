"""Regenerates the dashboard's picture in docs/images: `make dashboard-picture`."""

import tempfile
from pathlib import Path

from tests.e2e.explorer.pictures import IMAGES, TRAFFIC_SECONDS, make_traffic
from tests.e2e.harness import make_options, running
from tests.e2e.monitoring.rendering import WINDOW_PIXELS, rendering
from tests.e2e.prometheus import scraping

PERIOD_SECONDS = 120
RATE_WINDOW_SECONDS = 60
"""The traffic begins this long before the period that the graphs show, so that their rates do not start at 0."""
LAST_PANEL = 'section:has([data-panel="Time to confirmation"])'
MARGIN_PIXELS = 8


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with (
            running(folder / "network", make_options(block_time_ms=1000, epoch_length=2000)) as cluster,
            scraping(cluster, folder) as prometheus,
            rendering(prometheus, folder, time={"from": f"now-{PERIOD_SECONDS}s", "to": "now"}) as dashboard,
        ):
            page = dashboard.page
            bottom = page.evaluate(f"document.querySelector({LAST_PANEL!r}).getBoundingClientRect().bottom")
            page.resize(WINDOW_PIXELS[0], round(bottom) + MARGIN_PIXELS)
            for _ in range(0, RATE_WINDOW_SECONDS + PERIOD_SECONDS, TRAFFIC_SECONDS):
                make_traffic(cluster)
            dashboard.read()
            page.picture(IMAGES / "dashboard.jpg", quality=85)


if __name__ == "__main__":
    main()
