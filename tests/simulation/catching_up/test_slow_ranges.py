"""A node on 1 Mbit/s replays a history of large blocks."""

import pytest

from p2p.messages import BLOCKS_PER_RESPONSE_MAX
from tests.simulation.catching_up.support import forget_finalizations, left_behind, replays
from tests.simulation.test_recovery import SHARD

pytestmark = pytest.mark.long


@pytest.mark.parametrize(("blocks", "block_bytes"), [(12, 500_000), pytest.param(60, 100_000, marks=pytest.mark.release)])
def test_joiner_does_not_download_the_blocks_from_every_peer(padded_link, blocks, block_bytes):
    world, joiner = left_behind(8 + blocks)
    link = padded_link(world, joiner, large=range(8, 8 + blocks), block_bytes=block_bytes)
    assert replays(world, joiner, SHARD, 8 + blocks, 300)
    assert link.received_bytes < 1.45 * blocks * block_bytes


@pytest.mark.parametrize("peers", [1, pytest.param(3, marks=pytest.mark.release)])
def test_ranges_shrink_for_peers_that_cut_responses_off_and_grow_again(padded_link, peers):
    world, joiner = left_behind(30, peers)
    forget_finalizations(world, SHARD, [*range(9, 13), 15, 16])
    padded_link(world, joiner, large=range(8, 18), block_bytes=600_000, cuts=True)
    assert replays(world, joiner, SHARD, 80, 200)
    assert joiner.core.shards[SHARD].sync.requests.count >= BLOCKS_PER_RESPONSE_MAX // 4


@pytest.mark.parametrize("cuts", [pytest.param(False, marks=pytest.mark.release), True])
def test_slow_download_causes_no_skip_although_another_peer_has_pruned(padded_link, cuts):
    world, joiner = left_behind(30, peers=2)
    world.nodes[0].peer_fault = "stale"
    padded_link(world, joiner, large=range(8, 28), block_bytes=600_000, cuts=cuts)
    assert replays(world, joiner, SHARD, 30, 250)


def test_dripping_peers_do_not_hold_the_ranges_and_lose_their_requests(padded_link):
    world, joiner = left_behind(30, peers=4)
    for node in world.nodes[:3]:
        node.peer_fault = "drips"
    padded_link(world, joiner, large=range(8, 18), block_bytes=300_000)
    assert replays(world, joiner, SHARD, 70, 90)
    assert all(world.now_ms - sent.sent_ms < 30_000 for sent in joiner.core.shards[SHARD].sync.sources.pending())
