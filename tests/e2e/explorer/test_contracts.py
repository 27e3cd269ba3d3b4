"""The explorer's contract page, its search by name, and the outcome of a transaction's messages, on `shardnet dev`."""

import json
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.economy import STAKING
from shard.contracts import OUTBOX_CONTRACT, STAKING_CONTRACT
from shardnet.testing import connect
from shardnet.testing.process import DevProcess
from tests.e2e.accounts import known_account, new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE
from tests.e2e.explorer.samples import WALLET, artifacts, choose, form, sample, search, submit, type_into, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.test_dev import IS_TEXT, LEGS, message_of
from tests.e2e.explorer.test_explorer import CUT_PARTS
from tests.node.verification.test_proxies import master_copy
from tests.shardnet.client import test_decoding as decoding
from tests.shardnet.dev.output.support import Dev, creation_of, running_dev
from tests.shardnet.dev.support import UNHURRIED_COMMAND

COINS = "Coins to send"
HEADER = "[...document.querySelectorAll('.heading .pill')].map((one) => one.textContent)"
REPEATED_CLICK = "{ detail: 2, bubbles: true, cancelable: true }"
TABS = "[...document.querySelectorAll('.heading .tabs a')].map((one) => one.textContent)"
LOSE_CALLS = """((methods) => {
  const send = window.realFetch ??= window.fetch;
  window.bodies = [];
  window.fetch = (url, options) => {
    bodies.push(options?.body ?? '');
    return methods.some((method) => options?.body?.includes(method)) ? Promise.reject(new Error('timeout')) : send(url, options);
  };
})"""
"""A function that records the page's requests in `bodies`, and makes those with certain methods time out."""


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    folder = tmp_path_factory.mktemp("project")
    (folder / "out").mkdir()
    for name, artifact in artifacts().items():
        (folder / "out" / f"{name}.json").write_text(json.dumps(artifact))
    with running_dev(folder, subprocess.DEVNULL) as dev:
        yield dev


@pytest.fixture
def page(dev: Dev, clean_page: Page) -> Iterator[Page]:
    """The page. The chain is reverted after the test, and the page's drafts are deleted."""
    snapshot = dev.shards[0].call("evm_snapshot")
    yield clean_page
    clean_page.evaluate("sessionStorage.clear(), localStorage.clear()")
    clean_page.open("about:blank")
    dev.shards[0].call("evm_revert", snapshot)


@pytest.fixture
def home(dev: Dev) -> str:
    return str(dev.description["explorer"])


@pytest.fixture
def ledger(dev: Dev, page: Page) -> str:
    return dev.deploy_everywhere(sample("Ledger").bytecode)


def deploy(dev: Dev, shard: int, creation: bytes) -> str:
    return str(dev.send(shard, None, creation)["contractAddress"])


def balances(dev: Dev, address: str) -> list[int]:
    return [int(shard.call("eth_getBalance", address, "latest"), 16) for shard in dev.shards]


def test_reads_show_whole_results_and_decoded_reverts(page: Page, dev: Dev, home: str, ledger: str) -> None:
    page.open(f"{home}#/address/{ledger}")
    page.click("a.button", "Read and write")
    wait_result(page, "total", "0")
    wait_result(page, "closed", 'execution reverted: Error("not today")')
    dev.send(0, ledger, sample("Ledger").encode_call("add", 42))
    wait_result(page, "total", "42")
    submit(page, "echo", {"given": '[(-5, [a b, "é, ]"]), (0x10, [])]', "raw": "0x" + "ab" * 300})
    wait_result(page, "echo", 'entries: [(change: -5, notes: ["a b", "é, ]"]), (change: 16, notes: [])]data: 0x' + "ab" * 300)
    submit(page, "share", {"parts": "0"})
    wait_result(page, "share", "panic 0x12, division by zero")
    submit(page, "share", {"parts": "-1"})
    wait_result(page, "share", "parts: Enter a number from 0 to 2^256 - 1, the range of uint256.")
    assert page.evaluate("document.activeElement.name + document.activeElement.ariaInvalid") == "partstrue"
    page.resize(360, 740, is_phone=True)
    assert page.evaluate(CUT_PARTS) == []


def test_a_test_account_sends_coins_on_the_chosen_shard_unless_the_call_would_fail(page: Page, dev: Dev, home: str, ledger: str) -> None:
    page.open(f"{home}#/contract/{ledger}")
    page.click(".tabs a", "Shard 1")
    page.wait("document.querySelector('.tabs [aria-current]')?.textContent === 'Shard 1'")
    choose(page, "#sender", "Account 3")
    submit(page, "add", {"amount": "101", COINS: "1.5"})
    wait_result(page, "add", "Nothing was sent, because it would fail: execution reverted: TooMuch(101, 100)")
    submit(page, "add", {"amount": "7", COINS: "1,5"})
    wait_result(page, "add", "Coins to send: Enter coins as a number such as 1.5")
    submit(page, "add", {COINS: "1.5"})
    wait_result(page, "add", "Success")
    wait_result(page, "lastPayer", known_account(3).address)
    assert balances(dev, ledger) == [0, 3 * COIN // 2]
    assert page.evaluate(f"document.querySelectorAll('{form('clear')} input').length") == 0
    page.click(form("add") + " .result a")
    page.wait_text("Transaction", "Shard 1", "Ledger.add(7)")


def test_a_wallet_adds_the_shard_and_never_sends_on_another_chain(page: Page, dev: Dev, home: str, ledger: str) -> None:
    shards = dev.description["shards"]
    ids = [hex(each["chainId"]) for each in shards]
    page.open(home)
    page.wait_text("Shard 0")
    page.evaluate(f"{WALLET}({json.dumps({'account': known_account(2).address, 'urls': [each['url'] for each in shards], 'ids': ids})})")
    page.open(f"{home}#/contract/{ledger}/1")
    choose(page, "#sender", "Wallet")
    for setup, text in (
        ("wallet.switches = false", f"the wallet is on another chain: switch it to chain {shards[1]['chainId']}."),
        ("wallet.switches = true; wallet.urls.reverse()", f"is another network: set its RPC URL to {shards[1]['url']}."),
        ("wallet.urls.reverse(); wallet.declines = true", "Nothing was sent, because you declined."),
    ):
        page.evaluate(setup)
        submit(page, "add", {"amount": "1", COINS: "2"})
        wait_result(page, "add", text)
        assert page.evaluate("wallet.sent") == []
    page.evaluate("Object.assign(wallet, { chain: '0x1', known: [], declines: false })")
    submit(page, "add", {})
    wait_result(page, "add", "Success")
    assert page.evaluate("[wallet.known, wallet.sent.map((one) => one.chainId)]") == [[ids[1]], [ids[1]]]
    assert balances(dev, ledger) == [0, 2 * COIN]


def test_a_wallet_on_the_original_chain_of_a_new_fork_sends_nothing(page: Page, dev: Dev, ledger: str) -> None:
    original = dev.description["shards"][0]
    head = dev.shards[0].call("eth_getBlockByNumber", "latest", False)["hash"]
    results = {"eth_requestAccounts": [known_account(2).address], "eth_chainId": hex(original["chainId"])}
    wallet = f"""window.calls = []; window.ethereum = {{ async request({{ method, params }}) {{
      calls.push(method);
      return method === 'eth_getBlockByHash' && params[0] === '{head}' ? {{ hash: '{head}' }} : {json.dumps(results)}[method]; }} }}"""
    command = (*UNHURRIED_COMMAND, "dev", "--port", "0")
    with DevProcess(("--fork-url", original["url"]), dev.folder, command, stderr=subprocess.DEVNULL) as fork:
        page.open(fork.ready["explorer"] + "#/supply")
        page.wait_text("Supply")
        page.evaluate(wallet)
        page.open(f"{fork.ready['explorer']}#/contract/{ledger}/0")
        for sender, text in (("Wallet", "mine a block first"), ("Account 0", "Success"), ("Wallet", "is another network")):
            choose(page, "#sender", sender)
            submit(page, "add", {"amount": "1", COINS: "2"})
            wait_result(page, "add", text)
        assert "eth_sendTransaction" not in page.evaluate("calls")
        page.open("about:blank")
        page.wait("location.href === 'about:blank'")
    page.open(dev.description["explorer"])  # The fixture clears the storage of this origin.
    page.wait_text("Shard 0")


def test_a_double_click_or_a_held_key_sends_once_and_a_lost_response_warns(page: Page, dev: Dev, home: str, ledger: str) -> None:
    page.open(f"{home}#/contract/{ledger}")
    submit(page, "add", {"amount": "1", COINS: "1"})
    wait_result(page, "add", "Success")
    page.evaluate("window.submits = 0; addEventListener('submit', () => submits++)")
    page.evaluate(f"document.querySelector('{form('add')} button').dispatchEvent(new MouseEvent('click', {REPEATED_CLICK}))")
    page.send("Input.dispatchKeyEvent", type="keyDown", key="Enter", windowsVirtualKeyCode=13, text="\r", autoRepeat=True)
    assert page.evaluate("submits") == 0
    page.evaluate(f"{LOSE_CALLS}(['eth_sendTransaction'])")
    page.fill(f"{form('add')} input", "2")
    page.press("Enter", 13, "\r")
    wait_result(page, "add", "Check the list below before you send again")
    assert balances(dev, ledger) == [COIN, 0]


def test_huge_results_are_cut(page: Page, dev: Dev, home: str) -> None:
    huge = deploy(dev, 0, creation_of(bytes.fromhex("620400005ff3")))
    types = {"many": "address[4000][2]", "tooMany": "uint8[20000]"}
    getters = [{"type": "function", "name": name, "stateMutability": "view", "outputs": [{"type": kind}]} for name, kind in types.items()]
    dev.write_artifact("Huge", getters)
    page.open(f"{home}#/contract/{huge}")
    choose(page, "#abi", "Huge")
    wait_result(page, "many", "… 3,001 more], … 1 more]")
    wait_result(page, "tooMany", "(262,144 bytes) is too large")
    assert len(page.text()) < 50_000


def test_typed_text_survives_new_blocks_new_abis_and_a_reload(page: Page, dev: Dev, home: str, ledger: str) -> None:
    page.open(f"{home}#/contract/{ledger}")
    type_into(page, "add", {"amount": "12"})
    dev.write_artifact("Later", [{"type": "function", "name": "later"}])
    page.wait("import('/lib/abis.js').then(({ abiChoices }) => abiChoices().some(({ label }) => label === 'Later'))")
    dev.send(0, ledger, sample("Ledger").encode_call("add", 5))
    wait_result(page, "total", "5")
    assert page.evaluate("document.activeElement.value") == "12"
    page.evaluate("window.isOld = true")
    page.reload()
    page.wait(f"!window.isOld && document.querySelector('details[open] {form('add')} input')?.value === '12'")


def test_only_shards_with_the_code_are_offered_and_a_proxy_gets_its_implementations_functions(page: Page, dev: Dev, home: str) -> None:
    implementation = deploy(dev, 1, sample("Ledger").bytecode)
    proxy = deploy(dev, 1, bytes.fromhex(decoding.slot_proxy(implementation[2:])))
    page.open(f"{home}#/contract/{proxy}")
    page.wait_text("Proxy", "Ledger", "lastPayer")
    assert page.evaluate(TABS) == ["Shard 1"]
    for route, text in (
        (f"{proxy}/0", "no code on shard 0"),
        (new_account().address, "no code on any shard"),
        (f"{proxy}/9", "no shard 9"),
    ):
        page.open(f"{home}#/contract/{route}")
        page.wait_text(text)
        assert page.evaluate("document.querySelector('main form')") is None
    search(page, "ledger")
    page.wait_text("Proxy of Ledger", "on shard 1")
    assert page.evaluate("document.querySelectorAll('main li').length") == 2


def test_a_safe_and_a_clone_with_arguments_get_the_functions_of_their_implementation(page: Page, dev: Dev, home: str) -> None:
    implementation = deploy(dev, 0, sample("Ledger").bytecode)[2:]
    safe = decoding.creation(master_copy(0, decoding.forwarding("5f54")), f"73{implementation}5f55")
    clone = decoding.creation(decoding.clone_of(implementation) + "ab" * 100)
    for code, claim in ((safe, "claims to be a proxy of Ledger"), (clone, "delegates all calls to Ledger")):
        page.open("about:blank")
        proxy = deploy(dev, 0, bytes.fromhex(code))
        page.open(f"{home}#/contract/{proxy}")
        page.wait_text("Proxy", "Ledger", "lastPayer")
        page.open(f"{home}#/address/{proxy}")
        page.wait_text(claim)


def test_the_standard_token_is_known_without_an_artifact(page: Page, dev: Dev, home: str) -> None:
    with connect(dev.description["url"]) as network:
        token = network.deploy_token("Gold", "GLD", 1000)
    page.open(f"{home}#/contract/{token.address}")
    page.wait_text("ShardToken", "sendTo")
    wait_result(page, "symbol", "GLD")


def test_an_unknown_contract_names_the_option_and_can_use_an_abi_without_code(page: Page, dev: Dev, home: str) -> None:
    unknown = deploy(dev, 0, creation_of(bytes.fromhex("60095f5260205ff3")))
    result = [{"name": HOSTILE, "type": "uint8"}]
    getters = [{"type": "function", "name": f"get{i:02}", "constant": True, "payable": False, "outputs": result} for i in range(31)]
    dev.write_artifact("Plain", {"contractName": HOSTILE, "abi": [*getters, {"type": "function", "name": HOSTILE, "inputs": result}]})
    page.open(f"{home}#/contract/{unknown}")
    page.wait_text("No known ABI matches", "--abi PATH")
    choose(page, "#abi", HOSTILE)
    wait_result(page, "get29", f"{HOSTILE}: 9")
    assert page.evaluate(f"document.querySelector('{form('get30')} .result').textContent") == ""
    page.click(form("get30") + " button")
    wait_result(page, "get30", ": 9")
    assert page.evaluate(IS_TEXT)


def encoded(page: Page, cases: list[tuple[str, str]]) -> list[str]:
    """Return the explorer's encoding of each `(type, text)`, or the sentence with which it rejects the text."""
    script = f"""Promise.all([import('/contract/arguments.js'), import('/lib/values.js')]).then(([coder, {{ parametersOf }}]) =>
      {json.dumps(cases)}.map(([type, text]) => {{
        const parameters = parametersOf(`(${{type}})`);
        try {{ return coder.joined(parameters, [coder.encodeArgument(parameters[0], text)]); }}
        catch (error) {{ if (error instanceof coder.BadInput) return error.message; throw error; }} }}))"""
    return list(page.evaluate(script))


def test_arguments_are_encoded_as_eth_abi_encodes_them_or_rejected_in_one_sentence(page: Page, home: str) -> None:
    good: list[tuple[str, str, Any]] = [
        ("uint256", str(2**256 - 1), 2**256 - 1),
        ("uint64", " 1.5e18 ", 15 * 10**17),
        ("uint256", "100ether", 10**20),
        ("int8", "-128", -128),
        ("bool", "False", False),
        ("address", known_account(1).address, known_account(1).address),
        ("bytes2", "0xAb01", b"\xab\1"),
        ("function", "0x" + "11" * 24, b"\x11" * 24),
        ("bytes", "0x", b""),
        ("string", ' "a", 😀', ' "a", 😀'),
        ("string[]", r'["", "\"\n", x y]', ["", '"\n', "x y"]),
        ("uint8[2][]", "[[1,2], [3,4]]", [[1, 2], [3, 4]]),
        ("bytes[][2]", "[[], [0x01, 0x]]", [[], [b"\1", b""]]),
        ("(bool,(int16,string)[],(uint8,bytes1))", "(true, [(-1, a), (2, b)], (3, 0x04))", (True, [(-1, "a"), (2, "b")], (3, b"\4"))),
    ]
    bad = [
        *(("uint8", text, "whole number") for text in ("", "1.5", "1 2", "0x", "1e999")),
        ("uint8", "256", "0 to 2^8 - 1"),
        ("int8", "0x80", "-2^7 to 2^7 - 1"),
        ("bool", "1", "true or false"),
        ("address", known_account(1).address[:-1], "40 hexadecimal"),
        ("bytes", "0x1", "even number"),
        ("bytes2", "0x01", "4 hexadecimal"),
        *(("uint8[]", text, "Write it as [number, …].") for text in ("", "1", "[1", "[1,,]", "[,1]", "[1]]", "(1)", '[1]"')),
        *(("(uint8,bool)", text, "exactly 2 values") for text in ("(1)", "(1, true, 2)")),
        ("string[]", r'["\n"]', "ambiguous"),
        ("fixed128x18", "1", "cannot encode"),
    ]
    page.open(home)
    page.wait_text("Shard 0")
    assert encoded(page, [case[:2] for case in good]) == [encode([kind], [value]).hex() for kind, _, value in good]
    sentences = encoded(page, [case[:2] for case in bad])
    assert [(case, sentence) for case, sentence in zip(bad, sentences, strict=True) if case[2] not in sentence] == []


def test_search_finds_contracts_by_name_and_back_skips_the_search(page: Page, dev: Dev, home: str, ledger: str) -> None:
    factory = deploy(dev, 1, sample("ChildFactory").bytecode)
    call = sample("ChildFactory").encode_call("make")
    child = "0x" + dev.shards[1].call("eth_call", {"to": factory, "data": "0x" + call.hex()}, "latest")[-40:]
    sent = dev.send(1, factory, call)["transactionHash"]
    page.open(home + "#/supply")
    page.wait_text("Supply")
    for text, route in (
        ("Ledger", f"contract/{ledger}/0"),
        ("child", f"contract/{child}/1"),
        ("outbox", f"contract/{OUTBOX}"),
        (sent, f"shard/1/tx/{sent}"),
    ):
        search(page, text)
        page.wait(f"location.hash === '#/{route.lower()}'")
        page.evaluate("history.back()")
        page.wait("location.hash === '#/supply'")
    for text, expected in (
        ("chil", "ChildFactory"),
        ("Unused", "current build of Unused"),
        ("Nobody", "No built or verified contract has this name"),
    ):
        search(page, text)
        page.wait_text(text, expected)


def test_search_separates_contracts_at_one_address_and_dumps_each_state_once(page: Page, dev: Dev, home: str) -> None:
    (address,) = {deploy(dev, shard, sample(name).bytecode) for shard, name in enumerate(("Child", "ChildFactory"))}
    page.open(home + "#/supply")
    page.wait_text("Supply")
    page.evaluate(f"{LOSE_CALLS}([])")
    search(page, "chil")
    page.wait_text("ChildFactory", "on shard 0", "on shard 1")
    search(page, "ChildFactory")
    page.wait(f"location.hash === '#/contract/{address}/1'")
    assert page.evaluate("bodies.filter((body) => body.includes('dev_dumpState')).length") == 2


def test_search_survives_timeouts_and_does_not_open_the_match_of_an_incomplete_search(page: Page, home: str, ledger: str) -> None:
    page.open(home + "#/supply")
    page.wait_text("Supply")
    page.evaluate(f"{LOSE_CALLS}(['dev_dumpState', 'trace_filter'])")
    search(page, "Ledger")
    page.wait_text("on shards 0, 1", "Not every contract could be checked")
    assert page.evaluate("location.hash") == "#/search/Ledger"


def test_header_warns_of_a_failure_deep_in_the_tree_and_callbacks_are_decoded(page: Page, dev: Dev, home: str) -> None:
    relay = dev.deploy_everywhere(sample("Relay").bytecode)
    good, bad = (dev.send(0, relay, sample("Relay").encode_call("pass", 1, 2, fails), COIN) for fails in (False, True))
    page.open(f"{home}#/shard/0/tx/{good['transactionHash']}")
    page.wait_text('true, (1, "passed"))', 'true, (0, "passed"))')
    assert page.evaluate(HEADER)[:-1] == ["Success"]
    page.open(f"{home}#/shard/0/tx/{bad['transactionHash']}")
    page.wait_text("The call failed: execution reverted: Dropped(7)", "false, Dropped(7))")
    assert page.evaluate(HEADER)[:-1] == ["Success, but a message failed"]
    assert "Failed" not in page.evaluate(LEGS)[1]
    search(page, message_of(bad))
    page.wait(f"location.hash === '#/message/{message_of(bad)}'")


def test_header_follows_held_messages_and_warns_of_missing_code_and_rejections(page: Page, dev: Dev, home: str) -> None:
    relay = deploy(dev, 0, sample("Relay").bytecode)
    with connect(str(dev.description["url"])) as network:
        network.hold_messages()
        sent = dev.send(0, relay, sample("Relay").encode_call("pass", 1, 1, False), COIN)
        page.open(f"{home}#/shard/0/tx/{sent['transactionHash']}")
        page.wait(f"{HEADER}.includes('Messages in flight')")
        network.release_messages()
    page.wait_text("Success, but a message failed", "its receiver has no code")
    without_coins = OUTBOX_CONTRACT.encode_call("send", 1, relay, 0, 100_000, relay, b"data")
    sent = dev.send(0, OUTBOX, without_coins, COIN)
    page.open(f"{home}#/shard/0/tx/{sent['transactionHash']}")
    page.wait(f"{HEADER}.slice(0, -1).join() === 'Success, but a message ran no code'")
    page.resize(360, 740, is_phone=True)
    assert page.evaluate(CUT_PARTS) == []
    rejected = dev.send(0, "0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("topUp", 99), 2 * COIN)
    page.open(f"{home}#/shard/0/tx/{rejected['transactionHash']}")
    page.wait_text("Success, but a message failed", "The beacon chain rejected this request")
