"""Cross-shard calls in the simulated network, both successful and refunded."""

import dataclasses

import pytest

from primitives.parameters import Committees
from shard.contracts import OUTBOX
from shardnet.simulator import World
from shardnet.simulator.world import newest_parameters

SAFE_DELIVERIES_SEED = 1
"""Its users call a missing contract, get change from a callee, and have a third contract pay their alias."""


def test_calls_are_delivered_and_failed_calls_refunded_under_heavy_faults() -> None:
    world = World(31, nodes=4, shards=2, faults="heavy")
    world.plan(views=10)
    refunds = [arrival for arrival in world.sent if arrival.least < arrival.most]
    assert refunds
    world.run_until(lambda: all(node.is_alive and node.core.beacon.engine.view >= 8 for node in world.nodes), 240_000)
    world.heal()
    assert world.run_until(world.has_delivered_all, 240_000)
    assert world.checks.violations == []
    at = world.sent.index(refunds[0])
    world.sent[at] = dataclasses.replace(refunds[0], most=refunds[0].least)
    assert not world.has_delivered_all(), "more than the amount came back: the rest of the fee too"


@pytest.mark.parametrize("executors", ["reference", "stand-in"])
def test_callback_escrow_stays_in_the_outbox_until_results_return(executors: str) -> None:
    world = World(5, nodes=4, shards=2, faults="standard", executors=executors)
    world.plan(views=8)

    def in_escrow() -> int:
        running = [executor for node in world.nodes if node.is_alive for executor in node.executors.values()]
        return max((executor.account(OUTBOX)[1] for executor in running), default=0)

    assert world.run_until(lambda: in_escrow() > 0, 240_000)
    world.run_until(lambda: all(node.is_alive and node.core.beacon.engine.view >= 6 for node in world.nodes), 240_000)
    world.heal()
    assert world.run_until(lambda: world.has_delivered_all() and in_escrow() == 0, 240_000)
    assert world.checks.violations == []


@pytest.mark.parametrize("executors", ["fast", "stand-in"])
def test_coins_for_a_missing_contract_or_an_alias_arrive_under_rules_5(executors: str) -> None:
    world = World(SAFE_DELIVERIES_SEED, 2, 2, "none", executors=executors, parameters=newest_parameters(2, 60, Committees.EVERYONE))
    world.plan(views=4)
    assert {arrival.account for arrival in world.sent} & {user.address for user in world.users}, "no alias pays its owner"
    assert world.run_until(world.has_delivered_all, 60_000)
    assert world.checks.violations == []
