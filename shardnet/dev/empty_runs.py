"""Mines a run of empty blocks in one job of the executor, without two turns of the core for each block.

The blocks are ordinary ones. The same builder makes them, from the inputs that the core would have given it, and each gets its own entry in
the journal. Only the core hears of them later, all at once. So a run must end wherever the core would have reacted: at a block that
is signed for syncing nodes, before a block that makes a crosslink due, and before a block that sends or changes more than an empty one.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace

from msgspec import structs

from node.controls.runner import developer_of
from node.core import effects as fx
from node.core.chains.policy import NextBlock
from node.core.core import Core
from node.driver.block_work import Work
from shard.results import BlockResult
from shardnet.dev.journal import Journal
from shardnet.dev.production.beacon import UNCROSSLINKED_BLOCKS_MAX
from shardnet.dev.production.events import BlocksMined
from shardnet.dev.production.sequencer import UNSIGNED_BLOCKS_MAX
from shardnet.dev.skipping import can_skip
from shardnet.dev.worker import SLICE_SECONDS


def count_quiet_blocks(core: Core, shard: int) -> int:
    """Return how many empty blocks a shard can add before its chain or the beacon chain has anything else to do."""
    chain = core.shards[shard]
    head = chain.tree.head
    beacon = core.beacon
    if not can_skip(chain) or len(chain.pool) or chain.instances.next or head.info.is_boundary or chain.has_work(head):
        return 0
    if beacon.has_more or beacon.is_waiting or beacon.sees_work(beacon.tree.head.info.root):
        return 0
    return max(0, beacon.final_state.shards[shard].height + UNCROSSLINKED_BLOCKS_MAX - head.info.height)


def run_length(core: Core, build: fx.Build) -> int:
    """Return how many blocks may be mined in place of the one that `build` asks for. Below 2, it is built as usual."""
    chain = core.shards[build.shard]
    head = chain.tree.head.info
    wanted = developer_of(core).shards[build.shard].pacing.mine_until - head.height
    if wanted < 2 or not build.is_sealed or build.candidates or build.context.available or build.parent != head.root:
        return 0
    # A beacon block may have become final since the core asked. The next shard block must then reference it.
    reference = core.beacon.reference(build.shard, core.beacon.tree.head.info.root)
    if reference is None or reference.encode() != build.context.reference:
        return 0
    until_signed = UNSIGNED_BLOCKS_MAX + 1 - head.height % (UNSIGNED_BLOCKS_MAX + 1)
    return min(wanted, until_signed, count_quiet_blocks(core, build.shard))


def mine_run(core: Core, journal: Journal, perform: Callable[[Work], object], build: fx.Build, count: int) -> fx.Event:
    """Mine up to `count` empty blocks, starting with the one that `build` asks for. Stop after `SLICE_SECONDS`.

    `perform` runs a job on the shard's executor, and returns its event. The result is the event for the core.
    """
    shard = build.shard
    view = build.context.view
    parent = core.shards[shard].tree.head.executed.result
    blocks: list[BlockResult] = []
    end = time.monotonic() + SLICE_SECONDS
    while len(blocks) < count and (not blocks or time.monotonic() < end):
        journal.begin(shard, parent.number + 1)
        event = perform(build)
        assert isinstance(event, fx.BlockBuilt), "a sealed build ends in a block"
        if event.built is None or event.built.result.summary != parent.summary:
            if not blocks:
                return event
            break  # The core asks for this block again.
        parent = event.built.result
        final = perform(fx.Finalize(shard, parent.hash))
        assert isinstance(final, fx.ShardFinalized), "a run is mined only on a chain that is not forked, so no job stalls"
        assert final.blocks is not None, "an executor in this process is never unavailable"
        blocks.append(parent)
        build = _child(core, build, parent)
    return BlocksMined(shard, view, tuple(blocks))


def _child(core: Core, build: fx.Build, parent: BlockResult) -> fx.Build:
    """Return the job that the core would issue for the empty block after `parent`, which `build` has made."""
    block = NextBlock(
        parent_height=parent.number,
        parent_timestamp=parent.timestamp,
        clock=core.context.now.wall_ms // 1000,
        beacon=core.beacon.final_state,
        sources=(),
        has_content=lambda besides: False,
    )
    timestamp = core.shards[build.shard].policy.timestamp(block)
    return replace(build, parent=parent.hash, context=structs.replace(build.context, view=build.context.view + 1, timestamp=timestamp))
