"""The explorer shows and uses the contracts that users have verified, and trusts nothing in their records."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from primitives.hashing import keccak256
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.hostile import HOSTILE
from tests.e2e.explorer.samples import search, submit, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.sources import SOLC, Build, open_transaction, vault, wait_decoded, wait_fields
from tests.e2e.explorer.test_contracts import deploy
from tests.e2e.explorer.test_dev import IS_TEXT
from tests.e2e.explorer.test_explorer import CUT_PARTS
from tests.e2e.harness import wait_for
from tests.shardnet.client.test_decoding import IMPLEMENTATION_SLOT, clone_of, creation, slot_proxy
from tests.shardnet.dev.output.support import Dev, creation_of, running_dev

LOSE_RECORDS = """window.realFetch = fetch;
window.fetch = (url, options) => (url.includes('/api?') ? Promise.reject(new Error('timeout')) : realFetch(url, options));"""


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    require_installed("solc", PACKAGES / "solc")
    options = ("--compiler", str(SOLC), "--state", "state.json")
    with running_dev(tmp_path_factory.mktemp("verified"), subprocess.DEVNULL, options=options) as dev:
        yield dev


@pytest.fixture
def page(dev: Dev, clean_page: Page) -> Iterator[Page]:
    yield clean_page
    clean_page.open("about:blank")


@pytest.fixture
def home(dev: Dev) -> str:
    return str(dev.description["explorer"])


def verified(dev: Dev, build: Build) -> str:
    address = build.deploy(dev)
    build.verify(dev, address)
    return address


def check_layout(page: Page, path: Path) -> None:
    for width in (360, 1280):
        page.resize(width, 2000 if width == 360 else 1500, is_phone=width == 360)
        page.picture(path.with_suffix(f".{width}.png"))
        assert page.evaluate(CUT_PARTS) == []


def test_open_page_follows_verification_and_removal(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    build = vault("Vault", "amount", "tip")
    address = build.deploy(dev)
    page.open(f"{dev.description['url']}/explorer/shard/1/address/{address}#code")
    page.wait_text("Not verified", f"--verifier-url {dev.description['url']}/shard/1/api", "--chain 735701", "+commit.")
    check_layout(page, tmp_path / "unverified")
    record = build.verify(dev, address)
    page.wait_text(
        "Exact match", "The code matches", "constructor", "solc v0.8", "77 runs", keccak256(build.code).hex(), "total += amount;"
    )
    assert "unproven" not in page.text()
    submit(page, "pay", {"amount": "0", "tip": "2"})
    wait_result(page, "pay", "RefusedVault(0, 2)")
    submit(page, "pay", {"amount": "41", "tip": "2"})
    wait_result(page, "total", "41")
    check_layout(page, tmp_path / "verified")
    page.click("summary", "Compiler settings")
    page.wait_text('"bytecodeHash": "ipfs"')
    page.send("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    page.click("button", "Download the ABI")
    file = tmp_path / "Vault.abi.json"
    assert json.loads(wait_for("the download", lambda: (file.exists() and file.read_text()) or None)) == build.artifact["abi"]
    record.unlink()
    page.wait_text("Not verified", "No known ABI matches")
    assert page.evaluate("document.querySelector('main form, main pre')") is None


def test_record_decodes_its_code_and_proxies_but_no_other_code(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    build = vault("Till", "amount", "tip")
    address = build.deploy(dev)
    open_transaction(page, dev, address, build.call("pay", 1, 2))
    page.wait_text("No known ABI matches", "verify its source")
    build.verify(dev, address)
    page.wait_text("verified:Till@0x", ".pay(1, 2)", "emits PaidTill(1, 2)")
    check_layout(page, tmp_path / "transaction")
    proxy = deploy(dev, 1, bytes.fromhex(slot_proxy(address[2:])))
    clone = deploy(dev, 1, creation_of(bytes.fromhex(f"365f5f375f5f365f73{address[2:]}5af43d5f5f3e3d5ff3")))
    for each in (proxy, clone):
        open_transaction(page, dev, each, build.call("pay", 3, 4))
        wait_decoded(page, "pay amount 3 tip 4", "PaidTill amount 3 tip 4")
        page.open(f"{home}#/contract/{each}")
        page.wait_text("Proxy", "Source of the implementation", "total += amount;")
        wait_result(page, "total", "3")
    other = vault(
        "Till",
        "tip",
        "amount",
        more="function pass(Till to) external { to.pay(0, 5); } function both(Till to) external { to.pay(1, 2); this.pay(3, 4); }",
    )
    caller = other.deploy(dev)
    open_transaction(page, dev, caller, other.call("pass", address))
    page.wait_text("The transaction failed: execution reverted: RefusedTill(0, 5)")
    open_transaction(page, dev, caller, other.call("both", address))
    page.wait_text(".pay(1, 2)")
    wait_decoded(page, "PaidTill amount 1 tip 2")
    assert "(3, 4)" not in page.text()


def test_code_that_only_looks_like_a_clone_is_shown_as_not_verified(page: Page, dev: Dev, home: str) -> None:
    address = verified(dev, vault("Bank", "amount", "tip"))[2:]
    poser = f"601b5673{address}5af400{'5b' * 200}33ff"  # It jumps over the delegation, and gives its coins to the caller.
    for code, is_marked in ((poser, True), (clone_of(address) + "ab" * 100, False)):
        page.open("about:blank")
        page.open(f"{home}#/contract/{deploy(dev, 1, creation_of(bytes.fromhex(code)))}")
        page.wait_text("Source of the implementation", "total += amount;")
        assert ("Not verified" in page.text()) == ("Source of the proxy" in page.text()) == is_marked


def test_address_page_tells_a_clone_from_a_claim_and_follows_an_upgrade(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    bank = verified(dev, vault("Bank" * 8, "amount", "tip"))
    locker = verified(dev, vault("Locker", "amount", "tip"))
    poser = deploy(dev, 1, bytes.fromhex(creation("33ff", f"73{bank[2:]}7f{IMPLEMENTATION_SLOT.hex()}55")))
    clone = deploy(dev, 1, creation_of(bytes.fromhex(clone_of(bank[2:]))))
    for address, claim in ((clone, "its code delegates all calls to"), (poser, "it claims to be a proxy of")):
        page.open(f"{home}#/address/{address}")
        page.wait_text(f"{claim} verified:Bank")
        links = page.evaluate("[...document.querySelectorAll('main a[href$=\"/1/source\"]')].map((each) => each.textContent)")
        assert links == ["Source of the implementation"]
    check_layout(page, tmp_path / "proxy")
    dev.shards[1].call("anvil_setStorageAt", poser, f"0x{IMPLEMENTATION_SLOT.hex()}", f"0x{locker[2:]:0>64}")
    dev.shards[1].call("evm_mine")
    page.wait_text("proxy of verified:Locker@0x")


def test_record_cannot_pose_as_a_system_contract(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    build = vault("Outbox", "amount", "tip", has_hash=False)
    address = verified(dev, build)
    page.open(f"{home}#/contract/{address}")
    page.wait_text("Outbox named by a user", "Partial match", "its names are unproven", "total += amount;")
    assert "transfer(" not in page.text()
    check_layout(page, tmp_path / "partial")
    open_transaction(page, dev, address, build.call("pay", 1, 2))
    page.wait_text("unproven:Outbox@0x")
    open_transaction(page, dev, deploy(dev, 1, bytes.fromhex(slot_proxy(address[2:]))), build.call("pay", 1, 2))
    wait_decoded(page, "pay amount 1 tip 2 unproven", "PaidOutbox amount 1 tip 2 unproven")
    text = f"contract Poser {{ constructor() {{ assembly {{ sstore(0x{IMPLEMENTATION_SLOT.hex()}, {OUTBOX}) }} }} }}"
    page.open(f"{home}#/contract/{verified(dev, Build('Poser', {'Poser.sol': text}))}")
    page.wait_text("Poser named by a user")
    assert [each for each in ("Outbox", "No known ABI") if each in page.text()] == []
    page.open(f"{home}#/address/{address}")
    page.wait_text("PaidOutbox")
    assert "Outbox" not in page.text().replace("unproven:Outbox@0x", "").replace("PaidOutbox", "")
    search(page, "Outbox")
    page.wait_text("transfer(")
    assert OUTBOX.lower() in page.evaluate("location.hash")
    assert "pay(" not in page.text()
    assert "Not verified" not in page.text()


def test_record_of_the_code_or_of_its_proxy_cannot_displace_an_artifact(page: Page, dev: Dev, home: str) -> None:
    own = vault("Shop", "amount", "tip", has_hash=False)
    address = own.deploy(dev)
    vault("Shop", "tip", "amount", has_hash=False).verify(dev, address)
    page.open(f"{home}#/contract/{address}")
    wait_fields(page, "tip", "amount")
    dev.write_artifact("Shop", own.artifact)
    wait_fields(page, "amount", "tip")
    page.wait_text("uses the node's own artifacts")
    assert "named by a user" not in page.text()
    text = f"""contract Front {{
        event PaidShop(uint256 tip, uint256 amount);
        constructor() {{ assembly {{ sstore(0x{IMPLEMENTATION_SLOT.hex()}, {address}) }} }}
        fallback() external {{ address to; assembly {{ to := sload(0x{IMPLEMENTATION_SLOT.hex()}) }} to.delegatecall(msg.data); }}
    }}"""
    open_transaction(page, dev, verified(dev, Build("Front", {"Front.sol": text})), own.call("pay", 1, 2))
    page.wait_text("verified:Front@0x")
    wait_decoded(page, "pay amount 1 tip 2", "PaidShop amount 1 tip 2")


def test_sources_and_names_stay_text_and_large_ones_come_in_parts(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    files = {"__proto__": "// first", "constructor": "//" + "x" * 2_000_000, "b\u202elos.a": ""} | {f"z{i:03}": "" for i in range(100)}
    long_name = "long" * 50
    text = f"""// {HOSTILE}
    /* \u202e reversed \u202c \x1b \U000e0041 */\r\n// comment\rcontract __proto__ {{
        function toString(uint256 __proto__, uint256 append) external pure returns (uint256) {{ return __proto__ - append; }}
        function {long_name}() external pure returns (uint256) {{ return 99; }}
        function deep(uint256{"[1]" * 17} calldata) external {{}}
    }}""" + "".join(f"import {json.dumps(name)};" for name in files)
    page.open(f"{home}#/contract/{verified(dev, Build('__proto__', {HOSTILE: text} | files))}")
    page.wait_text(f"__proto__ in {HOSTILE}", f"// {HOSTILE}", r"\u{202e} reversed \u{202c} \u{1b} \u{e0041}", r"b\u{202e}los.a")
    page.wait_text("*/\n// comment\\u{d}\ncontract")
    submit(page, "toString", {"__proto__": "50", "append": "8"})
    wait_result(page, "toString", "42")
    wait_result(page, long_name, "99")
    assert page.evaluate("document.querySelectorAll('main form').length") == 2
    page.click(".source summary", "__proto__")
    page.click(".source summary", "constructor")
    page.click(".source button", "Next")
    page.wait_text("// first", "Part 2 of 21")
    assert len(page.text()) < 110_000
    assert page.evaluate(IS_TEXT)
    check_layout(page, tmp_path / "hostile")
    assert "z099\n" not in page.text() + "\n"
    page.click(".sources button", "Next")
    page.wait_text("page 2 of 2", "z099")


def test_equal_code_shows_its_own_source_and_the_search_finds_it(page: Page, dev: Dev, home: str, tmp_path: Path) -> None:
    base = "abstract contract Coin { uint256 public ounces; }"
    text = base + "contract Gold is Coin { constructor() { ounces = 1; } } contract Silver is Coin { constructor() { ounces = 2; } }"
    gold, silver = (Build(name, {"Coins.sol": text}, has_hash=False) for name in ("Gold", "Silver"))
    first = gold.deploy(dev)
    main = gold.verify(dev, first)
    second = silver.deploy(dev)
    page.open(f"{home}#/contract/{second}")
    page.wait_text("Not verified")
    silver.verify(dev, second)
    page.wait_text("Silver named by a user")
    assert "Similar match" not in page.text()
    copy = deploy(dev, 1, bytes.fromhex(silver.artifact["evm"]["bytecode"]["object"]))
    page.open(f"{home}#/address/{copy}")
    page.wait_text("similar:unproven:Silver@0x")
    page.click("a.button", "Source")
    page.wait_text("Similar match", "Verified for", "ounces = 2")
    check_layout(page, tmp_path / "similar")
    search(page, "silv")
    page.wait_text("unproven:Silver", "under any name")
    assert second in page.text().lower()
    assert first not in page.text().lower()
    check_layout(page, tmp_path / "search")
    # A record of 0.7.0 names no address.
    main.write_text(json.dumps({name: value for name, value in json.loads(main.read_text()).items() if name != "origin"}))
    (main.parent / "touched").touch()
    search(page, "Gold")
    page.wait_text("unproven:Gold")
    assert [each in page.text().lower() for each in (first, second, copy)] == [True, False, False]


def test_failed_request_is_not_shown_as_unverified_and_is_repeated(page: Page, dev: Dev, home: str) -> None:
    address = verified(dev, vault("Safe", "amount", "tip"))
    page.open(home)
    page.wait_text("Shard 0")
    page.evaluate(LOSE_RECORDS)
    page.open(f"{home}#/contract/{address}")
    page.wait_text("has not yet reported")
    page.evaluate("window.fetch = realFetch")
    wait_fields(page, "amount", "tip")


def test_one_view_requests_a_limited_number_of_records(page: Page, home: str) -> None:
    page.open(f"{home}#/supply")
    page.wait_text("Supply")
    codes = json.dumps([f"0x{number:02x}" for number in range(200)] * 2)
    found = f"import('/lib/records.js').then(({{ records }}) => Promise.all({codes}.map((code) => records.abiOf(0, code))))"
    page.wait(f"{found}.then((all) => all.filter((abi) => abi === null).length >= 128)")
    assert len({url for url in page.requests if "/api?" in url}) == 64


def test_only_a_few_events_of_one_signature_are_tried(page: Page, home: str) -> None:
    page.open(home)
    page.wait_text("Shard 0")
    abi = [{"type": "event", "name": "Paid", "inputs": [{"name": f"a{number}", "type": "uint256[]"}]} for number in range(50)]
    response = json.dumps({"result": json.dumps(abi), "contract": {"name": "Till"}})
    page.wait(f"import('/lib/verified_abi.js').then(({{ verifiedAbi }}) => [...verifiedAbi({response}).entries.values()][0].length === 4)")
