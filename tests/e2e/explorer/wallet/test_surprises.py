"""The transfer form stays truthful if a node, a wallet or a token misbehaves."""

import json

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import WALLET
from tests.e2e.explorer.sending import CHAIN_IDS
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, STATUS, fill_form, press_send, refusal, send_form, text_of, wait_in

REFUSE = """((method, code) => {
  const send = window.fetch;
  window.fetch = async (url, options) => {
    const replies = await (await send(url, options)).json();
    const calls = JSON.parse(options?.body ?? '[]');
    const refusal = (id) => calls[id].method === method && { id, error: { code, message: 'shard 0 is not hosted by this node' } };
    return Response.json(calls.length ? replies.map((reply) => refusal(reply.id) || reply) : replies);
  };
})"""
"""A function that makes the node refuse a method."""
BEFORE_SENDING = """((change) => {
  const { request } = window.ethereum;
  window.ethereum.request = (call) => (call.method === 'eth_sendTransaction' ? change(request, call) : request(call));
})"""
"""A function that changes how the wallet sends."""


@pytest.fixture
def page(network: Network, clean_page: Page) -> Page:
    clean_page.open(f"{network.explorer}#/wallet")
    wait_in(clean_page, BUTTON, "Send to shard 1")
    return clean_page


def connect_wallet(page: Page, network: Network, change: str) -> None:
    urls = [f"{network.url.removesuffix('/')}/shard/{shard}" for shard in range(2)]
    page.evaluate(f"{WALLET}({json.dumps({'account': network.accounts[2], 'urls': urls, 'ids': [hex(each) for each in CHAIN_IDS]})})")
    page.evaluate(f"{BEFORE_SENDING}({change})")
    page.click(BUTTON, "Connect wallet")
    wait_in(page, BUTTON, "Send")


@pytest.mark.parametrize("code", [-32000, -32002, -32005])
def test_refusal_of_the_node_never_reads_as_an_unknown_transaction(page: Page, network: Network, code: int) -> None:
    network.shards[0].rpc("evm_setAutomine", False)
    fill_form(page, "1")
    send_form(page)
    wait_in(page, NEWEST, "Pending")
    page.evaluate(f"{REFUSE}('eth_getTransactionByHash', {code})")
    wait_in(page, NEWEST, "Pending", "shard 0 is not hosted by this node")


@pytest.mark.parametrize("code", [-32000, -32002])
def test_timeout_of_the_node_never_reads_as_a_missing_token(page: Page, network: Network, code: int) -> None:
    token = network.deploy_token()
    page.evaluate(f"{REFUSE}('eth_call', {code})")
    fill_form(page, "1", token=token.address)
    assert refusal(page) == "Nothing was sent (shard 0 is not hosted by this node), so try again."


def test_wallets_error_after_its_broadcast_warns_of_a_second_payment(page: Page, network: Network) -> None:
    connect_wallet(page, network, "async (send, call) => { await send(call); throw { code: -32603, message: 'timed out' }; }")
    fill_form(page, "5")
    assert "It may have sent the transaction anyway, so check its activity" in refusal(page)
    wait_in(page, NEWEST, "5 coins", "Arrived")


@pytest.mark.parametrize("to_shard", [0, 1])
def test_transaction_that_the_wallet_has_changed_never_reads_arrived(page: Page, network: Network, to_shard: int) -> None:
    connect_wallet(page, network, "(send, call) => send({ ...call, params: [{ ...call.params[0], value: '0x1' }] })")
    fill_form(page, "5", route=(0, to_shard), recipient=network.accounts[1])
    send_form(page)
    wait_in(page, NEWEST, "Not confirmed")


def test_silent_wallet_is_not_asked_twice_and_does_not_lock_the_form(page: Page, network: Network) -> None:
    connect_wallet(page, network, "() => new Promise(() => { window.isAsked = true; })")
    fill_form(page, "5")
    press_send(page)
    page.wait("window.isAsked")
    for name, words in (("Account 1", "still has the request"), ("Browser wallet", "")):
        page.click("#account")
        page.click("dialog button", name)
        wait_in(page, "#account", name)
        wait_in(page, "#transfer", "Send to shard 1", words)
    assert "confirm or decline that first" in refusal(page)
    page.reload()
    wait_in(page, NEWEST, "5 coins", "Unknown", "It may still run")


def test_faucet_follows_the_forms_source_and_reports_a_silent_node(page: Page) -> None:
    chosen = "document.querySelector('.faucet :checked').value"
    fill_form(page, "1", route=(2, 0))
    assert page.evaluate(chosen) == "2"
    page.click(".faucet label", "Shard 1")
    fill_form(page, "1", route=(0, 2))
    assert page.evaluate(chosen) == "1"
    page.evaluate("window.fetch = () => Promise.reject(new Error('refused'))")
    page.click("button", "Request 100 coins")
    page.wait_text("Nothing was sent (Cannot reach")


def test_dropped_transfer_that_is_sent_again_arrives_once(page: Page, network: Network) -> None:
    connect_wallet(page, network, "async (send, call) => { const hash = await send(call); await window.delay; return hash; }")
    source = network.shards[0]
    source.rpc("evm_setAutomine", False)
    fill_form(page, "5")
    source.rpc("anvil_dropTransaction", send_form(page))
    wait_in(page, NEWEST, "Dropped")
    source.rpc("evm_setAutomine", True)
    source.rpc("evm_mine")  # The base fee falls, so the second transaction has another hash.
    page.evaluate("void (window.delay = new Promise((resolve) => { window.endDelay = resolve; }))")
    fill_form(page, "5")
    press_send(page)
    wait_in(page, NEWEST, "Arrived")  # The page sees the second transaction before the wallet names it.
    page.evaluate("window.endDelay()")
    wait_in(page, ".transfers", "Arrived", "Replaced")
    assert text_of(page, ".transfers").count("Arrived") == 1


@pytest.mark.parametrize(
    ("shard", "code", "words"), [(0, "0x00", "a contract on shard 0, but not on shard 1"), (1, "0x5f5ffd", "rejects coins on shard 1")]
)
def test_coins_that_a_contract_would_lose_are_not_sent(page: Page, network: Network, shard: int, code: str, words: str) -> None:
    receiver = new_account().address
    network.shards[shard].rpc("anvil_setCode", receiver, code)
    fill_form(page, "5", recipient=receiver)
    assert words in refusal(page)
    assert network.shards[0].rpc("eth_getTransactionCount", network.accounts[0], "pending") == "0x0"


def test_local_transfer_to_a_contract_of_another_shard_is_not_sent(page: Page, network: Network) -> None:
    receiver = new_account().address
    network.shards[1].rpc("anvil_setCode", receiver, "0x00")
    fill_form(page, "5", route=(0, 0), recipient=receiver)
    assert "a contract on shard 1, but not on shard 0" in refusal(page)


def test_coins_for_a_contract_on_another_shard_run_its_code(page: Page, network: Network) -> None:
    receiver = new_account().address
    network.shards[1].rpc("anvil_setCode", receiver, "0x345f55")  # It stores the value of the call.
    fill_form(page, "5", recipient=receiver)
    send_form(page)
    wait_in(page, NEWEST, "Arrived")
    assert int(network.shards[1].rpc("eth_getStorageAt", receiver, "0x0", "latest"), 16) == 5 * COIN


def test_token_that_changes_after_the_preview_needs_another_click(page: Page, network: Network) -> None:
    token = network.deploy("Fickle", [network.accounts[0]], shard=0)
    fill_form(page, "", route=(0, 0), token=token.address, recipient=network.accounts[1])
    wait_in(page, ".route", "1,000,000,000,000,000 FKL")
    page.fill("#transfer-amount", "25")
    wait_in(page, STATUS, "25 FKL")
    token.write.change(sender=network.accounts[5])
    press_send(page)
    wait_in(page, STATUS, "Nothing was sent yet")
    assert token.read.balanceOf(network.accounts[1]) == 0


def test_flood_of_tokens_on_one_shard_hides_none_on_another(page: Page, network: Network) -> None:
    network.deploy_token(supply=1000 * COIN, home=1)
    for _ in range(20):
        network.deploy("Plain", [network.accounts[0]], shard=0)
    page.reload()
    page.wait("document.querySelectorAll('.held-tokens li').length >= 20")
    wait_in(page, "#transfer-asset", "PBL", "PLN")
