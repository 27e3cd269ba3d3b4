"""A destination's buffers and its leader's timing follow the limits of a network with wide channels."""

import functools
import itertools
from dataclasses import replace

import pytest

from node.core.building.builder import Builder
from node.core.receipts import channels
from primitives.forks import GENESIS_VERSION
from primitives.limits import MESSAGES_PER_BLOCK_MAX, WIDE_LIMITS, limit_parameters
from primitives.parameters import Parameters
from primitives.receipts import BUNDLE_RECEIPTS_MAX, EMPTY_CHANNEL, RECEIPT_FIXED_BYTES, Bundle, CrossShardReceipt
from primitives.rules import VERSIONS
from shard.inbound_budget import deliveries_max
from tests.node.support import make_core, make_genesis

BLOCK = WIDE_LIMITS.receipts_per_block_max


def parameters_of(rules, messages=None):
    limits = limit_parameters(rules, messages)
    return Parameters(shard_count=2, gas_limit=150_000_000, rules_version=rules, rules_draft=VERSIONS[rules].draft, **limits)


DEFAULT = parameters_of(3)
WIDE = parameters_of(4)
each_wide_network = pytest.mark.parametrize("parameters", [WIDE, parameters_of(3, MESSAGES_PER_BLOCK_MAX)], ids=["rules 4", "rules 3"])


@functools.cache
def sent():
    """Return the receipts of two full blocks from shard 1 to shard 0, and the channel's totals after each count."""
    receipts = tuple(CrossShardReceipt(1, 0, nonce, 0, bytes(20), bytes(20), 1, 0, 0, bytes(20), b"") for nonce in range(2 * BLOCK))
    return receipts, list(itertools.accumulate(receipts, lambda totals, each: totals.add([each], WIDE.receipt_form), initial=EMPTY_CHANNEL))


class Destination:
    """Shard 0 of a node that does not host shard 1."""

    def __init__(self, parameters):
        core = make_core(hosted=(0,), genesis=make_genesis().model_copy(update={"parameters": parameters}))
        self.chain = core.shards[0]
        self.channel = self.chain.inbound.channels[1]
        self.receive(0)

    def receive(self, count):
        """Take the pages of the first `count` receipts, and then their crosslink."""
        receipts, totals = sent()
        for first in range(0, count, BUNDLE_RECEIPTS_MAX):
            self.chain.inbound.offer(None, Bundle(1, 0, first, totals[first].accumulator, receipts[first : first + BUNDLE_RECEIPTS_MAX]))
        reference = replace(self.chain.newest_reference(), inbound=(EMPTY_CHANNEL, totals[count], EMPTY_CHANNEL))
        self.chain.newest_reference = lambda: reference
        self.chain.inbound.follow(reference.inbound)

    def start(self, due_ms):
        proposer, parent = self.chain.proposer, self.chain.tree.head
        proposer._start_block(parent, proposer._build_context(parent, 1, 0, 1_000_000))
        self.chain.builder.expect_proposal(due_ms)

    def seal(self):
        """Seal a block that is due now. Return the number of receipts that it is offered."""
        return len(self.chain.proposer._seal(self.chain.tree.head, 1, 0, 1_000_000).context.available[1])


@each_wide_network
def test_pages_of_two_full_blocks_wait_for_their_crosslink(parameters):
    node = Destination(parameters)
    node.receive(2 * BLOCK)
    assert node.channel.missing() is None


@each_wide_network
def test_channel_keeps_a_hash_for_each_page_of_a_full_backlog(parameters):
    channel = Destination(parameters).channel
    ends = range(BUNDLE_RECEIPTS_MAX, 2 * WIDE_LIMITS.channel_backlog_max, BUNDLE_RECEIPTS_MAX)
    for end in ends:
        channel.advance_target(replace(EMPTY_CHANNEL, count=end), 0)
    assert all(channel.hash_at(end) is not None for end in ends)


@each_wide_network
def test_half_of_a_channels_smallest_share_holds_two_full_blocks(parameters, monkeypatch):
    monkeypatch.setattr("node.core.receipts.inbound.HELD_BYTES_MAX", 0)
    assert Destination(parameters).channel.bytes_max // 2 >= 2 * deliveries_max(parameters, GENESIS_VERSION) * RECEIPT_FIXED_BYTES


def test_default_network_keeps_its_limits():
    channel = Destination(DEFAULT).channel
    assert (channel.pending_factor, channel.checkpoint_factor, channel.bytes_max) == (1, 1, channels.HELD_BYTES_MAX)


@pytest.fixture
def awaited(monkeypatch):
    """Let the only validator build as if others waited for its proposals."""
    monkeypatch.setattr(Builder, "_is_awaited", True)


@pytest.mark.usefixtures("awaited")
@pytest.mark.parametrize("parameters", [WIDE, DEFAULT], ids=["wide", "default"])
@pytest.mark.parametrize(("deliveries", "is_early"), [(BLOCK // 2, True), (BUNDLE_RECEIPTS_MAX, False)])
def test_only_a_large_block_of_deliveries_is_sealed_early(parameters, deliveries, is_early):
    node = Destination(parameters)
    node.receive(deliveries)
    node.start(5000)
    assert (node.chain.builder.early_seal_ms is not None) == is_early


@pytest.mark.usefixtures("awaited")
@pytest.mark.parametrize(("prepared", "arrived", "offered"), [(64, 128, 128), (64, BLOCK, 1366), (2048, BLOCK, 2048)])
def test_due_block_starts_again_only_for_receipts_that_it_has_time_for(prepared, arrived, offered):
    """1,365 are required, and the builder needs the next one to know that the source is not missing."""
    node = Destination(WIDE)
    node.receive(prepared)
    node.start(1000)
    node.receive(arrived)
    assert node.seal() == offered


@pytest.mark.usefixtures("awaited")
@pytest.mark.parametrize(("ms_each", "offered"), [(0.5, 1366), (0.0625, 2000), (0, BLOCK)])
def test_block_that_starts_when_it_is_due_gets_the_required_receipts_and_those_that_it_has_time_for(ms_each, offered):
    node = Destination(WIDE)
    node.chain.builder._seal_time._ms_per_transaction = ms_each
    node.receive(BLOCK)
    assert node.seal() == offered
