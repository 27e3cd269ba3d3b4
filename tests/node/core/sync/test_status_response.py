"""A peer's status makes a chain plan how to catch up."""

from node.core import effects as fx
from node.core.sync.planner import REFERENCE_WAIT_MS
from tests.node.support import make_core


def test_shard_rechecks_a_missing_beacon_block_before_falling_back_to_state_sync():
    core, order = make_core(fx.Now(0, 0)), []
    core.start()
    (request,) = [effect for effect in core.handle(fx.PeerConnected("peer"), fx.Now(0, 0)) if isinstance(effect, fx.SendRequest)]
    shard = core.shards[0]
    shard.validation.lacks_reference = True
    shard.try_final, shard.catch_up = lambda: order.append("validate"), lambda: order.append("plan")
    core.handle(fx.ResponseReceived(request.request_id, core.status()), fx.Now(REFERENCE_WAIT_MS, 0))
    assert order[:2] == ["validate", "plan"]
