"""On a real network, a visitor without a wallet sends from a public test account."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNT_COINS
from tests.e2e.accounts import known_account, new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import submit, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, STATUS, fill_form, forget_all, send_form, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.stand_ins import announce
from tests.e2e.harness import NodeCluster, balance, make_options, running, wait_for

HINT = ".sender-hint"
LAPTOP = (1280, 720)


@pytest.fixture
def page(clean_page: Page) -> Iterator[Page]:
    yield clean_page
    forget_all(clean_page)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("public") / "network", make_options(nodes=2)) as cluster:
        yield cluster


def test_newcomer_sends_a_coin_to_another_shard(page: Page, cluster: NodeCluster, home: str, tmp_path: Path) -> None:
    page.resize(*LAPTOP)
    page.open(home)
    page.click("a.button", "Send to another shard")
    wait_in(page, HINT, "From Account 0, a test account")
    assert page.evaluate(f"document.querySelector('{BUTTON}').getBoundingClientRect().bottom < innerHeight")
    page.send("Input.insertText", text="1")
    wait_in(page, STATUS, "Your account", "Shard 1", "1 coin")
    page.click(BUTTON, "Send to shard 1")
    wait_in(page, NEWEST, "Arrived")
    assert text_of(page, f"{NEWEST} header b") == "1 coin"
    assert balance(cluster.client(0, 1), known_account(0).address) == (TEST_ACCOUNT_COINS + 1) * COIN
    assert text_of(page, ".command") == ""
    check_looks(page, tmp_path / "arrived")


def test_wallet_is_the_default_until_a_test_account_is_chosen(page: Page, cluster: NodeCluster, home: str, tmp_path: Path) -> None:
    recipient = new_account().address
    page.open(f"{home}#/wallet")
    wait_in(page, HINT, "From Account 0")
    announce(page, "Fox", new_account().address)
    wait_in(page, BUTTON, "Connect wallet")
    check_looks(page, tmp_path / "unconnected")
    page.click(f"{HINT} button", "Use a test account")
    page.click("dialog button", "Account 7")
    wait_in(page, HINT, "From Account 7")
    for amount in ("2", "3"):
        fill_form(page, amount, route=(1, 1), recipient=recipient[2:])
        sent = send_form(page)
    wait_for("both transfers", lambda: balance(cluster.client(0, 1), recipient) == 5 * COIN)
    assert cluster.client(0, 1).call("eth_getTransactionByHash", sent)["from"] == known_account(7).address.lower()


def test_contract_page_sends_from_a_test_account(page: Page, cluster: NodeCluster, home: str) -> None:
    recipient = new_account().address
    page.open(f"{home}#/contract/{OUTBOX}/1")
    submit(page, "transfer", {"shard": "0", "to": recipient, "Coins to send": "4"})
    wait_result(page, "transfer", "Success")
    wait_for("the transfer", lambda: balance(cluster.client(0, 0), recipient) == 4 * COIN)
