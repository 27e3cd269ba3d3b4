"""Networks with slow links: the plans that seeds draw, one run, and the faults that its checks find."""

import json

import pytest
from click.testing import CliRunner

from node.core.context import Context
from p2p.transfers import Deadline
from primitives.errors import InvalidConfig
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator import seeds
from shardnet.simulator.congestion.checks import BlockChecks
from shardnet.simulator.links.plan import draw_links
from shardnet.simulator.links.script import run_slow_links


def test_plans_are_reproducible_and_cover_all_options():
    plans = [draw_links(seed) for seed in range(1, 101)]
    assert plans == [draw_links(seed) for seed in range(1, 101)]
    assert (7, 1, 1) in {(plan.nodes, plan.shards, len(set(plan.bandwidths))) for plan in plans}
    for name in ("distance_ms", "stall_ms", "loads", "joins_under_load"):
        assert {bool(getattr(plan, name)) for plan in plans} == {False, True}, name
    for name in ("personas", "is_sampled", "prunes", "accidents", "peer_fault", "overloads", "has_staking"):
        assert {bool(getattr(plan.network, name)) for plan in plans} == {False, True}, name


@pytest.mark.long
def test_network_on_slow_links_mines_everything_and_serves_its_history():
    assert run_slow_links(3).violations == []


@pytest.mark.release
@pytest.mark.parametrize(("seed", "violation"), [(1, "has not grown"), (3, "the joiner")])
def test_fixed_timeouts_and_unlimited_blocks_fail_the_checks(monkeypatch, seed, violation):
    monkeypatch.setattr(Deadline, "on_progress", lambda *_: None)
    monkeypatch.setattr(Context, "has_slow_links", False)
    assert violation in run_slow_links(seed).violations[0]


def test_failing_seed_prints_a_command_that_replays_it(tmp_path, monkeypatch):
    monkeypatch.setattr(BlockChecks, "on_final", lambda checks, shard, block, _: checks._report(f"block {block.hash.hex()}"))
    done = CliRunner().invoke(seeds.main, ["--slow-links", "--seeds", "1", "--jobs", "1", "--record", str(tmp_path / "seeds.txt")])
    assert done.exit_code == 1
    options = done.output.split("replay with: shardnet simulate ")[1].splitlines()[0].split()
    violations = json.loads(CliRunner().invoke(simulate, [*options, "--json"]).output)["violations"]
    assert f"seed 1 failed: {violations[0]}" in done.output


@pytest.mark.parametrize("option", [["--shards", "2"], ["--congested"]])
def test_conflicting_options_are_rejected(option):
    refused = CliRunner().invoke(simulate, ["--seed", "1", "--slow-links", *option])
    assert isinstance(refused.exception, InvalidConfig)
    assert f"{option[0]} conflicts with --slow-links" in str(refused.exception)
    assert f"{option[0]} conflicts with --slow-links" in CliRunner().invoke(seeds.main, ["--slow-links", *option]).output
