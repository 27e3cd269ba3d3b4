"""Operates the Wallet page as its user does."""

from __future__ import annotations

import json

from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import choose

BUTTON = "#transfer > button"
STATUS = "#transfer .preview"
NEWEST = ".transfers > li"
GRANT = ".grants > li"
LATER = "{ const now = Date.now; Date.now = () => now() + 5000; }"
"""Advances the page's clock, so that the next click is no part of a double click."""


def text_of(page: Page, selector: str) -> str:
    return str(page.evaluate(f"document.querySelector({json.dumps(selector)})?.textContent ?? ''"))


def wait_in(page: Page, selector: str, *texts: str) -> None:
    """Wait until the first element that matches contains all of `texts`."""
    page.wait(f"{json.dumps(texts)}.every((text) => document.querySelector({json.dumps(selector)})?.textContent.includes(text))")


def select(page: Page, name: str, text: str) -> None:
    choose(page, f"#transfer-{name}", text)


def fill_form(page: Page, amount: str, *, route: tuple[int, int] | None = None, token: str | None = None, recipient: str = "") -> None:
    """Fill the form. `token` is an address. Without `route` or `token`, those fields stay as they are."""
    if token is not None:
        select(page, "asset", "Another token")
        page.fill("#transfer-token", token)
    if route is not None:
        select(page, "shard", f"Shard {route[0]}")
        select(page, "toShard", f"Shard {route[1]}")
    page.fill("#transfer-recipient", recipient)
    page.fill("#transfer-amount", amount)


def press_send(page: Page) -> None:
    page.click(BUTTON, "Send")


def send_form(page: Page) -> str:
    """Send the form, and return the transaction's hash once it is listed."""
    newest = "JSON.parse(sessionStorage.sent ?? 'null')?.entries.find((one) => one.list === 'transfers' && one.hash)?.hash"
    before = page.evaluate(newest)
    press_send(page)
    page.wait(f"{newest} != {json.dumps(before)} || Boolean(document.querySelector('{STATUS} .problem'))")
    assert page.evaluate(newest) != before, text_of(page, STATUS)
    return str(page.evaluate(newest))


def refusal(page: Page) -> str:
    """Send the form, and return the sentence with which it refuses."""
    press_send(page)
    wait_in(page, BUTTON, "Send ")
    return text_of(page, f"{STATUS} .problem")


def wait_grant(page: Page, receiver: str) -> None:
    """Wait until the newest grant of the faucet has paid `receiver`."""
    page.wait(f"document.querySelector('{GRANT}')?.innerHTML.toLowerCase().includes('{receiver.lower()}')")
    wait_in(page, GRANT, "100 coins on", "in block")


def forget_all(page: Page) -> None:
    """Delete the choice of a wallet and the record of sent transactions, and leave the page."""
    page.evaluate("location.protocol === 'http:' && (sessionStorage.clear(), localStorage.clear())")
    page.open("about:blank")
