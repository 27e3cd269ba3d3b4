"""The explorer with a slow node: requests are not duplicated, and a late response does not navigate away."""

from tests.e2e.explorer.browser import Page

HOLD = """
  window.held = []; window.passed = 0; window.done = 0; window.plain ??= window.fetch;
  window.fetch = (url, options) => {
    if (!String(options?.body).includes(METHOD)) { window.passed++; return window.plain(url, options); }
    return new Promise((go) => window.held.push(go)).then(() => window.plain(url, options)).finally(() => { window.done++; });
  };
"""
RELEASE = "window.held.forEach((go) => go())"
SETTLED = "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))"
BEATS = 5


def hold(page: Page, method: str) -> None:
    """Delay the page's calls of `method` until `RELEASE` is evaluated."""
    page.evaluate(f"{{ const METHOD = '\"{method}\"'; {HOLD} }}")


def test_slow_request_is_not_repeated_by_the_refresh_timer(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    hold(page, "beacon_getValidators")
    page.evaluate("location.hash = '#/validators'")
    page.wait("window.held.length > 0")
    before = page.evaluate("window.passed")
    page.wait(f"window.passed >= {before + BEATS}")
    assert page.evaluate("window.held.length") == 1
    page.evaluate(RELEASE)
    page.wait_text("Validators", "Stake")


def test_slow_update_of_a_view_is_not_overtaken_by_the_next(page: Page, home: str) -> None:
    page.open(f"{home}#/shard/1/tx/0x{'ab' * 32}")
    page.wait_text("has no such transaction")
    hold(page, "shard_getDroppedTransaction")
    page.wait("window.held.length > 0")
    before = page.evaluate("window.passed")
    page.wait(f"window.passed >= {before + 10 * BEATS}")
    assert page.evaluate("window.held.length") == 1
    page.evaluate(RELEASE)
    page.wait("window.held.length > 1")


def test_late_search_result_does_not_navigate_away_from_the_current_page(page: Page, home: str) -> None:
    page.open(f"{home}#/shard/0/block/1")
    page.wait_text("Base fee")
    block_hash = page.evaluate("/0x[0-9a-f]{64}/.exec(document.querySelector('main').innerText)[0]")
    hold(page, "eth_getBlockByHash")
    page.fill("#query", block_hash)
    page.press("Enter", 13, "\r")
    page.wait("window.held.length > 0")
    page.evaluate("location.hash = '#/supply'")
    page.wait_text("Supply")
    page.evaluate(RELEASE)
    page.wait("window.done === window.held.length")
    page.evaluate(SETTLED)
    assert page.evaluate("location.hash") == "#/supply"


def test_page_open_helper_waits_until_a_slow_page_has_rendered(page: Page, home: str) -> None:
    page.open(f"{home}#/shard/1")
    page.wait_text("Add shard 1 to wallet")
    page.evaluate("{ const ask = fetch; window.fetch = (...given) => new Promise((go) => setTimeout(go, 300)).then(() => ask(...given)); }")
    page.open(f"{home}#/supply")
    assert page.evaluate("document.querySelector('main h1').innerText") == "Supply"
