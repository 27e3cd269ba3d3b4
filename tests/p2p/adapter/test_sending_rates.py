"""A node that passes on all the cross-shard messages that it may stays within the rates that its peers enforce."""

import pytest
import trio

from p2p.adapter.guard import Bans, Guard
from p2p.limits import FRAME_LIMIT, GOSSIP_LIMITS, RateLimiter
from p2p.topics import TopicKind
from primitives.blocks import SHARDS_MAX
from primitives.limits import WIDE_LIMITS
from primitives.receipts import BUNDLE_RECEIPTS_MAX

LIMIT = GOSSIP_LIMITS[TopicKind.RECEIPTS]
PAGES = WIDE_LIMITS.receipts_per_block_max // BUNDLE_RECEIPTS_MAX
PAGE_BYTES = WIDE_LIMITS.outbox_bytes_per_block_max // PAGES


def ignore(*_):
    pass


@pytest.mark.parametrize("shards", [2, SHARDS_MAX])
async def test_full_blocks_of_every_shard_cost_no_penalty(autojump_clock, shards):
    guard, receiver = Guard(ignore, ignore, lambda peer: peer == "configured", Bans(ignore)), RateLimiter()
    sent = 0
    for _ in range(8):
        for topic in [str(shard) for shard in range(shards)] * PAGES:
            relayed = [guard.may_relay(peer, LIMIT, PAGE_BYTES, topic) for peer in ("configured", "stranger")]
            for _ in range(guard.may_publish(LIMIT, PAGE_BYTES, topic) + sum(relayed)):
                sent += PAGE_BYTES
                assert receiver.take("sender", FRAME_LIMIT.name, FRAME_LIMIT, PAGE_BYTES, trio.current_time())
        await trio.sleep(1)
    assert sent >= 8 * min(shards * LIMIT.bytes.per_second, FRAME_LIMIT.bytes.per_second / 2)
