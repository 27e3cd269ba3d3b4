"""A range of blocks must end with a finalization. A node catches up even if the blocks between two finalizations exceed a response."""

from node.core.records import certificate_key
from node.core.sync.ranges import WALK_BLOCKS_MAX
from tests.simulation.test_recovery import SHARD, height, run, started


def test_shard_replays_a_run_that_fits_neither_a_response_nor_a_scan(monkeypatch):
    world = started(epoch_length=1000, observers=1)
    peer, *_, absent = world.nodes
    world.stop(absent)
    first = height(peer, SHARD)
    assert run(world, 200, lambda: height(peer, SHARD) > first + 2 * WALK_BLOCKS_MAX)
    world.network.late_votes_ms[SHARD] = 3000
    run(world, 15)
    world.network.late_votes_ms.clear()
    target = height(peer, SHARD) + 2 * WALK_BLOCKS_MAX
    assert run(world, 200, lambda: height(peer, SHARD) > target)
    assert any(peer.store.read(certificate_key(SHARD, number)) is None for number in range(first, target))
    monkeypatch.setattr("node.peers.serving.BLOCKS_RESPONSE_BYTES_MAX", 1)
    monkeypatch.setattr("node.core.sync.runs.RUN_BYTES_MAX", 1)
    world.start(absent)
    assert run(world, 200, lambda: SHARD in absent.core.shards and height(absent, SHARD) > target)
    assert absent.executors[SHARD].blocks(first + 1, 1), "the node has skipped to a state"
