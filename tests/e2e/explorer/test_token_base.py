"""The explorer's display of a token on the kit's ShardERC20."""

import json
import shlex
from collections.abc import Iterator

import pytest

from shardnet.client.abis.token_base import TOKEN_BASE
from shardnet.testing import start_network
from tests.e2e.explorer.browser import Page
from tests.shardnet.cli.test_commands import run as run_command
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import FEE, SUPPLY, World

SKIPPED = "not run: the prepaid gas price is too far below the base fee"
REMEDIES = "[...document.querySelectorAll('main .notice .remedy code:last-child')].map((one) => one.textContent)"
IMITATOR = """// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";

/// Shares names with the token base, but is no token.
contract Imitator {
    function reclaim(uint32 round, address winner) external returns (uint256 prize) {}

    function send(bytes calldata data) external payable {
        OUTBOX.send{value: msg.value}(1, address(this), 0, 100_000, msg.sender, data);
    }
}
"""


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    folder = create_project(tmp_path_factory.mktemp("token_base"), "Tokens.sol")
    (folder / "src/Imitator.sol").write_text(IMITATOR)
    run(folder, "forge", "build")
    with start_network(shards=2, args=["--quiet"], folder=folder) as network:
        yield World.deploy(network)


@pytest.fixture
def page(world: World, clean_page: Page) -> Iterator[Page]:
    world.network.hold_messages()
    yield clean_page
    clean_page.open("about:blank")
    world.network.release_messages()


def remedies_at(page: Page, world: World, route: str) -> list[str]:
    """Open a page, wait for its call tree and a remedy, and return the command or call of each remedy."""
    page.open(f"{world.network.explorer}#/{route}")
    page.wait(f"Boolean(document.querySelector('.tree')) && {REMEDIES}.length")
    return list(page.evaluate(REMEDIES))


def test_failed_send_to_shows_a_command_that_reclaims_the_tokens(page: Page, world: World) -> None:
    alice = world.network.accounts[0]
    sent = world.token.on[0].write.sendTo(1, world.network.accounts[1], 7, value=FEE)
    (call,) = world.deliver("0>1 skip")
    world.network.release_messages()
    command = f"shardnet token reclaim {world.token.address} --from KEY --owner {alice} --shard 0 --to-shard 1"
    for route in (f"shard/1/tx/{call.id}", f"message/{call.id}", f"shard/0/tx/{sent.hash}"):
        assert remedies_at(page, world, route) == [command]
    assert world.held(0, alice) == SUPPLY - 7
    assert run_command(*shlex.split(command.replace("KEY", "3"))[1:], "--rpc", world.network.url) == 0
    assert world.held(0, alice) == SUPPLY


def test_send_to_a_shard_without_the_token_shows_the_command_too(page: Page, world: World) -> None:
    alice, token = world.network.accounts[0], world.network.deploy("Open", shard=1)
    token.write.mint(alice, 7)
    sent = token.write.sendTo(0, alice, 7, value=FEE)
    (call,) = world.deliver("1>0")
    command = f"shardnet token reclaim {token.address} --from KEY --owner {alice} --shard 1 --to-shard 0"
    for route in (f"shard/0/tx/{call.id}", f"shard/1/tx/{sent.hash}"):
        assert remedies_at(page, world, route) == [command]


@pytest.mark.parametrize("data", [b"", b"accept"], ids=["sendWithNotice", "sendAndCall"])
def test_skipped_callback_shows_the_id_to_settle_and_one_cause(page: Page, world: World, data: bytes) -> None:
    sent = world.payer.write.pay(1, world.receiver, 5, data, 100_000, value=FEE)
    call, result = world.deliver("0>1 skip", "1>0 skip")
    messages = (f"message/{call.id}", f"message/{result.id}")
    for route in (*messages, f"shard/1/tx/{call.id}", f"shard/0/tx/{result.id}", f"shard/0/tx/{sent.hash}"):
        assert remedies_at(page, world, route) == [f"settle({call.id})"]
    assert page.evaluate("[...document.querySelectorAll('main .revert')].map((one) => one.textContent)") == [SKIPPED] * 4
    world.token.on[0].write.settle(call.id)
    assert world.held(0, world.payer) == SUPPLY


def test_contract_with_the_names_of_the_base_gets_no_remedy_and_its_own_types(page: Page, world: World) -> None:
    base, alice = TOKEN_BASE.artefact(), world.network.accounts[0]
    world.network.deploy_everywhere("Imitator").on[0].write.send(base.encode_call("receiveTransfer", alice, alice, 7), value=FEE)
    (call,) = world.deliver("0>1 out-of-gas")
    page.open(f"{world.network.explorer}#/message/{call.id}")
    page.wait_text("The call failed: out of gas", "Imitator.receiveTransfer(")
    assert page.evaluate(REMEDIES) == []
    frame = json.dumps({"input": "0x" + base.encode_call("reclaim", 1, alice).hex(), "output": "0x" + "00" * 32})
    decoded = f"[decodeCall({frame}.input), decodeResult({frame})].map((one) => [one.values[0].name, Boolean(one.isAmbiguous)])"
    # Without owners, all ABIs are tried. Of this project's, the token's own artifact has `reclaim` too, so leave that out.
    page.evaluate("""(async () => {
      const abis = await (await fetch('abis.json')).json(), original = window.fetch;
      abis.contracts = abis.contracts.filter(({ origin, name }) => origin !== 'project' || name === 'Imitator');
      window.fetch = (url, ...more) => (url === 'abis.json' ? new Response(JSON.stringify(abis)) : original(url, ...more));
      await (await import('/lib/abis.js')).refreshAbis(true);
    })()""")
    assert page.evaluate(f"import('/lib/abis.js').then(({{ decodeCall, decodeResult }}) => {decoded})") == [
        ["round", False],
        ["prize", False],
    ]
