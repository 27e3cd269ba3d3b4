"""The explorer never turns "unknown" into an answer, and recovers when the node is back."""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from node.explorer.site import FOLDER
from primitives.dev_accounts import COIN
from primitives.economy import STAKING
from shard.contracts import OUTBOX_CONTRACT, STAKING_CONTRACT
from shardnet.testing import connect
from tests.e2e.accounts import GWEI, known_account, new_account, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.outages import BUSY, LOST, NO_PEER, TIMEOUT, fail, load, methods_of, recover, settled, wrong_texts
from tests.e2e.explorer.samples import search
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.test_dev import message_of
from tests.shardnet.dev.output.support import BUYER, SHOP, TICKETS, Dev, running_dev

ROUTES = {
    "overview": "/",
    "shardView": "/shard/1",
    "blockView": "/shard/0/block/{block}",
    "transactionView": "/shard/0/tx/{refused}",
    "transactionView of a delivery": "/shard/1/tx/{message}",
    "transactionView of a revert": "/shard/0/tx/{reverted}",
    "transactionView of a token transfer": "/shard/0/tx/{transfer}",
    "transactionView of a queued transaction": "/shard/0/tx/{queued}",
    "transactionView of a replaced transaction": "/shard/0/tx/{replaced}",
    "transactionsView": "/transactions",
    "addressView": "/address/{buyer}",
    "addressView of a token": "/address/{token}",
    "addressView with a nonce gap": "/address/{waiter}",
    "contractView": "/contract/{shop}/1",
    "sourceView": "/contract/{shop}/0/source",
    "messagesView": "/messages",
    "messageView": "/message/{message}",
    "validatorsView": "/validators",
    "beaconView": "/beacon",
    "beaconBlockView": "/beacon/block/1",
    "placementView": "/placement",
    "supplyView": "/supply",
    "economyView": "/economy/{buyer}",
    "revenueView": "/revenue",
    "walletView": "/wallet",
    "faucetView": "/faucet",
    "searchView": "/search/Tickets",
    "searchView of a hash": "/search/{reverted}",
    "searchView of a number": "/search/1",
}
POLLED = {"shard_getNetwork", "shard_getSupply", "shard_getPendingReceipts", "abis.json"}
"""Every page requests these, so they fail only for the views that show their results."""
ALSO_TRUE = {
    "overview": r"^(Transaction hash|Block|Method|From|To|Value|Chain|Transactions)\|",
    "searchView": r"^\|(Tickets|0x\w+ on shards? [01, ]+)$",
    "transactionView": r"^\|Success$",
}
"""Without one shard, older rows of the other shard move up. An incomplete search lists its match instead of opening it.
A transaction whose messages could not be checked says so beside its own status."""
PILLS = "[...document.querySelectorAll('.heading .pill')].map((one) => one.textContent)"
STEPS = "[...document.querySelectorAll('.steps a')].map((one) => [one.textContent, one.href])"
TRANSFER = OUTBOX_CONTRACT.encode_call("transfer", 1, known_account(1).address)


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    with running_dev(tmp_path_factory.mktemp("project"), subprocess.DEVNULL) as dev:
        dev.write_artifact("Tickets", TICKETS)
        yield dev


@pytest.fixture(scope="module")
def subjects(dev: Dev) -> dict[str, str]:
    """Fill the chain, and return the addresses and hashes that `ROUTES` need."""
    shop = dev.deploy_everywhere(SHOP.bytecode)
    _, refused = (dev.send(0, shop, SHOP.encode_call("buy", 2), 21 * COIN // 10) for _ in range(2))
    reverted = dev.send(0, shop, SHOP.encode_call("buy", 2))
    with connect(dev.description["url"], dev.folder) as network:
        token = network.deploy_token("Gold", "GLD", supply=1000)
        transfer = token.on[0].write.sendTo(1, known_account(1).address, 5, value=COIN // 10)
    dev.send(0, "0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("delegate", 0), 50 * COIN)
    waiter, chain_id = known_account(5), dev.description["shards"][0]["chainId"]
    replaced, queued = (
        dev.shards[0].call("eth_sendRawTransaction", sign(waiter, chain_id, 9, to=OUTBOX, maxFeePerGas=fee, maxPriorityFeePerGas=fee))
        for fee in (10 * GWEI, 20 * GWEI)
    )
    addresses = {"shop": shop, "token": token.address, "buyer": BUYER.address, "waiter": waiter.address}
    hashes = {"refused": refused["transactionHash"], "reverted": reverted["transactionHash"], "transfer": transfer.hash}
    return addresses | hashes | {"block": refused["blockHash"], "message": message_of(refused), "replaced": replaced, "queued": queued}


@pytest.fixture
def page(clean_page: Page) -> Iterator[Page]:
    yield clean_page
    clean_page.open("about:blank")


@pytest.fixture
def home(dev: Dev, subjects: dict[str, str]) -> str:
    return f"{dev.description['explorer']}#"


def test_routes_cover_every_view() -> None:
    views = re.findall(r"^  \[[`\"]/.*, (\w+)\],$", (FOLDER / "app.js").read_text(), re.MULTILINE)
    assert set(views) == {name.split()[0] for name in ROUTES}


@pytest.mark.parametrize("view", ROUTES)
def test_view_gives_no_wrong_answer_while_a_request_fails_and_recovers(page: Page, home: str, subjects: dict[str, str], view: str) -> None:
    url = home + ROUTES[view].format(**subjects)
    healthy = load(page, url)
    assert not any("OUTAGE" in text for text in healthy), page.text()
    methods = methods_of(page) if view in ("overview", "supplyView", "searchView") else methods_of(page) - POLLED
    faults = [(f" {method}$", BUSY) for method in sorted(methods)]
    faults += [("^/shard/1 ", NO_PEER), ("^/shard/0 ", TIMEOUT), ("^/shard/", LOST)]
    problems = {}
    for pattern, error in faults:
        problems[pattern, "wrong"] = wrong_texts(healthy, load(page, url, pattern, error), ALSO_TRUE.get(view))
        recovered = recover(page)
        problems[pattern, "not recovered"] = [*(recovered - healthy), *(healthy - recovered)]
    # The node stops while the page is open, and then the page is opened while the node is stopped.
    problems["stopped", "wrong"] = wrong_texts(healthy, fail(page, "."))
    page.evaluate("{ const { hash } = location; location.hash = '#/elsewhere'; setTimeout(() => { location.hash = hash; }); }")
    problems["opened", "wrong"] = wrong_texts(healthy, settled(page))
    recovered = recover(page)
    problems["opened", "not recovered"] = [*(recovered - healthy), *(healthy - recovered)]
    report = "\n".join(f"{case}: {texts}" for case, texts in problems.items() if texts)
    assert not report, report


def test_held_transfer_stays_a_success_when_the_node_stops(page: Page, tmp_path: Path) -> None:
    with running_dev(tmp_path, subprocess.DEVNULL) as dev:
        dev.shards[0].call("dev_holdMessages", True)
        sent = dev.send(0, OUTBOX, TRANSFER, COIN)
        page.open(f"{dev.description['explorer']}#/shard/0/tx/{sent['transactionHash']}")
        page.wait_text("Success", "Messages in flight")
        # The node must stop after a poll has succeeded, and before the page has read the message again.
        page.evaluate("""{ const plain = fetch; window.fetch = (url, options) => (options?.body?.includes('getCrossShardTransaction')
          && !window.isStopped ? new Promise((go) => { (window.held ??= []).push(go); }) : Promise.resolve())
          .then(() => plain(url, options)); }""")
        page.wait("Boolean(window.held)")
    page.evaluate("window.isStopped = true, held.forEach((go) => go())")
    page.wait_text("Not all messages checked")
    assert page.evaluate(PILLS)[0] == "Success"
    page.open("about:blank")
    page.problems[:] = [problem for problem in page.problems if "ERR_CONNECTION" not in problem]


def test_overview_shows_no_figure_that_it_could_not_read(page: Page, home: str) -> None:
    load(page, home + "/", "eth_getBlockByNumber|shard_getPendingReceipts", BUSY)
    tps, in_flight, *_ = page.evaluate("[...document.querySelectorAll('.figure strong')].map((one) => one.textContent)")
    assert tps == in_flight == "\N{EN DASH}"


@pytest.mark.parametrize(("route", "text"), [("/shard/0/block/{}", "Block not found"), ("/search/{}", "Nothing was found")])
def test_missing_block_gives_way_to_the_block(page: Page, dev: Dev, home: str, route: str, text: str) -> None:
    heads = [int(shard.call("eth_blockNumber"), 16) for shard in dev.shards]
    number = max(*heads, int(dev.shards[0].call("shard_getNetwork")["beacon"]["head"]["number"], 16)) + 1
    page.open(home + route.format(number))
    page.wait_text(text)
    dev.shards[0].call("anvil_mine", hex(number - heads[0]))
    page.wait_text(f"Block {number}")


def test_missing_beacon_block_gives_way_to_the_block(page: Page, dev: Dev, home: str) -> None:
    number = int(dev.shards[0].call("shard_getNetwork")["beacon"]["head"]["number"], 16) + 1
    page.open(f"{home}/beacon/block/{number}")
    page.wait_text("Beacon block not found")
    dev.send(0, OUTBOX, TRANSFER, COIN)
    page.wait_text(f"Block {number}", "Block root")


def test_address_page_notices_a_deployment(page: Page, dev: Dev, home: str) -> None:
    address = new_account().address
    page.open(f"{home}/address/{address}")
    page.wait_text("This address has no transactions")
    dev.shards[1].call("anvil_setCode", address, "0x0000")
    page.wait_text("2 bytes", "Read and write")


def test_pending_delegation_shows_its_amount(page: Page, dev: Dev, home: str) -> None:
    dev.send(1, "0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("delegate", 0), 75 * COIN)
    page.open(f"{home}/economy/{BUYER.address}")
    page.wait_text("Delegation of 75 coins: pending")
    assert not re.search(r"Value\s+0 coins", page.text())


@pytest.mark.parametrize("text", ["GLD", "Gold coin"])
def test_search_for_a_token_says_how_to_find_it(page: Page, home: str, text: str) -> None:
    load(page, home + "/")
    search(page, text)
    page.wait_text("nor the names and symbols that tokens report. Enter the token's address")


def test_validators_page_links_only_to_epochs_that_the_node_has(page: Page, dev: Dev, home: str) -> None:
    for _ in range(4):
        dev.shards[0].call("dev_jumpEpoch")
    urls = [home + "/validators"]
    for url in urls:
        load(page, url)
        assert "Members" in page.text(), url
        urls += [target for _, target in page.evaluate(STEPS) if target not in urls]
    assert len(urls) > 1
    load(page, home + "/validators/1")
    assert "Not available" in page.text()
    assert page.evaluate(STEPS)[-1][0] == "Current epoch"
