"""Reasons to withhold a vote from a valid block. None of them penalizes a peer."""

import dataclasses

import msgspec
import pytest

from consensus.simplex.events import Build
from node.controls.runner import TIMESTAMP_MAX
from node.core.chains.shard.outcome import ShardOutcome, block_info
from node.core.chains.tree import BlockEntry, Status
from node.core.effects import Now
from primitives.blocks import ExtraData
from primitives.errors import BlockReason, Fault
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL, Bundle, CrossShardReceipt, ReceiptKind
from primitives.types import ValidatorIndex, View
from primitives.votes import base_certificate
from shard.results import BuiltBlock
from shard.time_limits import LIGHT_GAS
from tests.node.support import make_core, solo_genesis
from tests.shard.pool.making import ALICE, RICH, make


@pytest.fixture
def core():
    core = make_core(Now(100_000, 1_000_000))
    core.start()
    return core


def executed(core, **changes):
    """Return shard 0's chain and a block on its genesis that is marked as executed."""
    chain = core.shards[0]
    genesis = chain.tree.head.outcome
    extra = ExtraData(1, 0, 1, 0, changes.pop("missing", 0))
    fields = {"number": 1, "parent_hash": chain.tree.head.info.root, "extra_data": extra.encode(), **changes}
    header = dataclasses.replace(ShardHeader.decode(genesis.result.header), **fields)
    outcome = ShardOutcome(msgspec.structs.replace(genesis.result, header=header.encode()), genesis.summary, 0)
    return chain, BlockEntry(block_info(header), b"", Status.VALID, outcome)


def chain_time(core):
    return core.shards[0].tree.head.outcome.result.timestamp


def test_valid_block_gets_a_vote(core):
    chain, held = executed(core)
    assert chain.vote_refusal(held) is None


def test_shard_block_ahead_of_the_clock_gets_no_vote(core):
    drift_ms = core.context.parameters.clock_drift_max_ms
    chain, held = executed(core, timestamp=1001)
    core.context.now = Now(100_000, 1_001_000 - drift_ms)
    assert chain.vote_refusal(held) is None
    core.context.now = Now(100_000, 1_001_000 - drift_ms - 1)
    assert chain.vote_refusal(held) is BlockReason.AHEAD_OF_CLOCK
    assert BlockReason.AHEAD_OF_CLOCK.fault is Fault.UNKNOWN


def test_beacon_block_ahead_of_the_clock_gets_no_vote(core):
    beacon = core.beacon
    block = beacon.tree.head
    core.context.now = Now(100_000, 0)
    assert beacon.vote_refusal(block) is BlockReason.AHEAD_OF_CLOCK
    core.context.now = Now(100_000, 1_000_000)
    assert beacon.vote_refusal(block) is None


def test_node_with_a_lagging_clock_votes_for_a_block_with_the_parent_timestamp(core):
    core.context.now = Now(200_000, 0)
    chain, held = executed(core, timestamp=chain_time(core))
    assert chain.vote_refusal(held) is None
    chain, held = executed(core, timestamp=chain_time(core) + 1)
    assert chain.vote_refusal(held) is BlockReason.AHEAD_OF_CLOCK
    beacon, made = core.beacon, []
    beacon.built = lambda parent, view, held: made.append(held)
    head = beacon.tree.head
    build = Build(base_certificate(beacon.instance, head.info.root), head.info.root, View(1), ValidatorIndex(0))
    beacon.build_block(head, build)
    assert beacon.vote_refusal(made[0]) is None, "its proposer's clock is as late, so it has the parent's time"
    core.context.now = Now(200_000, 10_000)
    beacon.build_block(head, build)
    core.context.now = Now(200_000, 0)
    assert beacon.vote_refusal(made[1]) is BlockReason.AHEAD_OF_CLOCK


@pytest.mark.parametrize("local", [(0,), (1,)], ids=["first node", "joined"])
@pytest.mark.parametrize(("timestamp", "refusal"), [(TIMESTAMP_MAX + 86_400, None), (2**63 - 1, BlockReason.AHEAD_OF_CLOCK)])
def test_development_network_votes_only_for_times_that_a_developer_can_reach(local, timestamp, refusal):
    core = make_core(Now(100_000, 1_000_000), genesis=solo_genesis(), local=local)
    chain, held = executed(core, timestamp=timestamp)
    assert chain.vote_refusal(held) is refusal
    beacon, made = core.beacon, []
    beacon.built = lambda parent, view, held: made.append(held)
    head = beacon.tree.head
    core.context.now = Now(100_000, 1000 * timestamp)
    beacon.build_block(head, Build(base_certificate(beacon.instance, head.info.root), head.info.root, View(1), ValidatorIndex(0)))
    core.context.now = Now(100_000, 1_000_000)
    assert beacon.vote_refusal(made[0]) is refusal


def test_block_whose_beacon_reference_is_too_old_gets_no_vote(core):
    lag = core.context.parameters.reference_lag_max
    chain, held = executed(core)
    head = core.beacon.tree.head
    core.beacon.tree.head = dataclasses.replace(head, info=dataclasses.replace(head.info, height=lag))
    assert chain.vote_refusal(held) is None
    core.beacon.tree.head = dataclasses.replace(head, info=dataclasses.replace(head.info, height=lag + 1))
    assert chain.vote_refusal(held) is None, "the view began before the beacon chain went on"
    chain.on_view()
    assert chain.vote_refusal(held) is BlockReason.REFERENCE_TOO_OLD
    assert BlockReason.REFERENCE_TOO_OLD.fault is Fault.UNKNOWN


def test_block_gets_no_vote_if_a_forced_handover_would_revert_it(core):
    """The beacon chain advances with non-final blocks. No boundary is possible, and the forced close approaches."""
    chain, held = executed(core)
    boundary = dataclasses.replace(held, info=dataclasses.replace(held.info, is_boundary=True))
    head, closes_from = core.beacon.tree.head, 5
    forced = closes_from + core.context.parameters.handover_blocks
    for height, reason, of_boundary in (
        (closes_from, None, None),
        (closes_from + 1, BlockReason.AFTER_BOUNDARY, None),
        (forced - 2, BlockReason.AFTER_BOUNDARY, None),
        (forced - 1, BlockReason.AFTER_BOUNDARY, BlockReason.AFTER_BOUNDARY),
    ):
        records = tuple(dataclasses.replace(record, closes_from=closes_from) for record in head.outcome.shards)
        core.beacon.tree.head = dataclasses.replace(head, outcome=dataclasses.replace(head.outcome, height=height, shards=records))
        chain.on_view()
        assert (chain.vote_refusal(held), chain.vote_refusal(boundary)) == (reason, of_boundary), height


@pytest.mark.parametrize(("gas", "blocks_left", "is_refused"), [(LIGHT_GAS + 1, 1, True), (LIGHT_GAS + 1, 2, False), (LIGHT_GAS, 1, False)])
def test_slow_block_gets_no_vote_shortly_before_a_forced_handover(core, gas, blocks_left, is_refused):
    """The committee change begins after the view, so only the longer timeouts let the view last that long."""
    chain, held = executed(core)
    chain.pool.add(make(ALICE, 0, gas=gas), ALICE, 0, RICH, 0)
    chain.on_view()
    assert chain.vote_refusal(held) is None
    head, closes_from = core.beacon.tree.head, 5
    records = tuple(dataclasses.replace(record, closes_from=closes_from) for record in head.outcome.shards)
    state = dataclasses.replace(head.outcome, height=closes_from + core.context.parameters.handover_blocks - blocks_left, shards=records)
    core.beacon.tree.head = dataclasses.replace(head, outcome=state)
    chain.follow_beacon(state)
    assert chain.vote_refusal(held) is (BlockReason.AFTER_BOUNDARY if is_refused else None)

    proposed = []
    chain.built = lambda parent, view, entry: proposed.append(entry)
    chain.outcome_of = lambda result, header: held.outcome
    chain.proposer.block_built(held.info.parent, held.info.view, BuiltBlock(b"", held.outcome.result, (), (), ()))
    assert (proposed == [None]) is is_refused, "a leader votes for its own block without asking for a refusal"


def sent_at(channel, moments):
    """Record one receipt as sent and proven at each of `moments`."""
    for nonce, now_ms in enumerate(moments):
        receipt = CrossShardReceipt(1, 0, nonce, ReceiptKind.CREDIT, bytes(20), bytes(20), 1, 0, 0, bytes(20), b"")
        before = channel.target
        channel.advance_target(before.add([receipt], channel.form), now_ms)
        assert channel.offer(Bundle(1, 0, nonce, before.accumulator, (receipt,)), now_ms)


def test_block_that_marks_available_receipts_as_missing_gets_no_vote(core):
    delta_ms = core.context.parameters.delta_ms
    chain, held = executed(core, missing=1 << 1)
    assert chain.vote_refusal(held) is None
    sent_at(chain.inbound.channels[1], [100_000 - 4 * delta_ms + 1])
    assert chain.vote_refusal(held) is None
    core.context.now = Now(200_000, 1_100_000)
    assert chain.vote_refusal(held) is None, "the view began before they had been here for long"
    chain.on_view()
    assert chain.vote_refusal(held) is BlockReason.CENSORS_RECEIPTS
    assert BlockReason.CENSORS_RECEIPTS.fault is Fault.UNKNOWN


def test_censorship_check_uses_the_age_of_the_oldest_omitted_receipt(core):
    delta_ms = core.context.parameters.delta_ms
    chain, held = executed(core, missing=1 << 1)
    channel = chain.inbound.channels[1]
    sent_at(channel, [100_000 - 4 * delta_ms, 99_990, 100_000])
    assert chain.vote_refusal(held) is BlockReason.CENSORS_RECEIPTS
    incoming = list(held.outcome.summary.incoming)
    incoming[1] = EMPTY_CHANNEL.add(channel.available(0, 1), channel.form)
    summary = dataclasses.replace(held.outcome.summary, incoming=tuple(incoming))
    with_the_first = dataclasses.replace(held, outcome=dataclasses.replace(held.outcome, summary=summary))
    assert chain.vote_refusal(with_the_first) is None, "what it left out has been here for less"


@pytest.mark.parametrize(
    ("epoch", "view", "parent_missing", "is_refused"),
    [(0, 2, 0, True), (0, 3, 0, False), (0, 2, 1 << 1, False), (0, 2, 1 << 2, True), (1, 1, 0, True), (1, 2, 0, False)],
    ids=["next view", "failed view", "missing before", "another missing before", "new committee", "its first view failed"],
)
def test_omission_gets_a_vote_only_after_a_failed_view_or_the_same_omission(core, epoch, view, parent_missing, is_refused):
    chain, parent = executed(core, missing=parent_missing)
    assert chain.tree.insert(parent)
    sent_at(chain.inbound.channels[1], [0])
    _, child = executed(core, number=2, parent_hash=parent.info.root, extra_data=ExtraData(1, epoch, view, 0, 1 << 1).encode())
    assert chain.vote_refusal(child) is (BlockReason.CENSORS_RECEIPTS if is_refused else None)
