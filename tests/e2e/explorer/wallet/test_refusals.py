"""The transfer form refuses bad input with a sentence, before it asks a wallet."""

from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, STATUS, fill_form, refusal, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.e2e.explorer.wallet.stand_ins import announce, requests_of

NOT_A_NUMBER = "Enter the amount as a number such as 25 or 1.5, without commas."
AMOUNTS = {
    **dict.fromkeys(["", " ", ".", "1,5", "1,000", "-1", "1e3", "0x10", "1 000", "\u0661", "25 coins", "9" * 79], NOT_A_NUMBER),
    "0.0": "Enter an amount above 0.",
    "0.0000000000000000001": "Enter an amount with at most 18 decimals.",
    "9" * 78: "You have only 5 coins on shard 0, so send less, or get some from the faucet.",
    "5": "This leaves too few coins for the fee, so send less or press Max.",
}


@pytest.fixture
def page(network: Network, clean_page: Page):
    """The form with a connected wallet, whose account has 5 coins on shard 0. No test may ask that wallet for anything."""
    network.shards[0].rpc("anvil_setBalance", network.accounts[4], hex(5 * COIN))
    clean_page.open(f"{network.explorer}#/wallet")
    wait_in(clean_page, BUTTON, "Send")
    announce(clean_page, "Fox", network.accounts[4], is_connected=True)
    wait_in(clean_page, ".route", "Balance 5 coins")
    yield clean_page
    assert requests_of(clean_page) == [["Fox", "eth_accounts"]]


def focused(page: Page) -> str:
    return str(page.evaluate("document.activeElement.ariaInvalid && document.activeElement.name"))


def test_bad_amounts(page: Page, tmp_path: Path) -> None:
    for text, sentence in AMOUNTS.items():
        fill_form(page, text)
        assert (text, refusal(page), focused(page)) == (text, sentence, "amount")
    check_looks(page, tmp_path / "refused")


def test_bad_recipients(page: Page, network: Network) -> None:
    rejecter = "0x" + "ab" * 20
    network.shards[0].rpc("anvil_setCode", rejecter, "0x5f5ffd")
    for text, words in (
        ("0x12", "40 hexadecimal digits"),
        ("alice.eth", "40 hexadecimal digits"),
        (network.accounts[1].swapcase().replace("X", "x"), "wrong checksum"),
        ("0x" + "00" * 20, "the zero address"),
        ("0x" + "00" * 19 + "01", "reserved for the system"),
        (OUTBOX, "the system contract Outbox"),
    ):
        fill_form(page, "1", recipient=text)
        assert words in refusal(page)
        assert focused(page) == "recipient"
    fill_form(page, "1", route=(0, 0))
    assert refusal(page) == "Choose another shard, or enter another recipient."
    fill_form(page, "1", recipient=rejecter)
    assert "This transfer would fail (execution reverted)" in refusal(page)


def test_tokens_that_cannot_be_sent(page: Page, network: Network) -> None:
    holder = network.accounts[4]
    dollar = network.deploy_everywhere("Dollar", ["USD", holder]).address
    forged = network.deploy_everywhere("Dollar", ["USD", holder]).address
    network.shards[1].rpc("anvil_setCode", forged, network.shards[1].rpc("eth_getCode", forged, "latest") + "00")
    for token, amount, words in (
        ("", "1", "40 hexadecimal digits"),
        (network.accounts[1], "1", "Shard 0 has no token at this address"),
        (network.deploy_nft().address, "1", "This is an NFT collection"),
        (network.deploy_everywhere("Plain", [holder]).address, "1", "cannot move between shards, so send it within shard 0"),
        (network.deploy("Dollar", ["USD", holder], shard=0).address, "1", "Shard 1 does not have this token"),
        (forged, "1", "Shard 1 has another contract at this token's address"),
        (network.deploy_everywhere("Pretender", [holder, COIN]).address, "1", "charges 1 coin, far more than its message costs"),
        (dollar, "1.0000001", "at most 6 decimals"),
        (dollar, "1000.000001", "You have only 1,000 of this token on shard 0"),
    ):
        fill_form(page, amount, route=(0, 1), token=token)
        assert words in refusal(page), token
    fill_form(page, "1", recipient=dollar)
    assert "the token's own contract" in refusal(page)
    fill_form(page, "1", route=(1, 0))
    assert "You have none of this token on shard 1" in refusal(page)
    fill_form(page, "1", route=(0, 1))
    wait_in(page, STATUS, "Receives")
    network.shards[0].rpc("anvil_setBalance", holder, "0x0")
    wait_in(page, STATUS, "You have no coins on shard 0 to pay the fee, so get some from the faucet.")
