"""Lists of the explorer: messages between shards, events, and the tokens of an address."""

import json

from eth_abi import encode

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from tests.e2e.accounts import known_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE, init_code
from tests.e2e.explorer.sending import OUTBOX, send
from tests.e2e.harness import NodeCluster, lines_of

OWNER, OTHER = known_account(6).address, known_account(7).address
TRANSFER = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
APPROVAL = "0x8c5be1e5ebec7d5bd14f71427d1e84f3dd0314c0f7b2291e5b200ac8c7c3b925"


def word(value: int | str) -> str:
    return "0x" + encode(("uint256",), (int(value, 16) if isinstance(value, str) else value,)).hex()


def test_message_list_shows_the_state_age_sender_and_receiver_of_each_message(page: Page, cluster: NodeCluster, home: str) -> None:
    contract = send(cluster, 6, 1, data="0x" + init_code().hex(), gas=500_000)["contractAddress"]
    call = OUTBOX_CONTRACT.encode_call("send", 1, contract, COIN, 100_000, OWNER, b"\x01")
    failed = send(cluster, 6, to=OUTBOX, value=COIN + COIN // 100, data="0x" + call.hex(), gas=400_000)
    credit = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1, OTHER).hex()
    paid = send(cluster, 6, to=OUTBOX, value=COIN, data=credit, gas=200_000)
    page.open(home + "#/messages")
    for receipt, state, receiver in ((failed, "Refunded", contract), (paid, "Delivered", OTHER)):
        row = f"document.querySelector('main a[href=\"#/message/{receipt['logs'][0]['topics'][1]}\"]')?.closest('tr')"
        page.wait(f"{row}?.innerText.includes({json.dumps(state)})")
        assert page.evaluate(f"/ago|just now/.test({row}.querySelector('time').innerText)")
        links = page.evaluate(f"[...{row}.querySelectorAll('a')].map((one) => one.getAttribute('href'))")
        assert [f"#/address/{address.lower()}" for address in (OWNER, receiver)] == links[-2:]


def test_known_events_are_decoded_and_malformed_ones_are_not(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    pair = [word(OWNER), word(OTHER)]
    logs = [
        {"topics": [TRANSFER, *pair], "data": word(5)},
        {"topics": [TRANSFER, *pair, word(7)], "data": "0x"},
        {"topics": [APPROVAL, *pair], "data": word(2**256 - 1)},
        {"topics": [TRANSFER, *pair], "data": "0x05"},
        {"topics": [TRANSFER, word(2**200), word(1)], "data": word(5)},
        {"topics": [], "data": word(5)},
    ]
    told = page.evaluate(f"""import('/lib/events.js').then(({{ eventOf }}) => {json.dumps(logs)}.map((log) => {{
      const event = eventOf(log);
      return event && [event.name, ...event.values.map((one) => `${{one.name}} ${{one.value}}`)]; }}))""")
    parties = [f"from {OWNER.lower()}", f"to {OTHER.lower()}"]
    approval = ["Approval", f"owner {OWNER.lower()}", f"spender {OTHER.lower()}", f"value {2**256 - 1}"]
    assert told == [["Transfer", *parties, "value 5"], ["Transfer", *parties, "tokenId 7"], approval, None, None, None]


def test_address_page_shows_token_balances_and_events_linked_to_transactions(page: Page, cluster: NodeCluster, home: str) -> None:
    deployed = cluster.command("token", "deploy", "--from", "6", "--supply", "1234.5", "--json")
    assert deployed.returncode == 0, deployed.stdout + deployed.stderr
    step = next(one for one in lines_of(deployed) if one["step"] == "deployed")
    page.open(f"{home}#/address/{OWNER}")
    page.wait_text("PBL", "1,234.5", "A token is listed only if it was transferred in the searched blocks")
    page.open(f"{home}#/address/{step['address']}")
    page.wait_text("Events on", "Transfer", "value 1,234,500,000,000,000,000,000", "has not sent or received any token")
    page.click(".logs a", step["hash"][:8])
    page.wait_text("Success", step["hash"], "Transfer", "value 1,234,500,000,000,000,000,000")


ALONE = """import('/views/tokens.js').then(async ({ tokensOf }) => {
  const { CallRefused } = await import('/lib/rpc.js'), given = GIVEN;
  const answer = async (method, [first]) => {
    if (method === 'eth_call') return given.text;
    if (Number(first.fromBlock) < 49001) throw new CallRefused(method, { code: 4444, message: 'the history begins at block 49001' });
    return first.topics[1] && Number(first.toBlock) === 50000 ? [given.log] : [];
  };
  const network = { shardCount: 1, head: () => 50000 }, rpc = { shard: (shard, method, ...rest) => answer(method, rest) };
  const { element, update } = tokensOf({ network, rpc }, given.owner);
  await update();
  return { text: element.textContent, isMarkup: Boolean(element.querySelector('img, script')) };
})"""


def test_token_panel_names_the_blocks_that_a_pruned_node_has(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    place = {"address": OUTBOX, "blockNumber": "0x5", "blockTimestamp": "0x5", "logIndex": "0x0", "transactionHash": word(1)}
    log = place | {"topics": [TRANSFER, word(OWNER), word(OTHER)], "data": word(5)}
    given = {"log": log, "owner": OWNER.lower(), "text": "0x" + encode(("string",), (HOSTILE,)).hex()}
    told = page.evaluate(ALONE.replace("GIVEN", json.dumps(given)))
    assert "Searched blocks 49,001 to 50,000 of shard 0. This node does not have older blocks of shard 0." in told["text"]
    assert HOSTILE[:24] in told["text"]
    assert not told["isMarkup"]


def test_base_fees_are_always_shown_in_gwei(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    prices = "['0x7', '0x5f5e100', '0x3b9aca00'].map((wei) => gasPrice(wei).textContent)"
    assert page.evaluate(f"import('/lib/parts.js').then(({{ gasPrice }}) => {prices})") == ["<0.0001 gwei", "0.1 gwei", "1 gwei"]


def test_transaction_list_reports_pruned_blocks_instead_of_appearing_empty(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    text = page.evaluate("""Promise.all([import('/lib/listing.js'), import('/lib/rpc.js')]).then(async ([listing, { CallRefused }]) => {
      const network = { shardCount: 1, blocks: [], head: () => 9, shard: () => ({}) };
      const source = async () => { throw new CallRefused('read', { code: 4444, message: 'pruned history unavailable' }); };
      const list = listing.transactionList({ network }, source, '/', null, 'This address has no transactions.');
      await list.update();
      return list.element.textContent; })""")
    assert text == "Transactions of shard 0 are missing: pruned history unavailable"
