"""The forms of the contract page send enough gas, explain failures, and show no outdated result."""

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from shardnet.testing import Network
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import choose, form, submit, type_into, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.wallet.form import NEWEST, fill_form, refusal, send_form, text_of, wait_in

WRITTEN = ".written > li"


@pytest.fixture
def page(network: Network, clean_page: Page) -> Page:
    return clean_page


def open_meter(page: Page, network: Network) -> str:
    address = network.deploy("Meter", shard=0).address
    page.open(f"{network.explorer}#/contract/{address}/0")
    return address


def mine_a_day_later(network: Network) -> None:
    network.shards[0].rpc("evm_increaseTime", 24 * 3600)
    network.shards[0].rpc("evm_setAutomine", True)
    network.shards[0].rpc("evm_mine")


def test_call_that_needs_more_gas_in_its_block_succeeds(page: Page, network: Network) -> None:
    open_meter(page, network)
    network.shards[0].rpc("evm_setAutomine", False)
    submit(page, "tick", {})
    wait_result(page, "tick", "Pending")
    mine_a_day_later(network)
    wait_result(page, "tick", "Success")
    wait_result(page, "ticks", "1")


def test_payment_that_needs_more_gas_in_its_block_arrives(page: Page, network: Network) -> None:
    meter = network.deploy("Meter", shard=0)
    network.shards[0].rpc("evm_setAutomine", False)
    page.open(f"{network.explorer}#/wallet")
    fill_form(page, "1", route=(0, 0), recipient=meter.address)
    send_form(page)
    mine_a_day_later(network)
    wait_in(page, NEWEST, "Arrived")
    assert meter.read.ticks() == 1


def test_second_write_leaves_the_first_and_its_reason_in_the_list(page: Page, network: Network) -> None:
    open_meter(page, network)
    network.shards[0].rpc("evm_setAutomine", False)
    submit(page, "within", {"hoursMax": "1"})
    wait_result(page, "within", "Pending")
    submit(page, "within", {"hoursMax": "48"})
    wait_in(page, WRITTEN, "within(48)", "Pending")
    mine_a_day_later(network)
    wait_in(page, WRITTEN, "within(48)", "Success")
    wait_in(page, f"{WRITTEN}:last-child", "within(1)", "Failed", "too late")


def test_failure_on_another_shard_shows_its_reason(page: Page, network: Network) -> None:
    meter = network.deploy("Meter", shard=1)
    data = "0x" + network.shards[1].rpc("web3_sha3", "0x" + b"within(uint256)".hex())[2:10] + "00" * 32
    page.open(f"{network.explorer}#/contract/{OUTBOX}/0")
    names = [one["name"] for entry in OUTBOX_CONTRACT.abi if entry.get("name") == "send" for one in entry["inputs"]]
    texts = ["1", meter.address, "0", "100000", network.accounts[0], data]
    submit(page, "send", dict(zip(names, texts, strict=True)) | {"Coins to send": "1"})
    wait_in(page, WRITTEN, "Success, but a message failed", "The call failed", "too late")


@pytest.mark.parametrize(("balance", "words"), [(0, "no coins"), (COIN, "only 1 coin"), (2 * COIN, "only 2 coins")])
def test_lack_of_funds_is_reported_in_coins(page: Page, network: Network, balance: int, words: str) -> None:
    network.shards[0].rpc("anvil_setBalance", network.accounts[0], hex(balance))
    page.open(f"{network.explorer}#/contract/{OUTBOX}/0")
    submit(page, "transfer", {"shard": "1", "to": new_account().address, "Coins to send": "2"})
    wait_result(page, "transfer", f"Nothing was sent, because you have {words} on shard 0, and this call needs 2")
    assert text_of(page, WRITTEN) == ""


def test_coins_that_a_pending_transaction_needs_are_not_reported_in_wei(page: Page, network: Network) -> None:
    network.shards[0].rpc("anvil_setBalance", network.accounts[0], hex(3 * COIN))
    network.shards[0].rpc("evm_setAutomine", False)
    page.open(f"{network.explorer}#/contract/{OUTBOX}/0")
    submit(page, "transfer", {"shard": "1", "to": new_account().address, "Coins to send": "2"})
    wait_result(page, "transfer", "Pending")
    submit(page, "transfer", {"Coins to send": "1.5"})
    wait_result(page, "transfer", "do not cover this transaction and your pending ones")
    page.open(f"{network.explorer}#/wallet")
    fill_form(page, "1.5")
    assert "do not cover this transaction and your pending ones" in refusal(page)


def test_result_of_a_query_follows_a_write(page: Page, network: Network) -> None:
    open_meter(page, network)
    mine_a_day_later(network)
    submit(page, "hasTicked", {"times": "1"})
    wait_result(page, "hasTicked", "false")
    submit(page, "tick", {})
    wait_result(page, "hasTicked", "true")


def test_result_of_a_query_goes_when_its_arguments_or_its_sender_change(page: Page, network: Network) -> None:
    result = f"{form('isCaller')} .result"
    open_meter(page, network)
    submit(page, "isCaller", {"account": network.accounts[0]})
    wait_result(page, "isCaller", "true")
    type_into(page, "isCaller", {"account": network.accounts[1]})
    assert text_of(page, result) == ""
    submit(page, "isCaller", {})
    wait_result(page, "isCaller", "false")
    choose(page, "#sender", "Account 1")
    page.wait(f"document.querySelector('{result}').textContent === ''")
