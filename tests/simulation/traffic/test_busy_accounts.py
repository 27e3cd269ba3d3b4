"""A replay names the few accounts that limited a shard, and none if the load was even."""

import pytest

from shardnet.cli.verify.traffic.advice import advice_on_accounts
from shardnet.cli.verify.traffic.workers import Run
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.busy_accounts import find_busy_accounts
from shardnet.simulator.traffic.replay import replay
from shardnet.simulator.traffic.summary import summarize
from tests.simulation.traffic.test_replay import FIFTY_TRANSFERS, between, generated

SMALL = {"nodes": 1, "gas_limit": FIFTY_TRANSFERS}
OTHERS = [(n, n) for n in range(100, 200)]


def notes_on(plan, limit):
    result = replay(plan)
    summary = summarize(plan, result)
    assert limit in summary.limited_by
    return list(advice_on_accounts(Run(plan, result, summary), is_generated=False))


@pytest.mark.long
def test_senders_that_fill_a_shard_are_named_with_their_shares():
    (note,) = notes_on(between([(3, 5)] * 50 + [(1, 5)] * 140 + [(3, 5)] * 10 + OTHERS, 2, **SMALL), Limit.GAS)
    assert note.startswith(f"On 2 shards, 2 accounts limited shard 1, with 80% of its gas: 0x{1:040x} (56%), 0x{3:040x} (24%). ")
    assert "--homes" in note


@pytest.mark.release
@pytest.mark.parametrize("busy", [0, 1])
def test_busy_shard_is_named_whichever_shard_ends_a_moment_later(busy):
    plan = between([(busy, busy)] * 140 + [(n, n) for n in range(101 - busy, 141, 2)], 2, **SMALL)
    result = replay(plan)
    end_ms = max(outcome.arrived_ms for outcome in result.outcomes)
    result.outcomes[-1] = result.outcomes[-1]._replace(confirmed_ms=end_ms + 3)
    assert [each.shard for each in find_busy_accounts(plan, result, [Limit.GAS])] == [busy]


@pytest.mark.release
@pytest.mark.parametrize(
    ("plan", "limit", "words"),
    [
        (between([(n, 1) for n in range(2, 202) if n % 4 != 1], 4, **SMALL), Limit.DELIVERIES, "shard 1, with 100% of its messages deliv"),
        (between([(0, 1)] * 40, 2, nodes=1, rules=RulesChoice(3, 5)), Limit.OUTBOX, "--without-mints"),
        (between([(1, 2)] * 6500, 1, nodes=1), Limit.POOL, "A pool holds 2,048 transactions of one sender"),
    ],
    ids=["receiver", "mints", "pool"],
)
def test_account_behind_another_limit_is_named(plan, limit, words):
    (note,) = notes_on(plan, limit)
    assert words in note


@pytest.mark.release
@pytest.mark.parametrize(
    "plan",
    [
        generated(300, 4, **SMALL),
        between([(n % 4, n % 4) for n in range(480)], 2, **SMALL),
        between([(2 * (n % 20), 0) for n in range(200)], 2, **SMALL),
        between([(1, 2)] * 200, 1, **SMALL),
    ],
    ids=["generated", "few accounts on even shards", "many accounts on one of the shards", "a single shard"],
)
def test_no_account_is_named_if_none_stands_out_or_no_other_shard_has_room(plan):
    assert notes_on(plan, Limit.GAS) == []
