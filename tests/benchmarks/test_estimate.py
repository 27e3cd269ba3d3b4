"""The estimates for networks of any size, compared with encoded blocks and simulated networks."""

from collections.abc import Collection

import pytest

from benchmarks.estimate import HEADER, beacon_block_bytes, beacon_messages, byzantine_at
from consensus.beacon.seats import sizes
from node.core.effects import GossipReceived
from p2p.messages import ConsensusBatch
from primitives.blocks import BeaconBlock, Crosslink, SummaryChange
from primitives.parameters import Committees, Parameters
from primitives.receipts import ChannelTotals
from primitives.rules import DRAFT, NEWEST
from primitives.votes import Certificate, Instance
from shardnet.simulator.world import World

INSTANCE = Instance(1, 1)


def certificate(members: int) -> Certificate:
    return Certificate(INSTANCE, 1, 1, bytes(32), (True,) * members, bytes(96))


@pytest.mark.parametrize(("validators", "shards", "channels"), [(4, 1, 0), (16, 4, 2), (1000, 32, 31)])
def test_estimated_beacon_block_size_equals_encoded_size(validators: int, shards: int, channels: int) -> None:
    changes = (SummaryChange(1, ChannelTotals(1, 1, bytes(32))),) * channels
    links = tuple(
        Crosslink(shard, bytes(HEADER), 0, 0, changes, (), certificate(size)) for shard, size in enumerate(sizes(validators, shards))
    )
    block = BeaconBlock(1, 1, 1, 1, bytes(32), certificate(validators), 1, 1, bytes(96), links, (), (), bytes(32))
    assert len(block.encode()) == beacon_block_bytes(validators, shards, channels)


@pytest.mark.parametrize("shards", [2, pytest.param(4, marks=pytest.mark.release)])
def test_estimated_message_count_matches_simulated_validators(shards: int, monkeypatch: pytest.MonkeyPatch) -> None:
    parameters = Parameters(rules_version=NEWEST, rules_draft=DRAFT, committees=Committees.SAMPLED, shard_count=shards, epoch_length=1000)
    world = World(1, 4 * shards, shards, "none", "fast", "stand-in", parameters=parameters)
    sent: list[object] = []
    blocks: list[BeaconBlock] = []
    gossip = world.gossip

    def count(source: int, event: GossipReceived, targets: Collection[int] | None = None, extra_ms: int = 0) -> None:
        if isinstance(event.message, ConsensusBatch) and event.topic.chain == shards:
            sent.append(event)
            blocks.extend(BeaconBlock.decode(proposal.block) for proposal in event.message.proposals)
        gossip(source, event, targets, extra_ms)

    monkeypatch.setattr(world, "gossip", count)
    world.plan(20)
    assert world.run_until_finalized(12)
    height = world.nodes[0].core.beacon.tree.head.info.height
    assert len(sent) / height == pytest.approx(beacon_messages(4 * shards), rel=0.1)
    full = [block for block in blocks if len(block.crosslinks) == shards and not any(c.outgoing or c.incoming for c in block.crosslinks)]
    assert full, "some block records every shard"
    assert len(full[0].encode()) == pytest.approx(beacon_block_bytes(4 * shards, shards), rel=0.05)


def test_tolerated_number_of_byzantine_validators_grows_with_the_accepted_risk() -> None:
    assert byzantine_at(8, 2, 0.01) == 1
    assert byzantine_at(8, 2, 0.5) == 2
    assert byzantine_at(1000, 8, 0.0001) < byzantine_at(1000, 8, 0.01) < 333
