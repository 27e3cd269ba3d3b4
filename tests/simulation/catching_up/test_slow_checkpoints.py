"""A node on 1 Mbit/s downloads a large checkpoint."""

import pytest

from node.core.history.bounds import beacon_begins
from node.core.sync.needs import CheckpointNeed
from p2p.messages import CheckpointAfter, Status
from shardnet.simulator.faults import HIDES
from tests.simulation.catching_up.support import SlowLink, left_behind
from tests.simulation.test_recovery import run
from tests.simulation.test_skipped_blocks import save_checkpoint

pytestmark = pytest.mark.long


def joining(peers, **link):
    """Return a network whose nodes call their beacon blocks pruned, and a node that has just started."""
    world, joiner = left_behind(25, peers)
    for node in world.nodes[:-1]:
        save_checkpoint(node)
        node.peer_fault = HIDES
    SlowLink(world, joiner, **link)
    world.start(joiner)
    return world, joiner


def adopts(world, joiner, seconds):
    return run(world, seconds, lambda: beacon_begins(joiner.store.read) > 0)


@pytest.mark.parametrize(("checkpoint_bytes", "cuts"), [(2_000_000, False), (900_000, True)])
def test_peers_do_not_all_send_their_checkpoints_at_once(checkpoint_bytes, cuts):
    world, joiner = joining(4, checkpoint_bytes=checkpoint_bytes, cuts=cuts)
    assert adopts(world, joiner, 55)


def test_dripping_peer_does_not_hold_the_checkpoint_and_loses_its_request():
    world, joiner = joining(2, checkpoint_bytes=1_000_000)
    fetcher = joiner.core.context.fetcher
    assert run(world, 60, lambda: fetcher.pending(CheckpointNeed))
    first = fetcher.pending(CheckpointNeed)[0]
    assert isinstance(first.request, CheckpointAfter)
    next(node for node in world.nodes if node.name == first.peer).peer_fault = "drips"
    assert adopts(world, joiner, 45)
    assert run(world, 2, lambda: not fetcher.pending(CheckpointNeed))


def test_download_outlasts_status_requests_that_time_out():
    world, joiner = joining(1, checkpoint_bytes=4_000_000)
    assert run(world, 60, lambda: joiner.core.context.fetcher.pending(CheckpointNeed))
    world.filter_request = lambda source, target, request, receive: (lambda _: receive(None)) if isinstance(request, Status) else receive
    assert adopts(world, joiner, 60)
