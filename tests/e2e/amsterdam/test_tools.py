"""The commands, the kit and the scenarios work under Amsterdam, and contracts survive an upgrade to it."""

import json
import sys
from dataclasses import replace

import pytest

from primitives.dev_accounts import COIN, FAUCET_ACCOUNT, GRANT_WEI, TEST_ACCOUNTS
from shardnet.apps.scenarios.packs import OF_CONTRACTS, OF_NETWORK
from shardnet.apps.scenarios.playing import PlayOptions, perform
from shardnet.testing import connect
from tests.e2e import harness
from tests.e2e.amsterdam.support import attempt, command, upgrade
from tests.shardnet.dev.support import running
from tests.shardnet.kit.test_project import assert_viem_tests_pass, project, run  # noqa: F401

pytestmark = pytest.mark.timeout(660)
EXAMPLES = harness.ROOT / "docs" / "examples"
OWNER = TEST_ACCOUNTS[0]


@pytest.fixture(scope="module")
def dev():
    with running("--hardfork", "amsterdam") as found:
        yield found


def test_readme_example_sells_tickets(dev):
    with connect(dev.url) as network:
        shop = command(dev, "deploy", EXAMPLES / "tickets/Tickets.json")[-1]["address"]
        buy = f"0xd96a094a{2:064x}"
        sent = command(dev, "send", "--from", 0, "--to", shop, "--value", 2.01, "--data", buy, "--wait", "finalized")[0]["hash"]
        assert [message.success for message in network.wait_for_messages(sent)] == [True, True]
    tree = attempt(dev, "trace", sent, "--abi", EXAMPLES / "tickets").stdout
    assert "event Completed(" in tree
    assert "event Transfer(" not in tree, "a call's line already shows its coins"


def test_commands_create_accounts_and_slots(dev):
    first, second, third = (bytes([number]) * 20 for number in (0x71, 0x72, 0x73))
    command(dev, "faucet", "0x" + first.hex())
    command(dev, "send", "--from", 0, "--to", "0x" + second.hex(), "--value", 1)
    command(dev, "send", "--from", 0, "--to", "0x" + third.hex(), "--value", 1, "--to-shard", 1)
    assert (dev.balance(first), dev.balance(second), dev.balance(third, 1)) == (GRANT_WEI, COIN, COIN)
    nft = command(dev, "token", "deploy", "--from", 0, "--nft", "--royalty", 5)[-1]["address"]
    command(dev, "token", "mint", nft, "--from", 0, "--to", 0, "--uri", "ipfs://stone")
    command(dev, "token", "send", nft, "--from", 0, "--to", 1, "--id", 1, "--to-shard", 1)


@pytest.mark.parametrize("options", [("--kind", "transfer", "--cross", 20), ("--kind", "swap"), ("--profile", "defi")], ids=str)
def test_load_generator_has_enough_gas(dev, options):
    done = attempt(dev, "bench", "load", *options, "--transactions", 20, "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(done.stdout).get("failed_transactions", 0) == 0


@pytest.mark.parametrize("name", OF_CONTRACTS)
def test_scenario_of_contracts_adds_up(dev, name):
    assert perform(lambda: dev.client, PlayOptions(name, FAUCET_ACCOUNT.key), lambda sentence: None).adds_up


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    options = replace(harness.make_options(1), validators_per_node=4, epoch_length=4, block_time_ms=250, idle_block_time_ms=250)
    with harness.running(
        tmp_path_factory.mktemp("small") / "network", replace(options, gas_limit=2_000_000, hardfork="amsterdam")
    ) as found:
        yield found


@pytest.mark.parametrize("name", OF_NETWORK)
def test_scenario_of_the_network_adds_up(small, name):
    played = small.command("scenario", "run", name, "--yes", "--json", seconds=600)
    assert played.returncode == 0, played.stdout + played.stderr
    assert json.loads(played.stdout)["ok"]


def test_kit_tests_pass_under_pytest_and_viem(project, tmp_path):  # noqa: F811
    options = ("-p", "shardnet.testing.plugin", "-o", "shardnet_args=--hardfork amsterdam")
    assert "3 passed" in run(project, sys.executable, "-m", "pytest", *options, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
    script = tmp_path / "shardnet"
    script.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m shardnet "$@" --hardfork amsterdam\n')
    script.chmod(0o755)
    assert_viem_tests_pass(project, SHARDNET_COMMAND=str(script))


def test_token_pending_callback_and_moving_contract_survive_an_upgrade(tmp_path):
    with running() as dev, connect(dev.url, EXAMPLES) as network:
        token = command(dev, "token", "deploy", "--from", 0)[-1]["address"]
        till, seats = network.deploy_everywhere(EXAMPLES / "tickets/Tickets.json").on
        artifact = EXAMPLES / "moving/shop.json"
        created = dev("eth_sendTransaction", {"from": OWNER.address, "data": json.loads(artifact.read_text())["bytecode"]})
        shop = dev("eth_getTransactionReceipt", created)["contractAddress"]
        network.hold_messages()
        bought = till.write.buy(2, value=3 * COIN)
        call = network.deliver_message(0, 1)
        assert (seats.read.ticketsOf(OWNER.address), len(network.held_messages())) == (2, 1)
        built = dev("shard_buildMove", [shop], [], "0x1")
        for transaction in (*(each["transaction"] for each in built["invitations"]), built["request"]):
            shard = int(transaction["chainId"], 16) - dev.info["shards"][0]["chainId"]
            network.shards[shard].send(transaction["to"], bytes.fromhex(transaction["data"][2:]), value=int(transaction["value"], 16))
        upgrade(dev)
        network.release_messages()
        assert [message.success for message in network.wait_for_messages(bought)] == [True, True]
        assert till.read.orders(call.id) == 2
        command(dev, "placement", "apply", "--move", f"{shop}=1", "--from", 0, "--epochs", 0)
        assert network.contract_at(artifact, shop).on[1].read.cameFrom() == 1, "its hook has written a new slot"
        command(dev, "token", "send", token, "--from", 0, "--to", 1, "--amount", 2.5, "--to-shard", 1)
        assert till.write.buy(1, value=2 * COIN).events[0].name != "Transfer", "no contract emits the logs of coins"
        command(dev, "audit")
