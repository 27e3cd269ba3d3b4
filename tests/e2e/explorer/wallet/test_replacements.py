"""The transfer form, the contract page and a transaction's page tell the truth about a transaction that leaves the pool."""

from pathlib import Path
from typing import Any

import pytest

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.e2e.accounts import known_account, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import submit, wait_result
from tests.e2e.explorer.sending import CHAIN_IDS, OUTBOX
from tests.e2e.explorer.wallet.form import BUTTON, NEWEST, fill_form, send_form, text_of, wait_in
from tests.e2e.explorer.wallet.looks import check_looks

GWEI = 10**9
SENDER = known_account(0)
REPLACEMENTS = {
    "faster": ({}, "Pending"),
    "cancel": ({"to": SENDER.address, "value": 0, "data": "0x"}, "Cancelling"),
    "other": ({"value": 2 * COIN}, "Replaced"),
}
"""The changed fields of each kind of replacement, and its label while it is in the pool."""


@pytest.fixture
def page(network: Network, clean_page: Page) -> Page:
    network.shards[0].rpc("evm_setAutomine", False)
    clean_page.open(f"{network.explorer}#/wallet")
    wait_in(clean_page, BUTTON, "Send to shard 1")
    return clean_page


def replace(network: Network, changes: dict[str, Any]) -> str:
    """Replace the only pooled transaction twice, as a user does who is impatient. Return the last hash."""
    (pooled,) = network.shards[0].rpc("txpool_contentFrom", SENDER.address)["pending"].values()
    fields = {"to": pooled["to"], "data": pooled["input"], "value": int(pooled["value"], 16), "gas": int(pooled["gas"], 16)} | changes
    for fee in (20 * GWEI, 40 * GWEI):
        raw = sign(SENDER, CHAIN_IDS[0], int(pooled["nonce"], 16), maxFeePerGas=fee, maxPriorityFeePerGas=fee, **fields)
        sent = network.shards[0].rpc("eth_sendRawTransaction", raw)
    return str(sent)


def mine(network: Network) -> None:
    network.shards[0].rpc("evm_setAutomine", True)
    network.shards[0].rpc("evm_mine")


@pytest.mark.parametrize(
    ("kind", "words"), [("faster", ["Sped up", "Arrived"]), ("cancel", ["Cancelled", "only a fee"]), ("other", ["Replaced", "did not run"])]
)
def test_form_follows_the_replacement(page: Page, network: Network, tmp_path: Path, kind: str, words: list[str]) -> None:
    changes, pooled_label = REPLACEMENTS[kind]
    fill_form(page, "1")
    first = send_form(page)
    last = replace(network, changes)
    wait_in(page, NEWEST, last[:8], pooled_label)
    check_looks(page, tmp_path / f"{kind}-pooled")
    mine(network)
    wait_in(page, NEWEST, last[:8], *words)
    assert ("Arrived" in text_of(page, NEWEST)) == (kind == "faster")
    check_looks(page, tmp_path / kind)
    page.open(f"{network.explorer}#/shard/0/tx/{first}")
    page.wait_text("Cancelled" if kind == "cancel" else "Replaced", last[:8], "in block")
    assert "Dropped" not in page.text()


@pytest.mark.parametrize(("kind", "words"), [("faster", "Sped up Success"), ("cancel", "Cancelled by"), ("other", "Replaced by")])
def test_contract_page_follows_the_replacement(page: Page, network: Network, kind: str, words: str) -> None:
    page.open(f"{network.explorer}#/contract/{OUTBOX}/0")
    submit(page, "transfer", {"shard": "1", "to": SENDER.address, "Coins to send": "1"})
    wait_result(page, "transfer", "Pending")
    last = replace(network, REPLACEMENTS[kind][0])
    mine(network)
    wait_result(page, "transfer", words)
    wait_result(page, "transfer", last[:8])


def test_transaction_without_a_replacement_reads_dropped(page: Page, network: Network) -> None:
    fill_form(page, "1")
    sent = send_form(page)
    network.shards[0].rpc("anvil_dropTransaction", sent)
    wait_in(page, NEWEST, "Dropped", "It was dropped from the mempool because")
    page.click(f"{NEWEST} a", sent[:8])
    page.wait_text("Dropped", "This transaction was dropped because")
