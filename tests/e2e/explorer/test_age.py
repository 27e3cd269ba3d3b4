"""Every view on an old chain: with over 10,000 messages, after a long time in a hidden tab, without old blocks, and with failing reads."""

import json
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.sending import OUTBOX
from tests.shardnet.dev.output.support import BUYER, SHOP, Dev, creation_of, running_dev

REPEAT = bytes.fromhex("604036038060405f375f355b5f5f835f602035615a015af16022573d5f5f3e3d5ffd5b6001900380600b5700")
"""A contract whose call data is a count, wei, and a call of Outbox. It makes that call so many times."""
TRANSFER = OUTBOX_CONTRACT.encode_call("transfer", 1, known_account(1).address)
SKIPPED_BLOCKS = 150_000

NODE = """
  window.calls = []; window.failing = FAILING; window.begins = BEGINS;
  Object.defineProperty(document, 'hidden', { get: () => Boolean(window.isHidden) });
  const plain = window.fetch;
  const errorOf = ({ method, params: [first] }) => {
    if (method === window.failing) return { code: -32000, message: `no ${method} today` };
    const height = method === 'eth_getLogs' ? Number(first.fromBlock) : method === 'eth_getBlockByNumber' ? Number(first) : Infinity;
    return height < window.begins && { code: 4444, message: `the history begins at block ${window.begins}` };
  };
  window.fetch = async (url, options) => {
    if (!options?.body) return plain(url, options);
    const batch = JSON.parse(options.body), replies = await (await plain(url, options)).json();
    window.calls.push(...batch);
    return Response.json(replies.map((reply) => (errorOf(batch[reply.id]) ? { id: reply.id, error: errorOf(batch[reply.id]) } : reply)));
  };
"""
"""Records the page's calls. It refuses the method `FAILING`, and shard blocks before `BEGINS`."""
IS_SETTLED = "Boolean(document.querySelector('main .view')) && !/Loading|Searching…/.test(document.querySelector('main').innerText)"
FILLED = """[...document.querySelectorAll('main .panel')].map((one) => Boolean(one.querySelector('table, dl, svg, ol, ul, .empty')))"""
"""Whether each panel has content."""
FAILED = "[...document.querySelectorAll('main .panel')].map((one) => one.innerText.includes(`no ${window.failing} today`))"


@dataclass
class Old:
    dev: Dev
    home: str
    shop: str
    purchase: str
    block: str
    message: str

    def head(self) -> int:
        return int(self.dev.shards[0].call("eth_blockNumber"), 16)

    def skip(self, blocks: int) -> None:
        for shard in self.dev.shards:
            shard.call("anvil_mine", hex(blocks))


@pytest.fixture(scope="module")
def old(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Old]:
    with running_dev(tmp_path_factory.mktemp("project"), subprocess.DEVNULL) as dev:
        shop = dev.deploy_everywhere(SHOP.bytecode)
        old = Old(dev, str(dev.description["explorer"]), shop, "", "", "")
        old.skip(SKIPPED_BLOCKS)
        purchase = dev.send(0, shop, SHOP.encode_call("buy", 1), 11 * COIN // 10)
        old.purchase = purchase["transactionHash"]
        old.block = purchase["blockHash"]
        old.message = next(log["topics"][1] for log in purchase["logs"] if log["address"] == OUTBOX)
        yield old


def load(page: Page, old: Old, route: str, failing: str | None = None, begins: int = 0) -> None:
    """Open a route in a new document, and wait until no panel is loading."""
    page.open("about:blank")
    page.wait("location.href === 'about:blank'")
    source = "{" + NODE.replace("FAILING", json.dumps(failing)).replace("BEGINS", str(begins)) + "}"
    script = page.send("Page.addScriptToEvaluateOnNewDocument", source=source)["identifier"]
    page.open(f"{old.home}#{route}")
    page.wait(IS_SETTLED)
    page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)


def routes_of(old: Old) -> list[str]:
    lists = ["/", "/shard/0", "/shard/0/from/70000", "/beacon", "/transactions", "/messages", "/placement", "/validators", "/supply"]
    details = [f"/shard/0/block/{old.block}", f"/shard/0/tx/{old.purchase}", f"/message/{old.message}", f"/address/{old.shop}"]
    return [*lists, *details, f"/economy/{BUYER.address}", "/revenue", "/search/Tickets"]


def test_no_view_fails_or_searches_beyond_the_limits_of_a_node(clean_page: Page, old: Old) -> None:
    # Skipped blocks do not count toward the limits of `dev`, so the requests are checked here.
    for route in routes_of(old):
        load(clean_page, old, route)
        assert "could not be" not in clean_page.text(), route
        for call in clean_page.evaluate("calls.filter(({ method }) => ['eth_getLogs', 'trace_filter'].includes(method))"):
            first, last = (int(call["params"][0][end], 16) for end in ("fromBlock", "toBlock"))
            assert 0 <= last - first < (100_000 if call["method"] == "eth_getLogs" else 10_000), (route, call)


@pytest.mark.parametrize(("route", "blocks"), [("/", 10_000), ("/messages", 10_000), ("/placement", 100_000), ("/address/SHOP", 10_000)])
def test_view_names_the_blocks_that_it_searched(clean_page: Page, old: Old, route: str, blocks: int) -> None:
    head = old.head()
    load(clean_page, old, route.replace("SHOP", old.shop))
    clean_page.wait_text(f"Searched blocks {head - blocks + 1:,} to {head:,} of shard 0")
    load(clean_page, old, route.replace("SHOP", old.shop), begins=head - 5)
    clean_page.wait_text(f"Searched blocks {head - 5:,} to {head:,} of shard 0", "This node does not have older blocks of shard")
    assert "could not be read" not in clean_page.text()


def test_lists_show_the_blocks_that_a_node_without_history_has(clean_page: Page, old: Old) -> None:
    head = old.head()
    load(clean_page, old, "/shard/0", begins=head - 5)
    clean_page.wait_text(f"This node does not have block {head - 6:,} or earlier blocks")
    assert clean_page.evaluate("document.querySelectorAll('main tbody tr').length") == 6
    load(clean_page, old, "/transactions", begins=head - 5)
    clean_page.wait_text(f"Searched blocks {head - 5:,} to {head:,} of shard 0", "Transactions of shard 0 are missing")


@pytest.mark.parametrize(
    ("route", "methods"),
    [
        ("/", "eth_getLogs eth_getBlockByNumber beacon_getBlock shard_getSupply shard_getPendingReceipts"),
        ("/messages", "eth_getLogs"),
        ("/shard/0", "eth_getBlockByNumber"),
        ("/shard/0/block/BLOCK", "eth_getBlockReceipts"),
        ("/beacon", "beacon_getBlock"),
        ("/address/SHOP", "shard_getBalances ots_searchTransactionsBefore eth_getLogs"),
        ("/placement", "shard_getLoad shard_getAffinity shard_advisePlacement eth_getLogs"),
        ("/validators", "beacon_getValidators beacon_getCommittees"),
        ("/economy/SHOP", "beacon_getEconomyHistory beacon_getStakes beacon_getDelegations"),
        ("/revenue", "shard_getRevenue"),
        ("/search/0x" + "ab" * 32, "eth_getBlockByHash"),
    ],
)
def test_failing_read_is_reported_and_stops_no_other_panel(clean_page: Page, old: Old, route: str, methods: str) -> None:
    route = route.replace("SHOP", old.shop).replace("BLOCK", old.block)
    load(clean_page, old, route)
    healthy = clean_page.evaluate(FILLED)
    for method in methods.split():
        load(clean_page, old, route, failing=method)
        clean_page.wait_text(f"no {method} today")
        clean_page.wait(f"{json.dumps(healthy)}.every((wanted, i) => !wanted || {FILLED}[i] || {FAILED}[i])")
        assert clean_page.evaluate("document.querySelector('#banner').textContent") == ""
        if not route.startswith("/search") and method not in ("ots_searchTransactionsBefore", "beacon_getCommittees"):
            clean_page.evaluate("window.failing = null")
            clean_page.wait("!document.querySelector('main').innerText.includes(' today')")


def test_hidden_tab_catches_up_after_more_messages_than_one_request_may_return(clean_page: Page, old: Old) -> None:
    repeat = old.dev.send(0, None, creation_of(REPEAT))["contractAddress"]
    shard = old.dev.shards[0]
    old.skip(100)
    load(clean_page, old, "/")
    clean_page.evaluate("window.isHidden = true")
    fields = {"to": repeat, "value": 300, "gas": 16_000_000, "data": (300).to_bytes(32) + (1).to_bytes(32) + TRANSFER}
    for _ in range(34):
        raw = sign(BUYER, old.dev.description["shards"][0]["chainId"], next_nonce(shard, BUYER), **fields)
        receipt = shard.call("eth_getTransactionReceipt", shard.call("eth_sendRawTransaction", raw))
        assert len(receipt["logs"]) >= 300
    old.skip(100)
    clean_page.evaluate("window.isHidden = false")
    newest = [log["topics"][1] for log in receipt["logs"] if log["address"] == OUTBOX][-1]
    for link in (f"/shard/0/block/{old.head()}", f"/message/{newest}", f"/shard/1/tx/{newest}"):
        clean_page.wait(f"Boolean(document.querySelector('main a[href=\"#{link}\"]'))")
