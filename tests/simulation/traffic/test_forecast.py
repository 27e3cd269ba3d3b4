"""The forecast agrees with real replays on whether the base fee outgrows the senders, and only a replay can hold that fee."""

from dataclasses import replace

import pytest

from primitives.parameters import Parameters
from shardnet.simulator.rules import RulesChoice
from shardnet.simulator.traffic.forecast import forecast
from shardnet.simulator.traffic.replay import replay
from tests.simulation.traffic.test_replay import FIFTY_TRANSFERS, between, generated

GWEI = 10**9
SMALL = {"nodes": 1, "gas_limit": FIFTY_TRANSFERS, "fee_cap_wei": 2 * GWEI}
EDGES = {
    "length": (lambda count: generated(count, **SMALL), 450, 451),
    "rate": (lambda rate: generated(700, rate=rate, **SMALL), 31, 40),
    "rules 3": (lambda count: generated(count, 2, rules=RulesChoice(3), **SMALL), 400, 520),
    "crossings": (lambda count: generated(count, 2, **SMALL), 550, 750),
    "Outbox": (lambda messages: generated(400, 2, 100, rules=RulesChoice(3, messages), **SMALL), 8, 12),
    "busiest shard": (lambda step: between([(step * n, step * n) for n in range(600)], 2, **SMALL), 1, 2),
    "no fee cap": (lambda count: generated(count, nodes=1, gas_limit=FIFTY_TRANSFERS), 9500, 10_200),
}
"""A function that makes a plan, an argument with which the senders can pay, and one with which they cannot."""


@pytest.mark.parametrize("edge", EDGES)
def test_forecast_finds_the_edge_at_which_senders_are_outbid(edge):
    plan_of, below, above = EDGES[edge]
    assert forecast(plan_of(below)).outbid_after is None
    assert forecast(plan_of(above)).outbid_after is not None
    assert forecast(replace(plan_of(above), holds_base_fee=True)).outbid_after is None


@pytest.mark.release
@pytest.mark.parametrize("edge", EDGES)
def test_real_replays_have_the_same_edges_and_about_the_predicted_length(edge):
    plan_of, below, above = EDGES[edge]
    for plan, is_outbid in ((plan_of(below), False), (plan_of(above), True)):
        result = replay(plan)
        outbid = [block for chain in result.chains for block in chain if block.pooled and block.base_fee_wei > plan.max_fee_wei]
        assert bool(outbid) == is_outbid
        assert forecast(plan).steps == pytest.approx(max(each.arrived_ms for each in result.outcomes) / 1000, rel=0.1, abs=2)


def test_pool_keeps_the_blocks_of_one_sender_below_the_gas_target():
    options = {"nodes": 1, "gas_limit": 90_000_000, "fee_cap_wei": GWEI}
    assert forecast(between([(1, 2)] * 20_000, 1, **options)).outbid_after is None
    assert forecast(between([(n, 2) for n in range(20_000)], 1, **options)).outbid_after is not None


def test_held_base_fee_does_not_reach_a_genesis_file():
    held = generated(1, holds_base_fee=True).parameters()
    assert held.base_fee_max == GWEI
    assert held.model_dump_json() == generated(1).parameters().model_dump_json()
    assert Parameters.model_validate_json(held.model_dump_json()).base_fee_max is None
