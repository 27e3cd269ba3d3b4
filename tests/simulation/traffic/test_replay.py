"""Replays measure what the chains did, and name what limited them."""

from dataclasses import replace

import pytest

from primitives.parameters import Committees
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.traffic.audit import audit
from shardnet.simulator.traffic.bottleneck import Limit
from shardnet.simulator.traffic.generated import generate_traffic
from shardnet.simulator.traffic.ledger import Ledger
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.replay import replay
from shardnet.simulator.traffic.results import Status
from shardnet.simulator.traffic.summary import summarize
from shardnet.simulator.traffic.trace import Traffic, Transfer
from shardnet.simulator.traffic.world import TrafficWorld

pytestmark = pytest.mark.long
FIFTY_TRANSFERS = 1_050_000


def generated(count, shards=1, cross=None, **options):
    return Plan(1, generate_traffic(1, count, shards, cross), shards, **options)


def between(pairs, shards, **options):
    """Return a plan with transfers between numbered accounts. Account n is at home on shard n modulo `shards`."""
    return Plan(1, Traffic([Transfer(one.to_bytes(20), other.to_bytes(20)) for one, other in pairs]), shards, **options)


def summary_of(plan):
    result = replay(plan)
    assert result.violations == []
    summary = summarize(plan, result)
    assert summary.arrived == len(plan.traffic.transfers)
    return summary


@pytest.fixture(scope="module")
def small_run():
    plan = generated(200, 2, 50, gas_limit=FIFTY_TRANSFERS, delay_ms=50)
    world = TrafficWorld(plan)
    return plan, world, replay(plan, world=world)


def test_steps_of_each_transfer_are_in_order_and_cost_the_documented_gas(small_run):
    plan, _, result = small_run
    assert result.violations == []
    assert summarize(plan, result).limited_by == [Limit.GAS]
    assert all(each.sent_ms + 3 * plan.delay_ms < each.confirmed_ms < each.finalized_ms for each in result.outcomes)
    crossings = [each for each in result.outcomes if each.crosses]
    assert all(each.finalized_ms < each.credited_ms == each.arrived_ms for each in crossings)
    assert sorted(each.gas + each.credit_gas for each in crossings)[50] == pytest.approx(40_000, abs=500)


def test_times_are_those_of_the_node_that_received_the_transaction(small_run):
    _, _, result = small_run
    first_ms = {(block.shard, block.number): block.confirmed_ms for chain in result.chains for block in chain}
    lags_ms = [each.confirmed_ms - first_ms[each.source, each.block] for each in result.outcomes]
    assert min(lags_ms) >= 0
    assert max(lags_ms) > 0


@pytest.mark.parametrize(("change", "word"), [({"gas": 1}, "gas"), ({"fee_wei": 1}, "wei"), ({"status": Status.UNFINISHED}, "wei")])
def test_audit_finds_an_outcome_that_differs_from_the_chains(small_run, change, word):
    plan, world, result = small_run
    (difference,) = audit(world, plan, [result.outcomes[0]._replace(**change), *result.outcomes[1:]])
    assert word in difference


def test_confirmed_block_that_is_never_crosslinked_does_not_count(small_run):
    plan, world, _ = small_run
    block, _ = world.ledger.mined[0]
    ledger = Ledger(plan.shards)
    ledger.confirmed = {b"void": replace(block, hash=b"void", confirmed_ms=1), **world.ledger.confirmed}
    ledger.follow(world.final_state())
    assert ledger.mined[0][0] is block
    assert ledger.ended == 200


@pytest.mark.parametrize("options", [{"delay_ms": 200}, {"block_time_ms": 100}], ids=str)
def test_round_trips_between_full_blocks_are_named_as_delay(options):
    assert summary_of(generated(300, gas_limit=FIFTY_TRANSFERS, **options)).limited_by == [Limit.GAS, Limit.DELAY]


LIMITED = {
    Limit.RATE: lambda: generated(100, 2, rate=10),
    Limit.GAS: lambda: generated(600, rate=65, gas_limit=FIFTY_TRANSFERS),
    Limit.LATENCY: lambda: generated(20, 2),
    Limit.OUTBOX: lambda: between([(2 * n, 1) for n in range(1600)], 2, nodes=2, rules=RulesChoice(messages_per_block=500)),
    Limit.DELIVERIES: lambda: between([(n, 0) for n in range(400) if n % 8], 8, nodes=2, gas_limit=FIFTY_TRANSFERS),
    Limit.FEE_CAP: lambda: generated(400, gas_limit=FIFTY_TRANSFERS, fee_cap_wei=10**9),
    Limit.POOL: lambda: between([(1, 2)] * 6500, 1, nodes=2),
    Limit.BLOCK_SIZE: lambda: generated(20_000, nodes=1, gas_limit=10**9, block_time_ms=5000),
    Limit.BANDWIDTH: lambda: generated(1000, bandwidth_mbit=0.3),
    Limit.DELAY: lambda: generated(300, gas_limit=FIFTY_TRANSFERS, delay_ms=300, block_time_ms=200),
    Limit.FAULTS: lambda: generated(200, 2, gas_limit=FIFTY_TRANSFERS, faults="heavy"),
}


@pytest.mark.release
@pytest.mark.parametrize("limit", LIMITED)
def test_run_names_the_limit_that_it_was_built_to_reach(limit):
    assert summary_of(LIMITED[limit]()).limited_by[0] is limit


@pytest.mark.release
@pytest.mark.parametrize(("shards", "rate", "mean", "p95"), [(1, 24, 21.5, 38.8), (4, 97, 5.7, 9.9)])
def test_model_is_within_a_tenth_of_what_bench_demand_measured_on_real_nodes(shards, rate, mean, p95):
    summary = summary_of(between([(n, n + shards) for n in range(1000)], shards, gas_limit=FIFTY_TRANSFERS, block_time_ms=2000))
    assert (summary.per_second, summary.wait_mean_seconds, summary.wait_p95_seconds) == pytest.approx((rate, mean, p95), rel=0.1)


@pytest.mark.release
@pytest.mark.parametrize("trouble", [{}, {"faults": "crashing"}, {"personas": {1: "equivocating-proposer"}}], ids=str)
def test_every_transfer_arrives_while_committees_change(trouble):
    plan = generated(500, 2, nodes=8, committees=Committees.SAMPLED, epoch_length=6, rate=20, gas_limit=FIFTY_TRANSFERS, **trouble)
    result = replay(plan)
    assert result.violations == []
    assert result.has_changed_committees
    assert {each.status for each in result.outcomes} == {Status.ARRIVED}


@pytest.mark.release
def test_stalled_network_ends_the_run_with_unfinished_transfers():
    plan = generated(600, gas_limit=FIFTY_TRANSFERS)
    world = TrafficWorld(plan)
    result = replay(plan, lambda ended: ended and world.network.stalled.add(0), world)
    assert result.violations == []
    assert 0 < summarize(plan, result).unfinished < 600


@pytest.mark.release
def test_transfers_into_a_full_channel_count_as_failed(monkeypatch):
    usual = Plan.parameters
    monkeypatch.setattr(Plan, "parameters", lambda plan: usual(plan).model_copy(update={"channel_backlog_max": 10}))
    plan = between([(2 * n, 1) for n in range(150)], 2, gas_limit=FIFTY_TRANSFERS)
    result = replay(plan)
    summary = summarize(plan, result)
    assert result.violations == []
    assert 0 < summary.failed == 150 - summary.arrived
