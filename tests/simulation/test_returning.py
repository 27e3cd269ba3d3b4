"""A node whose peers have pruned its next blocks catches up as fast with its old shard databases as without them."""

import pytest

from node.driver.replacement import RANGES_WAIT_SECONDS
from p2p.messages import AncestryOf, BlocksByRange, BlocksByRoot, Status
from shardnet.simulator.overload import SLOWDOWN
from tests.simulation.test_pruning import height, wait
from tests.simulation.test_recovery import SHARD, SHORTEST, lag, leave_behind, run, started
from tests.simulation.test_state_sync import left_behind, refuse_blocks

EXECUTOR_START_MS = 20_000
"""Time that a busy machine needs to start an executor."""


def returned(*, has_data, peers_configured=True):
    """Return a network whose validator has pruned, and its observer, which has just started after a long absence."""
    world = started(epoch_length=1000, observers=1, nodes=1)
    validator, node = world.nodes
    leave_behind(world, node, 60)
    world.stop(validator)
    validator.prune_stopped(SHORTEST)
    world.start(validator)
    if not has_data:
        node.disks[SHARD] = node.folder.new_disk(SHARD)
        world.checks.on_release(node, SHARD)
    world.start(node)
    if peers_configured:
        node.core.context.expected_peers = frozenset({validator.name})
    return world, node


def seconds_to_head(world, node):
    began_ms = world.now_ms
    assert run(world, 300, lambda: SHARD in node.core.shards and lag(world, node) <= 2)
    assert node.executors[SHARD].begins() > 0
    return (world.now_ms - began_ms) / 1000


def test_old_database_adds_no_wait_once_all_configured_peers_have_refused_its_blocks():
    assert seconds_to_head(*returned(has_data=True)) <= seconds_to_head(*returned(has_data=False)) + 1


@pytest.mark.release
def test_old_database_waits_for_further_peers_if_the_node_cannot_know_that_it_has_all():
    extra = seconds_to_head(*returned(has_data=True, peers_configured=False)) - seconds_to_head(*returned(has_data=False))
    assert RANGES_WAIT_SECONDS - 2 <= extra <= RANGES_WAIT_SECONDS + 2


def test_executor_of_the_download_goes_on_to_run_the_shard():
    world, node = returned(has_data=True)
    node.load.join_ms = EXECUTOR_START_MS
    assert seconds_to_head(world, node) < 2 * EXECUTOR_START_MS / 1000


def time_out_all_but_state_sync(source, target, request, on_response):
    is_lost = isinstance(request, Status | BlocksByRange | BlocksByRoot)
    return (lambda _: on_response(None)) if is_lost else on_response


def test_download_completes_although_the_requests_of_the_planner_time_out(caplog):
    """On a busy machine, peers count as unreachable before the download's executor has started."""
    caplog.set_level("INFO", "shardnet.node")
    world, node = returned(has_data=True)
    node.load.join_ms = 2 * EXECUTOR_START_MS
    disk = node.disks[SHARD]
    wait(world, lambda: node.core.shards[SHARD].sync.must_skip)
    world.filter_request = time_out_all_but_state_sync
    assert run(world, 30, lambda: not node.core.shards[SHARD].sync.must_skip)
    assert run(world, 60, lambda: node.disks[SHARD] is not disk)
    assert "state_sync_stopped" not in caplog.text


def test_shard_gossip_is_off_only_while_the_old_database_is_far_behind():
    world, validator, archive, liar = left_behind()
    run(world, 20)
    refuse_blocks(liar)
    world.filter_request = lambda source, target, request, on_response: (
        (lambda _: on_response(None)) if isinstance(request, AncestryOf) else on_response
    )
    disk = archive.disks[SHARD]
    world.start_with_one_peer(archive, liar, 600_000)
    assert run(world, 30, lambda: archive.process.shards.unsubscribed == {SHARD})
    world.connect_to_all(archive)
    assert run(world, 30, lambda: height(archive, SHARD) >= height(validator, SHARD) - 1)
    assert not archive.process.shards.unsubscribed
    assert archive.disks[SHARD] is disk


@pytest.mark.release
def test_node_that_is_too_slow_for_all_gossip_completes_its_download():
    """With the gossip of the shard, the node would read every response after its timeout."""
    world = started(epoch_length=1000, nodes=7)
    *others, node = world.nodes
    leave_behind(world, node, 30)
    refuse_blocks(*others)
    disk, node.load.join_ms = node.disks[SHARD], 3 * EXECUTOR_START_MS
    world.start(node)
    wait(world, lambda: node.core.shards[SHARD].sync.must_skip)
    node.load.begin(SLOWDOWN, 600_000)
    assert run(world, 90, lambda: node.disks[SHARD] is not disk)
