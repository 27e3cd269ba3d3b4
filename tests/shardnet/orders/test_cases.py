"""Runs the cases of the JSON files in this folder. The search is the same for all kits, so they run only through Python.

A case names steps and checks of shop.py. It expects the whole `summary`, or lines of a `failure` or an `error`. A `mistake` is the start
of a line in the error that rejects the test. `orders` lists the orders that a sampling search runs. `passes` accepts any summary.
`recover` names steps of the first account. `release` moves a slow case to the release suite, if the gate has another test of its behaviour.
"""

import pytest

from primitives.errors import UserError
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.options import UNCHECKABLE
from shardnet.testing import OrderFailed
from tests.shardnet.orders.shop import CASES
from tests.shardnet.testing.ledger import DirectHost

pytestmark = [pytest.mark.long, pytest.mark.e2e]


def outcome_of(shop, case: dict) -> tuple[str, str]:
    try:
        return "summary", shop.explore(case).summary
    except (OrderFailed, UserError, TypeError, ValueError) as error:
        return "failure" if isinstance(error, OrderFailed) else "error", "\n".join([str(error), *getattr(error, "__notes__", ())])


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(case, id=case["name"], marks=pytest.mark.release if case.get("release") else ())
        for case in CASES
        if "orders" not in case
    ],
)
def test_case(shop, case) -> None:
    kind, text = outcome_of(shop, case)
    lines = text.splitlines()
    if "mistake" in case:
        assert (kind, lines[0]) == ("error", UNCHECKABLE), text
        assert any(line.startswith(case["mistake"]) for line in lines), text
    elif case.get("passes"):
        assert kind == "summary", text
    else:
        assert kind in case, text
        assert [line for line in lines if kind == "summary" or line in case[kind]] == case[kind], text


@pytest.mark.parametrize("case", [case for case in CASES if "orders" in case], ids=lambda case: case["name"])
def test_orders_of_a_sample(shop, case, monkeypatch) -> None:
    orders = []
    finish = OrderRun.finish

    def record(run):
        orders.append(",".join(move.name for move in run.order.moves))
        return finish(run)

    monkeypatch.setattr(OrderRun, "finish", record)
    shards = shop.network.shards
    shop.network.hold_messages()
    exploration = shop.explore(case, DirectHost([shard._rpc for shard in shards], shards))
    assert orders == case["orders"]
    assert case.get("passes") or exploration.summary.splitlines() == case["summary"]
