"""No full store stops a chain for good: networks with low limits, and each dead end on its own."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner

from node.core.chains import long_branch, tree
from node.core.chains.room import Room
from node.core.records import body_key
from primitives.errors import InvalidConfig
from primitives.votes import VoteKind
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator import seeds
from shardnet.simulator.checks.progress import Progress
from shardnet.simulator.low_limits.limits import LIMITS, lowered
from shardnet.simulator.low_limits.plan import LongFault, Symptom, draw_low_limits
from shardnet.simulator.low_limits.script import play_low_limits, run_low_limits
from shardnet.simulator.low_limits.world import LowLimitsWorld
from tests.simulation.test_recovery import BEACON, SHARD, height, run, started

HELD = 6
LATE_MS = 4000


def plan_of(limits, symptom=Symptom.LATE_VOTES, chain=SHARD, absent=None):
    """Return the plan of four honest validators and one shard, with a single fault."""
    plan = draw_low_limits(7)
    network = replace(plan.network, prunes=False, overloads=())
    assert (plan.nodes, plan.shards, network.personas, network.is_sampled) == (4, 1, {}, False)
    return replace(plan, network=network, limits=limits, faults=(LongFault(symptom, chain, 40, frozenset()),), absent=absent)


def refuse_when_full(room, entry, *, is_urgent=False):
    """Store a block as release 0.7.0 does if all stored blocks are valid."""
    return len(room._tree) < tree.BLOCKS_HELD_MAX and room._tree.insert(entry)


def test_plans_are_reproducible_and_cover_all_options():
    plans = [draw_low_limits(seed) for seed in range(1, 101)]
    assert plans == [draw_low_limits(seed) for seed in range(1, 101)]
    assert {pair for plan in plans for pair in plan.limits.items()} == {(name, value) for name in LIMITS for value in LIMITS[name].values}
    faults = {(fault.symptom, fault.chain == plan.shards, plan.absent is None) for plan in plans for fault in plan.faults}
    assert len(faults) == 4 * len(Symptom)
    for name in ("personas", "is_sampled", "prunes", "overloads", "has_staking"):
        assert {bool(getattr(plan.network, name)) for plan in plans} == {False, True}, name


def test_limits_return_to_their_values_after_a_run():
    with lowered({name: limit.values[0] for name, limit in LIMITS.items()}):
        assert tree.BLOCKS_HELD_MAX == 1
    assert tree.BLOCKS_HELD_MAX == 512


@pytest.mark.long
def test_network_with_low_limits_recovers_from_a_long_fault():
    assert run_low_limits(7).violations == []


@pytest.mark.release
@pytest.mark.parametrize("chain", [SHARD, BEACON])
@pytest.mark.parametrize(
    ("limits", "symptom", "absent"),
    [
        pytest.param({"BLOCKS_HELD_MAX": HELD}, Symptom.LATE_VOTES, None, id="long branch"),
        pytest.param({"BLOCK_BYTES_HELD_MAX": 4000}, Symptom.NO_NOTARIZE_VOTES, None, id="failed proposals"),
        pytest.param({"CERTIFIED_VIEWS_MAX": 4}, Symptom.NO_NOTARIZE_VOTES, None, id="skipped views"),
        pytest.param({}, Symptom.LATE_VOTES, 3, id="missed branch"),
        pytest.param({"CERTIFICATES_PER_RESPONSE_MAX": 9}, Symptom.NO_NOTARIZE_VOTES, 3, id="missed views"),
    ],
)
def test_chain_recovers_from_each_dead_end(limits, symptom, absent, chain):
    assert play_low_limits(1, plan_of(limits, symptom, chain, absent), "none").violations == []


@pytest.mark.release
def test_seeds_find_a_store_that_makes_no_room(monkeypatch):
    monkeypatch.setattr(Room, "add", refuse_when_full)
    assert "nothing became final" in play_low_limits(1, plan_of({"BLOCKS_HELD_MAX": HELD}), "none").violations[0]


@pytest.mark.release
def test_seeds_find_a_validator_that_waits_for_ranges_of_unfinalized_blocks(monkeypatch):
    monkeypatch.setattr(long_branch, "WALK_WAIT_MS", 10**9)
    assert play_low_limits(1, plan_of({}, absent=3), "none").violations


@pytest.mark.parametrize("chain", [pytest.param(SHARD, marks=pytest.mark.long), pytest.param(BEACON, marks=pytest.mark.release)])
def test_chain_that_an_earlier_release_left_stuck_recovers(monkeypatch, chain):
    with lowered({"BLOCKS_HELD_MAX": HELD}):
        with monkeypatch.context() as earlier:
            earlier.setattr(Room, "add", refuse_when_full)
            world = started(epoch_length=1000, nodes=3, idle_ms=5000)
            world.network.late_votes_ms[chain] = LATE_MS
            assert run(world, 200, lambda: all(len(node.core.chain(chain).tree) == HELD for node in world.nodes))
            run(world, 15)
            world.network.late_votes_ms.clear()
            stuck = height(world.nodes[0], chain)
            assert not run(world, 30, lambda: height(world.nodes[0], chain) > stuck)
        for node in world.nodes:
            world.crash(node, 1000)
        assert run(world, 60, lambda: all(node.is_alive and height(node, chain) > stuck + HELD + 2 for node in world.nodes))
        assert all(len(node.store.scan(body_key(chain))) <= 2 for node in world.nodes), "bodies leave the disk once they are final"


@pytest.mark.long
def test_branch_that_fills_the_tree_grows_slowly(monkeypatch):
    monkeypatch.setattr(tree, "BLOCKS_HELD_MAX", HELD)
    world = LowLimitsWorld(1, plan_of({}), "none")
    world.lost_votes[SHARD] = VoteKind.FINALIZE
    assert run(world, 100, lambda: world.nodes[0].is_alive and len(world.nodes[0].core.shards[SHARD].tree) == HELD)
    run(world, 2.5 * long_branch.LONG_BRANCH_BLOCK_MS / 1000)
    assert len(world.nodes[0].core.shards[SHARD].tree) == HELD + 2


def test_failing_seed_prints_a_command_that_replays_it(tmp_path, monkeypatch):
    def report_first_block(checks, node):
        if height(node, SHARD):
            checks._report(f"node {node.index} has block {node.core.shards[SHARD].tree.head.info.root.hex()}")

    monkeypatch.setattr(Progress, "measure", report_first_block)
    done = CliRunner().invoke(seeds.main, ["--low-limits", "--seeds", "1", "--jobs", "1", "--record", str(tmp_path / "seeds.txt")])
    assert done.exit_code == 1
    options = done.output.split("replay with: shardnet simulate ")[1].splitlines()[0].split()
    violations = json.loads(CliRunner().invoke(simulate, [*options, "--json"]).output)["violations"]
    assert f"seed 1 failed: {violations[0]}" in done.output


@pytest.mark.parametrize("option", [["--shards", "2"], ["--congested"], ["--slow-links"]])
def test_conflicting_options_are_rejected(option):
    refused = CliRunner().invoke(simulate, ["--seed", "1", "--low-limits", *option])
    assert isinstance(refused.exception, InvalidConfig)
    assert f"{option[0]} conflicts with --low-limits" in str(refused.exception)
    assert f"{option[0]} conflicts with --low-limits" in CliRunner().invoke(seeds.main, ["--low-limits", *option]).output
