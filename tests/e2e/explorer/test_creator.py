"""A contract's creator on its address page and its contract page, on `shardnet dev`."""

import json
import subprocess
from collections.abc import Iterator

import pytest

from shard.contracts import OUTBOX_CONTRACT
from shard.contracts.artefacts import DEPLOYER, created_address
from tests.e2e.accounts import new_account
from tests.e2e.explorer.browser import Page
from tests.e2e.explorer.sending import OUTBOX
from tests.shardnet.dev.output.support import BUYER, Dev, creation_of, running_dev

FACTORY = bytes.fromhex("365f5f37365f5ff05f5260205ff3")
"""Runs its call data as creation code, and returns the new contract's address."""
STOP = b"\x00"
LINKS = "[...document.querySelectorAll('.creators p')].map((line) => [...line.querySelectorAll('a')].map((link) => link.hash))"
COUNT_LOOKUPS = """{
  const send = window.fetch, error = ERROR;
  Object.assign(window, { lookups: 0, polls: 0 });
  window.fetch = async (url, options) => {
    if (options?.body?.includes('shard_getNetwork')) polls++;
    if (!options?.body?.includes('ots_getContractCreator')) return send(url, options);
    return ++lookups === 1 ? new Response(JSON.stringify([{ id: 0, error }])) : send(url, options);
  };
}"""
"""A script that answers the page's first lookup of a creator with `ERROR`, and counts lookups and polls."""


@pytest.fixture(scope="module")
def dev(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Dev]:
    with running_dev(tmp_path_factory.mktemp("project"), subprocess.DEVNULL) as dev:
        yield dev


def show(page: Page, dev: Dev, route: str, text: str) -> list[list[str]]:
    """Open a route and wait for `text`. Return the targets of the links in each line about a creator."""
    page.open(f"{dev.description['explorer']}#/{route}")
    page.wait_text(text)
    return list(page.evaluate(LINKS))


def links_to(shard: int, transaction: str, *factories: str) -> list[str]:
    creator, *others = (f"#/address/{address.lower()}" for address in (BUYER.address, *factories))
    return [f"#/shard/{shard}", creator, f"#/shard/{shard}/tx/{transaction}", *others]


def test_creator_is_the_sender_and_a_factory_is_shown_separately(clean_page: Page, dev: Dev) -> None:
    deployed = dev.send(1, None, creation_of(FACTORY))
    factory = deployed["contractAddress"]
    child = "0x" + dev.shards[1].call("eth_call", {"to": factory, "data": "0x" + creation_of(STOP).hex()}, "latest")[-40:]
    made = dev.send(1, factory, creation_of(STOP))
    for view in ("address", "contract"):
        assert show(clean_page, dev, f"{view}/{factory}", "Contract creator") == [links_to(1, deployed["transactionHash"])]
        assert show(clean_page, dev, f"{view}/{child}", "via the factory") == [links_to(1, made["transactionHash"], factory)]


def test_creator_of_a_contract_that_a_cross_shard_call_made_is_marked_as_an_alias(clean_page: Page, dev: Dev) -> None:
    salt = b"\x01" * 32
    call = OUTBOX_CONTRACT.encode_call("send", 1, DEPLOYER, 0, 300_000, BUYER.address, salt + creation_of(STOP))
    dev.send(0, OUTBOX, call, value=10**17)
    show(clean_page, dev, f"contract/{created_address(salt, creation_of(STOP))}/1", "via the deterministic deployer")
    assert clean_page.evaluate("document.querySelector('.creators .pill').textContent") == "alias"


def test_each_shard_has_its_own_creation(clean_page: Page, dev: Dev) -> None:
    sent = [dev.send(shard, DEPLOYER, bytes(32) + creation_of(STOP))["transactionHash"] for shard in range(2)]
    address = created_address(bytes(32), creation_of(STOP))
    expected = [links_to(shard, sent[shard], DEPLOYER) for shard in range(2)]
    assert show(clean_page, dev, f"address/{address}", "via the deterministic deployer") == expected
    assert show(clean_page, dev, f"contract/{address}/1", "via the deterministic deployer") == expected[1:]


def test_code_without_a_creation_has_an_unknown_creator_and_a_delegation_has_none(clean_page: Page, dev: Dev) -> None:
    address = new_account().address
    dev.shards[0].call("anvil_setCode", address, "0x00")
    dev.shards[1].call("anvil_setCode", address, "0xef0100" + "11" * 20)
    assert show(clean_page, dev, f"address/{address}", "unknown, because this node found no creation transaction") == [["#/shard/0"]]


@pytest.mark.parametrize(
    ("code", "message", "text", "lookups"),
    [
        (4444, "no luck", "older than this node's history", 1),
        (-32002, "no luck", "the lookup failed: no luck", 1),
        (-32005, "no luck", "at transaction", 2),
        (-32000, "shard 0 is not hosted by this node", "at transaction", 2),
    ],
)
def test_lookup_is_repeated_only_if_a_retry_may_help(clean_page: Page, dev: Dev, code: int, message: str, text: str, lookups: int) -> None:
    address = dev.send(0, None, creation_of(STOP))["contractAddress"]
    source = COUNT_LOOKUPS.replace("ERROR", json.dumps({"code": code, "message": message}))
    script = clean_page.send("Page.addScriptToEvaluateOnNewDocument", source=source)["identifier"]
    show(clean_page, dev, f"contract/{address}/0", text)
    clean_page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)
    clean_page.wait(f"polls > {clean_page.evaluate('polls')} + 2")
    assert clean_page.evaluate("lookups") == lookups


def test_creator_follows_a_reverted_chain(clean_page: Page, dev: Dev) -> None:
    snapshot = dev.shards[0].call("evm_snapshot")
    first = dev.send(0, None, creation_of(STOP))
    show(clean_page, dev, f"contract/{first['contractAddress']}/0", first["transactionHash"][:8])
    dev.shards[0].call("evm_revert", snapshot)
    second = dev.send(0, None, creation_of(STOP * 2))
    assert second["contractAddress"] == first["contractAddress"]
    clean_page.wait_text(second["transactionHash"][:8])
