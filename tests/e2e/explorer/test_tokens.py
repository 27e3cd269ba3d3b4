"""A token's page, the transfers at the top of a transaction's page, and refunds and failed messages in an address's history."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from shardnet.testing import Contract, Deployed, Transaction, start_network
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE
from tests.e2e.explorer.sending import OUTBOX
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE, World

MOVEMENTS = "[...document.querySelectorAll('.movements li')].map((one) => one.textContent.replace(/ message 0x\\S+/, ''))"
FACTS = "[...document.querySelectorAll('.token-facts')].map((one) => [...one.querySelectorAll('dt, dd')].map((each) => each.textContent))"
ROWS = "[...document.querySelectorAll('.transactions tbody tr')]"
MARKS = f"{ROWS}.map((row) => [...row.cells[0].querySelectorAll('.pill')].map((one) => one.textContent))"
REFUNDS = f"""{ROWS}.filter((row) => row.cells[3].textContent.startsWith('Refund'))
  .map((row) => [row.cells[1].querySelector('.chain').textContent, row.cells[6].firstChild.title])"""
RECORD_CALLS = """window.calls = [];
const original = fetch;
window.fetch = (url, options) => (options?.body && calls.push(...JSON.parse(options.body)), original(url, options));"""
WARNINGS = "[...document.querySelectorAll('main .notice.bad')].map((one) => one.textContent)"
FITS = "document.documentElement.scrollWidth <= 390"


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    folder = create_project(tmp_path_factory.mktemp("tokens"), "Tokens.sol")
    shutil.copy(Path(__file__).with_name("Strangers.sol"), folder / "src")
    run(folder, "forge", "build")
    with start_network(shards=2, args=["--quiet"], folder=folder) as network:
        yield World.deploy(network)


@pytest.fixture
def page(world: World, clean_page: Page) -> Iterator[Page]:
    world.network.hold_messages()
    recorder = clean_page.send("Page.addScriptToEvaluateOnNewDocument", source=RECORD_CALLS)
    yield clean_page
    clean_page.send("Page.removeScriptToEvaluateOnNewDocument", **recorder)
    clean_page.open("about:blank")
    world.network.release_messages()


def short(address: str) -> str:
    return f"{address[:8]}…{address[-6:]}"


def label(token: Contract | Deployed) -> str:
    return f"token {token.address[:6]}…{token.address[-4:]}"


def expect(page: Page, script: str, value: object) -> None:
    """Wait until an expression has a value."""
    page.wait(f"JSON.stringify({script}) === JSON.stringify({json.dumps(value)})")


def visit(page: Page, world: World, route: str) -> None:
    page.open(f"{world.network.explorer}#/{route}")


def movements_of(page: Page, world: World, shard: int, transaction: str) -> list[str]:
    visit(page, world, f"shard/{shard}/tx/{transaction}")
    page.wait(f"{MOVEMENTS}.length")
    return list(page.evaluate(MOVEMENTS))


def facts_of(page: Page, world: World, token: Contract | Deployed) -> list[dict[str, str]]:
    """Open a token's page, and return the facts of each of its panels."""
    visit(page, world, f"address/{token.address}")
    page.wait(f"{FACTS}.length")
    return [dict(zip(texts[::2], texts[1::2], strict=True)) for texts in page.evaluate(FACTS)]


def dress(puppet: Contract, **getters: int | str | bytes) -> Contract:
    """Make a `Puppet` an ERC-20 whose getters return these values."""
    arguments = {"balanceOf": "address", "sent": "uint32", "arrived": "uint32", "returned": "uint32"}
    for name, value in ({"totalSupply": 2_500_000, "balanceOf": 0} | getters).items():
        output = value if isinstance(value, bytes) else encode(("string" if isinstance(value, str) else "uint256",), (value,))
        puppet.write.set(f"{name}({arguments.get(name, '')})", output)
    return puppet


def calls_of(page: Page, method: str) -> list[Any]:
    return [call["params"][0] for call in page.evaluate("calls") if call["method"] == method]


def test_standard_token_has_its_supply_on_each_shard_and_one_movement_between_them(page: Page, world: World) -> None:
    alice, bob = world.network.accounts[:2]
    world.network.release_messages()
    token = world.network.deploy_token("Pebble", "PBL", 1000 * COIN)
    world.network.hold_messages()
    sent = token.on[0].write.sendTo(1, bob, 25 * COIN // 10, value=FEE)
    common = {"Name": "Pebble", "Symbol": "PBL", "Decimals": "18", "Supply on Shard 0": "997.5", "Total supply": "1,000"}
    assert facts_of(page, world, token) == [common | {"Supply on Shard 1": "0", "In flight": "2.5"}]
    assert page.evaluate("document.querySelector('h1').textContent") == "Token Pebble"
    line = f"2.5 PBL {label(token)} {{}} from {short(alice)} on Shard 0 to {short(bob)} on Shard 1"
    assert movements_of(page, world, 0, sent.hash) == [line.format("In flight")]
    first = "[...document.querySelector('main .panel').querySelectorAll('dt')].map((one) => one.textContent)"
    assert page.evaluate(first) == ["From", "To", "Transferred", "Value"]
    call, result = world.deliver("0>1", "1>0")
    expect(page, MOVEMENTS, [line.format("Arrived")])
    for shard, delivery in ((1, call), (0, result)):
        assert movements_of(page, world, shard, delivery.id) == [line.format("Arrived")]
    assert facts_of(page, world, token) == [common | {"Supply on Shard 1": "2.5"}]

    failing = token.on[0].write.sendTo(1, bob, 25 * COIN // 10, value=FEE)
    world.deliver("0>1 out-of-gas")
    assert movements_of(page, world, 0, failing.hash) == [line.format("Failed, refunding")]
    world.deliver("1>0")
    expect(page, MOVEMENTS, [line.format("Failed, refunded")])


def test_token_on_the_base_is_added_up_and_a_failed_send_is_not_called_refunded(page: Page, world: World) -> None:
    alice, bob = world.network.accounts[:2]
    here = world.token.on[0].write
    here.mint(alice, 10 * COIN - 2000)
    sends = [here.sendTo(1, bob, 2 * COIN, value=FEE) for _ in range(2)]
    world.deliver("0>1", "0>1 skip", "1>0")
    line = f"2 OPN {label(world.token)} {{}} from {short(alice)} on Shard 0 to {short(bob)} on Shard 1"
    assert [movements_of(page, world, 0, one.hash) for one in sends] == [[line.format("Arrived")], [line.format("Failed")]]
    (facts,) = facts_of(page, world, world.token)
    assert [facts[name] for name in ("Supply on Shard 0", "Supply on Shard 1", "On all shards")] == ["6", "2", "8"]


def test_transfers_that_a_delivery_causes_are_listed_with_the_send(page: Page, world: World) -> None:
    world.token.on[0].write.mint(world.payer, COIN)
    sent = world.payer.write.pay(1, world.receiver, COIN, b"bounce", 100_000, value=FEE)
    world.network.release_messages()
    world.network.wait_for_messages(sent)
    ends = [f"{short(world.payer.address)} on Shard 0", f"{short(world.receiver.address)} on Shard 1"]
    expected = [f"1 OPN {label(world.token)} Arrived from {start} to {end}" for start, end in (ends, ends[::-1])]
    assert movements_of(page, world, 0, sent.hash) == expected


def test_nfts_and_coins_cross_as_what_they_are(page: Page, world: World) -> None:
    alice, bob = world.network.accounts[:2]
    world.network.release_messages()
    nft = world.network.deploy_nft("Stone", "STN")
    minted = nft.on[0].write.mint(alice, "uri")
    number = next(one for one in minted.events if one.name == "Transfer").args["tokenId"]
    assert movements_of(page, world, 0, minted.hash) == [f"NFT {number} STN {label(nft)} minted to {short(alice)} on Shard 0"]
    route = f"Arrived from {short(alice)} on Shard 0 to {short(bob)} on Shard 1"
    paid = world.network.shards[0].send(OUTBOX, OUTBOX_CONTRACT.encode_call("transfer", 1, bob), value=3 * COIN // 2)
    for sent, moved in ((paid, "1.5 coins"), (nft.on[0].write.sendTo(1, bob, number, value=FEE), f"NFT {number} STN {label(nft)}")):
        world.network.wait_for_messages(sent)
        assert movements_of(page, world, 0, sent.hash) == [f"{moved} {route}"]
    supplies = {"Supply on Shard 0": "0 NFTs", "Supply on Shard 1": "1 NFT", "On all shards": "1 NFT"}
    assert facts_of(page, world, nft) == [{"Name": "Stone", "Symbol": "STN"} | supplies]


def test_unrelated_tokens_at_one_address_are_not_added_up(page: Page, world: World) -> None:
    world.network.release_messages()
    token = world.network.deploy_everywhere("Puppet", args=[1])
    for one in token.on:
        dress(one, name="Dollar", symbol="USD", decimals=6)
    plain = {"Name": "Dollar", "Symbol": "USD", "Decimals": "6"}
    assert facts_of(page, world, token) == [plain | {f"Supply on Shard {shard}": "2.5"} for shard in range(2)]
    page.wait_text("2 separate tokens")
    assert page.evaluate(WARNINGS) == []
    page.open("about:blank")
    for one, name in zip(token.on, ("Gold", "Silver"), strict=True):
        dress(one, name=name, sent=0, arrived=0, returned=0)
    assert [(facts["Name"], len(facts)) for facts in facts_of(page, world, token)] == [("Gold", 4), ("Silver", 4)]


@pytest.mark.parametrize("difference", [None, "name", "symbol", "decimals", "code", "no token", "no contract"])
def test_page_warns_if_a_token_that_crosses_shares_its_address_with_another_contract(
    page: Page, world: World, difference: str | None
) -> None:
    world.network.release_messages()
    token = world.network.deploy_everywhere("Puppet", args=[99])
    getters = {"name": "Gold", "symbol": "GLD", "decimals": 6, "sent": 0, "arrived": 0, "returned": 0}
    others = {"name": {"name": "Lead"}, "symbol": {"symbol": "PB"}, "decimals": {"decimals": 18}}
    dress(token.on[0], **getters)
    dress(token.on[1], **getters | others.get(difference, {}))
    shard = world.network.shards[1]
    codes = {"code": shard.rpc("eth_getCode", token.address, "latest") + "00", "no token": "0x00", "no contract": "0x"}
    if difference in codes:
        shard.rpc("anvil_setCode", token.address, codes[difference])
    facts_of(page, world, token)
    warning = "Do not trust the token on shard 0: its address holds a different contract on shard 1"
    assert [text.partition(".")[0] for text in page.evaluate(WARNINGS)] == ([] if difference in (None, "no contract") else [warning])


def test_contract_that_returns_a_word_for_every_call_is_no_token(page: Page, world: World) -> None:
    visit(page, world, f"address/{world.network.create('Sponge', shard=0).address}")
    page.wait("calls.some(({ params }) => params[0]?.input?.startsWith('0x01ffc9a7'))")
    page.wait_text("Searched blocks", "No events were found")
    assert page.evaluate(FACTS) == []


UNITS = ", so amounts are in base units"
STRANGE = {
    "markup": ({"name": HOSTILE, "symbol": "<b>x</b>", "decimals": 0}, [HOSTILE, "<b>x</b>", "0", "2,500,000"]),
    "direction": (
        {"name": "a\u202eb\u061c\n\U000e0041", "symbol": "\u3164", "decimals": 6},
        ["a\\u202eb\\u061c\\u000a\\u{e0041}", "\\u3164", "6", "2.5"],
    ),
    "bytes32": ({"name": b"Maker".ljust(32, b"\0"), "symbol": b"MKR".ljust(32, b"\0"), "decimals": 6}, ["Maker", "MKR", "6", "2.5"]),
    "long": ({"name": "💎" * 90, "symbol": "W" * 500, "decimals": 6}, ["💎" * 80 + "…", "W" * 24 + "…", "6", "2.5"]),
    "reverting": ({}, ["not reported", "not reported", "not reported" + UNITS, "2,500,000 units"]),
    "burning": (dict.fromkeys(("name", "symbol", "decimals"), b"1"), ["not reported"] * 2 + ["not reported" + UNITS, "2,500,000 units"]),
    "decimals": ({"name": " ", "symbol": "D", "decimals": 255}, ["not reported", "D", "255, which is too many" + UNITS, "2,500,000 units"]),
    "coins": ({"name": "Coin", "symbol": "coins", "decimals": 6}, ["Coin", "coins", "6", "2.5"]),
}


@pytest.mark.parametrize(("getters", "shown"), STRANGE.values(), ids=STRANGE)
def test_strange_getters_stay_text_and_an_amount_names_its_contract(page: Page, world: World, getters: Any, shown: list[str]) -> None:
    alice, bob = world.network.accounts[:2]
    token = dress(world.network.create("Puppet", args=[0], shard=0), **getters)
    page.resize(390, 844)
    (facts,) = facts_of(page, world, token)
    assert list(facts.values()) == shown
    assert page.evaluate(f"{FITS} && !window.hacked && !document.querySelector('main img, main script')")
    symbol = "" if shown[1] == "not reported" else shown[1] + " "
    line = f"{shown[3]} {symbol}{label(token)} from {short(alice)} to {short(bob)} on Shard 0"
    assert movements_of(page, world, 0, token.write.announce(alice, bob, 2_500_000, 1).hash) == [line]
    assert page.evaluate(FITS)
    getter_calls = [call for call in calls_of(page, "eth_call") if call["to"] == token.address.lower()]
    assert {call.get("gas") for call in getter_calls} == {hex(150_000)}


def test_forged_events_make_no_arrival(page: Page, world: World) -> None:
    alice, bob = world.network.accounts[:2]
    world.network.release_messages()
    token = world.network.deploy_everywhere("Puppet", args=[2])
    start = f"5 units {label(token)}"
    puppet = token.on[0]
    assert movements_of(page, world, 0, puppet.write.pretend(bob, 5).hash) == [f"{start} burned from {short(alice)} on Shard 0"]
    sent = puppet.write.pretend(bob, 5, value=FEE)
    world.network.wait_for_messages(sent)
    assert movements_of(page, world, 0, sent.hash) == [f"{start} Not confirmed from {short(alice)} on Shard 0 to {short(bob)} on Shard 1"]


TOTALS = """Object.fromEntries([...document.querySelectorAll('.totals .facts > div')].map((row) =>
  [row.firstChild.textContent, row.querySelector('.num')?.title ?? row.lastChild.textContent]))"""


def test_page_shows_the_totals_of_the_transaction_and_its_messages(page: Page, world: World) -> None:
    network = world.network
    alice, bob = network.accounts[:2]
    before = network.shards[0].balance(alice)
    data = OUTBOX_CONTRACT.encode_call("callWithCallback", 1, bob, 5, 50_000, 50_000, alice, b"")
    sent = network.shards[0].send(OUTBOX, data, value=FEE, sender=alice)
    visit(page, world, f"shard/0/tx/{sent.hash}")
    expect(page, "document.querySelector('.totals .pill')?.textContent", "So far")
    network.release_messages()
    call, result = network.wait_for_messages(sent)
    gas = [int(each.receipt["gasUsed"], 16) for each in (sent, call, result)]
    costs = [used * int(each.receipt["effectiveGasPrice"], 16) for used, each in zip(gas, (sent, call, result), strict=True)]
    paid = FEE + costs[0]
    totals = {
        "Total gas used": f"{sum(gas):,}",
        "Gas by shard": f"{gas[0] + gas[2]:,} on Shard 0{gas[1]:,} on Shard 1",
        "Total fees": f"{sum(costs)} wei",
        "Paid": f"{paid} wei",
        "Refunded": f"{network.shards[0].balance(alice) - before + paid} wei",
    }
    expect(page, TOTALS, totals)
    assert page.evaluate("document.querySelector('.totals .pill')") is None
    visit(page, world, f"shard/1/tx/{call.id}")
    page.wait_text("Started by")
    assert page.evaluate(TOTALS).items() > totals.items()


def test_many_tokens_and_messages_cause_a_bounded_number_of_requests(page: Page, world: World) -> None:
    crowd = world.network.create("Crowd", shard=0)
    assert len(movements_of(page, world, 0, crowd.write.gather(60).hash)) == 50
    page.wait_text("The first 50 transfers are shown")
    assert len([call for call in calls_of(page, "eth_call") if call.get("input") == "0x95d89b41"]) == 20
    for _ in range(2):
        crowd.write.scatter(60, value=60)
    page.open("about:blank")
    visit(page, world, f"address/{crowd.address}")
    expect(page, f"{MARKS}.slice(0, 2)", [["In flight", "Not all messages checked"]] * 2)
    assert len(set(calls_of(page, "shard_getCrossShardTransaction"))) == 100


COUNT_READS = """(async (receipt) => {
  const { movementsOf } = await import(new URL("lib/movements.js", location.href));
  let reads = 0;
  const counted = (log) => new Proxy(log, { get: (target, name) => (reads++, target[name]) });
  const outcome = { receipts: [{ shard: 0, receipt: { ...receipt, logs: receipt.logs.map(counted) } }], statuses: [] };
  await movementsOf(null, outcome);
  const first = reads;
  await movementsOf(null, outcome);
  return [first, reads - first];
})"""


def test_flood_of_events_is_read_in_linear_time_and_only_once(page: Page, world: World) -> None:
    sent = world.network.create("Puppet", args=[3], shard=0).write.pretend(world.network.accounts[1], 5, value=FEE)
    receipt = world.network.shards[0].rpc("eth_getTransactionReceipt", sent.hash)
    *messages, burn, announcement = receipt["logs"]
    logs = [*messages, *[burn | {"data": f"0x{6:064x}"}] * 200, *[announcement] * 200]
    movements_of(page, world, 0, sent.hash)
    first, again = page.evaluate(f"{COUNT_READS}({json.dumps(receipt | {'logs': logs})})")
    assert first < 30 * len(logs)
    assert again == 0


def send_call(world: World, sender: str, has_callback: bool) -> Transaction:
    """Send a call to shard 1, with a generous fee."""
    target, data = world.token.address, bytes.fromhex("18160ddd")  # totalSupply()
    if has_callback:
        call = OUTBOX_CONTRACT.encode_call("callWithCallback", 1, target, 0, 100_000, 50_000, sender, data)
    else:
        call = OUTBOX_CONTRACT.encode_call("send", 1, target, 0, 100_000, sender, data)
    return world.network.shards[0].send(OUTBOX, call, value=FEE, sender=sender)


REFUNDED = [
    (False, ["0>1"], 1, []),
    (False, ["0>1 out-of-gas", "1>0"], 0, ["Message failed"]),
    (True, ["0>1", "1>0"], 0, []),
    (True, ["0>1 skip", "1>0"], 0, ["Message failed"]),
    (True, ["0>1", "1>0 skip"], 0, ["Message failed"]),
]


@pytest.mark.parametrize("case", range(len(REFUNDED)))
def test_history_has_one_row_with_the_exact_refund_and_marks_a_failed_message(page: Page, world: World, case: int) -> None:
    has_callback, moves, shard, marks = REFUNDED[case]
    sender = world.network.accounts[3 + case]
    send_call(world, sender, has_callback)
    before = world.network.shards[shard].balance(sender)
    visit(page, world, f"address/{sender}")
    expect(page, MARKS, [["In flight"]])
    world.deliver(*moves)
    refund = world.network.shards[shard].balance(sender) - before
    assert refund > 0
    expect(page, REFUNDS, [[f"Shard {shard}", f"{refund} wei"]])
    expect(page, f"{MARKS}.at(-1)", marks)
    assert page.evaluate(f"{ROWS}[0].cells[3].textContent").startswith("Refund")
