"""Checks one state of a page at the widths of a desktop and a phone."""

from pathlib import Path

from tests.e2e.accessibility.checks import violations
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.test_explorer import CUT_PARTS

SCREENS = {"phone": (360, 1500, "dark"), "desktop": (1280, 1000, "light")}


def check_looks(page: Page, stem: Path) -> None:
    """Check that nothing is cut off or inaccessible. Save a picture of each width under a name that starts with `stem`."""
    for name, (width, height, scheme) in SCREENS.items():
        page.resize(width, height, is_phone=name == "phone")
        page.prefer(scheme)
        page.picture(stem.with_name(f"{stem.name}-{name}.png"))
        assert page.evaluate(CUT_PARTS) == []
        assert violations(page) == []
