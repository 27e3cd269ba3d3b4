"""Checks the accessibility of a page in its current state, with axe-core's default rules and with `keyboard.js`."""

from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.explorer.browser import Page

AXE = PACKAGES / "axe-core/axe.min.js"
KEYBOARD = Path(__file__).with_name("keyboard.js")
DESKTOP = (1280, 900)
PHONE = (360, 740)
_RUN_AXE = """axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => violations.flatMap(({ id, nodes }) =>
  nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 160)} ${failureSummary.replace(/\\s+/g, ' ')}`)))"""


def violations(page: Page) -> list[str]:
    """Return a line for each element that breaks a rule, at the page's current size and colour scheme."""
    return [*_axe_violations(page), *_keyboard_violations(page)]


def violations_in_all_looks(page: Page) -> list[str]:
    """Return the violations in both colour schemes, at the width of a phone and of a desktop. Leave the page light, at desktop width."""
    found = []
    for size in (PHONE, DESKTOP):
        page.resize(*size, is_phone=size == PHONE)
        for scheme in ("dark", "light"):
            page.prefer(scheme)
            found += [f"{size[0]} px, {scheme}: {line}" for line in violations(page)]
    return found


def _axe_violations(page: Page) -> list[str]:
    require_installed("axe-core", AXE)
    if not page.evaluate("'axe' in window"):
        page.evaluate(AXE.read_text() + "; null")
    return list(page.evaluate(_RUN_AXE))


def _keyboard_violations(page: Page) -> list[str]:
    page.send("Emulation.setFocusEmulationEnabled", enabled=True)
    outcome = page.send("Runtime.evaluate", expression=KEYBOARD.read_text(), returnByValue=True, includeCommandLineAPI=True)
    assert "exceptionDetails" not in outcome, outcome["exceptionDetails"]
    return list(outcome["result"]["value"])
