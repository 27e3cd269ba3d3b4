"""The transfer form with the test accounts of a development network: what it sends, and how it follows a transfer."""

import json
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shard import contracts
from shardnet.testing import Network
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, STATUS, fill_form, select, send_form, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks
from tests.shardnet.cli.test_commands import run as run_command

MARKUP = "<img src=x onerror=h=1>"
DOLLAR = 10**6
FREEZE_STATUS = """{
  const send = window.fetch;
  window.fetch = async (url, options) => {
    const response = await send(url, options);
    if (!window.frozenStatus || !options?.body?.includes("shard_getNetwork")) return response;
    const result = window.frozenStatus;
    const calls = JSON.parse(options.body);
    const replies = await response.json();
    return Response.json(replies.map((reply) => (calls[reply.id].method === "shard_getNetwork" ? { ...reply, result } : reply)));
  };
}"""


@pytest.fixture
def page(network: Network, clean_page: Page) -> Page:
    clean_page.open(f"{network.explorer}#/wallet")
    wait_in(clean_page, BUTTON, "Send to shard 1")
    return clean_page


def coins_of(network: Network, shard: int, account: str) -> int:
    return int(network.shards[shard].rpc("eth_getBalance", account, "latest"), 16)


@pytest.mark.parametrize("route", [(0, 1), (2, 0), (1, 1)])
def test_coins_arrive_on_any_shard(page: Page, network: Network, route: tuple[int, int]) -> None:
    receiver = new_account().address
    fill_form(page, " 1.5 ", route=route, recipient=receiver)
    before = coins_of(network, route[0], network.accounts[0])
    wait_in(page, STATUS, "1.5 coins", f"Shard {route[1]}", "up to 0.000")
    fee_shown = float(text_of(page, STATUS).partition("up to ")[2].split()[0]) * COIN
    send_form(page)
    wait_in(page, NEWEST, "Arrived")
    assert [coins_of(network, shard, receiver) for shard in range(3)] == [3 * COIN // 2 * (shard == route[1]) for shard in range(3)]
    assert 0 < before - coins_of(network, route[0], network.accounts[0]) - 3 * COIN // 2 <= fee_shown


def test_max_sends_all_but_the_fee(page: Page, network: Network) -> None:
    page.click("button", "Max")
    wait_in(page, STATUS, "Receives")
    send_form(page)
    wait_in(page, NEWEST, "Arrived")
    assert coins_of(network, 0, network.accounts[0]) < COIN // 100


def test_token_page_leads_to_a_form_that_sends_whole_tokens_and_back(page: Page, network: Network, tmp_path: Path) -> None:
    alice = network.accounts[0]
    token = network.deploy_token(supply=1000 * COIN, home=1)
    page.open(f"{network.explorer}#/address/{token.address}")
    page.click("a", "Send this token")
    wait_in(page, ".route", "Balance 1,000 PBL")
    fill_form(page, "25")
    wait_in(page, STATUS, "25 PBL", "Your account on Shard 0", "Any unused part is refunded")
    check_looks(page, tmp_path / "preview")
    send_form(page)
    wait_in(page, NEWEST, "25 PBL", "Arrived")
    assert [each.read.balanceOf(alice) for each in token.on] == [25 * COIN, 975 * COIN, 0]
    wait_in(page, ".route", "975 PBL", "25 PBL")
    page.click("[aria-label='Swap the shards']")
    page.click("button", "Max")
    wait_in(page, STATUS, "25 PBL", "Your account on Shard 1")
    send_form(page)
    wait_in(page, NEWEST, "Shard 0 → Shard 1", "Arrived")
    assert token.on[1].read.balanceOf(alice) == 1000 * COIN
    page.reload()
    page.wait(f"[...document.querySelectorAll('{NEWEST}')].filter((one) => one.textContent.includes('Arrived')).length === 2")
    check_looks(page, tmp_path / "arrived")
    page.click(f"{NEWEST} a[href^='#/message/']")
    wait_in(page, ".movements", "25 PBL", "Arrived", "on Shard 1")


def test_source_moves_to_a_shard_that_has_the_chosen_asset(page: Page, network: Network) -> None:
    network.deploy_token(supply=1000 * COIN, home=2)
    fill_form(page, "1")
    send_form(page)
    select(page, "asset", "PBL")
    wait_in(page, ".route-end", "Balance 1,000 PBL")
    assert page.evaluate("document.querySelector('#transfer-shard').value") == "2"


@pytest.mark.parametrize("to_shard", [0, 2])
def test_own_token_is_found_and_sent_with_its_decimals_and_its_name_stays_text(page: Page, network: Network, to_shard: int) -> None:
    receiver = new_account().address
    token = network.deploy_everywhere("Dollar", [MARKUP, network.accounts[0]])
    select(page, "asset", MARKUP)
    fill_form(page, ".000025", route=(0, to_shard), recipient=receiver)
    wait_in(page, STATUS, f"0.000025 {MARKUP}")
    send_form(page)
    wait_in(page, NEWEST, MARKUP, "Arrived")
    wait_in(page, ".held-tokens", MARKUP, "999.999975")
    assert token.on[to_shard].read.balanceOf(receiver) == 25
    assert page.evaluate("[document.querySelectorAll('main img').length, window.h]") == [0, None]


@pytest.mark.parametrize("to_shard", [0, 1])
def test_token_that_moves_nothing_never_reads_arrived(page: Page, network: Network, to_shard: int) -> None:
    token = network.deploy_everywhere("Pretender", [network.accounts[0], 1])
    fill_form(page, "1", route=(0, to_shard), token=token.address, recipient=network.accounts[1])
    send_form(page)
    wait_in(page, NEWEST, "Not confirmed", "check the recipient's balance")


def test_held_and_failed_own_token_names_each_remedy(page: Page, network: Network, tmp_path: Path) -> None:
    token = network.deploy_everywhere("Dollar", ["USD", network.accounts[0]])
    network.hold_messages()
    fill_form(page, "7", token=token.address)
    send_form(page)
    wait_in(page, NEWEST, "In flight", "dev_deliverMessage 0 1")
    check_looks(page, tmp_path / "held")
    network.fail_message(0, 1, "skip")
    network.release_messages()
    wait_in(page, NEWEST, "Failed", "shardnet token reclaim")
    check_looks(page, tmp_path / "failed")
    assert token.on[0].read.balanceOf(network.accounts[0]) == 993 * DOLLAR
    command = text_of(page, f"{NEWEST} .remedy code:last-child").replace("KEY", "3")
    assert run_command(*shlex.split(command)[1:], "--rpc", network.url) == 0
    wait_in(page, ".route", "Balance 1,000 USD")


@pytest.mark.parametrize("callback_fails", [False, True])
def test_failed_standard_token_comes_back_by_itself_or_by_the_named_call(page: Page, network: Network, callback_fails: bool) -> None:
    token = network.deploy_token(supply=1000 * COIN)
    network.hold_messages()
    fill_form(page, "7", token=token.address)
    send_form(page)
    network.fail_message(0, 1, "out-of-gas")
    wait_in(page, NEWEST, "Failed, refunding", "on their way back")
    if callback_fails:
        network.fail_message(1, 0, "skip")
        wait_in(page, NEWEST, "settle(")
        arguments = text_of(page, f"{NEWEST} .remedy code:last-child").removeprefix("settle(").removesuffix(")").split(", ")
        network.release_messages()
        assert run_command("send", "--from", "3", "--to", token.address, "settle", *arguments, "--rpc", network.url) == 0
    else:
        network.deliver_message(1, 0)
        wait_in(page, NEWEST, "Failed, refunded", "back in your account")
    assert token.on[0].read.balanceOf(network.accounts[0]) == 1000 * COIN


@pytest.mark.parametrize("factor", [0.5, 1.5])
def test_margin_covers_a_change_of_the_base_fee_before_the_block(page: Page, network: Network, factor: float) -> None:
    """With its exact fee, the transfer would run out of gas after a fall, and revert after a rise."""
    token = network.deploy_token(supply=1000 * COIN)
    source = network.shards[0]
    source.rpc("evm_setAutomine", False)
    fill_form(page, "7", token=token.address)
    send_form(page)
    wait_in(page, NEWEST, "Pending")
    source.rpc("anvil_setNextBlockBaseFeePerGas", hex(int(factor * int(source.rpc("eth_baseFee"), 16))))
    source.rpc("evm_setAutomine", True)
    source.rpc("evm_mine")
    wait_in(page, NEWEST, "Arrived")


def test_transfer_of_a_reverted_chain_no_longer_reads_arrived(page: Page, network: Network) -> None:
    snapshot = network.snapshot()
    fill_form(page, "5")
    send_form(page)
    wait_in(page, NEWEST, "Arrived")
    network.revert(snapshot)
    wait_in(page, NEWEST, "Unknown", "the network was reset")


@contextmanager
def hidden_from_polls(page: Page, network: Network) -> Iterator[None]:
    """Freeze the status that the page polls, as if the body of the `with` statement ran between two polls."""
    page.evaluate(f"window.frozenStatus = {json.dumps(network.shards[0].rpc('shard_getNetwork'))}")
    page.evaluate(FREEZE_STATUS)
    yield
    page.evaluate("window.frozenStatus = null")


def test_transfer_that_is_reverted_between_two_polls_no_longer_reads_arrived(page: Page, network: Network) -> None:
    snapshot = network.snapshot()
    with hidden_from_polls(page, network):
        fill_form(page, "5")
        send_form(page)
        wait_in(page, NEWEST, "Arrived")
        network.revert(snapshot)
    wait_in(page, NEWEST, "Unknown", "the network was reset")


def test_outbox_folds_exactly_the_functions_that_check_their_caller(page: Page, network: Network) -> None:
    source = (Path(contracts.__file__).parent / "outbox.vy").read_text()
    bodies = [each.partition("def ")[2] for each in source.split("@internal")[0].split("@external")[1:]]
    guarded = sorted(body.partition("(")[0] for body in bodies if "assert msg.sender ==" in body)
    page.open(f"{network.explorer}#/contract/{OUTBOX}")
    page.wait_text("9 functions that only the system may call", "transfer(")
    assert page.evaluate("[...document.querySelectorAll('.system-functions form')].map((one) => one.dataset.function)") == guarded
    assert "refund(" not in page.text()
    page.click("main a", "Wallet page")
    wait_in(page, BUTTON, "Send to shard 1")
