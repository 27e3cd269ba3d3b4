"""Peers are penalized for responses that do not match the request. A block that keeps crashing executors is abandoned."""

import dataclasses

import pytest

from consensus.simplex import events as simplex
from node.core.chains.chain import EXECUTIONS_LOST_MAX
from node.core.chains.tree import BlockEntry, Status
from node.core.effects import (
    BlockExecuted,
    Execute,
    ExecutionWithdrawn,
    Now,
    Observe,
    PeerConnected,
    Penalize,
    ResponseReceived,
    SendRequest,
    Tick,
    Withdraw,
)
from node.core.sync.needs import BlockNeed, BundleNeed, RangeNeed
from p2p.messages import Blocks, BlocksByRange, BlocksByRoot, BundleByNonce
from primitives.blocks import ExtraData, ShardBlock
from primitives.errors import BlockReason, Fault, InvalidBlock, ReceiptsReason
from primitives.headers import ShardHeader
from primitives.receipts import Bundle, CrossShardReceipt
from primitives.votes import EMPTY_SIGNATURE, Certificate, VoteKind
from tests.node.support import make_core

FORGED = CrossShardReceipt(1, 0, 0, 0, b"\1" * 20, b"\2" * 20, 5, 0, 0, b"\0" * 20, b"")


@pytest.fixture
def core():
    core = make_core()
    core.start()
    core.handle(PeerConnected("peer"), Now(1_000, 1_000_000))
    return core


def block_of(core, inbound=()):
    """Return the root and encoding of a shard block on top of genesis."""
    chain = core.shards[0]
    genesis = ShardHeader.decode(chain.tree.head.outcome.result.header)
    header = dataclasses.replace(
        genesis,
        number=1,
        parent_hash=genesis.hash(),
        parent_beacon_block_root=core.beacon.tree.head.info.root,
        extra_data=ExtraData(1, 0, 1, 0, 0).encode(),
    )
    return header.hash(), ShardBlock(header.encode(), inbound, ()).encode()


def ask(core, need, request):
    """Send `request` and return its request id."""
    core.context.effects.clear()
    core.context.request(need, request)
    return next(effect.request_id for effect in core.context.effects if isinstance(effect, SendRequest) and effect.request == request)


def blamed(effects):
    return [(effect.peer, effect.reason) for effect in effects if isinstance(effect, Penalize)]


@pytest.mark.parametrize("answer", [b"junk", "another"])
def test_response_with_the_wrong_block_penalizes_the_peer(core, answer):
    root, data = block_of(core)
    asked = ask(core, BlockNeed(0, b"\7" * 32), BlocksByRoot(0, (b"\7" * 32,)))
    effects = core.handle(ResponseReceived(asked, Blocks((data if answer == "another" else answer,), ())), Now(1_001, 1_000_001))
    assert blamed(effects) == [("peer", BlockReason.BAD_BODY)]
    assert BlockReason.BAD_BODY.fault is Fault.PEER
    assert core.shards[0].tree.get(root) is None


def test_response_with_extra_blocks_penalizes_the_peer(core):
    root, data = block_of(core)
    asked = ask(core, BlockNeed(0, root), BlocksByRoot(0, (root,)))
    effects = core.handle(ResponseReceived(asked, Blocks((data, data), ())), Now(1_001, 1_000_001))
    assert blamed(effects) == [("peer", BlockReason.BAD_BODY)]


def test_swapped_body_penalizes_the_peer_that_delivered_it(core):
    root, data = block_of(core, (FORGED,))
    asked = ask(core, BlockNeed(0, root), BlocksByRoot(0, (root,)))
    core.handle(ResponseReceived(asked, Blocks((data,), ())), Now(1_001, 1_000_001))
    core.context.effects.clear()
    core.shards[0].blocks.advance(root)
    assert blamed(core.context.effects) == [("peer", BlockReason.BAD_BODY)]
    assert core.shards[0].tree.get(root) is None


def test_range_without_finalization_penalizes_the_peer(core):
    _, data = block_of(core)
    asked = ask(core, RangeNeed(0, "peer"), BlocksByRange(0, 1, 1))
    effects = core.handle(ResponseReceived(asked, Blocks((data,), ())), Now(1_001, 1_000_001))
    assert blamed(effects) == [("peer", BlockReason.MALFORMED)]
    assert BlockReason.MALFORMED.fault is Fault.PEER


def test_bundle_response_for_another_channel_penalizes_the_peer(core):
    asked = ask(core, BundleNeed(1, 0, 1), BundleByNonce(1, 0, 0, 1))
    effects = core.handle(ResponseReceived(asked, Bundle(0, 1, 0, b"\0" * 32, (FORGED,))), Now(1_001, 1_000_001))
    assert blamed(effects) == [("peer", ReceiptsReason.WRONG_CHANNEL)]
    assert ReceiptsReason.WRONG_CHANNEL.fault is Fault.PEER


def have_executed(chain, root):
    """Mark the block as required and dispatch it. Only required blocks are executed."""
    chain.blocks.require_executed(root, 1)
    chain.drain()
    chain.dispatch()


def propose(chain, root):
    """Let the engine ask for a verdict on a stored block, and dispatch it."""
    chain.blocks.start_check(simplex.Check(root, b"", 1, chain.engine.newest_notarization, 0, is_reproposal=False, peer=None))
    chain.drain()
    chain.dispatch()


def lose_executors(core, root, times):
    propose(core.shards[0], root)
    for _ in range(times):
        assert core.shards[0].tree.get(root).status is Status.EXECUTING
        core.handle(BlockExecuted(0, root, None), Now(1_001, 1_000_001))


def executing(core):
    """Start executing a block that is then no longer required. Return its root, its entry and the next turn's effects."""
    root, data = block_of(core)
    chain = core.shards[0]
    held = BlockEntry(chain.decode(data), data)
    assert chain.tree.insert(held)
    have_executed(chain, root)
    assert held.status is Status.EXECUTING
    chain.blocks._required.clear()
    return root, held, core.handle(Tick(), Now(1_001, 1_000_001))


def test_cancelled_block_execution_restarts_when_the_block_is_needed_again(core):
    root, held, effects = executing(core)
    assert Withdraw(0, root) in effects
    assert not [effect for effect in core.handle(Tick(), Now(1_002, 1_000_002)) if isinstance(effect, Withdraw)], "it was said"
    core.shards[0].blocks.require_executed(root, 1)
    effects = core.handle(ExecutionWithdrawn(0, root), Now(1_003, 1_000_003))
    assert [effect.root for effect in effects if isinstance(effect, Execute)] == [root]
    assert Observe("executions_withdrawn", {"shard": "0"}) in effects
    assert (held.status, held.executions_lost) == (Status.EXECUTING, 0)


def test_cancelled_execution_leaves_the_block_unchecked(core):
    root, held, _ = executing(core)
    effects = core.handle(ExecutionWithdrawn(0, root), Now(1_003, 1_000_003))
    assert not [effect for effect in effects if isinstance(effect, Execute)], "nobody needs it"
    assert (held.status, held.executions_lost) == (Status.UNCHECKED, 0)


def test_execution_result_that_arrives_before_its_cancellation_is_still_used(core):
    root, held, _ = executing(core)
    core.handle(BlockExecuted(0, root, InvalidBlock(BlockReason.BAD_STATE_ROOT, "")), Now(1_003, 1_000_003))
    assert held.status is Status.INVALID


def test_block_that_repeatedly_crashes_executors_is_marked_invalid(core):
    root, data = block_of(core)
    held = BlockEntry(core.shards[0].decode(data), data)
    assert core.shards[0].tree.insert(held)
    lose_executors(core, root, EXECUTIONS_LOST_MAX)
    assert held.status is Status.INVALID
    assert BlockReason.NOT_EXECUTABLE.fault is Fault.UNKNOWN
    core.context.effects.clear()
    propose(core.shards[0], root)
    assert not [effect for effect in core.context.effects if isinstance(effect, Execute)]


def test_notarized_block_is_retried_after_any_number_of_executor_crashes(core):
    root, data = block_of(core)
    held = BlockEntry(core.shards[0].decode(data), data)
    assert core.shards[0].tree.insert(held)
    lose_executors(core, root, EXECUTIONS_LOST_MAX)
    have_executed(core.shards[0], root)
    lose_executors(core, root, 2 * EXECUTIONS_LOST_MAX)
    assert held.status is Status.EXECUTING


def test_child_of_an_abandoned_block_is_not_marked_invalid(core):
    root, data = block_of(core)
    chain = core.shards[0]
    held = BlockEntry(chain.decode(data), data)
    child = BlockEntry(dataclasses.replace(held.info, root=b"c" * 32, parent=root, height=2), b"")
    assert chain.tree.insert(held)
    lose_executors(core, root, EXECUTIONS_LOST_MAX)
    assert chain.tree.insert(child)
    chain.blocks.advance(child.info.root)
    assert (held.status, child.status) == (Status.QUEUED, Status.UNCHECKED)


def test_finalized_block_is_retried_after_any_number_of_executor_crashes(core):
    root, data = block_of(core)
    chain = core.shards[0]
    held = BlockEntry(chain.decode(data), data)
    assert chain.tree.insert(held)
    lose_executors(core, root, EXECUTIONS_LOST_MAX)
    final = Certificate(chain.instance, 1, VoteKind.FINALIZE, root, (True,), EMPTY_SIGNATURE)
    core.context.effects.clear()
    chain._on_certificate(final)
    chain.dispatch()
    assert not chain.halted
    assert [effect.root for effect in core.context.effects if isinstance(effect, Execute)] == [root]
    lose_executors(core, root, 2 * EXECUTIONS_LOST_MAX)
    assert held.status is Status.EXECUTING


def test_penalizing_a_peer_skips_its_remaining_queued_events(core):
    chain = core.shards[0]
    asked = []
    chain.engine.handle_all = lambda events, now_ms: asked.append(events.popleft()) or [simplex.Penalize("liar", BlockReason.BAD_BODY)]
    for peer in ("liar", "liar", "honest", "liar"):
        chain.post(simplex.WakeReceived(peer, None))
    chain.drain()
    assert [event.peer for event in asked] == ["liar", "honest"]


def test_block_is_retried_if_the_storage_of_a_moved_contract_is_missing(core):
    root, held, _ = executing(core)
    core.shards[0].blocks.require_executed(root, 1)
    effects = core.handle(ExecutionWithdrawn(0, root, lacks_storage=True), Now(1_003, 1_000_003))
    assert [effect.root for effect in effects if isinstance(effect, Execute)] == [root]
    assert Observe("blocks_waiting_for_storage", {"shard": "0"}) in effects
    assert held.status is Status.EXECUTING
