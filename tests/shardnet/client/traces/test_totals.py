"""The sums of shard_getOutcome equal the raw receipts and the balances, and the commands print them."""

import json
from collections import Counter
from typing import Any

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.economy import STAKING
from shard.contracts import OUTBOX, OUTBOX_CONTRACT, STAKING_CONTRACT
from shardnet.client.format import show_coins
from shardnet.testing.messages import sent_in
from tests.shardnet.cli.test_commands import Captured, run
from tests.shardnet.client.traces.network import (
    ASKER,
    COUNTER,
    FEE,
    FORWARDER,
    ME,
    NOBODY,
    REVERTER,
    SHOP,
    TWICE,
    Network,
    ask,
    buy,
    call,
    message,
    send,
)

SPONSOR = "0x" + "ab" * 20
SPONSOR_CODE = f"0x365f5f375f5f365f67{FEE:016x}615a015af150"
"""Passes its call data to Outbox, and attaches `FEE` from its own balance."""
ACCOUNTS = (ME, ASKER, SPONSOR, SHOP, FORWARDER, TWICE, NOBODY, COUNTER)
_OUTBOX = "0x" + OUTBOX.hex()
ACTIONS = {
    "local transfer": (call(NOBODY, b"", 7), "success", {NOBODY: 7}),
    "reverted transaction": (call(REVERTER, b"") | {"gas": hex(50_000)}, "failed", {}),
    "transfer": (call(_OUTBOX, OUTBOX_CONTRACT.encode_call("transfer", 1, NOBODY), 7), "success", {NOBODY: 7}),
    "call": (send(COUNTER, 150_000, amount=3), "success", {COUNTER: 3}),
    "failed call": (send(REVERTER, 50_000, amount=3), "failed", {}),
    "two calls": (call(TWICE, message(COUNTER, 150_000)), "success", {}),
    "refund to a contract": (call(_OUTBOX, OUTBOX_CONTRACT.encode_call("send", 1, COUNTER, 0, 150_000, TWICE, b"")), "success", {}),
    "purchase": (buy(2), "success", {SHOP: 2 * COIN}),
    "sold out": (buy(4), "failed", {}),
    "failed callback": (ask(NOBODY, 50_000, 21_000), "failed", {}),
    "second hop": (send(FORWARDER, 400_000, message(REVERTER, 50_000, shard=0), amount=FEE), "failed", {}),
    "reply from a contract's balance": (send(SPONSOR, 400_000, message(COUNTER, 150_000, shard=0)), "success", {}),
}
"""Each action's transaction, its status, and the wei that recipients keep."""


def balances(network: Network) -> dict[str, int]:
    return {each: sum(int(shard.call("eth_getBalance", each, "latest"), 16) for shard in network.shards) for each in ACCOUNTS}


def receipts(network: Network, shard: int, hash: str) -> list[tuple[int, Any]]:
    receipt = network.shards[shard].call("eth_getTransactionReceipt", hash)
    return [(shard, receipt), *(each for sent in sent_in(receipt) for each in receipts(network, sent.destination, sent.id))]


@pytest.mark.parametrize("name", ACTIONS)
def test_sums_equal_the_receipts_and_the_balances(network: Network, name: str) -> None:
    transaction, status, kept = ACTIONS[name]
    network.shards[1].call("dev_setCode", SPONSOR, SPONSOR_CODE)
    network.shards[1].call("dev_setBalance", SPONSOR, hex(COIN))
    before = balances(network)
    hash = network.send(transaction)
    outcome = network.client.call("shard_getOutcome", hash)
    assert (outcome["status"], outcome["truncated"]) == (status, False)

    gas, cost = Counter[int](), Counter[int]()
    costs = {}
    for shard, receipt in receipts(network, 0, hash):
        costs[receipt["transactionHash"]] = int(receipt["gasUsed"], 16) * int(receipt["effectiveGasPrice"], 16)
        gas[shard] += int(receipt["gasUsed"], 16)
        cost[shard] += costs[receipt["transactionHash"]]
    assert outcome["shards"] == [{"shard": hex(each), "gasUsed": hex(gas[each]), "cost": hex(cost[each])} for each in sorted(gas)]
    assert (outcome["gasUsed"], outcome["cost"]) == (hex(gas.total()), hex(cost.total()))
    assert {each["id"]: int(each["cost"], 16) for each in outcome["messages"]} | {hash: int(outcome["origin"]["cost"], 16)} == costs

    spent = {each["account"]: int(each["paid"], 16) - int(each["refunded"], 16) for each in outcome["payers"]}
    assert balances(network) == {each: before[each] - spent.get(each, 0) + kept.get(each, 0) for each in ACCOUNTS}
    assert sum(spent.values()) == cost.total() + sum(kept.values())


def test_outcome_is_pending_until_the_last_message_has_run(network: Network) -> None:
    def statuses() -> list[str]:
        outcome = network.client.call("shard_getOutcome", hash)
        return [each["status"] for each in (outcome, outcome["origin"], *outcome["messages"])]

    network.client.call("dev_setAutomine", False)
    try:
        hash = network.shards[0].call("eth_sendTransaction", buy(4))
        assert statuses() == ["pending", "pending"]
        network.shards[0].call("evm_mine")
        assert statuses() == ["pending", "success", "pending"]
        network.client.call("dev_holdMessages", True)
    finally:
        network.client.call("dev_setAutomine", True)
    network.client.call("dev_deliverMessage", 0, 1)
    assert statuses() == ["pending", "success", "failed", "held"]
    network.client.call("dev_holdMessages", False)
    network.client.call("dev_settle")
    assert statuses() == ["failed", "success", "failed", "success"]


def test_rejection_by_the_beacon_chain_is_a_failure(network: Network) -> None:
    hash = network.send(call("0x" + STAKING.hex(), STAKING_CONTRACT.encode_call("topUp", 0), 10 * COIN))
    outcome = network.client.call("shard_getOutcome", hash)
    assert (outcome["status"], outcome["messages"][0]["beacon"]) == ("failed", {"result": "not_the_owner"})
    # The refund is a message of the beacon chain, which the outcome does not follow.
    assert (len(outcome["messages"]), outcome["payers"][0]["refunded"]) == (1, "0x0")


def test_trace_and_send_end_with_the_totals(network: Network, capsys: Captured) -> None:
    def printed(*words: object) -> list[str]:
        assert run(*words, "--rpc", network.url) == 0
        return capsys.readouterr().out.splitlines()

    before = balances(network)[ME]
    sent = printed("send", "--from", 0, "--to", SHOP, "--value", 2.1, "--data", buy(2)["data"], "--trace")
    hash = sent[0].split()[-1]
    totals = json.loads("".join(printed("trace", hash, "--json")))["totals"]
    here, there = (each["gas_used"] for each in totals["shards"])
    paid, refunded = (int(totals["payers"][0][field]) for field in ("paid", "refunded"))
    assert paid - refunded == before - balances(network)[ME] == 2 * COIN + int(totals["cost"])
    expected = [
        "",
        f"total: {here + there:,} gas ({here:,} on shard 0, {there:,} on shard 1) for {show_coins(int(totals['cost']))} coins",
        f"{TEST_ACCOUNTS[0].address} paid {show_coins(paid)} coins and was refunded {show_coins(refunded)} coins",
    ]
    assert sent[-3:] == printed("trace", hash)[-3:] == expected
    network.client.call("dev_holdMessages", True)
    assert printed("trace", network.send(buy(1)))[-2].startswith("total so far: ")
