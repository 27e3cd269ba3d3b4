"""Requests for single blocks: few while a chain is far behind, so that ranges are not delayed, and quick ones for a proposal."""

import pytest

from consensus.simplex.events import Check
from node.core.chains.blocks import FETCHES_WHILE_BEHIND_MAX, QUICK_RETRIES_MAX
from node.core.effects import Now, PeerConnected, ResponseReceived, SendRequest
from node.core.sync.planner import Position
from p2p.messages import BlocksByRoot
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


@pytest.mark.parametrize("author", ["a", "b", "e"])
def test_large_proposal_is_requested_from_its_author_and_then_at_once_from_a_few_others(author):
    core = make_core()
    core.start()
    now = core.context.now
    core.handle_all(map(PeerConnected, "abcdef"), now)
    shard = core.shards[0]
    parent = shard.engine.newest_notarization
    shard.blocks.start_check(Check(root=b"\1" * 32, block=b"", view=1, parent=parent, leader=0, is_reproposal=False, peer=author))
    peers = []
    effects = core.handle_all((), now)
    while requests := [each for each in effects if isinstance(each, SendRequest) and isinstance(each.request, BlocksByRoot)]:
        peers += [each.peer for each in requests]
        effects = core.handle(ResponseReceived(requests[0].request_id, None), now)
    assert peers[0] == author
    assert len(peers) == len(set(peers)) == 1 + QUICK_RETRIES_MAX
