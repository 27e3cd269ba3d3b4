"""No form pays twice unless its user asks for that, and each form lists what it has sent."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import form, type_into
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, GRANT, LATER, NEWEST, fill_form, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.test_surprises import REFUSE

RECEIVER = new_account().address
INTERCEPT = """((handle) => {
  const send = window.fetch;
  window.restoreFetch = () => { window.fetch = send; };
  window.fetch = (url, options) =>
    /dev_faucet|eth_sendTransaction/.test(options?.body) ? handle(() => send(url, options)) : send(url, options);
})"""
"""A function that passes each request for a payment to `handle`."""
LOSE_RESPONSE = f"{INTERCEPT}(async (send) => {{ restoreFetch(); await send(); throw new Error('lost'); }})"
FAIL_AFTER_PAYMENT = f"""{INTERCEPT}(async (send) => {{
  restoreFetch();
  const responses = await (await send()).json();
  return Response.json(responses.map(({{ id }}) => ({{ id, error: {{ code: -32603, message: "internal error" }} }})));
}})"""
DELAY_REQUEST = f"{INTERCEPT}(async (send) => {{ restoreFetch(); window.deliver = send; throw new Error('lost'); }})"
WITHHOLD_RESPONSE = f"{INTERCEPT}(async (send) => {{ await send(); window.isSent = true; return new Promise(() => {{}}); }})"
STOP_CLOCK = "{ const now = Date.now(); Date.now = () => now; }"


class Form(NamedTuple):
    """A form that pays `RECEIVER` 100 coins from shard 0."""

    route: str
    fill: Callable[[Page], None]
    button: str
    item: str
    """The selector of the listed transactions."""
    success: str
    to_shard: int


FORMS = {
    "faucet": Form("faucet", lambda page: page.fill("#faucet-address", RECEIVER), ".faucet [type=submit]", GRANT, "in block", 0),
    "transfer": Form("wallet", lambda page: fill_form(page, "100", recipient=RECEIVER), BUTTON, NEWEST, "Arrived", 1),
    "write": Form(
        f"contract/{OUTBOX}/0",
        lambda page: type_into(page, "transfer", {"shard": "1", "to": RECEIVER, "Coins to send": "100"}),
        f"{form('transfer')} [type=submit]",
        ".written > li",
        "Success",
        1,
    ),
}


class User:
    """Operates one form."""

    def __init__(self, page: Page, network: Network, used: Form) -> None:
        self.page = page
        self.network = network
        self.form = used

    def press(self) -> None:
        self.page.click(f"{self.form.button}:enabled:not([aria-disabled=true])")

    def send(self) -> None:
        self.form.fill(self.page)
        self.press()

    def reload(self) -> None:
        self.page.evaluate("window.isOld = true")
        self.page.reload()
        self.page.wait("!window.isOld")

    def wait_listed(self, *texts: str) -> None:
        """Wait until the list has one transaction for each of `texts`, newest first."""
        items = f"[...document.querySelectorAll('{self.form.item}')].map((one) => one.textContent)"
        self.page.wait(f"{items}.length === {len(texts)} && {json.dumps(texts)}.every((text, i) => {items}[i].includes(text))")

    def require_payments(self, count: int) -> None:
        self.wait_listed(*[self.form.success] * count)
        assert self.network.shards[self.form.to_shard].balance(RECEIVER) == count * 100 * COIN

    def mine(self) -> None:
        self.network.shards[0].rpc("evm_setAutomine", True)
        self.network.shards[0].rpc("evm_mine")


@pytest.fixture(params=FORMS)
def user(request: pytest.FixtureRequest, network: Network, clean_page: Page) -> User:
    used = FORMS[request.param]
    clean_page.open(f"{network.explorer}#/{used.route}")
    used.fill(clean_page)
    return User(clean_page, network, used)


def test_slow_double_click_pays_once_and_a_later_click_pays_again(user: User) -> None:
    page = user.page
    page.evaluate(STOP_CLOCK)
    user.press()
    user.require_payments(1)
    user.press()
    if user.form.button == BUTTON:
        assert "Sent" in text_of(page, "#transfer [role=status]")
    else:
        wait_in(page, ".repeat", "you have already sent the same transaction")
    user.require_payments(1)
    page.evaluate(LATER)
    user.send()
    user.require_payments(2)


def test_pending_transaction_survives_back_and_a_reload_and_is_repeated_only_on_request(user: User, tmp_path: Path) -> None:
    page = user.page
    user.network.shards[0].rpc("evm_setAutomine", False)
    user.press()
    user.wait_listed("Pending")
    page.click("#nav a", "Supply")
    user.wait_listed()
    page.evaluate("history.back()")
    user.wait_listed("Pending")
    user.reload()
    user.wait_listed("Pending")
    page.evaluate(LATER)
    user.send()
    wait_in(page, ".repeat", "may still run")
    check_looks(page, tmp_path / "repeat")
    page.click(".repeat button", "Send again")
    user.wait_listed("Pending", "Pending")
    user.mine()
    user.require_payments(2)


def test_transaction_whose_response_is_lost_is_found_and_not_repeated(user: User) -> None:
    user.page.evaluate(LOSE_RESPONSE)
    user.press()
    user.page.wait_text("it may have sent the transaction")
    user.require_payments(1)
    user.page.evaluate(LATER)
    user.send()
    wait_in(user.page, ".repeat", "you have already sent the same transaction")
    user.require_payments(1)


def test_internal_error_of_the_node_does_not_read_as_nothing_sent(user: User) -> None:
    user.page.evaluate(FAIL_AFTER_PAYMENT)
    user.press()
    user.page.wait_text("it may have sent the transaction")
    user.require_payments(1)


def test_request_that_arrives_late_is_found_behind_other_transactions(user: User) -> None:
    user.page.evaluate(DELAY_REQUEST)
    user.press()
    user.wait_listed("Unknown")
    shard = user.network.shards[0]
    shard.rpc("dev_faucet", new_account().address)
    shard.rpc("eth_sendTransaction", {"from": user.network.accounts[0], "to": new_account().address, "value": hex(100 * COIN)})
    user.page.evaluate("deliver()")
    user.require_payments(1)


def test_transaction_is_listed_if_the_page_is_left_or_reloaded_before_the_response(user: User) -> None:
    page = user.page
    page.evaluate(WITHHOLD_RESPONSE)
    user.press()
    page.wait("window.isSent")
    page.click("#nav a", "Supply")
    page.wait("document.title.startsWith('Supply')")
    page.evaluate("history.back()")
    user.wait_listed("Sending")
    user.send()
    wait_in(page, ".repeat", "may still run")
    user.reload()
    user.require_payments(1)


def test_transaction_that_the_node_cannot_look_up_can_still_be_repeated(user: User) -> None:
    user.page.evaluate(f"{REFUSE}('eth_getTransactionBySenderAndNonce', 4444)")
    user.page.evaluate(LOSE_RESPONSE)
    user.press()
    user.wait_listed("Unknown")
    user.send()
    user.page.click(".repeat button", "Send again")
    user.wait_listed(user.form.success, "Unknown")


def test_grant_that_loses_its_nonce_is_followed_under_its_new_hash(network: Network, clean_page: Page) -> None:
    user = User(clean_page, network, FORMS["faucet"])
    shard = network.shards[0]
    shard.rpc("evm_setAutomine", False)
    clean_page.open(f"{network.explorer}#/faucet")
    user.send()
    user.wait_listed("Pending")
    faucet = shard.rpc("shard_getNetwork")["faucet"]
    (grant,) = shard.rpc("txpool_contentFrom", faucet)["pending"].values()
    shard.rpc("anvil_dropTransaction", grant["hash"])
    for receiver in (new_account().address, RECEIVER):
        shard.rpc("eth_sendUnsignedTransaction", {"from": faucet, "to": receiver, "value": grant["value"]})
    user.mine()
    user.require_payments(1)
    assert grant["hash"][:8] not in text_of(clean_page, GRANT)


def test_token_transfer_whose_response_is_lost_is_found(network: Network, clean_page: Page) -> None:
    token = network.deploy_token(supply=1000 * COIN)
    clean_page.open(f"{network.explorer}#/wallet/{token.address}")
    fill_form(clean_page, "7", recipient=RECEIVER)
    clean_page.evaluate(LOSE_RESPONSE)
    clean_page.click(BUTTON, "Send")
    wait_in(clean_page, NEWEST, "7 PBL", "Arrived")
    assert token.on[1].read.balanceOf(RECEIVER) == 7 * COIN
