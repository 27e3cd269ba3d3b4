"""The explorer's display of calls and callbacks that failed on another shard."""

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from shard.contracts.artefacts import DEPLOYER, created_address
from tests.e2e.accounts import GWEI, known_account, next_nonce, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE, NAME, init_code
from tests.e2e.explorer.samples import wait_result
from tests.e2e.explorer.sending import LATE, OUTBOX, late_contract, send
from tests.e2e.harness import NodeCluster
from tests.shardnet.dev.output.support import SHOP

NOTICES = "[...document.querySelectorAll('main .notice')].map((one) => one.innerText)"
ABOVE = """document.querySelector('main .notice').getBoundingClientRect().bottom
  <= document.querySelector('.life').getBoundingClientRect().top"""

FIRST = "document.querySelector('main .notice, main .panel').innerText"


@pytest.fixture(scope="module")
def target(cluster: NodeCluster) -> str:
    """A contract on shard 1 that reverts with `HOSTILE` on every call except the one for its name."""
    return str(send(cluster, 7, 1, data="0x" + init_code().hex(), gas=500_000)["contractAddress"])


def test_failed_delivery_shows_the_revert_reason_from_its_trace(page: Page, cluster: NodeCluster, home: str, target: str) -> None:
    call = OUTBOX_CONTRACT.encode_call("send", 1, target, COIN, 100_000, known_account(7).address, b"\x01")
    message = send(cluster, 7, to=OUTBOX, value=COIN + COIN // 100, data="0x" + call.hex(), gas=400_000)["logs"][0]["topics"][1]
    page.open(f"{home}#/message/{message}")
    page.wait_text("The call failed: execution reverted: " + HOSTILE, "On Shard 1 in block")
    page.click(".notice a", message[:8])
    page.wait_text("Message delivery", "Message nonce", "The transaction failed: execution reverted: " + HOSTILE)
    assert "insufficient funds" not in page.text()
    assert page.evaluate("window.hacked === undefined && !document.querySelector('main img, main script')")


def test_message_and_transaction_pages_show_a_callback_failure_at_the_top(page: Page, cluster: NodeCluster, home: str, target: str) -> None:
    sender = send(cluster, 7, data=late_contract(), gas=500_000)["contractAddress"]
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, target, 100_000, 50_000, known_account(7).address, bytes([NAME]))
    receipt = send(cluster, 7, to=sender, value=COIN // 10, data="0x" + call.hex(), gas=600_000)
    page.open(f"{home}#/message/{receipt['logs'][0]['topics'][1]}")
    page.wait_text("The callback failed: execution reverted: " + LATE, "On Shard 0 in block")
    assert len(page.evaluate(NOTICES)) == 1
    assert page.evaluate(ABOVE)
    callback = page.evaluate("document.querySelector('.notice a[href*=\"/tx/\"]').getAttribute('href')")
    page.open(f"{home}#/shard/0/tx/{receipt['transactionHash']}")
    page.wait_text("The callback failed: execution reverted: " + LATE, "Callback failed", "Call with a callback to")
    page.wait_text("Success, but a message failed")
    assert page.evaluate(FIRST).startswith("The callback failed")
    page.open(home + callback)
    page.wait_text("The transaction failed: execution reverted: " + LATE)
    assert page.evaluate(FIRST).startswith("The transaction failed")


def test_custom_errors_and_out_of_gas_are_shown_by_name(page: Page, cluster: NodeCluster, home: str) -> None:
    short = OUTBOX_CONTRACT.encode_call("send", 1, OUTBOX, COIN, 100_000, known_account(7).address, b"")
    unpaid = send(cluster, 7, to=OUTBOX, value=COIN, data="0x" + short.hex(), gas=400_000)
    page.open(f"{home}#/shard/0/tx/{unpaid['transactionHash']}")
    page.wait_text("The transaction failed: execution reverted: FeeShort(")
    starved = send(cluster, 7, to=OUTBOX, value=COIN, data="0x" + short.hex(), gas=25_000)
    page.open(f"{home}#/shard/0/tx/{starved['transactionHash']}")
    page.wait_text("The transaction failed: out of gas")


def test_explorer_decodes_calls_with_the_abis_from_the_node_config(page: Page, cluster: NodeCluster, home: str) -> None:
    sent = send(cluster, 7, to=known_account(6).address, data="0x" + SHOP.encode_call("giveBack", 3).hex(), gas=100_000)
    page.open(f"{home}#/shard/0/tx/{sent['transactionHash']}")
    page.wait_text(".giveBack(3) no code")


def test_without_a_state_dump_search_finds_contracts_in_recent_history(page: Page, cluster: NodeCluster, home: str) -> None:
    direct = send(cluster, 7, 1, data="0x" + SHOP.bytecode.hex(), gas=3_000_000)["contractAddress"]
    send(cluster, 7, 0, to=DEPLOYER, data="0x" + (bytes(32) + SHOP.bytecode).hex(), gas=3_000_000)
    page.open(home + "#/search/tickets")
    page.wait_text("on shard 0", "on shard 1", "Not every contract could be checked")
    assert created_address(bytes(32), SHOP.bytecode).lower() in page.text().lower()
    page.click(f"main a[href*='{direct}']")
    wait_result(page, "SEATS", "3")
    assert "Account 0" in page.text()
    assert "check the address before you send" in page.text()


def test_a_replaced_transaction_is_found_and_leads_to_its_replacement(page: Page, cluster: NodeCluster, home: str) -> None:
    client, account = cluster.client(0, 0), known_account(7)
    behind_a_gap = next_nonce(client, account) + 1_000
    replaced, replacement = (
        client.call("eth_sendRawTransaction", sign(account, 735_700, behind_a_gap, to=OUTBOX, maxFeePerGas=fee, maxPriorityFeePerGas=fee))
        for fee in (GWEI, 2 * GWEI)
    )
    client.close()
    page.open(f"{home}#/search/{replaced}")
    page.wait_text("Replaced", "The sender replaced this transaction", "in the mempool")
    assert "Dropped" not in page.text()
    page.click("main .facts a[href*='/tx/']", replacement[:8])
    page.wait_text("Queued (nonce gap)")
