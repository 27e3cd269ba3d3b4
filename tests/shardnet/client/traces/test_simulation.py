"""shard_simulateTransaction predicts real deliveries, and the gas that it reports suffices."""

import pytest

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused
from shardnet.client.traces.mined import sent_id
from tests.shardnet.client.traces.network import (
    COUNTER,
    FEE,
    FLOOD,
    FORWARDER,
    HOSTILE,
    ME,
    NOBODY,
    REVERTER,
    TWICE,
    Network,
    ask,
    buy,
    call,
    message,
    send,
)

NOTE = ("status", "gasUsed", "error", "revertData", "revertReason", "noCode")
THERE_AND_BACK = send(FORWARDER, 400_000, message(COUNTER, 150_000, shard=0), amount=FEE)
CASES = {
    "purchase": (buy(2), ["0x1", "0x1"]),
    "sold out": (buy(4), ["0x0", "0x1"]),
    "refund": (send(REVERTER, 50_000, amount=COIN), ["0x0", "0x1"]),
    "failed callback": (ask(COUNTER, 150_000, 50_000, REVERTER), ["0x1", "0x0"]),
    "no code": (ask(NOBODY, 50_000, 50_000, ME), ["0x1", "0x1"]),
    "too little gas": (ask(COUNTER, 30_000, 21_000), ["0x0", "0x0"]),
    "state of the first message": (call(TWICE, message(COUNTER, 150_000)), ["0x1", "0x1"]),
    "second hop": (THERE_AND_BACK, ["0x1", "0x1"]),
}


def events(logs):
    return [(log["address"], log["topics"][0]) for log in logs]


@pytest.mark.parametrize(("transaction", "statuses"), CASES.values(), ids=CASES)
def test_simulation_predicts_the_real_deliveries(network: Network, transaction, statuses) -> None:
    heads = [shard.call("eth_getBlockByNumber", "latest", False) for shard in network.shards]
    simulated = network.simulate(transaction)
    assert heads == [shard.call("eth_getBlockByNumber", "latest", False) for shard in network.shards]
    assert simulated["complete"]
    assert [each["delivery"]["status"] for each in simulated["messages"]] == statuses

    receipt = network.shards[0].call(
        "eth_getTransactionReceipt", network.send(transaction | {"gas": simulated["transaction"]["gasNeeded"]})
    )
    assert (receipt["status"], receipt["gasUsed"]) == ("0x1", simulated["transaction"]["gasUsed"])
    real = list(filter(None, map(sent_id, receipt["logs"])))
    for index, predicted in enumerate(simulated["messages"]):
        status = network.status(real[index])
        assert all(status[name] == predicted[name] for name in ("source", "destination", "kind", "to", "nonce", "gasLimit"))
        assert {name: status["delivery"][name] for name in NOTE} == {name: predicted["delivery"][name] for name in NOTE}
        logs = network.shards[int(status["destination"], 16)].call("eth_getTransactionReceipt", real[index])["logs"]
        assert events(logs) == events(predicted["delivery"]["logs"])
        real += filter(None, map(sent_id, logs))
    assert len(real) == len(statuses)


def needs(simulated) -> list[int]:
    return [int(each["delivery"]["gasNeeded"], 16) for each in simulated["messages"]]


@pytest.mark.parametrize("given", [(21_000, 21_000), (30_000, 500_000), (900_000, 21_000), (900_000, 900_000)])
def test_estimated_call_and_callback_gas_suffices_and_is_within_two_percent(network: Network, given) -> None:
    gas, callback_gas = needs(network.simulate(ask(COUNTER, *given)))
    for less in (ask(COUNTER, gas * 98 // 100, callback_gas), ask(COUNTER, gas, callback_gas * 98 // 100)):
        assert "out of gas" in [each["delivery"]["error"] for each in network.simulate(less)["messages"]]
    status = network.status(network.send(ask(COUNTER, gas, callback_gas)))
    assert (status["outcome"], status["callback"]["outcome"]) == ("success", "success")


def test_gas_estimate_suffices_for_an_inner_call_even_if_the_caller_ignores_its_failure(network: Network) -> None:
    def forward(gas: int):
        return send(FORWARDER, gas, message(COUNTER, 150_000, shard=0), amount=FEE)

    starved = network.simulate(forward(60_000))
    assert [each["delivery"]["status"] for each in starved["messages"]] == ["0x1"]
    network.send(forward(needs(starved)[0]))
    assert int(network.shards[0].call("eth_getStorageAt", COUNTER, "0x0", "latest"), 16) == 1


def test_outbox_accepts_the_estimated_gas_of_a_call_with_large_data(network: Network) -> None:
    (gas,) = needs(network.simulate(send(NOBODY, 900_000, bytes(1000))))
    assert network.status(network.send(send(NOBODY, gas, bytes(1000))))["outcome"] == "success"


def test_simulated_message_sees_the_state_left_by_the_previous_one(network: Network) -> None:
    messages = network.simulate(call(TWICE, message(COUNTER, 150_000)))["messages"]
    assert [(int(each["delivery"]["output"], 16), each["parent"]) for each in messages] == [(1, None), (2, None)]


def test_simulated_revert_has_a_reason_and_no_gas_estimate(network: Network) -> None:
    there, back = network.simulate(send(REVERTER, 50_000))["messages"]
    assert (there["delivery"]["revertReason"], there["delivery"]["gasNeeded"], back["parent"]) == (HOSTILE, None, there["id"])
    here = network.simulate(call(REVERTER, b""))
    assert (here["transaction"]["revertReason"], here["transaction"]["gasNeeded"], here["messages"]) == (HOSTILE, None, [])


def test_simulating_an_unaffordable_transaction_fails(network: Network) -> None:
    with pytest.raises(CallRefused, match="insufficient funds"):
        network.simulate(call(COUNTER, b"", COIN, NOBODY))


def test_simulation_lists_more_than_64_messages(network: Network) -> None:
    simulated = network.simulate(call(FLOOD, OUTBOX_CONTRACT.encode_call("transfer", 1, ME)))
    assert len(simulated["messages"]) == 66
