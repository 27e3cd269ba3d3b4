"""While a request is overdue, other peers are asked too. It goes on until its data is no longer needed."""

from dataclasses import replace

import pytest

from consensus.simplex.events import Check
from node.core.chains.tree import BlockEntry
from node.core.effects import CancelRequest, Now, PeerConnected, RequestOverdue, ResponseReceived, SendRequest, SlowTransfer, Tick
from node.core.sync.fetch import OVERDUE_MAX
from p2p.messages import BlocksByRoot
from tests.node.core.receipts.test_backlog import Destination
from tests.node.core.sync.test_fetch import REQUEST, fetcher, need
from tests.node.support import make_core


def later(now, ms):
    return Now(now.monotonic_ms + ms, now.wall_ms + ms)


def cancelled(effects):
    return {each.request_id for each in effects if isinstance(each, CancelRequest)}


def block_requests(effects):
    return [each for each in effects if isinstance(each, SendRequest) and isinstance(each.request, BlocksByRoot)]


def test_each_further_peer_is_asked_after_twice_the_time():
    asking = fetcher("a", "b", "c", "d")
    sent = {}
    for second in range(100):
        if second - 6 in sent:
            asking.on_overdue(sent[second - 6].request_id)
        for request in asking.request(need(0), REQUEST, 1000 * second, 100):
            sent[second] = request
    assert list(sent) == [0, 6, 18, 42]
    assert sorted(each.peer for each in sent.values()) == ["a", "b", "c", "d"]


def test_peer_with_the_most_overdue_requests_loses_one_at_the_limit():
    asking = fetcher("dripping", "honest")
    sent = [asking.request_from(peer, need(key), REQUEST, 0)[0] for key, peer in enumerate(["dripping"] * OVERDUE_MAX + ["honest"])]
    assert cancelled([effect for each in sent for effect in asking.on_overdue(each.request_id)]) == {sent[-2].request_id}


@pytest.fixture
def proposal():
    """A core on slow links that has requested a proposed block, and that request."""
    core = make_core()
    core.start()
    core.handle_all([*map(PeerConnected, "ab"), SlowTransfer()], core.context.now)
    shard = core.shards[0]
    parent = shard.engine.newest_notarization
    shard.blocks.start_check(Check(root=b"\1" * 32, block=b"", view=1, parent=parent, leader=0, is_reproposal=False, peer="a"))
    (request,) = block_requests(core.handle_all((), core.context.now))
    return core, request


def leave_view(core):
    core.shards[0].engine._state.view += 1
    core.shards[0]._apply([])
    return core.handle_all((), core.context.now)


@pytest.mark.parametrize("is_overdue", [False, True])
def test_download_of_a_failed_views_block_is_cancelled_and_not_repeated(proposal, is_overdue):
    core, request = proposal
    assert not cancelled(core.handle_all([RequestOverdue(request.request_id)] * is_overdue, core.context.now))
    assert cancelled(leave_view(core)) == {request.request_id}
    assert not block_requests(core.handle_all([ResponseReceived(request.request_id, None), Tick()], later(core.context.now, 7000)))


def test_download_of_a_certified_block_outlasts_its_view_and_another_peers_failure(proposal):
    core, request = proposal
    core.shards[0].blocks.require_executed(request.request.roots[0], 1)
    effects = leave_view(core) + core.handle_all([RequestOverdue(request.request_id), Tick()], later(core.context.now, 7000))
    (second,) = block_requests(effects)
    assert second.peer == "b"
    assert not cancelled(effects + core.handle(ResponseReceived(second.request_id, None), core.context.now))


def test_few_blocks_are_requested_at_once_on_slow_links(proposal):
    core, _ = proposal
    for number in range(2, 10):
        core.shards[0].blocks.require_executed(bytes([number]) * 32, 1)
    assert [each.request.roots for each in block_requests(core.handle_all((), core.context.now))] == [(b"\2" * 32,)]


def test_receipts_that_a_peer_drips_come_from_another():
    node = Destination(640, dripping=None, honest=lambda page: page)
    node.crosslink(640)
    held = {each.request_id for each in node.requests if each.peer == "dripping"}
    node.requests = [each for each in node.requests if each.peer == "honest"]
    node.round_trip()
    node.now = later(node.now, 6000)
    node.handle(*map(RequestOverdue, held), Tick())
    assert not cancelled(node.effects)
    assert len(node.requests) == 1
    for _ in held:
        node.round_trip()
    assert not node.inbound.is_waiting
    assert cancelled(node.effects) == held


@pytest.mark.parametrize("is_certified", [False, True])
def test_only_a_certified_child_keeps_the_download_of_a_failed_views_block(proposal, is_certified):
    """A leader could otherwise plant children, and hold all of a chain's requests for single blocks by dripping their parents."""
    core, request = proposal
    shard = core.shards[0]
    child = replace(shard.tree.head.info, root=b"\2" * 32, parent=request.request.roots[0], height=10**9)
    shard.tree.insert(BlockEntry(child, b""))
    if is_certified:
        shard.blocks.require_executed(child.root, 2)
    assert bool(cancelled(leave_view(core))) != is_certified


def test_block_that_a_range_lacks_stays_wanted(proposal):
    core, request = proposal
    core.shards[0].blocks.fetch_for_range(request.request.roots[0])
    assert not cancelled(leave_view(core))
