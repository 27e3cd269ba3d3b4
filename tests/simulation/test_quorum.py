"""The quorum report predicts what happens when nodes of a simulated network stop."""

from itertools import combinations
from random import Random

import pytest

from consensus.beacon.committees import committee_of
from consensus.committee import Committee, Member
from node.backend.health import HealthMonitor
from node.monitoring.metrics import NodeMetrics
from node.monitoring.quorum import assumed_nodes, margin, quorum_report
from primitives.errors import BlockReason
from primitives.parameters import Committees
from primitives.types import ZERO_ROOT
from primitives.votes import Vote, VoteKind
from shardnet.cluster.quorum import StopCheck, combine
from shardnet.simulator.world import World, newest_parameters

EPOCH_LENGTH = 8


def network(nodes: int = 4, shards: int = 1, committees: Committees = Committees.EVERYONE) -> World:
    world = World(1, nodes, shards, "none", executors="stand-in", parameters=newest_parameters(shards, EPOCH_LENGTH, committees))
    assert world.run_until_finalized(2)
    return world


def run_for(world: World, seconds: int) -> None:
    end_ms = world.now_ms + 1000 * seconds
    world.at(end_ms, lambda: None)
    world.run_until(lambda: world.now_ms >= end_ms, 1000 * seconds)


def summary(world: World, down: tuple[list[int], ...] = ()) -> list[tuple[int | None, list[int]]]:
    """Return each chain's tolerated failures and missing validators, as `status` combines them."""
    reports = [quorum_report(node.core) for node in world.nodes if node.is_alive]
    return [(chain.failures_tolerated, chain.missing) for chain in combine(reports, down)]


def wait_stoppable(world: World, node: int, seconds: int, reporter: int | None = None) -> str | None:
    """Poll as `can-stop` does, and return the last obstacle."""
    check, source = StopCheck(), world.nodes[node if reporter is None else reporter]
    for _ in range(seconds):
        if (obstacle := check.obstacle([node], {0: quorum_report(source.core)})) is None:
            break
        run_for(world, 1)
    return obstacle


def test_quorum_margin_matches_brute_force_over_all_failure_sets() -> None:
    random = Random(1)
    for _ in range(300):
        size, count = random.randint(1, 2), random.randint(1, 7)
        nodes = assumed_nodes(range(size), size * count, size * count)
        committee = Committee(tuple(Member(index, b"", random.choice((1, 2, 3, 3))) for index in range(size * count)))
        absent = {index for index in range(size * count) if random.random() < 0.1}

        def survives(failed, committee=committee, absent=absent):
            return committee.has_quorum({member.index for member in committee.members}.difference(absent, *failed))

        tolerated, needed = margin(committee, absent, nodes)
        assert tolerated == sum(all(map(survives, combinations(nodes, failures))) for failures in range(1, count + 1))
        assert needed == [index for node in nodes if not survives([node]) and set(node) - absent for index in node]


def test_quorum_estimate_assumes_that_remote_nodes_run_as_many_validators_as_the_local_one() -> None:
    assert assumed_nodes([2, 3, 7], 6, 9) == [[2, 3, 7], [0, 1], [4, 5], [6], [8]]


@pytest.mark.parametrize("stopped", [(2, 3), (0, 2)])
def test_stalled_chain_report_identifies_the_missing_validators(stopped: tuple[int, int]) -> None:
    world = network()
    core = world.nodes[1].core
    monitor = HealthMonitor(core, core.context.now)
    assert summary(world) == [(1, [])] * 2
    for node in stopped:
        world.stop(world.nodes[node])
    run_for(world, 25)
    assert [problem.partition("; ")[2] for problem in monitor.problems(core.context.now)] == [
        f"no vote has come from validator {stopped[0]}, {stopped[1]}"
    ] * 2
    assert summary(world) == [(0, list(stopped))] * 2
    metrics = NodeMetrics(core).registry
    missing = [index for index in range(4) if metrics.get_sample_value("shardnet_votes_missing", {"chain": "0", "validator": str(index)})]
    assert missing == list(stopped)


def test_stalled_chain_tolerates_no_failure_although_every_validator_votes(monkeypatch: pytest.MonkeyPatch) -> None:
    world = network()
    for node in world.nodes:
        monkeypatch.setattr(node.core.shards[0], "vote_refusal", lambda _: BlockReason.AHEAD_OF_CLOCK)
    run_for(world, 30)
    assert summary(world) == [(0, []), (1, [])]
    monkeypatch.undo()
    assert world.run_until(lambda: summary(world) == [(1, [])] * 2, 60_000)


def test_halt_at_one_node_shows_in_its_metrics_but_not_as_a_stall_of_the_network() -> None:
    world = network()
    core = world.nodes[0].core
    metrics = NodeMetrics(core).registry

    def values(name: str) -> list[float | None]:
        return [metrics.get_sample_value(name, {"chain": chain}) for chain in "01"]

    assert (values("shardnet_chain_halted"), values("shardnet_failures_tolerated")) == ([0, 0], [1, 1])
    core.shards[0].halted = "this release does not know the version"
    assert (values("shardnet_chain_halted"), values("shardnet_failures_tolerated")) == ([1, 0], [0, 1])
    assert summary(world) == [(1, [])] * 2


def test_quorum_margin_counts_a_just_stopped_node_as_offline() -> None:
    world = network()
    assert wait_stoppable(world, 2, 30) is None
    world.stop(world.nodes[3])
    assert summary(world, down=([3],)) == [(0, [3])] * 2
    assert wait_stoppable(world, 2, 40) == "shard 0 would stall without it, because no vote comes from validator 3"
    assert wait_stoppable(world, 3, 30, reporter=0) is None


@pytest.mark.parametrize("absent", range(3))
def test_votes_from_before_a_restart_blame_no_running_validator(absent: int) -> None:
    world = network()
    others = [node for node in world.nodes if node.index != absent]
    world.stop(world.nodes[3])
    run_for(world, 20)  # The stored certificates now lack validator 3.
    for node in world.nodes[:3]:
        world.stop(node)
    for node in others:
        world.start(node)

    def is_reported() -> bool:
        missing = [chain.missing for node in others for chain in quorum_report(node.core).chains]
        assert all(each in ([], [absent]) for each in missing)
        return all(missing)

    assert world.run_until(is_reported, 60_000)


def test_forged_votes_do_not_make_a_stopped_validator_look_online() -> None:
    world = network()
    world.stop(world.nodes[3])
    run_for(world, 30)
    core = world.nodes[2].core
    for chain in core.chains:
        view, position = chain.engine.view, chain.committee.position(3)
        forged = Vote(instance=chain.instance, view=view, kind=VoteKind.NULLIFY, root=ZERO_ROOT, validator=3, signature=bytes(96))
        assert chain.engine._state.votes.add(forged, position, "hostile").kept
    assert [(chain.missing, chain.failures_tolerated) for chain in quorum_report(core).chains] == [([3], 0)] * 2


@pytest.mark.release
def test_returning_validator_regains_its_committee_seat_in_the_predicted_epoch() -> None:
    world = network()
    core = world.nodes[0].core
    world.stop(world.nodes[3])
    assert world.run_until(lambda: committee_of(core.beacon.final_state, 0).position(3) is None, 600_000)
    world.start(world.nodes[3])
    run_for(world, 30)
    assert summary(world)[0] == (0, [])
    assert wait_stoppable(world, 2, 5) == "shard 0 would stall without it"
    (seat,) = quorum_report(core).unseated
    first_height = core.beacon.final_state.height + seat.blocks
    metrics = NodeMetrics(world.nodes[3].core).registry
    assert abs(metrics.get_sample_value("shardnet_seat_wait_blocks", {"validator": "3"}) - seat.blocks) <= 1
    assert metrics.get_sample_value("shardnet_failures_tolerated", {"chain": "0"}) == 0

    assert world.run_until(lambda: not quorum_report(core).unseated, 2000 * seat.idle_seconds)
    assert (seat.validator, seat.epoch) == (3, core.beacon.final_state.epoch)
    assert core.beacon.final_state.height >= first_height
    assert wait_stoppable(world, 2, 60) is None
    world.stop(world.nodes[2])
    height = core.beacon.final_state.shards[0].height
    assert world.run_until(lambda: core.beacon.final_state.shards[0].height > height + 3, 60_000)


@pytest.mark.release
def test_rolling_restart_of_sampled_committees_never_stalls() -> None:
    world = network(8, 2, Committees.SAMPLED)
    for index, node in enumerate(world.nodes):
        assert wait_stoppable(world, index, 600) is None
        world.stop(node)
        core = world.nodes[index - 1].core
        heights = [record.height for record in core.beacon.final_state.shards]
        run_for(world, 30)
        assert all(record.height >= height + 2 for record, height in zip(core.beacon.final_state.shards, heights, strict=True))
        world.start(node)
