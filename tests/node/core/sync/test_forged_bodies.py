"""A shard block's root covers only its header. A copy with another body must not cancel the download of the real one."""

from dataclasses import replace

import pytest

from consensus.simplex.events import Check
from node.core import effects as fx
from p2p.messages import Blocks
from primitives.blocks import ShardBlock
from shardnet.simulator import World
from tests.node.core.sync.test_overdue_requests import block_requests, cancelled, later
from tests.node.support import make_core


@pytest.fixture(scope="module")
def head():
    world = World(1, nodes=1, shards=1, faults="none")
    assert world.run_until_finalized(1)
    return world.nodes[0].core.shards[0].tree.head


@pytest.mark.parametrize("is_forged", [False, True])
@pytest.mark.parametrize("is_gossip", [False, True])
def test_only_the_real_body_cancels_a_slow_download(head, is_gossip, is_forged):
    core = make_core()
    core.start()
    shard = core.shards[0]
    shard.blocks.require_executed(head.info.root, 1)
    (first,) = block_requests(core.handle_all([*map(fx.PeerConnected, "ab"), fx.SlowTransfer()], core.context.now))
    (second,) = block_requests(core.handle_all([fx.RequestOverdue(first.request_id), fx.Tick()], later(core.context.now, 7000)))

    data = replace(ShardBlock.decode(head.data), transactions=(b"forged",)).encode() if is_forged else head.data
    if is_gossip:
        parent = shard.engine.newest_notarization
        shard.blocks.start_check(Check(root=head.info.root, block=data, view=1, parent=parent, leader=0, is_reproposal=False, peer="b"))
    effects = core.handle_all([] if is_gossip else [fx.ResponseReceived(second.request_id, Blocks((data,), ()))], core.context.now)
    assert (first.request_id in cancelled(effects)) != is_forged
