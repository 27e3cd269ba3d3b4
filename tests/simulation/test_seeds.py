"""Runs of many seeds: the random configuration of each, and the record file from which a later run resumes."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus.beacon.state import BeaconState
from consensus.simplex.events import Build
from node.core.chains.beacon.chain import VALIDATED_PER_TURN_MAX, BeaconChain
from node.core.chains.tree import BlockEntry
from node.faults.personas.names import PERSONA_NAMES
from shardnet.cli.verify.simulate import simulate
from shardnet.simulator import drawn, seeds
from shardnet.simulator.runs import run


def test_random_configurations_are_reproducible_and_cover_all_options() -> None:
    draws = [drawn.draw(seed, 7) for seed in range(500)]
    assert draws == [drawn.draw(seed, 7) for seed in range(500)]
    assert {name for draw in draws for name in draw.personas.values()} == set(PERSONA_NAMES)
    assert {len(draw.personas) for draw in draws} == {0, 1, 2}
    assert any(draw.second_epoch for draw in draws)
    assert sum(draw.is_real for draw in draws) == 2
    for draw in draws:
        committee = draw.second_epoch or frozenset(range(7))
        assert 3 * len(committee & set(draw.personas)) < len(committee)


@pytest.mark.release
@pytest.mark.parametrize("seed", range(1, 9))
def test_random_network_configurations_run_without_violations(seed: int) -> None:
    report = drawn.run_drawn(seed, views=30)
    assert report.violations == []
    assert report.replay == f"shardnet simulate --drawn --seed {seed} --nodes 7 --shards 2 --views 30 --faults standard"


def test_node_that_has_just_caught_up_can_lead_the_next_view(monkeypatch: pytest.MonkeyPatch) -> None:
    """Regression for seed 4840: a leader had used up its turn's validation budget, so its own block was deferred and it crashed."""
    construct = BeaconChain.build_block

    def after_catching_up(chain: BeaconChain, parent: BlockEntry[BeaconState], build: Build) -> None:
        chain._validated = VALIDATED_PER_TURN_MAX
        construct(chain, parent, build)

    monkeypatch.setattr(BeaconChain, "build_block", after_catching_up)
    report = run(1, 4, 1, 8, "none", executors="stand-in")
    assert report.violations == []
    assert report.blocks[1] >= 7


def call(*options: str, record: Path) -> tuple[int, str]:
    wanted = ["--nodes", "4", "--shards", "1", "--views", "4", "--faults", "none", "--jobs", "1", "--record", str(record), *options]
    done = CliRunner().invoke(seeds.main, wanted)
    return done.exit_code, done.output


def test_run_over_many_seeds_resumes_from_its_record_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    record = tmp_path / "deep" / "seeds.txt"
    assert call("--seeds", "2", record=record)[0] == 0
    code, told = call("--seeds", "3", record=record)
    assert code == 0
    assert "1 of 3 seeds to go" in told
    ran = []
    plain = seeds.one
    monkeypatch.setattr(seeds, "one", lambda seed, **options: (ran.append(seed), plain(seed, **options))[1])
    assert call("--seeds", "3", record=record)[1].splitlines()[-1].split("digest ")[1] == told.splitlines()[-1].split("digest ")[1]
    assert ran == []
    code, told = call("--seeds", "3", "--shards", "2", record=record)
    assert code == 1
    assert "use another file, or remove it" in told


def test_record_counts_the_events_of_upgraded_seeds_also_after_resuming(tmp_path: Path) -> None:
    record = seeds.Record(tmp_path / "seeds.txt", "settings")
    for seed, events in enumerate([("upgrade", "pruning", "handover"), ("upgrade", "pruning"), ("pruning", "state-sync"), ()]):
        record.add(seed, "00", 1.0, events)
    assert record.upgrades() == seeds.Record(record.path, "settings").upgrades() == "2 seeds upgraded, 1 with handover, 2 with pruning"


def test_failing_seed_prints_a_replay_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(drawn.World, "has_delivered_at", lambda world, node: world.checks.report("something") or True)
    code, told = call("--seeds", "1", record=tmp_path / "seeds.txt")
    assert code == 1
    assert "seed 1 failed" in told
    assert "replay with: shardnet simulate --drawn --seed 1 --nodes 4 --shards 1 --views 4 --faults none" in told
    assert "0 seeds passed, 1 failed" in told


@pytest.mark.parametrize(("option", "value"), [("--signatures", "bls"), ("--executors", "fast")])
def test_simulate_rejects_the_options_that_drawn_chooses(option: str, value: str) -> None:
    refused = CliRunner().invoke(simulate, ["--seed", "1", "--drawn", option, value])
    assert f"{option} conflicts with --drawn" in str(refused.exception)
