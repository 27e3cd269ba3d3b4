"""Staking and governance in simulated networks, together with the usual traffic and faults."""

from collections import Counter
from dataclasses import replace

import pytest

from consensus.beacon.committees import compute_epoch
from consensus.economy.messages import Outcome
from primitives.economy import COIN
from primitives.parameters import Committees
from shardnet.simulator.runs import play
from shardnet.simulator.world import QUICK_ECONOMY, World, newest_parameters


def make_world(seed: int, faults: str, nodes: int = 4, epoch_length: int = 8, newcomers: int = 0) -> World:
    parameters = newest_parameters(2, epoch_length, Committees.EVERYONE, QUICK_ECONOMY)
    return World(seed, nodes, 2, faults, "fast", "stand-in", parameters=parameters, newcomers=newcomers)


@pytest.mark.release
def test_staking_and_validator_set_changes_and_governance_all_work_under_faults() -> None:
    world, answers, seen = make_world(3, "standard", nodes=7, newcomers=1), Counter[Outcome](), set[int]()
    check = world.checks.value.on_beacon_state

    def look(node, state) -> None:
        check(node, state)
        if state.height not in seen:
            seen.add(state.height)
            answers.update(Outcome(answer.outcome) for answer in state.economy.answers)

    world.checks.value.on_beacon_state = look
    world.plan(60)
    assert play(world, 60, "").violations == []
    state = world.honest[0].core.beacon.final_state
    assert answers[Outcome.DONE] > 3
    assert state.delegated
    assert state.issued
    assert state.epoch == compute_epoch(state.height, 8) > 3
    left = [v for v in state.validators if v.leaving]
    assert left
    assert not any(v.stake for v in left)
    assert len(state.validators) == 8
    votes = {member.index: member.stake for member in state.epoch_sets[-1].members}
    assert votes[7] > COIN, "a new validator's stake counts"


def test_checker_detects_inconsistent_stake_totals() -> None:
    world = make_world(1, "none")
    assert world.run_until_finalized(2)
    node, state = world.nodes[0], world.nodes[0].core.beacon.final_state
    first = replace(state.validators[0], pool=5)
    world.checks.value.on_beacon_state(node, replace(state, height=10**6, validators=(first, *state.validators[1:])))
    assert len(world.checks.violations) == 2


def test_certificates_include_votes_that_arrive_after_the_quorum() -> None:
    """A quorum is three of four votes, so without them each validator would be in three of four certificates."""
    world = make_world(1, "none", epoch_length=1000)
    world.plan(40)
    assert play(world, 40, "").violations == []
    state = world.honest[0].core.beacon.final_state
    assert min(seen / due for seen, due in zip(state.votes_seen, state.votes_due, strict=True)) > 0.9
