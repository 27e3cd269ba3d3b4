"""One choice of a wallet or test account holds for all views."""

from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import choose
from tests.e2e.explorer.sending import CHAIN_IDS, OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.stand_ins import announce, requests_of

FAUCET_ADDRESS = "document.querySelector('#faucet-address').value"
SENDER = "document.querySelector('#sender')?.selectedOptions[0]?.text"


def test_wallet_that_announces_itself_late_is_chosen_once(clean_page: Page, network: Network, tmp_path: Path) -> None:
    page = clean_page
    ghost, fox = network.accounts[1:3]
    page.open(f"{network.explorer}#/wallet")
    wait_in(page, "#account", "Account 0")
    announce(page, "Ghost", ghost)
    wait_in(page, BUTTON, "Connect wallet")
    check_looks(page, tmp_path / "unconnected")
    page.click("#account")
    announce(page, "Fox<b>", fox)
    announce(page, "Fox<b>", ghost)
    wait_in(page, "dialog", "Ghost", "Fox<b> (2)", "Account 9")
    check_looks(page, tmp_path / "dialog")
    page.click("dialog button", "Fox<b>")
    page.wait(f"{FAUCET_ADDRESS} === '{fox}' && !document.querySelector('dialog')")
    page.click("button", "Add shard 1 to wallet")
    page.wait_text("Shard 1 is in Fox<b>.")
    prompts = [each for each in requests_of(page) if each[1] != "eth_accounts"]
    assert prompts == [["Fox<b>", "eth_requestAccounts"], ["Fox<b>", "wallet_addEthereumChain"]]
    page.open(f"{network.explorer}#/contract/{OUTBOX}")
    page.wait(f"{SENDER}?.startsWith('Wallet: Fox<b> ({fox[:6]}')")

    page.reload()
    page.wait(f"{SENDER} === 'Choose a wallet'")
    announce(page, "Ghost", ghost, is_connected=True)
    assert (page.evaluate(SENDER), requests_of(page)) == ("Choose a wallet", [])
    announce(page, "Fox<b>", fox, is_connected=True)
    wait_in(page, "#account", "Fox<b>", fox[:6])
    choose(page, "#sender", "Account 5")
    page.click("#nav a", "Wallet")
    wait_in(page, "#account", "Account 5")
    page.wait_text(network.accounts[5][:8])


def test_page_follows_the_wallets_account_but_keeps_a_typed_address(clean_page: Page, network: Network) -> None:
    page = clean_page
    first, second = new_account().address, new_account().address
    network.shards[0].rpc("anvil_setBalance", second, hex(7 * COIN))
    page.open(f"{network.explorer}#/faucet")
    wait_in(page, BUTTON, "Send")
    announce(page, "Fox", first)
    page.click("button", "Use the wallet's account")
    page.wait(f"{FAUCET_ADDRESS} === '{first}'")
    page.evaluate(f"shareAccounts(['{second}'])")
    wait_in(page, ".route", "Balance 7 coins")
    assert page.evaluate(FAUCET_ADDRESS) == second
    page.fill("#faucet-address", first)
    for accounts in ("[]", "['#/<b>']"):
        page.evaluate(f"shareAccounts(['{second}']), shareAccounts({accounts})")
        wait_in(page, "#account", "Connect wallet")
        assert "7 coins" not in page.text()
    assert page.evaluate(FAUCET_ADDRESS) == first


@pytest.mark.parametrize(
    ("response", "sentence"),
    [
        pytest.param("true", "The token is in Fox.", id="metamask"),
        pytest.param("undefined", "The token is in Fox.", id="rabby"),
        pytest.param("false", "The wallet did not add it.", id="refused"),
        pytest.param("Promise.reject({ code: 4001 })", "Nothing was added, because you declined.", id="declined"),
    ],
)
def test_page_reports_whether_the_wallet_added_a_token(clean_page: Page, network: Network, response: str, sentence: str) -> None:
    page = clean_page
    token = network.deploy_token()
    page.open(f"{network.explorer}#/wallet/{token.address}")
    wait_in(page, BUTTON, "Send")
    page.evaluate(f"""window.answers = {{
      eth_chainId: () => '{hex(CHAIN_IDS[0])}', eth_getBlockByHash: (hash) => ({{ hash }}), wallet_watchAsset: () => {response} }}""")
    announce(page, "Fox", network.accounts[0], is_connected=True)
    page.click("button", "Add token to wallet")
    wait_in(page, ".held-tokens .said", sentence)


def test_keyboard_alone_leads_from_the_overview_to_an_arrival(clean_page: Page, network: Network) -> None:
    page = clean_page

    def tab_to(name: str) -> None:
        for _ in range(40):
            page.press("Tab", 9)
            if page.evaluate("document.activeElement.id || document.activeElement.textContent") == name:
                return
        raise AssertionError(f"the Tab key does not reach {name}")

    page.open(f"{network.explorer}#/messages")
    page.wait_text("exactly once")
    tab_to("Skip to content")
    page.press("Enter", 13, "\r")
    assert page.evaluate("[location.hash, document.activeElement.id]") == ["#/messages", "main"]
    page.open(f"{network.explorer}#/")
    page.wait_text("Send to another shard")
    tab_to("Send to another shard")
    page.press("Enter", 13, "\r")
    wait_in(page, BUTTON, "Send")
    page.wait("document.activeElement.id === 'transfer-amount'")
    page.send("Input.insertText", text="3")
    page.press("Enter", 13, "\r")
    wait_in(page, NEWEST, "3 coins", "Arrived")
    assert page.evaluate("document.activeElement.id") == "transfer-amount"
    assert "Sent" in text_of(page, "#transfer [role=status]")
