"""The explorer on `shardnet dev`, with the ticket shop's ABI."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.economy import STAKING
from primitives.hashing import keccak256
from primitives.receipts import alias_of
from shard.contracts import OUTBOX_CONTRACT, STAKING_CONTRACT
from shardnet.testing import connect
from tests.e2e.accounts import known_account, new_account, next_nonce, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.test_explorer import CUT_PARTS
from tests.shardnet.client import test_decoding as decoding
from tests.shardnet.dev.output.support import BUYER, LOGGER, SHOP, TICKETS, Dev, console_call, creation_of, logging_call, running_dev
from tests.shardnet.dev.support import running

LEGS = "[...document.querySelectorAll('.tree > li')].map((one) => one.textContent)"
LISTED = "[...document.querySelectorAll('.transactions tbody td:first-child a')].map((one) => one.title)"
IS_TEXT = "window.hacked === undefined && !document.querySelector('main img, main script')"
STATUS_AFTER_A_LATE_RESPONSE = """(async () => {
  const { messageStatuses } = await import("./lib/progress.js");
  const { clearCaches } = await import("./lib/cache.js");
  const delivered = { id: "0x01", beacon: {}, state: "delivered", source: "0x0", sender: "0x01", to: "0x02", data: "0x" };
  const late = messageStatuses({ beacon: async () => ({ receipts: [delivered] }) }, [delivered]);
  clearCaches();
  await late;
  return messageStatuses({ beacon: async () => null }, [delivered]);
})()"""


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    with running_dev(tmp_path_factory.mktemp("project"), subprocess.DEVNULL) as dev:
        yield dev


@pytest.fixture
def page(clean_page: Page) -> Page:
    return clean_page


@pytest.fixture
def home(dev: Dev) -> str:
    return str(dev.description["explorer"])


def row_of(transaction: str) -> str:
    return f"document.querySelector('.transactions a[title=\"{transaction}\"]')?.closest('tr').innerText"


def message_of(receipt: dict[str, Any]) -> str:
    return str(next(log["topics"][1] for log in receipt["logs"] if log["address"] == OUTBOX))


def test_a_purchase_that_fails_on_the_other_shard_shows_its_custom_error(page: Page, dev: Dev, home: str) -> None:
    shop = dev.deploy_everywhere(SHOP.bytecode)
    sold, refused = (dev.send(0, shop, SHOP.encode_call("buy", 2), 21 * COIN // 10) for _ in range(2))
    page.open(f"{home}#/shard/0/tx/{refused['transactionHash']}")
    page.wait_text("The call failed: execution reverted: 0x" + keccak256(b"SoldOut(uint256,uint256)")[:4].hex())
    dev.write_artifact("Tickets", TICKETS)
    page.wait_text("The call failed: execution reverted: SoldOut(2, 1)", "Tickets.onCrossShardResult(", "count 2")
    send, delivery, callback = page.evaluate(LEGS)
    assert [part for part in ("SendShard 0", "Tickets.buy(2)", "Outbox.callWithCallback(1, ", "emits Ordered(") if part not in send] == []
    assert [part for part in ("DeliveryShard 1", "Failed", "alias of", "Tickets.sell(", "SoldOut(2, 1)") if part not in delivery] == []
    assert [part for part in ("CallbackShard 0", "false, SoldOut(2, 1))", "refund 2.09") if part not in callback] == []
    page.click(".tree > li:last-child a[href*='/tx/']")
    page.wait("document.querySelector('.tree > li:nth-child(3)[aria-current]')?.innerText.includes('Callback')")

    page.open(home + "#/transactions")
    failed = page.wait(row_of(message_of(refused)))
    assert [part for part in ("Failed", "sell", "alias", "Tickets") if part not in failed] == []
    assert "Failed" not in page.evaluate(row_of(message_of(sold)))
    causal = [message_of(refused), refused["transactionHash"], message_of(sold), sold["transactionHash"]]
    assert [each for each in page.evaluate(LISTED) if each in causal] == causal
    page.open(f"{home}#/address/0x{alias_of(0, bytes.fromhex(shop[2:])).hex()}")
    page.wait_text("alias of", "Nobody has a private key for it")
    page.resize(360, 740, is_phone=True)
    for route, text in (
        (f"message/{message_of(refused)}", "emits"),
        ("transactions", "Contract creation"),
        (f"address/{shop}", "Tickets, "),
    ):
        page.open(f"{home}#/{route}")
        page.wait_text(text)
        assert page.evaluate(CUT_PARTS) == [], route


def test_calls_to_an_address_without_code_are_marked_and_transfers_are_not(page: Page, dev: Dev, home: str) -> None:
    nobody = new_account().address
    sent = dev.send(0, OUTBOX, OUTBOX_CONTRACT.encode_call("send", 1, nobody, 0, 100_000, BUYER.address, b""), COIN)
    called, paid = dev.send(0, nobody, b"\1\2\3\4"), dev.send(0, nobody, value=1)
    for receipt, shard in ((sent, 1), (called, 0)):
        page.open(f"{home}#/shard/0/tx/{receipt['transactionHash']}")
        page.wait_text(f"The called address has no code on shard {shard}")
        page.wait("document.querySelector('.tree')?.innerText.includes('no code')")
    page.open(f"{home}#/address/{nobody}")
    rows = [page.wait(row_of(each)) for each in (message_of(sent), called["transactionHash"], paid["transactionHash"])]
    assert ["no code" in row for row in rows] == [True, True, False]


def test_names_from_abis_are_rendered_as_text_not_html(page: Page, dev: Dev, home: str) -> None:
    logger, name = dev.deploy_everywhere(creation_of(LOGGER)), HOSTILE + "\u202e"
    entry = {"type": "function", "name": name, "inputs": [{"name": name, "type": "string"}]}
    dev.write_artifact("Logger", {"contractName": HOSTILE, "abi": [entry], "deployedBytecode": LOGGER.hex()})
    call = keccak256(f"{name}(string)".encode())[:4] + encode(["string"], [HOSTILE])
    page.open(f"{home}#/shard/0/tx/{dev.send(0, logger, call)['transactionHash']}")
    page.wait_text(f'{HOSTILE}.{HOSTILE}\\u202e("{HOSTILE}")')
    assert page.evaluate(IS_TEXT)
    message = OUTBOX_CONTRACT.encode_call("send", 1, logger, 5, 100_000, BUYER.address, logging_call(HOSTILE, fails=True))
    page.open(f"{home}#/shard/0/tx/{dev.send(0, OUTBOX, message, COIN)['transactionHash']}")
    page.wait_text(f'console.log("{HOSTILE}")', "Refund")
    assert page.evaluate(IS_TEXT)


def test_explorer_decodes_proxy_calls_with_the_implementation_abi_and_marks_ambiguous_matches(page: Page, dev: Dev, home: str) -> None:
    for name, artifact in decoding.ARTIFACTS.items():
        dev.write_artifact(name, artifact)
    known, unknown = (dev.deploy_everywhere(creation_of(bytes.fromhex(code))) for code in (decoding.TILL, decoding.TILL + "00"))
    for creation in (decoding.creation(decoding.clone_of(known[2:])), decoding.slot_proxy(known[2:])):
        proxy = dev.deploy_everywhere(bytes.fromhex(creation))
        sent = dev.send(0, proxy, decoding.PAY)["transactionHash"]
        page.open(f"{home}#/shard/0/tx/{sent}")
        page.wait_text(sent, "emits Paid(2, 1)", "returns -7")
        assert "payer 2" in page.evaluate("document.querySelector('.logs').innerText")
        assert "ambiguous" not in page.evaluate("document.querySelector('main').textContent")
        assert str(2**256 - 7) not in page.evaluate("document.querySelector('main').textContent")
    page.open(f"{home}#/shard/0/tx/{dev.send(0, unknown, decoding.PAY)['transactionHash']}")
    page.wait("document.querySelector('.tree')?.textContent.match(/ambiguous/g)?.length === 2")
    assert "ambiguous" in page.evaluate("document.querySelector('.logs').textContent")


def test_vyper_print_call_shows_its_values(page: Page, dev: Dev, home: str) -> None:
    call = console_call("log(string,bytes)", "(uint8,(bool,string)[])", encode(["uint8", "(bool,string)[]"], [7, [(True, "a")]]))
    page.open(f"{home}#/shard/0/tx/{dev.send(0, dev.deploy_everywhere(creation_of(LOGGER)), bytes(1) + call)['transactionHash']}")
    page.wait_text('console.log(7, [(true, "a")])')


def read_pages(page: Page, url: str) -> list[list[str]]:
    pages = []
    while url:
        page.evaluate("document.querySelector('.pager')?.remove()")
        page.open(url)
        page.wait("Boolean(document.querySelector('.transactions .pager'))")
        pages.append(page.evaluate(LISTED))
        url = page.evaluate("document.querySelector('.pager a[rel=next]')?.href")
    return pages


def test_pagination_lists_every_transaction_once_even_if_a_block_spans_two_pages(page: Page, dev: Dev, home: str) -> None:
    receiver, sender, client = new_account().address, known_account(1), dev.shards[1]
    oldest = [dev.send(shard, receiver, value=1)["transactionHash"] for shard in (0, 1)]
    dev.shards[0].call("anvil_mine", hex(210))
    client.call("evm_setAutomine", False)
    nonce = next_nonce(client, sender)
    block = [client.call("eth_sendRawTransaction", sign(sender, 735_701, nonce + i, to=receiver, value=1)) for i in range(30)]
    client.call("evm_mine")
    client.call("evm_setAutomine", True)
    history = read_pages(page, f"{home}#/address/{receiver}")
    assert [len(each) for each in history] == [25, 7]
    for pages in (history, read_pages(page, home + "#/transactions")):
        listed = [each for rows in pages for each in rows]
        assert [each for each in listed if each in block] == block[::-1]
        assert [listed.count(each) for each in oldest] == [1, 1]


def test_explorer_refreshes_after_evm_revert_and_does_not_report_an_idle_chain_as_stalled(page: Page, dev: Dev, home: str) -> None:
    snapshot = dev.shards[0].call("evm_snapshot")
    undone = dev.send(0, BUYER.address, value=1)["transactionHash"]
    page.open(home + "#/transactions")
    page.wait(row_of(undone))
    dev.shards[0].call("evm_revert", snapshot)
    again = dev.send(0, BUYER.address, value=2)["transactionHash"]
    page.wait(row_of(again))
    assert undone not in page.evaluate(LISTED)
    page.open(home + "#/")
    page.wait_text("one process, no peers")
    page.evaluate("{ const now = Date.now; Date.now = () => now() + 3_600_000; }")
    page.wait("[...document.querySelectorAll('time')].some((one) => one.innerText.endsWith('h ago') || one.innerText.endsWith('min ago'))")
    assert page.evaluate("document.querySelector('#banner').textContent") == ""


def test_message_status_that_is_in_flight_during_a_revert_is_not_cached(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("one process, no peers")
    assert page.evaluate(STATUS_AFTER_A_LATE_RESPONSE) == [None]


def test_explorer_abi_decoder_round_trips_values_and_rejects_malformed_data(page: Page, home: str) -> None:
    pair = {"type": "tuple[]", "components": [{"type": "int8"}, {"type": "string[2]"}]}
    parameters = [{"type": "uint16[2][]"}, pair, {"type": "tuple", "components": [{"type": "bool"}, {"type": "bytes2"}]}, {"type": "bytes"}]
    values = [[[1, 2], [3, 4]], [(-5, ["a", "é"])], (True, b"\1\2"), b"\3"]
    good = encode(["uint16[2][]", "(int8,string[2])[]", "(bool,bytes2)", "bytes"], values)
    overlapping = encode(["uint256"] * 203, [32, 200, *[32 * 200] * 200, 200]) + bytes(32 * 200)
    cases = [
        (parameters, good),
        (parameters, good[:-40]),
        ([{"type": "uint8"}], encode(["uint256"], [256])),
        ([{"type": "uint8[]"}], encode(["uint256"] * 2, [32, 2**200])),
        ([{"type": "uint8[][]"}], overlapping),
    ]
    page.open(home)
    page.wait_text("Shard 0")
    given = json.dumps([(types, "0x" + data.hex()) for types, data in cases])
    decoded = page.evaluate(f"""import('/lib/values.js').then(({{ decodeValues }}) => {{
      const plain = ({{ value }}) => (Array.isArray(value) ? value.map(plain) : String(value));
      return {given}.map((one) => decodeValues(...one)?.map(plain) ?? null); }})""")
    assert decoded == [[[["1", "2"], ["3", "4"]], [["-5", ["a", "é"]]], ["true", "0x0102"], "0x03"], None, None, None, None]


def test_beacon_chain_message_is_shown_with_its_final_outcome(page: Page, dev: Dev, home: str) -> None:
    sent = dev.send(0, "0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("topUp", 99), 2 * COIN)
    for route, texts in (
        (f"message/{message_of(sent)}", ("Staking request", "rejected this request (not the owner)")),
        (f"shard/0/tx/{sent['transactionHash']}", ("Rejected", "Beacon")),
        ("messages", ("Rejected", "Staking request")),
    ):
        page.open(f"{home}#/{route}")
        page.wait_text(*texts)
        assert not page.evaluate("/Shard 2|In flight|not yet/i.test(document.querySelector('main').innerText)"), route


def test_explorer_marks_a_message_as_held_until_it_is_delivered_manually(page: Page, dev: Dev, home: str) -> None:
    with connect(str(dev.description["url"])) as network:
        network.hold_messages()
        try:
            sent = network.shards[0].send(OUTBOX, OUTBOX_CONTRACT.encode_call("transfer", 1, b"\x77" * 20), value=1)
            page.open(home + "#/messages")
            page.wait_text("Held")
            page.open(f"{home}#/message/{message_of(sent.receipt)}")
            page.wait_text("This message is held", "dev_deliverMessage 0 1")
            network.deliver_message(0, 1)
            page.wait("!document.querySelector('main').innerText.includes('is held')")
        finally:
            network.release_messages()


def test_explorer_shows_when_an_inner_call_reverted_by_running_out_of_gas(page: Page, dev: Dev, home: str) -> None:
    # With call data, the contract calls itself and then reverts. Without, it reads memory that no gas can pay for.
    starver = dev.deploy_everywhere(creation_of(bytes.fromhex("36600a5763ffffffff515b5f5f5f5f5f305af15f5ffd")))
    page.open(f"{home}#/shard/0/tx/{dev.send(0, starver, bytes(1))['transactionHash']}")
    page.wait_text("The transaction failed: out of gas in an inner call")
    sent = dev.send(0, OUTBOX, OUTBOX_CONTRACT.encode_call("send", 1, starver, 0, 100_000, BUYER.address, bytes(1)), COIN)
    page.open(f"{home}#/message/{message_of(sent)}")
    page.wait_text("The call failed: out of gas in an inner call")


def test_logs_of_coin_transfers_are_shown_as_coins_and_not_as_a_token(page: Page) -> None:
    receiver = new_account().address
    with running("--hardfork", "amsterdam") as amsterdam:
        sent = amsterdam.send(bytes.fromhex(receiver[2:]), 3 * COIN)
        page.open(f"{amsterdam.info['explorer']}#/shard/0/tx/{sent}")
        page.wait_text("Logs (1)", "3 coins from")
        assert page.evaluate("document.querySelector('.tree')") is None
        page.open(f"{amsterdam.info['explorer']}#/address/{receiver}")
        page.wait_text("has not sent or received any token in the searched blocks")
        assert "fffe" not in page.text().lower()
        page.open("about:blank")
