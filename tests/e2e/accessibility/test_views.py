"""Every view of the explorer passes axe-core, and can be used with a keyboard."""

import json
import re
import subprocess
from collections.abc import Iterator

import pytest

from tests.e2e.accessibility.checks import DESKTOP, PHONE, violations
from tests.e2e.accessibility.views import VIEWS, View, fill_chain
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.explorer.browser import Page, browsing
from tests.e2e.explorer.sources import SOLC
from tests.e2e.harness import ROOT
from tests.shardnet.dev.output.support import Dev, running_dev

IS_LOADED = "!document.querySelector('main[aria-busy]') && !/loading( \\w+)*…/i.test(document.querySelector('main').innerText)"
UNFOLD = "document.querySelectorAll('details').forEach((details) => { details.open = true; })"


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    require_installed("solc", PACKAGES / "solc")
    options = ("--compiler", str(SOLC), "--state", "state.json")
    with running_dev(tmp_path_factory.mktemp("project"), subprocess.DEVNULL, options=options) as dev:
        yield dev


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Page]:
    with browsing(tmp_path_factory.mktemp("browser")) as page:
        yield page


@pytest.fixture(scope="module")
def values(dev: Dev) -> dict[str, str]:
    return fill_chain(dev)


def show(page: Page, dev: Dev, path: str, ready: str) -> None:
    """Build a view anew, so that its drawings have the current width. Wait for its data, and open its folded parts."""
    page.open(f"{dev.description['explorer']}#/elsewhere")
    page.wait_text("Page not found")
    page.open(f"{dev.description['explorer']}#{path}")
    page.wait(f"document.querySelector({json.dumps(f'main {ready}')}) !== null && {IS_LOADED}")
    page.evaluate(UNFOLD)


def test_every_route_has_an_example() -> None:
    source = (ROOT / "node/explorer/static/app.js").read_text()
    table = source.partition("const ROUTES = [\n")[2].partition("\n]")[0]
    routes = re.findall(r"""\[\s*["`](/.*?)["`],""", table)
    assert {view.route for view in VIEWS} == {*routes, "/no-such-view"}, "give each route of app.js a line in VIEWS"


@pytest.mark.release
@pytest.mark.parametrize(
    ("markup", "expected"),
    [
        ("<input>", "label: <input>"),
        ("<p style='color: #ddd'>Pale</p>", "color-contrast"),
        ("<p onclick='go()'>Go</p>", "keyboard: Tab does not reach it"),
        ("<p style='height: 1em; overflow: auto'>One<br>Two</p>", "keyboard: Tab does not reach it"),
        ("<button style='outline: none'>Go</button>", "keyboard: its focus is invisible"),
    ],
)
def test_planted_violation_is_found(page: Page, markup: str, expected: str) -> None:
    page.prefer("light")
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    page.evaluate(f"document.body.innerHTML = {json.dumps(markup)}")
    assert [line for line in violations(page) if line.startswith(expected)]


@pytest.mark.release
@pytest.mark.usefixtures("values")
def test_arrow_keys_move_between_the_blocks_of_the_chart(page: Page, dev: Dev) -> None:
    head = int(dev.shards[0].call("eth_blockNumber"), 16)
    show(page, dev, "/", ".weave-block")
    page.evaluate("document.querySelector(`.weave [aria-label='Shard 0'] [tabindex='0']`).focus()")
    for key, code in (("ArrowLeft", 37), ("ArrowLeft", 37), ("ArrowRight", 39), ("Enter", 13)):
        page.press(key, code)
    page.wait("location.hash.includes('block')")
    assert page.evaluate("location.hash") == f"#/shard/0/block/{head - 1}"


@pytest.mark.release
@pytest.mark.parametrize("view", VIEWS, ids=lambda view: view.route)
@pytest.mark.parametrize("size", [DESKTOP, PHONE], ids=["desktop", "phone"])
def test_view_has_no_violations(page: Page, dev: Dev, values: dict[str, str], view: View, size: tuple[int, int]) -> None:
    page.resize(*size, is_phone=size == PHONE)
    show(page, dev, view.path(values), view.ready)
    found = []
    for scheme in ("light", "dark"):
        page.prefer(scheme)
        found += [f"{scheme}: {line}" for line in violations(page)]
    assert not found, "\n".join(found)
