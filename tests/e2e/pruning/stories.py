"""Uses of a network that outlast its history.

Each story is a generator. It sets something up and yields. It continues once every node has pruned all blocks of the setup.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from typing import Any

from benchmarks.load.stage import call
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.economy import COIN
from shard.transactions.rlp import creation_address
from shardnet.client.rpc import Client
from tests.e2e.accounts import known_account, new_account
from tests.e2e.harness import ROOT, NodeCluster, balance, lines_of, wait_for
from tests.e2e.test_bridge import anvil_beside, relaying
from tests.e2e.test_economy import worth
from tests.e2e.test_moving import deploy, send
from tests.e2e.test_rollup import Commands

Story = Callable[[NodeCluster], Iterator[None]]
SEQUENCER, ROLLUP_USER, BRIDGE_USER, DELEGATOR, KEEPER, SLOW_KEEPER = 1, 2, 3, 4, 5, 6
"""Test accounts. The stories run side by side, so each has its own. The bridge's relayer uses account 0."""
OLD_HOME, NEW_HOME = 1, 0
SALES = {KEEPER: {1: 11, 2: 22}, SLOW_KEEPER: {3: 33, 4: 44}}
"""Wei paid for each item, by the account that keeps the shop. The shops share no trie node, so neither protects the other's storage."""
COMMAND_SECONDS_MAX = 400.0


def run(cluster: NodeCluster, *words: object) -> list[dict[str, Any]]:
    """Run a command that prints steps, and return them."""
    done = cluster.command(*map(str, words), "--json", seconds=COMMAND_SECONDS_MAX)
    assert done.returncode == 0, done.stdout + done.stderr
    return lines_of(done)


def committee_changes(cluster: NodeCluster) -> Iterator[None]:
    """Two of six validators leave, one after the other. The rest are not a quorum of the genesis committee."""

    def members() -> list[set[int]]:
        committees = cluster.client().call("beacon_getCommittees")["committees"]
        return [{int(member["validator"], 16) for member in committee["members"]} for committee in committees]

    run(cluster, "stake", "leave", "--validator", 4)
    wait_for("committees without validator 4", lambda: all(4 not in committee for committee in members()))
    yield
    run(cluster, "stake", "leave", "--validator", 3)
    wait_for("committees without validator 3", lambda: all(3 not in committee for committee in members()))


def delegation_is_paid_out(cluster: NodeCluster) -> Iterator[None]:
    client, address = cluster.client(0, 1), TEST_ACCOUNTS[DELEGATOR].address
    before, position = balance(client, address), ("--from", DELEGATOR, "--validator", 1, "--shard", 1)
    run(cluster, "stake", "delegate", *position, "--value", 100)
    yield
    assert worth(cluster, DELEGATOR) > 100 * COIN
    assert run(cluster, "stake", "undelegate", *position)[-1]["step"] == "settled"
    assert worth(cluster, DELEGATOR) == 0
    assert balance(cluster.client(0, 1), address) > before, "the rewards exceed the gas"


def _open_shop(cluster: NodeCluster, keeper: int) -> str:
    account = known_account(keeper)
    shop = deploy(cluster, account, OLD_HOME, json.loads((ROOT / "docs/examples/moving/shop.json").read_text())["bytecode"])
    for item, price in SALES[keeper].items():
        purchase = {"to": shop, "value": hex(price), "data": "0x" + call("buy(uint256)", item).hex()}
        assert send(cluster, account, OLD_HOME, purchase)["status"] == "0x1"
    return shop


def check_shop(client: Client, keeper: int) -> None:
    """Check the code, storage and coins of an account's shop, with a client of the shop's new shard."""
    shop = "0x" + creation_address(bytes.fromhex(TEST_ACCOUNTS[keeper].address[2:]), 0).hex()

    def view(signature: str, *arguments: object) -> int:
        return int(client.call("eth_call", {"to": shop, "data": "0x" + call(signature, *arguments).hex()}, "latest"), 16)

    assert {item: view("sales(uint256)", item) for item in SALES[keeper]} == SALES[keeper]
    assert (view("keeper()"), view("cameFrom()")) == (int(TEST_ACCOUNTS[keeper].address, 16), OLD_HOME + 1)
    assert balance(client, shop) == sum(SALES[keeper].values())


def _move(cluster: NodeCluster, shop: str, keeper: int) -> None:
    run(cluster, "placement", "apply", "--move", f"{shop}={NEW_HOME}", "--from", keeper, "--epochs", 0)
    check_shop(cluster.client(0, NEW_HOME), keeper)


def old_contract_moves(cluster: NodeCluster) -> Iterator[None]:
    shop = _open_shop(cluster, KEEPER)
    yield
    _move(cluster, shop, KEEPER)


def interrupted_move_resumes(cluster: NodeCluster) -> Iterator[None]:
    """The contract has left its shard but is not open on the new one, so no account there refers to its storage."""
    account, client = known_account(SLOW_KEEPER), cluster.client(0, OLD_HOME)
    shop = _open_shop(cluster, SLOW_KEEPER)
    built = client.call("shard_buildMove", [shop], [], hex(NEW_HOME))
    assert send(cluster, account, NEW_HOME, built["invitations"][0]["transaction"])["status"] == "0x1"
    move = send(cluster, account, OLD_HOME, built["request"])["logs"][-1]["topics"][1]
    (leave,) = client.call("shard_getMove", move)["next"]
    wait_for("the end of the notice", lambda: int(client.call("eth_blockNumber"), 16) >= int(leave["fromBlock"], 16))
    assert send(cluster, account, OLD_HOME, leave)["status"] == "0x1"
    wait_for("the arrival", lambda: [one["step"] for one in client.call("shard_getMove", move)["next"]] == ["open"])
    yield
    _move(cluster, shop, SLOW_KEEPER)


def rollup_continues(cluster: NodeCluster) -> Iterator[None]:
    """The sequencer is stopped meanwhile, so it finds none of its batches in the shard's history."""
    rollup, receiver = Commands(cluster), new_account().address
    start = ("start", "--from", str(SEQUENCER), "--port", "0", "--window", "1", "--window-blocks", "4")
    with rollup.running(*start) as lines:
        contract = next(line for line in lines if "url" in line)["contract"]
        rollup.run("deposit", contract, "--from", str(ROLLUP_USER), "--amount", "5")
    yield
    with rollup.running(*start) as lines:
        assert next(line for line in lines if "url" in line or "error" in line).get("contract") == contract
        rollup.run("deposit", contract, "--from", str(ROLLUP_USER), "--amount", "2")
        rollup.run("withdraw", contract, "--from", str(ROLLUP_USER), "--to", receiver, "--amount", "6")
    assert balance(cluster.client(), receiver) == 6 * COIN


def bridge_continues(cluster: NodeCluster) -> Iterator[None]:
    """The relayer is stopped meanwhile, so the light client on anvil must follow a committee change whose blocks are pruned."""
    receiver, sending = new_account().address, ("bridge", "send", "--from", BRIDGE_USER, "--timeout", COMMAND_SECONDS_MAX)
    with anvil_beside(cluster.layout.folder.parent) as url:
        with relaying(cluster, url) as events:
            assert "trusts the validators of its beacon chain" in events[0]
            run(cluster, *sending, "--amount", 2, "--to", BRIDGE_USER)
        yield
        with relaying(cluster, url):
            run(cluster, *sending, "--amount", 1, "--to", BRIDGE_USER)
            run(cluster, *sending, "--amount", 2.5, "--to", receiver, "--back")
    assert balance(cluster.client(), receiver) == 5 * COIN // 2


STORIES: tuple[Story, ...] = (
    committee_changes,
    delegation_is_paid_out,
    old_contract_moves,
    interrupted_move_resumes,
    rollup_continues,
    bridge_continues,
)
