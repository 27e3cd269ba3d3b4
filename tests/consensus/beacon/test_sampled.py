"""Sampled committees on the beacon chain: each shard's committee rotates, and a stall causes a full redraw."""

from dataclasses import replace

import pytest

from consensus.beacon.committees import committee, committee_of, instance_of
from consensus.beacon.readiness import WAIT_EPOCHS_MAX
from consensus.beacon.state import SeatedState
from primitives.errors import BlockReason, InvalidBlock
from primitives.parameters import Committees
from primitives.rules import DRAFT, NEWEST
from tests.consensus.beacon.network import Network

EPOCH = 8


def make_network(**options):
    return Network(
        **{
            "validators": 8,
            "rules_version": NEWEST,
            "rules_draft": DRAFT,
            "committees": Committees.SAMPLED,
            "epoch_length": EPOCH,
            "handover_blocks": 3,
            **options,
        }
    )


def indices(committee):
    return {member.index for member in committee.members}


def test_sampled_committees_give_each_validator_one_seat_with_one_vote():
    state = make_network().state
    drawn = [committee(state, shard, 0) for shard in (0, 1)]
    assert [{member.stake for member in each.members} for each in drawn] == [{1}, {1}]
    assert indices(drawn[0]) | indices(drawn[1]) == set(range(8))
    assert not indices(drawn[0]) & indices(drawn[1])
    assert len(committee(state, state.beacon, 0).members) == 8
    assert type(state).decode(state.encode()) == state


def test_unsampled_committees_include_every_validator_on_every_shard():
    network = make_network(committees=Committees.EVERYONE)
    for _ in range(2 * EPOCH + 1):
        network.extend()
    assert [indices(committee_of(network.state, shard)) for shard in (0, 1)] == [set(range(8))] * 2
    assert [instance_of(network.state, shard).epoch for shard in (0, 1)] == [0, 0]


def test_committees_keep_most_members_between_epochs_while_shards_progress():
    network = make_network()
    before, instances = [committee_of(network.state, shard) for shard in (0, 1)], set()
    for _ in range(40 * EPOCH):
        network.extend(*(network.crosslink(shard, parent_beacon_block_root=network.root) for shard in (0, 1)))
        now = [committee_of(network.state, shard) for shard in (0, 1)]
        assert all(len(indices(was) & indices(new)) >= 3 for was, new in zip(before, now, strict=True))
        before = now
        instances.add(instance_of(network.state, 0).epoch)
    assert len(instances) > 4
    assert network.state.forced_at == (0, 0)
    assert isinstance(network.state, SeatedState)
    assert len(network.state.seats) == len(network.state.epoch_sets)


def test_crosslink_finalized_by_another_shards_committee_is_rejected():
    network = make_network()
    link, state = network.crosslink(0), network.state
    signed = link.finalization
    forged = network.certificate(instance_of(state, 0), signed.view, signed.kind, signed.root, committee_of(state, 1))
    with pytest.raises(InvalidBlock) as refused:
        network.extend(replace(link, finalization=forged))
    assert refused.value.reason is BlockReason.BAD_CROSSLINK


def test_crosslink_with_future_timestamp_is_rejected_unless_time_controls_are_enabled():
    network = make_network()
    now = network.state.timestamp + 1
    with pytest.raises(InvalidBlock, match="too far ahead of the beacon block") as refused:
        network.extend(network.crosslink(0, timestamp=now + 1))
    assert refused.value.reason is BlockReason.BAD_CROSSLINK
    network.extend(network.crosslink(0, timestamp=now))
    for options in ({"clock_drift_max_ms": 1000}, {"developer_controls": True}, {"rules_version": 1, "rules_draft": 0}):
        network = make_network(**{"committees": Committees.EVERYONE} | options)
        network.extend(network.crosslink(0, timestamp=now + 1))
        assert network.state.shards[0].timestamp == now + 1


def test_stalled_shard_causes_a_full_redraw_of_all_committees():
    least = 4
    network = make_network()
    for _ in range((WAIT_EPOCHS_MAX + 3) * EPOCH):
        was = network.state.seats[-1]
        network.extend(network.crosslink(0))
        now = network.state.seats[-1]
        least = min(least, *(len(set(old) & set(new)) for old, new in zip(was, now, strict=True)))
    assert least < 3
    assert network.state.forced_at[1] > 0
