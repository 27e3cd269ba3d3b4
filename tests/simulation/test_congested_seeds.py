"""Congested networks: the plans that seeds draw, one run with every load and obstacle, and the commands that run them."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from primitives.errors import InvalidConfig
from primitives.parameters import Parameters
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator import seeds
from shardnet.simulator.congestion.checks import BlockChecks
from shardnet.simulator.congestion.loads import Load
from shardnet.simulator.congestion.plan import draw_congestion
from shardnet.simulator.congestion.script import run_congested

FULL_SEED = 11696
"""A seed that draws every load and obstacle."""


def test_plans_are_reproducible_and_cover_all_options() -> None:
    plans = [draw_congestion(seed) for seed in range(1, 101)]
    assert plans == [draw_congestion(seed) for seed in range(1, 101)]
    assert {load for plan in plans for load in plan.loads} == set(Load)
    assert {plan.parameters().receipts_per_block_max for plan in plans} == {100, Parameters().receipts_per_block_max}
    for name in ("distance_ms", "stall_ms", "lacking", "restarted"):
        assert {bool(getattr(plan, name)) for plan in plans} == {False, True}, name
    for name in ("personas", "is_sampled", "prunes", "accidents", "peer_fault", "overloads", "has_staking"):
        assert {bool(getattr(plan.network, name)) for plan in plans} == {False, True}, name


@pytest.mark.long
def test_network_with_every_load_and_obstacle_delivers_all_messages() -> None:
    plan = draw_congestion(FULL_SEED)
    assert plan.loads == tuple(Load)
    assert all((plan.distance_ms, plan.stall_ms, plan.restarted, 2 * len(plan.lacking) == plan.nodes))
    report = run_congested(FULL_SEED)
    assert report.violations == []
    assert {"pruning", "handover"} <= set(report.events)


def test_failing_seed_prints_a_command_that_replays_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(checks, shard, block, transactions) -> None:
        if block.sent:
            checks._report(f"block {block.hash.hex()}")

    monkeypatch.setattr(BlockChecks, "on_final", fail)
    done = CliRunner().invoke(seeds.main, ["--congested", "--seeds", "1", "--jobs", "1", "--record", str(tmp_path / "seeds.txt")])
    assert done.exit_code == 1
    options = done.output.split("replay with: shardnet simulate ")[1].splitlines()[0].split()
    violations = json.loads(CliRunner().invoke(simulate, [*options, "--json"]).output)["violations"]
    assert f"seed 1 failed: {violations[0]}" in done.output


def test_options_that_the_seed_chooses_are_rejected() -> None:
    refused = CliRunner().invoke(simulate, ["--seed", "1", "--congested", "--persona", "lagger@1"])
    assert isinstance(refused.exception, InvalidConfig)
    assert "--persona conflicts with --congested" in str(refused.exception)
    refused = CliRunner().invoke(seeds.main, ["--congested", "--shards", "2"])
    assert refused.exit_code == 2
    assert "--shards conflicts with --congested" in refused.output
