"""Python and the kit agree on forced failures, and `explore` tries exactly those that the network's protocol version can cause."""

import re
from random import Random

import pytest

from primitives.errors import UserError
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.testing import Network, OrderFailed, start_network
from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP
from shardnet.dev.exploring.chains.forcing import possible_failures
from shardnet.dev.exploring.chains.jobs import Backlog
from shardnet.dev.exploring.chains.run import OrderRun
from tests.shardnet.dev.test_failing import APP, CODE, FEE, text
from tests.shardnet.orders.shop import TICKETS, Shop
from tests.shardnet.orders.test_cases import run_in_kit

pytestmark = [pytest.mark.long, pytest.mark.e2e]
PAYEE = b"\xb2" * 20
WATCHED = [text(each) for each in (APP, PAYEE, OUTBOX)]


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with start_network(shards=2, args=["--quiet"], folder=tmp_path_factory.mktemp("failures"), adapters="layerzero") as network:
        for shard in network.shards:
            shard.rpc("anvil_setCode", text(APP), CODE)
        yield Shop(network)


@pytest.fixture
def network(shop):
    snapshot = shop.network.snapshot()
    yield shop.network
    shop.network.revert(snapshot)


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
    assert run_in_kit(tmp_path, "drawn.js", {"url": network.url, "app": text(APP), "watched": WATCHED, "cases": cases}) == expected


SEARCHES = {
    "calls and jobs": (
        {"users": {"alice": ["buys"], "bob": ["sends"]}, "options": {"orders_max": 30, "seed": 1}},
        "with 1 forced failure:",
    ),
    # Without Bob, the order still fails and the serial order still passes. But it would then blame a single failure.
    "shrinking keeps a step that the recovery needs": (
        {"users": {"alice": ["buys"], "bob": ["pays"]}, "recover": ["buys again if bob has paid"], "options": {"fail_fast": True}},
        r"with 2 forced failures:\n(.*\n)*  \d. bob pays\n",
    ),
}


@pytest.mark.release
@pytest.mark.parametrize("name", SEARCHES)
def test_a_search_runs_the_same_orders_and_gives_the_same_report(shop, tmp_path, monkeypatch, name) -> None:
    case, pattern = SEARCHES[name]
    case = case | {"invariant": "alice has tickets", "options": case["options"] | {"search": "delays", "failures_max": 2}}
    orders = []
    finish = OrderRun.finish

    def record(run):
        orders.append(",".join(move.name for move in run.order.moves))
        return finish(run)

    def shared(report: str) -> list[str]:
        """Return the lines up to the call trees, in one spelling. Each language has its own text for the check's error."""
        spelled = re.sub(r"\breplay: ", "replay=", report).replace("ordersMax", "orders_max").replace("'", '"')
        return [line for line in spelled.partition("Call tree of")[0].splitlines() if not line.startswith("Then: ")]

    monkeypatch.setattr(OrderRun, "finish", record)
    with pytest.raises(OrderFailed, match=pattern) as found:
        shop.explore(case)
    argument = {"url": shop.network.url, "artifact": str(TICKETS), "address": shop.on[0].address, "runs": [[case, None]]}
    ((_, report, kit_orders),) = run_in_kit(tmp_path, "outcomes.js", argument)
    assert (shared(report), kit_orders) == (shared(str(found.value)), orders)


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
    assert list(possible_failures(network.shards, backlog, allows_skips=True)) == [f"0>1>{each}" for each in expected]
    assert list(possible_failures(network.shards, backlog, allows_skips=False)) == [f"0>1>{each}" for each in expected if each != SKIP]
    for failure in (SKIP, OUT_OF_GAS):
        snapshot = network.snapshot()
        if failure in expected:
            network.fail_message(0, 1, failure)
        else:
            with pytest.raises(UserError, match="cannot"):
                network.fail_message(0, 1, failure)
        network.revert(snapshot)


def test_both_kits_try_skips_before_protocol_version_5(tmp_path) -> None:
    case = {"users": {"alice": ["buys"]}, "options": {"search": "delays", "failures_max": 1}}
    with start_network(shards=2, args=["--quiet", "--rules", "4"], folder=tmp_path, adapters="layerzero") as network:
        shop = Shop(network)
        summary = shop.explore(case).summary
        argument = {"url": network.url, "artifact": str(TICKETS), "address": shop.on[0].address, "runs": [[case, None]]}
        ((_, kit_summary, orders),) = run_in_kit(tmp_path, "outcomes.js", argument)
        # The only real order has no failure, so the model must find the skip.
        options = {"search": "states", "failures_max": 1, "orders_max": 1}
        with pytest.raises(OrderFailed) as found:
            shop.explore(case | {"invariant": "alice has tickets", "options": options})
    assert summary == kit_summary == "Ran 5 orders (all that are distinct), and none failed. 4 had a forced failure."
    assert {"alice,0>1>skip,1>0", "alice,0>1,1>0>skip"} < set(orders)
    assert found.value.replay == "alice,0>1>skip,1>0"


def test_a_contract_lists_its_events_of_one_name(shop, network) -> None:
    for count in (1, 9):
        shop.on[0].write.buy(count, value=10 * 10**18)
    assert [event.args["success"] for event in shop.on[0].events("Completed")] == [True, False]
    assert shop.on[1].events("Completed") == []
    with pytest.raises(UserError, match="Tickets has no event 'Done': choose one of Completed, Ordered, Sold"):
        shop.on[0].events("Done")
