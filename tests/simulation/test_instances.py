"""Committee changes on the real core: boundary blocks, handovers, forced handovers and slashing."""

from dataclasses import replace

import pytest

from consensus.evidence import make_evidence
from primitives.errors import BlockReason, InvalidBlock
from primitives.parameters import Parameters
from primitives.votes import Instance, Vote, VoteKind, vote_signing_root
from shardnet.simulator import World

EPOCH = 6


def make_world(seed, faults="none", **options):
    parameters = Parameters(shard_count=2, epoch_length=EPOCH, handover_blocks=options.pop("handover_blocks", 10))
    world = World(seed, nodes=5, shards=2, faults=faults, parameters=parameters, **options)
    world.plan(views=20)
    return world


def beacon_state(node):
    return node.core.beacon.final_state


def run_past_epoch(world, epoch, limit_ms=600_000):
    assert world.run_until(lambda: all(node.is_alive and beacon_state(node).epoch > epoch for node in world.nodes), limit_ms), (
        world.checks.violations
    )
    world.heal()
    assert world.run_until(world.has_delivered_all, 240_000), world.checks.violations
    heads = {chain.number: chain.tree.head.info.height for chain in world.nodes[0].core.chains}
    assert world.run_until(
        lambda: all(
            node.is_alive and all(chain.tree.head.info.height > heads[chain.number] for chain in node.core.chains) for node in world.nodes
        ),
        240_000,
    ), world.checks.violations
    assert world.checks.violations == []


@pytest.mark.parametrize(("seed", "faults"), [(2, "standard"), pytest.param(3, "heavy", marks=pytest.mark.release)])
def test_all_chains_hand_over_to_the_next_committee(seed, faults):
    world = make_world(seed, faults, second_epoch=frozenset({0, 1, 2, 3}))
    run_past_epoch(world, 2)
    for node in world.nodes:
        assert [chain.instance.epoch for chain in node.core.chains] == [2, 2, 2]
        assert all(len(chain.committee.members) == 5 for chain in node.core.chains)


@pytest.mark.release
@pytest.mark.parametrize("faults", ["none", "heavy"])
def test_forced_handover_discards_blocks_that_were_not_crosslinked(faults):
    for seed in range(4):
        world = make_world(seed, faults, second_epoch=frozenset({0, 1, 2, 3}), handover_blocks=1)
        run_past_epoch(world, 2)
        assert all(chain.instance.epoch == 2 for node in world.nodes for chain in node.core.chains)
        if world.checks.voided:
            return
    raise AssertionError("no seed left a block void")


def test_validators_vote_only_for_the_boundary_block_when_a_handover_is_due():
    world = make_world(7, second_epoch=frozenset({0, 1, 2, 3}))
    node = world.nodes[0]

    def is_due():
        chain = node.core.shards[0] if node.is_alive else None
        return chain is not None and beacon_state(node).shards[0].closes_from > 0 and not chain.tree.head.info.is_boundary

    assert world.run_until(is_due, 120_000)
    chain, context = node.core.shards[0], node.core.context
    assert chain.vote_refusal(chain.tree.head) is None
    context.now = replace(context.now, monotonic_ms=context.now.monotonic_ms + 2 * context.parameters.delta_ms)
    assert chain.vote_refusal(chain.tree.head) is None, "the view began before it was due"
    chain.on_view()
    assert chain.vote_refusal(chain.tree.head) is BlockReason.AFTER_BOUNDARY


def test_double_voter_loses_stake_and_its_seat_on_every_chain():
    world = make_world(6, personas={4: "double-voter"})
    stake = world.genesis.validators[4].stake
    slashed = lambda: all(node.is_alive and beacon_state(node).validators[4].slashed_at > 0 for node in world.nodes)  # noqa: E731
    assert world.run_until(slashed, 60_000), world.checks.violations
    run_past_epoch(world, 2)
    for node in world.honest:
        state = beacon_state(node)
        assert state.validators[4].stake == stake // 2
        assert sum(record.stake for record in state.validators) == 5 * stake - stake // 2 + stake // 20
        assert all(chain.committee.position(4) is None for chain in node.core.chains)


def test_evidence_submitted_by_a_client_slashes_the_validator_on_every_node():
    world = make_world(1)
    assert world.run_until(lambda: all(each.is_alive and beacon_state(each).height for each in world.nodes), 60_000)
    node, accused = world.nodes[0], 3
    instance, context = Instance(node.core.beacon.number, 0), node.core.context

    def vote(root, signer=accused):
        message = vote_signing_root(context.parameters.fork_version, context.genesis.root, instance, 1, VoteKind.NOTARIZE, root)
        return Vote(instance, 1, VoteKind.NOTARIZE, root, accused, world.nodes[signer].core.context.scheme.sign(signer, message))

    one, other = b"\1" * 32, b"\2" * 32
    with pytest.raises(InvalidBlock, match=r"of validator 3 .*is invalid"):
        node.core.submit_evidence(make_evidence(vote(one), vote(other, signer=2)), context.now)
    node.process.accuse(make_evidence(vote(one), vote(other)))
    assert world.run_until(lambda: all(beacon_state(each).validators[accused].slashed_at for each in world.nodes), 240_000)
