from dataclasses import replace

import pytest

from consensus.beacon.genesis import ShardGenesis, build_genesis_state
from consensus.beacon.transition import process_block
from consensus.committee import Committee
from consensus.signatures import BlsScheme, VerifiedCache
from primitives import bls
from primitives.blocks import Evidence
from primitives.errors import BlockReason, Fault, InvalidBlock
from primitives.genesis import Genesis, GenesisValidator
from primitives.hashing import sha256
from primitives.parameters import Parameters
from primitives.receipts import empty_summary
from primitives.votes import Instance, Vote, VoteKind, base_certificate
from tests.consensus.beacon.network import GENESIS_TIME, Network, make_header


@pytest.fixture
def network():
    """A network at height 2, so that the next block's parent certificate is a notarization."""
    network = Network(epoch_length=4)
    network.extend()
    network.extend()
    return network


def refusal(network, block):
    before = network.state
    with pytest.raises(InvalidBlock) as caught:
        network.accept(block)
    assert network.state is before
    return caught.value


VOTE = Vote(Instance(2, 0), 1, VoteKind.NOTARIZE, b"\1" * 32, 0, bytes(96))
WRONG_FIELDS = {
    "height": ({"height": 4}, BlockReason.WRONG_HEIGHT),
    "same height": ({"height": 2}, BlockReason.WRONG_HEIGHT),
    "epoch": ({"epoch": 1}, BlockReason.WRONG_EPOCH),
    "parent": ({"parent_root": b"\5" * 32}, BlockReason.WRONG_PARENT),
    "time": ({"timestamp": GENESIS_TIME}, BlockReason.BAD_TIMESTAMP),
    "evidence": ({"evidence": (Evidence(VOTE, VOTE),)}, BlockReason.BAD_EVIDENCE),
    "operations": ({"operations": (b"\1",)}, BlockReason.NOT_BUILT_YET),
    "state root": ({"state_root": b"\5" * 32}, BlockReason.BAD_STATE_ROOT),
}


@pytest.mark.parametrize("case", WRONG_FIELDS)
def test_block_with_wrong_field_is_rejected_as_peer_fault(network, case):
    fields, reason = WRONG_FIELDS[case]
    error = refusal(network, replace(network.next_block(), **fields))
    assert (error.reason, error.fault) == (reason, Fault.PEER)


def test_block_is_rejected_unless_its_view_is_higher_than_its_parents_view(network):
    block = network.next_block(view=network.block.view)
    assert refusal(network, block).reason is BlockReason.WRONG_VIEW


def test_block_proposed_by_non_leader_is_rejected(network):
    view = network.block.view + 1
    other = (network.leader(view) + 1) % 4
    block = network.next_block(proposer=other, reveal=network.reveal(other, 3))
    assert refusal(network, block).reason is BlockReason.WRONG_PROPOSER


def test_block_may_skip_views(network):
    network.accept(network.next_block(view=network.block.view + 7))


def test_randao_reveal_for_another_height_or_validator_is_rejected(network):
    leader = network.leader(network.block.view + 1)
    for reveal in (network.reveal(leader, 4), network.reveal((leader + 1) % 4, 3), bytes(96)):
        assert refusal(network, network.next_block(reveal=reveal)).reason is BlockReason.BAD_RANDAO


def test_randao_mix_hashes_previous_mix_with_the_reveal(network):
    before, block = network.state.mix, network.next_block()
    assert network.accept(block).mix == sha256(before + block.randao_reveal)


WRONG_CERTIFICATE_FIELDS = (
    {"kind": VoteKind.NULLIFY},
    {"participation": (True,) * 3},
    {"participation": (True,) * 5},
    {"instance": Instance(2, 1)},
    {"instance": Instance(1, 0)},
    {"root": b"\1" * 32},
)


@pytest.mark.parametrize("fields", WRONG_CERTIFICATE_FIELDS, ids=str)
def test_parent_certificate_with_mismatched_fields_is_rejected(network, fields):
    block = replace(network.next_block(), parent_certificate=replace(network.parent_certificate(), **fields))
    error = refusal(network, block)
    assert (error.reason, error.fault) == (BlockReason.BAD_PARENT_CERTIFICATE, Fault.PEER)


def test_parent_certificate_without_quorum_signatures_is_rejected(network):
    good = network.parent_certificate()
    for bad in (
        network.parent_certificate(voters=(0, 1)),
        replace(good, signature=b"\1" * 96),
        replace(good, participation=(True, True, True, False)),
        replace(good, view=good.view + 1),
    ):
        assert refusal(network, network.next_block(parent=bad)).reason is BlockReason.BAD_PARENT_CERTIFICATE


def test_only_the_first_block_may_use_the_base_certificate_as_its_parent_certificate(network):
    base = base_certificate(Instance(2, 0), network.root)
    block = network.next_block(parent=base, view=network.block.view + 1)
    assert refusal(network, block).reason is BlockReason.BAD_PARENT_CERTIFICATE


def test_first_block_is_rejected_if_its_parent_certificate_has_a_signature():
    network = Network()
    committee = Committee(network.state.epoch_sets[0].everyone.members)
    signed = network.certificate(Instance(2, 0), 1, VoteKind.FINALIZE, network.root, committee)
    assert refusal(network, network.next_block(parent=signed)).reason is BlockReason.BAD_PARENT_CERTIFICATE
    forged = replace(base_certificate(Instance(2, 0), network.root), signature=b"\1" * 96)
    assert refusal(network, replace(network.next_block(), parent_certificate=forged)).reason is BlockReason.BAD_PARENT_CERTIFICATE
    assert network.extend().height == 1


def test_finalization_is_accepted_as_parent_certificate(network):
    network.accept(network.next_block(parent=network.parent_certificate(kind=VoteKind.FINALIZE)))


def test_participation_is_counted_from_parent_certificates_and_crosslinks(network):
    network.accept(network.next_block((network.crosslink(0),), parent=network.parent_certificate(voters=(0, 1, 3))))
    # Height 2 carried the notarization of 1; height 3 that of 2, and a finalization by all.
    assert network.state.votes_due == (3, 3, 3, 3)
    assert network.state.votes_seen == (3, 3, 2, 3)


def test_participation_counters_reset_each_epoch(network):
    network.extend()
    assert network.state.votes_due == (2, 2, 2, 2)
    network.extend()
    assert (network.state.height, network.state.epoch) == (4, 0)
    assert network.state.votes_due == network.state.votes_seen == (0, 0, 0, 0)
    assert network.extend().epoch == 1


def test_block_is_rejected_when_state_supply_does_not_balance(network):
    block = network.next_block()
    network.state = replace(network.state, treasury=1)
    assert refusal(network, block).reason is BlockReason.SUPPLY_MISMATCH


def test_the_same_blocks_lead_to_the_same_states():
    roots = []
    for _ in range(2):
        network = Network(epoch_length=4)
        for _ in range(9):
            network.extend(network.crosslink(0), network.crosslink(1))
        roots.append(network.state.hash_tree_root())
    assert roots[0] == roots[1]


def test_transition_verifies_real_bls_signatures_and_rejects_forged_reveal():
    keys = [bls.derive_secret_key(bytes([i]) * 32) for i in range(3)]
    network = Network()
    network.scheme = BlsScheme(dict(enumerate(keys)))
    network.genesis = Genesis(
        parameters=Parameters(shard_count=1),
        timestamp=GENESIS_TIME,
        seed=b"\x09" * 32,
        validators=tuple(
            GenesisValidator(public_key=k.public_key, proof_of_possession=k.prove_possession(), stake=1, fee_address=bytes(20))
            for k in keys
        ),
    )
    network.parameters = network.genesis.parameters
    network.shards[0].summary = empty_summary(1)
    headers = [ShardGenesis(make_header(0, 0, empty_summary(1)).encode(), 1000)]
    network.block, network.state = build_genesis_state(network.genesis, headers)
    network.extend()
    block, verified = network.next_block((network.crosslink(0),)), VerifiedCache()
    after = process_block(network.state, block, parent_root=network.root, verified=verified, **network.rules)
    assert (after.height, after.shards[0].height, len(verified)) == (2, 1, 2)
    forged = network.next_block((network.crosslink(0),), reveal=network.reveal(block.proposer, 3))
    assert refusal(network, forged).reason is BlockReason.BAD_RANDAO
