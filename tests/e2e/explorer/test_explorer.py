"""The explorer in a browser against a live network."""

import json
from pathlib import Path

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from tests.e2e.accounts import known_account, new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE, LOG, init_code
from tests.e2e.explorer.sending import CHAIN_IDS, OUTBOX, send
from tests.e2e.explorer.wallet.form import wait_grant
from tests.e2e.harness import SHARDS, NodeCluster, balance, is_free, lines_of, wait_for
from tests.e2e.joining.guest import joining

HEIGHT = "Number(document.querySelectorAll('.card .height')[1]?.textContent.replace(/,/g, ''))"


def test_overview_updates_live_over_websockets(page: Page, cluster: NodeCluster, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0", "Shard 1", "Beacon chain", "Balanced", "Messages in flight", "Base fee")
    first = page.wait(HEIGHT)
    page.wait(f"{HEIGHT} > {first} + 1")
    assert page.wait("document.querySelectorAll('.weave-block').length") > 3
    assert page.wait("document.querySelectorAll('.weave-thread').length") > 0
    assert page.evaluate("document.querySelector('#banner').textContent") == ""
    assert set(page.sockets) == {f"ws://127.0.0.1:{cluster.options.rpc_port}/shard/{shard}" for shard in range(SHARDS)}
    assert page.heads > 0


def test_each_node_serves_an_explorer_that_queries_that_node(page: Page, cluster: NodeCluster) -> None:
    page.open(f"http://127.0.0.1:{cluster.options.metrics_port + 1}/")
    page.wait_text("Shard 0", "Balanced")
    assert any(url.startswith(cluster.options.url(1)) for url in page.requests)


def test_links_lead_from_a_block_to_its_transaction_and_addresses(page: Page, cluster: NodeCluster, home: str) -> None:
    receiver = new_account().address
    receipt = send(cluster, 1, to=receiver, value=3 * COIN // 2)
    number = int(receipt["blockNumber"], 16)
    page.open(home + "#/shard/0")
    page.click(f"td a[href$='/{number}']", f"{number:,}")
    page.wait_text(f"Block {number:,}", "Base fee", receipt["blockHash"], "1.5")
    page.click("td a", receipt["transactionHash"][:8])
    page.wait_text("Success", receipt["transactionHash"], "21,000 of 21,000", "Dynamic fee (EIP-1559)")
    page.click("dd a", receiver)
    page.wait_text("On all shards", receiver, "1.5 coins")
    page.wait_text("Total balance 1.5 coins")
    page.wait_text("Transactions", receipt["transactionHash"][:8], known_account(1).address[:8])
    again = send(cluster, 1, to=receiver, value=COIN)
    page.wait_text(again["transactionHash"][:8])
    page.open(f"{home}#/address/{new_account().address}")
    page.wait_text("This address has no transactions.")


def test_explorer_writes_and_validates_address_checksums(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    accounts = [new_account().address for _ in range(20)]
    write = "import('/lib/checksum.js').then(({ withChecksum }) => %s.map(withChecksum))"
    assert page.evaluate(write % json.dumps([address.lower() for address in accounts])) == accounts
    wrong = accounts[0].swapcase().replace("X", "x", 1)
    page.fill("#query", wrong)
    page.press("Enter", 13, "\r")
    page.wait_text("wrong checksum (EIP-55)", wrong)


@pytest.mark.parametrize(("shown", "is_phone"), [(1280, False), (360, True)])
def test_message_page_draws_every_step_of_a_delivered_transfer(
    page: Page, cluster: NodeCluster, home: str, shown: int, is_phone: bool
) -> None:
    told = cluster.command("send", "--from", "2", "--to", "5", "--value", "1.5", "--to-shard", "1", "--wait", "finalized", "--json")
    steps = lines_of(told)
    assert steps[-1]["step"] == "finalized", told.stdout + told.stderr
    life = cluster.client().call("shard_getCrossShardTransaction", steps[0]["hash"])["receipts"][0]
    page.resize(shown, 800, is_phone=is_phone)
    page.open(f"{home}#/message/{life['id']}")
    page.wait_text("Delivered", "1.5 coins")
    page.wait("document.querySelectorAll('.life-list li.done').length === 8")
    names = page.evaluate("[...document.querySelectorAll('.life-list strong')].map((one) => one.textContent)")
    assert names == ["Queued", "Sent", "Confirmed", "Crosslinked", "Finalized", "Received", "Delivered", "Finalized"]
    assert page.evaluate("document.querySelectorAll('.life-drawing circle').length") == 8
    assert page.evaluate("document.querySelectorAll('.life-way.done').length") == 7
    drawn = page.evaluate("document.querySelector('.life-drawing').textContent")
    for step in ("sent", "crosslink", "delivery"):
        assert f"#{int(life[step]['block']['number'], 16):,}" in drawn


def test_message_page_draws_a_failed_call_with_its_refund(page: Page, cluster: NodeCluster, home: str) -> None:
    contract = send(cluster, 3, 1, data="0x" + init_code().hex(), gas=500_000)["contractAddress"]
    sender, gas = known_account(3).address, 100_000
    source = cluster.client(0, 0)
    quote = "0x" + OUTBOX_CONTRACT.encode_call("quote", 1, gas).hex()
    fee = int(source.call("eth_call", {"to": OUTBOX, "data": quote}, "latest"), 16) + 10**15
    data = "0x" + OUTBOX_CONTRACT.encode_call("send", 1, contract, COIN, gas, sender, b"\x01").hex()
    receipt = send(cluster, 3, 0, to=OUTBOX, value=COIN + fee, data=data, gas=400_000)
    assert receipt["status"] == "0x1"
    page.open(f"{home}#/message/{receipt['logs'][0]['topics'][1]}")
    page.wait_text("Call failed", "Refund crosslinked", "Refunded")
    page.wait("document.querySelectorAll('.life-list li.todo, .life-list li.next').length === 0")
    assert page.evaluate("document.querySelectorAll('.life-way.bad').length") == 1
    assert page.evaluate("document.querySelectorAll('.life-drawing circle').length") == 10
    assert page.evaluate("(({ width, height }) => width > 2 * height)(document.querySelector('.life-drawing').getBoundingClientRect())")


def test_message_page_shows_the_callback_as_the_last_step_of_a_call(page: Page, cluster: NodeCluster, home: str) -> None:
    contract = send(cluster, 3, 1, data="0x" + init_code().hex(), gas=500_000)["contractAddress"]
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, contract, 100_000, 30_000, known_account(3).address, b"\x01")
    receipt = send(cluster, 3, 0, to=OUTBOX, value=COIN // 10, data="0x" + call.hex(), gas=400_000)
    assert receipt["status"] == "0x1"
    page.open(f"{home}#/message/{receipt['logs'][0]['topics'][1]}")
    page.wait_text("Call with a callback", "Call failed", "Callback", "Gas limit 30,000, reports that the call failed, ran in block")
    assert page.evaluate("document.body.innerText").split("Input data")[1].split()[0] == "0x01"
    page.wait("document.querySelectorAll('.life-list li.todo, .life-list li.next').length === 0")


def test_html_in_contract_strings_is_shown_as_text_and_never_executed(page: Page, cluster: NodeCluster, home: str) -> None:
    contract = send(cluster, 4, data="0x" + init_code().hex(), gas=500_000)["contractAddress"]
    failed = send(cluster, 4, to=contract, data="0x01", gas=100_000)
    logged = send(cluster, 4, to=contract, data=f"0x{LOG:02x}", gas=100_000)
    for route, proof in (
        (f"shard/0/tx/{failed['transactionHash']}", "The transaction failed: execution reverted: "),
        (f"shard/0/tx/{logged['transactionHash']}", "as text"),
        (f"address/{contract}", "reported name"),
        (f"search/{HOSTILE.replace('%', '')}", "not a valid search"),
    ):
        page.open(home + "#/" + route)
        page.wait_text(proof, HOSTILE)
        assert page.evaluate("window.hacked === undefined && !document.querySelector('main img, main script')")


def test_search_finds_addresses_blocks_and_transactions(page: Page, cluster: NodeCluster, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    page.evaluate("document.body.focus()")
    page.press("/", 191, "/")
    page.wait("document.activeElement.id === 'query'")

    def search(text: str) -> None:
        page.fill("#query", text)
        page.press("Enter", 13, "\r")

    search(known_account(0).address)
    page.wait_text("On all shards", known_account(0).address)
    search("1")
    page.wait_text("Block 1 of shard 0", "Block 1 of shard 1", "Block 1 of the beacon chain")
    sent = send(cluster, 5, to=OUTBOX, value=COIN, gas=300_000, data="0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, OUTBOX).hex())
    search(" " * 20 + sent["blockHash"])
    page.wait_text(f"Block {int(sent['blockNumber'], 16):,}", sent["blockHash"])
    search(sent["transactionHash"])
    page.wait_text("Success", "Messages to other shards")
    search("0x" + "ab" * 32)
    page.wait_text("Nothing was found")
    search("what is this")
    page.wait_text("This is not a valid search")


def test_faucet_page_validates_the_address_and_funds_the_chosen_shard(page: Page, cluster: NodeCluster, home: str) -> None:
    receiver = new_account().address
    page.open(home + "#/faucet")
    page.fill("#faucet-address", "0x12")
    page.click("button", "Request 100 coins")
    page.wait_text("An address has 40 hexadecimal digits")
    page.fill("#faucet-address", receiver.swapcase().replace("X", "x", 1))
    page.click("button", "Request 100 coins")
    page.wait_text("wrong checksum (EIP-55)")
    page.fill("#faucet-address", f" {receiver} ")
    page.click("label", "Shard 1")
    page.click("button", "Request 100 coins")
    wait_grant(page, receiver)
    assert balance(cluster.client(0, 1), receiver) == 100 * COIN
    assert balance(cluster.client(0, 0), receiver) == 0


WALLET = """window.asked = []; window.ethereum = { request: async (call) => { window.asked.push(call);
  return call.method === 'eth_requestAccounts' ? ['0x00000000000000000000000000000000000000aa'] : null; } };"""
TWO_WALLETS = """window.chosen = []; for (const name of ['First', 'Second<b>'])
  window.dispatchEvent(new CustomEvent('eip6963:announceProvider', { detail: { info: { uuid: name, name },
    provider: { request: async (call) => window.chosen.push([name, call.method]) } } }));"""


def test_add_to_wallet_button_handles_no_wallet_and_several_wallets(page: Page, cluster: NodeCluster, home: str) -> None:
    page.open(home + "#/shard/1")
    page.click("button", "Add shard 1 to wallet")
    page.wait("document.querySelector('dialog[open]')?.innerText.includes('No wallet was found in this browser')")
    told = page.evaluate("document.querySelector('dialog').innerText")
    assert cluster.options.url(0, 0) + "/shard/1" in told
    assert str(CHAIN_IDS[1]) in told
    remedy = "import('/wallet/chains.js').then(({ remedy }) => remedy({ port: 8546, url: '%s/shard/1' }))"
    assert page.evaluate(remedy % "http://127.0.0.1:8545") == page.evaluate(remedy % "https://node.example") == ""
    assert "http://127.0.0.1:18545/shard/1" in page.evaluate(remedy % "http://10.0.0.7:18545")
    page.open(home + "#/supply")
    page.wait("!document.querySelector('dialog')")
    page.open(home + "#/shard/1")
    page.click("button", "Add shard 1 to wallet")
    page.click("dialog button", "Close")
    page.wait("!document.querySelector('dialog')")
    page.evaluate(WALLET)
    page.click("button", "Add shard 1 to wallet")
    page.wait_text("Shard 1 is in")
    assert page.evaluate("window.asked.filter((call) => call.method !== 'eth_accounts')") == [
        {
            "method": "wallet_addEthereumChain",
            "params": [
                {
                    "chainId": hex(CHAIN_IDS[1]),
                    "chainName": "shardnet shard 1",
                    "rpcUrls": [cluster.options.url(0, 0) + "/shard/1"],
                    "blockExplorerUrls": [cluster.options.url(0, 0) + "/explorer/shard/1"],
                    "nativeCurrency": {"name": "Coin", "symbol": "COIN", "decimals": 18},
                }
            ],
        }
    ]
    page.evaluate("window.ethereum.request = async () => { throw new Error('in use by chain 1337'); }")
    page.click("button", "Add shard 1 to wallet")
    page.wait_text("in use by chain 1337", "delete that network there first")
    page.evaluate(WALLET)
    page.open(home + "#/faucet")
    page.click("button", "Use the wallet's account")
    page.wait("document.querySelector('#faucet-address').value.toLowerCase() === '0x00000000000000000000000000000000000000aa'")
    page.evaluate(TWO_WALLETS)
    page.click("button", "Add shard 0 to wallet")
    page.click("dialog button", "Second<b>")
    page.wait_text("Shard 0 is in Second<b>")
    assert page.evaluate("window.chosen.filter(([, method]) => method !== 'eth_accounts')") == [["Second<b>", "wallet_addEthereumChain"]]
    page.evaluate("localStorage.clear()")


def test_pages_for_validators_beacon_chain_and_supply_render(page: Page, cluster: NodeCluster, home: str) -> None:
    page.open(home + "#/validators")
    page.wait_text("Participation is the share", "100 %", "Committees", "(now)", "Shard 1", "Beacon")
    page.wait(r"/validators \d+, \d/.test(document.querySelector('main').innerText)")
    page.wait(r"/1,0\d\d[.\d]* coins/.test(document.querySelector('main').innerText)")  # Rewards add to the stake of 1,000.
    page.open(home + "#/beacon")
    page.wait_text("Coordinates the shards")
    page.click("td[data-name=Block] a")
    page.wait_text("State root", "Crosslinks", "Validator")
    page.open(home + "#/supply")
    page.wait_text("Balanced to the wei", "In flight", "Staked", "Genesis", "Burned")
    assert page.evaluate("document.querySelector('.equation b').textContent.trim()") == "="


ROUTES = ["", "shard/0", "shard/9", "shard/0/block/1", "beacon", "beacon/block/1", "messages", "message/0x" + "ab" * 32, "placement",
          "validators", "supply", "faucet", "address/0x" + "0" * 36 + "5a01", "shard/0/tx/0x" + "ab" * 32, "search/1",
          "transactions", "nowhere"]  # fmt: skip


CUT_PARTS = """[...document.querySelectorAll('html, #nav, #query, main .tabs, main .table, main td, main .panel, main .card, main .figure')]
  .filter((one) => one.scrollWidth > one.clientWidth).map((one) => `${one.tagName} ${one.innerText?.slice(0, 40)}`)"""
LONGEST_STATES = "document.querySelectorAll('main .table .pill').forEach((one) => { one.textContent = 'Callback failed'; })"


@pytest.mark.parametrize(("width", "is_phone"), [(1280, False), (1200, False), (1050, False), (910, False), (390, True), (360, True)])
def test_pages_fit_the_viewport_without_clipping(page: Page, cluster: NodeCluster, home: str, width: int, is_phone: bool) -> None:
    receiver = known_account(8).address
    call = OUTBOX_CONTRACT.encode_call("sendWithCallback", 1, receiver, 100_000, 30_000, receiver, b"")
    message = send(cluster, 8, to=OUTBOX, value=123_456_789 * COIN // 10**6, data="0x" + call.hex(), gas=400_000)["logs"][0]["topics"][1]
    page.resize(width, 740, is_phone=is_phone)
    page.open(home)
    page.wait_text("Shard 0", message[:8])
    page.evaluate("document.querySelector('#query').value = document.querySelector('#query').placeholder")
    for route in ROUTES:
        page.open(home + "#/" + route)
        page.wait(
            f"location.hash === {json.dumps('#/' + route)} && !document.querySelector('main[aria-busy]') "
            "&& document.querySelectorAll('main h1').length === 1"
        )
        assert page.evaluate(CUT_PARTS) == [], route
    page.open(home + "#/")
    page.wait_text("Latest messages", message[:8])
    page.evaluate(LONGEST_STATES)
    assert page.evaluate(CUT_PARTS) == []
    page.open(f"{home}#/address/{receiver}")
    page.wait_text("Call with a callback from shard 0")
    assert page.evaluate(CUT_PARTS) == []


def test_node_publishes_the_abi_of_its_setting(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    assert "OwnBuild" in page.evaluate("fetch('abis.json').then((response) => response.text())")


def test_banner_shows_while_the_node_is_unreachable_and_then_clears(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    conditions = {"latency": 0, "downloadThroughput": -1, "uploadThroughput": -1}
    page.send("Network.emulateNetworkConditions", offline=True, **conditions)
    page.wait("document.querySelector('#banner')?.textContent.includes('Cannot reach the node')")
    assert "Shard 0" in page.text()
    page.send("Network.emulateNetworkConditions", offline=False, **conditions)
    page.wait("document.querySelector('#banner')?.textContent === ''")
    page.problems[:] = [problem for problem in page.problems if "ERR_INTERNET_DISCONNECTED" not in problem]


ALTERED = """const ask = window.fetch; window.fetch = async (...given) => { const text = await (await ask(...given)).text();
  return new Response(text.replaceAll('"ready":true', '"ready":false').replaceAll('"devnet": true', '"devnet": false')); };"""


def test_explorer_shows_a_syncing_banner_and_hides_the_faucet_outside_a_devnet(page: Page, home: str) -> None:
    script = page.send("Page.addScriptToEvaluateOnNewDocument", source=ALTERED)["identifier"]
    page.open(home + "#/faucet")
    page.wait("document.querySelector('#banner')?.textContent.includes('This node is syncing')")
    page.wait_text("Add shard 0 to wallet")
    assert "Request 100 coins" not in page.text()
    assert "devnet" not in page.evaluate("document.querySelector('header').innerText")
    page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)


CUT_OFF = """const ask = window.fetch; window.fetch = async (...given) => { const text = await (await ask(...given)).text();
  return new Response(text.replaceAll('"ready":true', '"ready":false').replaceAll(/"peers":"0x[0-9a-f]+"/g, '"peers":"0x0"')); };"""


def test_explorer_warns_when_the_node_has_no_peers(page: Page, home: str) -> None:
    script = page.send("Page.addScriptToEvaluateOnNewDocument", source=CUT_OFF)["identifier"]
    page.open(home)
    page.wait("document.querySelector('#banner')?.textContent.includes('This node has no peers')")
    page.wait_text("disconnected")
    page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)


def test_stall_duration_is_measured_from_the_newest_block(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    told = page.evaluate("""import('/lib/network.js').then(({ Network }) => {
      const network = new Network(null, { shards: [{}, {}] });
      const since = () => Math.round((Date.now() - network.newestTime()) / 1000);
      const now = Math.floor(Date.now() / 1000), at = (seconds) => [{ timestamp: `0x${(now - seconds).toString(16)}` }];
      const found = [since()];
      network.blocks = [at(90), []];
      network.beaconBlocks = at(60);
      found.push(since());
      network.blocks = [at(90), at(-30)];
      return [...found, since()];
    })""")
    assert told[0] == told[2] == 0
    assert told[1] in (60, 61)


def test_explorer_shows_an_unhosted_shard_through_peers(page: Page, cluster: NodeCluster, tmp_path: Path) -> None:
    receiver = new_account().address
    sent = send(cluster, 6, 1, to=receiver, value=COIN)
    with joining(cluster, tmp_path / "node", shards="0") as guest:
        page.open("about:blank")
        wait_for("page of the guest", lambda: not is_free(guest.metrics_port))
        page.open(f"http://127.0.0.1:{guest.metrics_port}/")
        page.wait_text("Shard 1", "not run by this node")
        page.wait("[...document.querySelectorAll('td')].some((one) => one.innerText === 'Shard 1')")
        page.open(f"http://127.0.0.1:{guest.metrics_port}/#/shard/1/tx/{sent['transactionHash']}")
        page.wait_text("Success", receiver)
        page.open(f"http://127.0.0.1:{guest.metrics_port}/#/address/{receiver}")
        page.wait_text("Total balance 1 coin")
        page.open(f"http://127.0.0.1:{guest.metrics_port}/#/faucet")
        page.fill("#faucet-address", receiver)
        page.click(".faucet label", "Shard 1")
        page.click("button", "Request 100 coins")
        wait_grant(page, receiver)
        assert balance(cluster.client(0, 1), receiver) == 101 * COIN
        page.open("about:blank")
        page.wait("location.href === 'about:blank'")


def test_addresses_and_hashes_need_no_prefix(page: Page, cluster: NodeCluster, home: str) -> None:
    address = new_account().address
    sent = send(cluster, 5, to=address, value=1, gas=21_000)["transactionHash"]
    for route in (f"search/{address[2:]}", f"address/{address[2:]}", f"search/0X{address[2:]}"):
        page.open(f"{home}#/supply")
        page.open(f"{home}#/{route}")
        page.wait_text("On all shards", address)
    for route in (f"search/{sent[2:]}", f"tx/{sent[2:]}", f"shard/0/tx/{sent[2:]}"):
        page.open(f"{home}#/supply")
        page.open(f"{home}#/{route}")
        page.wait_text("Success", sent)
    for text, proof in ((address[2:], "On all shards"), (address[2:].swapcase(), "wrong checksum")):
        page.fill("#query", text)
        page.press("Enter", 13, "\r")
        page.wait_text(proof)
    page.open(f"{home}#/economy")
    page.fill("#staker", address[2:])
    page.press("Enter", 13, "\r")
    page.wait(f"location.hash === '#/economy/{address.lower()}'")
    page.open(f"{home}#/faucet")
    page.fill("#faucet-address", address[2:])
    page.click("button", "Request 100 coins")
    wait_grant(page, address)
    assert balance(cluster.client(0, 0), address) == 100 * COIN + 1
