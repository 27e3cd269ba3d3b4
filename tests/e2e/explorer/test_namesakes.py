"""Each contract has its own ABI in the explorer, whatever its name is."""

import json
import subprocess
import zlib
from collections.abc import Iterator

import pytest
from eth_utils import to_checksum_address

from primitives.hashing import keccak256
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.samples import choose, wait_result
from tests.e2e.explorer.sending import OUTBOX
from tests.e2e.explorer.sources import Build, open_transaction, vault, wait_decoded, wait_fields
from tests.e2e.explorer.test_contracts import deploy
from tests.shardnet.dev.output.support import Dev, creation_of, running_dev


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    with running_dev(tmp_path_factory.mktemp("namesakes"), subprocess.DEVNULL) as dev:
        yield dev


@pytest.fixture
def page(dev: Dev, clean_page: Page) -> Iterator[Page]:
    yield clean_page
    clean_page.open("about:blank")


@pytest.fixture
def home(dev: Dev) -> str:
    return str(dev.description["explorer"])


def test_namesakes_keep_their_own_forms_calls_events_and_errors(page: Page, dev: Dev, home: str) -> None:
    builds = {
        ("amount", "tip"): vault("Vault", "amount", "tip", more="function extra() external {}"),
        ("tip", "amount"): vault("Vault", "tip", "amount"),
    }
    for (first, _), build in builds.items():
        dev.write_artifact(first, build.artifact)
    for (first, second), build in builds.items():
        address = build.deploy(dev)
        page.open(f"{home}#/contract/{address}")
        wait_fields(page, first, second)
        assert ("extra" in page.text()) == (first == "amount")
        open_transaction(page, dev, address, build.call("pay", 1, 2))
        wait_decoded(page, f"pay {first} 1 {second} 2", f"PaidVault {first} 1 {second} 2")
        open_transaction(page, dev, address, build.call("pay", 0, 2))
        page.wait(f"['.notice', '.tree'].every((one) => document.querySelector(one + ' .revert [title]')?.title === 'uint256 {first}')")
    assert [url for url in page.requests if "/api?" in url] == []


def test_namesakes_of_one_code_show_only_what_they_agree_on(page: Page, dev: Dev, home: str) -> None:
    code = bytes.fromhex("60075f5260205ff3")
    for names, result in ((("amount", "tip", "day"), "uint8"), (("tip", "amount", "day"), "bytes32")):
        pay = {"type": "function", "name": "pay", "inputs": [{"name": name, "type": "uint8"} for name in names]}
        get = {"type": "function", "name": "get", "stateMutability": "view", "outputs": [{"name": "held", "type": result}]}
        dev.write_artifact(f"Twin{names[0]}", {"contractName": "Twin", "abi": [pay, get], "deployedBytecode": code.hex()})
    page.open(f"{home}#/contract/{deploy(dev, 0, creation_of(code))}")
    wait_fields(page, "argument 1", "argument 2", "day")
    wait_result(page, "get", "disagree on the result's type")
    choose(page, "#abi", "Twin (2 of 2)")
    wait_fields(page, "tip", "amount", "day")
    wait_result(page, "get", "held: 0x00")


def test_call_tree_tells_contracts_with_the_same_code_apart(page: Page, dev: Dev, home: str) -> None:
    source = "contract Relay { function pass(Relay next) external { if (address(next) != address(0)) next.pass(Relay(address(0))); } }"
    build = Build("Relay", {"Relay.sol": source})
    dev.write_artifact("Relay", build.artifact)
    first, second = (to_checksum_address(deploy(dev, 1, creation_of(build.code))) for _ in range(2))
    for callee, names in ((second, [f"Relay@{each[:6]}…{each[-4:]}" for each in (first, second)]), (first, ["Relay", "Relay"])):
        open_transaction(page, dev, first, build.call("pass", callee))
        page.wait(f"[...document.querySelectorAll('.tree a.contract')].map((one) => one.textContent).join() === '{','.join(names)}'")


def test_artifact_shares_nothing_with_a_system_contract_of_its_name(page: Page, dev: Dev, home: str) -> None:
    build = vault("Outbox", "amount", "tip")
    dev.write_artifact("Outbox", build.artifact)
    page.open(f"{home}#/contract/{build.deploy(dev)}")
    wait_fields(page, "amount", "tip")
    assert "transfer(" not in page.text()
    page.open(f"{home}#/contract/{OUTBOX}")
    page.wait_text("transfer(")
    assert "pay(" not in page.text()


def test_code_with_an_artifacts_checksum_does_not_get_its_name(page: Page, dev: Dev, home: str) -> None:
    genuine, imitation = (start + zlib.crc32(start).to_bytes(4, "little") for start in (b"\0genuine", b"\0another"))
    assert zlib.crc32(genuine) == zlib.crc32(imitation)
    dev.write_artifact("Bank", {"abi": [{"type": "function", "name": "save"}], "deployedBytecode": genuine.hex()})
    for code, text in ((genuine, "save()"), (imitation, "No known ABI matches")):
        page.open(f"{home}#/contract/{deploy(dev, 0, creation_of(code))}")
        page.wait_text(text)


def test_page_hashes_data_of_any_length(page: Page, home: str) -> None:
    cases = [[at * 7 % 256 for at in range(size)] for size in (0, 1, 135, 136, 137, 271, 272, 24_576)]
    page.open(home)
    page.wait_text("Shard 0")
    hashes = page.evaluate(f"import('/lib/keccak.js').then(({{ keccakOfBytes }}) => {json.dumps(cases)}.map(keccakOfBytes))")
    assert hashes == [keccak256(bytes(case)).hex() for case in cases]
