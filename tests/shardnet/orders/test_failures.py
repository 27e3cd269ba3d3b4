"""Python and the kit agree on forced failures, and `explore` tries exactly those that the network's protocol version can cause."""

import json
from random import Random

import pytest

from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP
from shardnet.dev.exploring.chains.forcing import possible_failures
from shardnet.dev.exploring.chains.jobs import Backlog
from shardnet.testing import Network, OrderFailed, start_network
from tests.shardnet.dev.test_failing import APP, CODE, FEE, text
from tests.shardnet.orders.shop import Shop
from tests.shardnet.orders.viem import run_in_kit

pytestmark = [pytest.mark.long, pytest.mark.e2e]
PAYEE = b"\xb2" * 20
WATCHED = [text(each) for each in (APP, PAYEE, OUTBOX)]


@pytest.fixture
def network(shop):
    for shard in shop.network.shards:
        shard.rpc("anvil_setCode", text(APP), CODE)
    return shop.network


def drawn_case(draw: Random, failures: dict[str, str]) -> dict:
    has_callback = "result" in failures or draw.random() < 0.5
    amount = draw.choice([0, 1, 10**18])
    gas = [draw.randrange(80_000, 1_000_000) for _ in range(1 + has_callback)]
    arguments = (1, APP, amount, *gas, draw.choice([APP, PAYEE]), draw.randbytes(draw.randrange(100)))
    data = OUTBOX_CONTRACT.encode_call("callWithCallback" if has_callback else "send", *arguments)
    return {"data": text(data), "value": str(amount + FEE + draw.randrange(FEE)), "failures": failures}


def outcome_in_python(network: Network, case: dict) -> dict:
    snapshot = network.snapshot()
    network.hold_messages()
    network.shards[0].send(text(APP), bytes.fromhex(case["data"][2:]), value=int(case["value"]), gas=1_000_000)
    messages = []
    while held := next(iter(network.held_messages()), None):
        channel = (held.source, held.destination)
        failure = case["failures"].get(held.kind)
        message = network.fail_message(*channel, failure) if failure else network.deliver_message(*channel)
        assert message.success == (failure is None)
        receipt = message.receipt
        status = [receipt["status"] == "0x1", int(receipt["gasUsed"], 16), [log["topics"] for log in receipt["logs"]]]
        messages.append([held.kind, text(held.data), message.success, message.reason, *status])
    balances = [str(shard.balance(address)) for shard in network.shards for address in WATCHED]
    counts = [int(shard.rpc("eth_getStorageAt", text(APP), "0x0", "latest"), 16) for shard in network.shards]
    network.revert(snapshot)
    return {"messages": messages, "balances": balances, "counts": counts}


def test_drawn_calls_and_callbacks_fail_alike(network, tmp_path) -> None:
    draw = Random(0)
    kinds = [{kind: failure} for kind in ("call", "result") for failure in (SKIP, OUT_OF_GAS)]
    cases = [drawn_case(draw, each) for each in (*kinds, *kinds, {"call": SKIP, "result": OUT_OF_GAS})]
    expected = [outcome_in_python(network, case) for case in cases]
    output = run_in_kit(tmp_path, "drawn.js", {"url": network.url, "app": text(APP), "watched": WATCHED, "cases": cases})
    assert json.loads(output) == expected


@pytest.mark.release
def test_shrinking_keeps_a_step_that_the_recovery_needs(shop) -> None:
    # Without Bob, the order still fails and the serial order still passes. But it would then blame a single failure.
    case = {"users": {"alice": ["buys"], "bob": ["pays"]}, "recover": ["buys again if bob has paid"], "invariant": "alice has tickets"}
    with pytest.raises(OrderFailed, match=r"with 2 forced failures:\n(.*\n)*  \d. bob pays\n"):
        shop.explore(case, search="delays", failures_max=2, fail_fast=True)


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("0x", [SKIP]),
        ("0x00", [SKIP]),
        ("0x5f", [SKIP, OUT_OF_GAS]),
        (f"0xef0100{APP.hex()}", [SKIP, OUT_OF_GAS]),
        (f"0xef0100{'cc' * 20}", [SKIP]),
        (None, []),
    ],
)
def test_the_search_tries_the_failures_that_the_node_accepts(network, code, expected) -> None:
    network.hold_messages()
    network.shards[1].rpc("anvil_setCode", text(PAYEE), code or "0x5f")
    call = ("send", 1, PAYEE, 0, 100_000, PAYEE, b"") if code else ("transfer", 1, PAYEE)
    network.shards[0].send(text(OUTBOX), OUTBOX_CONTRACT.encode_call(*call), value=FEE)
    backlog = Backlog(held=tuple(network.held_messages()))
    clients = [shard._rpc for shard in network.shards]
    assert list(possible_failures(clients, backlog, allows_skips=True)) == [f"0>1>{each}" for each in expected]
    assert list(possible_failures(clients, backlog, allows_skips=False)) == [f"0>1>{each}" for each in expected if each != SKIP]
    for failure in (SKIP, OUT_OF_GAS):
        snapshot = network.snapshot()
        if failure in expected:
            network.fail_message(0, 1, failure)
        else:
            with pytest.raises(UserError, match="cannot"):
                network.fail_message(0, 1, failure)
        network.revert(snapshot)


def test_skips_are_tried_before_protocol_version_5(tmp_path) -> None:
    case = {"users": {"alice": ["buys"]}, "options": {"failures_max": 1}}
    with start_network(shards=2, args=["--quiet", "--rules", "4"], folder=tmp_path) as network:
        shop = Shop(network)
        summary = shop.explore(case, search="delays").summary
        # The only real order has no failure, so the model must find the skip.
        with pytest.raises(OrderFailed) as found:
            shop.explore(case | {"invariant": "alice has tickets"}, orders_max=1)
    assert summary == "Ran 5 orders (all that are distinct), and none failed. 4 had a forced failure."
    assert found.value.replay == "alice,0>1>skip,1>0"


def test_a_contract_lists_its_events_of_one_name(shop) -> None:
    for count in (1, 9):
        shop.on[0].write.buy(count, value=10 * 10**18)
    assert [event.args["success"] for event in shop.on[0].events("Completed")] == [True, False]
    assert shop.on[1].events("Completed") == []
    with pytest.raises(UserError, match="Tickets has no event 'Done': choose one of Completed, Ordered, Sold"):
        shop.on[0].events("Done")
