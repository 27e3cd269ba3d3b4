"""Committees that disappear, stall, withhold their last blocks or lie about readiness, and the effect on their shard and the others."""

import pytest

from primitives.errors import BlockReason
from tests.simulation.corrupted import FalselyReady, Forgers, Withholders, corrupt, make_world, state_of


def run_until(world, done, limit_ms=900_000):
    """Run until a live honest node's finalized beacon state meets the condition. Return that state."""

    def looked_at():
        return next(state_of(node) for node in world.honest if node.is_alive)

    assert world.run_until(lambda: any(node.is_alive for node in world.honest) and done(looked_at()), limit_ms), (
        world.checks.violations,
        world.now_ms,
        [(r.height, r.instance_epoch, r.closes_from) for r in looked_at().shards],
    )
    assert world.checks.violations == []
    return looked_at()


def grown(before, shards, blocks=3):
    """Return a condition: the given shards have this many more crosslinked blocks than before."""
    return lambda state: all(state.shards[shard].height >= before.shards[shard].height + blocks for shard in shards)


@pytest.mark.release
@pytest.mark.parametrize("has_spare", [True, False], ids=["with a spare copy", "without"])
def test_shard_whose_whole_committee_crashes_recovers_only_if_another_node_has_its_state(has_spare):
    """Without another node that has the state, this shard stalls, but no other does.

    All committees are then redrawn. If too many of the lost validators land in one committee, that shard is taken over in the same way.
    """
    world = make_world(3, 16, 4, observers=[range(4)] if has_spare else (), epoch_length=8)
    run_until(world, lambda state: state.height >= 4)
    before = state_of(world.honest[0])
    gone = before.seats[0][0]
    for index in gone:
        world.crash(world.nodes[index], 10**9)
    world.honest = [node for node in world.honest if node.index not in gone]
    state = run_until(world, lambda state: state.forced_at[0] > 0)
    assert state.shards[0].instance_epoch > 0
    assert state.forced_at[1:] == (0, 0, 0)
    state = run_until(world, grown(state, range(0 if has_spare else 1, 4)))
    if not has_spare:
        state = run_until(world, lambda later: later.height > state.height + 8)
        assert state.shards[0].height == state.shards[0].base_height


@pytest.mark.release
def test_a_committee_that_stalls_is_replaced_and_harms_no_other_shard(monkeypatch):
    world = make_world(1, 12, 3, liars=2, epoch_length=8)
    corrupt(world, Forgers)
    before = run_until(world, lambda state: state.height >= 4)
    monkeypatch.setattr(Forgers, "is_quiet", True)
    stalled = run_until(world, lambda state: state.height >= 16)
    assert stalled.shards[0].height <= before.shards[0].height + 1
    assert grown(before, (1, 2), 10)(stalled)
    replaced = run_until(world, lambda state: state.shards[0].instance_epoch > 0)
    run_until(world, grown(replaced, range(3)))


@pytest.mark.release
def test_next_committee_takes_over_even_if_the_outgoing_one_withholds_blocks():
    world = make_world(2, 12, 3, liars=3, epoch_length=8)
    corrupt(world, Withholders)
    state = run_until(world, lambda state: state.forced_at[0] > 0)
    gang = world.nodes[next(iter(world.personas))]
    assert state.shards[0].instance_epoch > 0
    assert gang.core.shards[0].tree.head.info.height >= state.shards[0].base_height
    later = run_until(world, grown(state, range(3)))
    assert later.forced_at[1:] == (0, 0)


@pytest.mark.release
def test_false_claims_of_readiness_for_a_handover_are_penalized_or_ignored():
    world = make_world(4, 8, 2, liars=1, epoch_length=8)
    world.checks.corrupted.clear()
    corrupt(world, FalselyReady)
    found, on_penalty = [], world.checks.on_penalty
    world.checks.on_penalty = lambda node, peer, reason, now_ms: (found.append((peer, reason)), on_penalty(node, peer, reason, now_ms))
    state = run_until(world, lambda state: found and min(record.instance_epoch for record in state.shards) > 2)
    assert {peer for peer, reason in found if reason is BlockReason.BAD_OPERATION} == {f"node-{next(iter(world.personas))}"}
    run_until(world, grown(state, range(2)))
