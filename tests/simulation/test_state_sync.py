"""No peer's word costs a node its shard database, and a state sync is unfinished until the node has the undelivered messages."""

import pytest

from node.driver.replacement import FREE_BYTES_MIN
from p2p.messages import Blocks, BlocksByRange, BlocksByRoot, BundleByNonce
from primitives.parameters import Committees
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.simulator.checks.history import lacking_receipt
from shardnet.simulator.sync_faults import STALL_MS, LinkCut, PartialState
from shardnet.simulator.workload import sign
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.test_pruning import height, wait
from tests.simulation.test_recovery import SHARD, from_state_sync, lag, leave_behind, run, started

RECEIVER, WEI = b"\xab" * 20, 12345
EXECUTORS = ["stand-in", pytest.param("reference", marks=pytest.mark.release)]


def left_behind(executors="stand-in"):
    """Return a network of one validator and two observers. The first observer is stopped and has missed some blocks."""
    world = started(epoch_length=1000, observers=2, nodes=1, executors=executors)
    leave_behind(world, world.nodes[1], 10)
    return world, *world.nodes


@pytest.mark.parametrize("executors", EXECUTORS)
@pytest.mark.parametrize(("nodes_max", "lead_seconds"), [(1, 30), (2, 100)])
def test_peer_that_serves_a_part_of_the_state_costs_no_history(executors, nodes_max, lead_seconds):
    world, validator, archive, liar = left_behind(executors)
    disk = archive.disks[SHARD]
    world.filter_request = PartialState(archive, liar, SHARD, nodes_max)
    world.start_with_one_peer(archive, liar, lead_seconds * 1000)
    run(world, 20)
    world.stop(validator)
    run(world, lead_seconds - 21)
    assert SHARD in archive.folder.downloads
    world.start(validator)
    assert run(world, 30, lambda: lag(world, archive) <= 0 and not archive.folder.downloads)
    assert archive.disks[SHARD] is disk
    assert archive.executors[SHARD].begins() == 0
    assert archive.process.state_sync.problems(0) == []


def test_peer_that_serves_a_part_of_the_state_does_not_make_a_new_node_skip_blocks():
    world, _, archive, liar = left_behind()
    archive.disks[SHARD] = archive.folder.new_disk(SHARD)
    world.checks.on_release(archive, SHARD)
    world.filter_request = PartialState(archive, liar, SHARD, 1)
    world.start_with_one_peer(archive, liar, 20_000)
    assert run(world, 60, lambda: lag(world, archive) <= 0)
    assert archive.executors[SHARD].begins() == 0


def refuse_blocks(*nodes):
    def respond(peer, request, honest):
        if isinstance(request, BlocksByRange | BlocksByRoot) and request.chain == SHARD:
            return Blocks((), ()) if isinstance(request, BlocksByRange) else None
        return honest(peer, request)

    for node in nodes:
        node.respond = lambda peer, request, honest=node.respond: respond(peer, request, honest)


@pytest.mark.parametrize("executors", EXECUTORS)
def test_download_waits_for_disk_space_and_survives_a_crash(executors, caplog):
    world, validator, archive, other = left_behind(executors)
    refuse_blocks(validator, other)
    disk, archive.folder.free_bytes = archive.disks[SHARD], FREE_BYTES_MIN - 1
    world.start(archive)
    run(world, 20)
    assert not archive.folder.downloads
    (problem,) = archive.process.state_sync.problems(1000)
    assert problem.startswith("the state download of shard 0 waits for disk space; the disk has 268 MB free")
    assert caplog.text.count("state_sync_paused") == 1
    archive.folder.free_bytes = FREE_BYTES_MIN
    wait(world, lambda: SHARD in archive.process.state_sync.progress and archive.process.state_sync.progress[SHARD].nodes)
    archive.folder.free_bytes = 0
    run(world, 5)
    assert archive.process.state_sync.paused
    world.stop(archive)
    assert archive.disks[SHARD] is disk
    download, archive.folder.free_bytes = archive.folder.downloads[SHARD], None
    world.start(archive)
    assert run(world, 60, lambda: archive.disks[SHARD] is download and height(archive, SHARD) > 10)


def with_undelivered_transfer(executors="stand-in"):
    """Return two validators whose shard 1 stalls while a transfer from shard 0 waits."""
    parameters = newest_parameters(2, 1000, Committees.EVERYONE).model_copy(update={"idle_block_time_ms": 1000})
    world = World(1, 2, 2, "none", "fast", executors, parameters)
    first = world.nodes[0]
    for node in world.nodes:
        node.settings.replay_blocks_max = 3
    assert world.run_until_finalized(2)
    world.network.late_votes_ms[1] = STALL_MS
    first.submit(0, sign(world.users[0], parameters, 0, OUTBOX, WEI, OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER)), is_local=True)
    wait(world, lambda: first.core.beacon.final_state.recorded_out(0, 1).count == 1 and height(first, 0) > 8)
    return world, *world.nodes


def lose_shard(world, node):
    """Delete a node's database of shard 0, and run until it has synced the state and the shard grows."""
    before = height(node, 0)
    world.stop(node)
    node.disks[0] = node.folder.new_disk(0)
    world.checks.on_release(node, 0)
    world.start(node)
    assert run(world, 200, lambda: height(node, 0) > before + 3)
    assert node.executors[0].begins() > 1


def test_download_into_an_empty_database_waits_for_disk_space():
    world, first, _ = with_undelivered_transfer()
    world.stop(first)
    first.disks[0] = first.folder.new_disk(0)
    world.checks.on_release(first, 0)
    first.folder.free_bytes = FREE_BYTES_MIN - 1
    world.start(first)
    assert run(world, 30, lambda: 0 in first.process.state_sync.paused)
    assert first.process.state_sync.progress[0].nodes == 0
    assert not first.folder.downloads
    first.folder.free_bytes = FREE_BYTES_MIN
    assert run(world, 60, lambda: 0 in first.core.shards and height(first, 0) > 8)


def restart(world, node):
    world.stop(node)
    world.start(node)


def withhold_messages(source, target, request, on_response):
    return (lambda _: on_response(None)) if isinstance(request, BundleByNonce) else on_response


def test_transfer_arrives_although_a_link_failed_at_the_end_of_a_state_sync():
    world, first, second = with_undelivered_transfer()
    world.filter_request = LinkCut(world, first, 0, (BundleByNonce, 1), 60_000, closes=False)
    lose_shard(world, first)
    assert world.now_ms > 60_000
    assert run(world, 10, lambda: not lacking_receipt(first, 0))
    lose_shard(world, second)
    for node in world.nodes:
        restart(world, node)
    world.network.late_votes_ms.clear()
    assert run(world, 200, lambda: first.executors[1].account(RECEIVER)[1] == WEI)


@pytest.mark.parametrize("executors", EXECUTORS)
def test_node_without_undelivered_messages_runs_the_shard_reports_them_and_fetches_them_after_a_restart(executors):
    world, first, _ = with_undelivered_transfer(executors)
    world.filter_request = withhold_messages
    lose_shard(world, first)
    restart(world, first)
    assert run(world, 30, lambda: first.process.state_sync.problems(5))
    (problem,) = first.process.state_sync.problems(5)
    assert problem.startswith("the state sync of shard 0 has lacked undelivered messages for 5 s; no peer serves message 0 to chain 1")
    world.filter_request = None
    assert run(world, 10, lambda: not first.process.state_sync.problems(0))
    assert not lacking_receipt(first, 0)


def test_missing_messages_are_no_problem_once_they_are_delivered():
    world, first, _ = with_undelivered_transfer()
    world.filter_request = withhold_messages
    lose_shard(world, first)
    assert first.process.state_sync.problems(0)
    world.network.late_votes_ms.clear()
    assert run(world, 200, lambda: not first.process.state_sync.problems(0))
    assert first.executors[1].account(RECEIVER)[1] == WEI


def test_new_database_takes_undelivered_messages_from_the_old_one():
    world, first, _ = with_undelivered_transfer()
    world.filter_request = withhold_messages
    from_state_sync(world, [first])
    assert not lacking_receipt(first, 0)


def test_complete_download_is_discarded_if_a_peer_then_offers_the_blocks():
    world, _, archive, liar = left_behind()
    refuse_blocks(liar)
    disk = archive.disks[SHARD]
    world.start_with_one_peer(archive, liar, 600_000)
    wait(world, lambda: SHARD in archive.folder.downloads and archive.folder.downloads[SHARD].begins > 0)
    run(world, 3)
    world.connect_to_all(archive)
    assert run(world, 30, lambda: lag(world, archive) <= 0 and not archive.folder.downloads)
    assert archive.disks[SHARD] is disk
