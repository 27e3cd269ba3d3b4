"""A chain that is proven far behind requests few single blocks, so that the requests for ranges are not queued behind them."""

import pytest

from node.core.chains.blocks import FETCHES_WHILE_BEHIND_MAX
from node.core.effects import Now, PeerConnected
from node.core.sync.planner import Position
from tests.node.support import make_core

MISSING_BLOCKS = 10


def shard_that_lacks_blocks(beacon_proven=0, shard_proven=0):
    """Its peer claims a great height."""
    core = make_core()
    core.start()
    core.handle(PeerConnected("peer"), Now(1_000, 1_000_000))
    core.context.fetcher.set_heights("peer", {0: 10**6})
    shard = core.shards[0]
    core.beacon.position, shard.position = lambda: Position(0, beacon_proven, False), lambda: Position(0, shard_proven, False)
    for number in range(MISSING_BLOCKS):
        shard.blocks.fetch_block(bytes([number]) * 32)
    return shard


@pytest.mark.parametrize("proof", ["beacon_proven", "shard_proven"])
@pytest.mark.parametrize(("height", "requests"), [(16, MISSING_BLOCKS), (17, FETCHES_WHILE_BEHIND_MAX)])
def test_requests_for_single_blocks_are_limited_only_while_a_large_gap_is_proven(proof, height, requests):
    assert shard_that_lacks_blocks(**{proof: height}).context.fetcher.blocks_in_flight(0) == requests


def test_block_that_a_downloaded_range_needs_is_requested_despite_the_limit():
    shard = shard_that_lacks_blocks(shard_proven=100)
    shard.blocks.fetch_block(b"\xff" * 32, is_for_range=True)
    assert shard.context.fetcher.blocks_in_flight(0) == FETCHES_WHILE_BEHIND_MAX + 1
