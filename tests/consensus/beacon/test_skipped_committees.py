"""Receipts stay provable when voting weights change in every epoch."""

from dataclasses import replace

import pytest

from consensus.beacon.lineage import needed_changes
from consensus.beacon.receipt_proof import PROOF_HANDOVERS_MAX, verify_receipt_proof
from consensus.committee import Committee, Member
from primitives.economy import EconomyRules
from primitives.errors import InvalidProof, ProofReason
from primitives.rules import DRAFT, NEWEST
from primitives.votes import Instance, VoteKind
from tests.consensus.beacon.network import STAKE, key_of
from tests.consensus.beacon.receipts import Prover
from tests.consensus.beacon.test_epochs import change_stake

LENGTH = 4


@pytest.fixture(scope="module")
def network():
    """A network in which one validator's stake halves and recovers in turn, for more epochs than a proof can hold handovers."""
    network = Prover(
        epoch_length=LENGTH, handover_blocks=3, rules_version=NEWEST, rules_draft=DRAFT, economy=EconomyRules(reweigh=1, growth=1)
    )
    for epoch in range(PROOF_HANDOVERS_MAX + 6):
        change_stake(network, -STAKE // 2 if epoch % 2 == 0 else STAKE // 2)
        for _ in range(LENGTH):
            network.extend()
    network.send(3)
    network.extend(network.crosslink(0))
    assert len(network.handovers) > PROOF_HANDOVERS_MAX
    return network


def check(proof, network):
    return verify_receipt_proof(proof.encode(), network.genesis, network.scheme)


def test_receipt_proof_stays_short_after_many_committee_changes(network):
    height = network.state.height
    proof = network.prove(1, height, height)
    assert len(proof.handovers) == 1
    assert check(proof, network).receipt == network.sent[1][1]


def test_proof_that_lists_every_consecutive_handover_is_accepted(network):
    first = next(height for height, final in network.final.items() if final.instance.epoch > 5)
    steps = [one for one in network.handovers if one.successor.members.epoch <= network.final[first].instance.epoch]
    height = network.state.height
    proof = network.prove(1, height, height)
    assert len(steps) > 2
    assert check(replace(proof, handovers=(*steps, *proof.handovers)), network).receipt == network.sent[1][1]


def test_handover_signed_by_too_few_known_validators_is_rejected(network):
    height = network.state.height
    proof = network.prove(1, height, height)
    [last] = proof.handovers
    members = network.state.epoch_sets[0].everyone
    for voters, instance in (((0, 1), last.finalization.instance), ((0, 1, 2, 3), Instance(1, last.finalization.instance.epoch))):
        root = last.header.hash_tree_root()
        forged = network.certificate(instance, last.finalization.view, VoteKind.FINALIZE, root, members, voters=voters)
        with pytest.raises(InvalidProof) as caught:
            check(replace(proof, handovers=(replace(last, finalization=forged),)), network)
        assert caught.value.reason is ProofReason.BAD_CERTIFICATE


def committee(*stakes):
    return Committee(tuple(Member(index, key_of(index), stake) for index, stake in enumerate(stakes)))


def signed(network, *voters):
    return network.certificate(Instance(2, 0), 1, VoteKind.FINALIZE, bytes(32), committee(1, 1, 1, 1), voters=voters)


def test_proof_includes_a_handover_only_for_a_new_validator_or_a_large_change_in_stake(network):
    everyone = signed(network, 0, 1, 2, 3)
    small, grown = committee(4, 4, 4, 4), committee(5, 4, 4, 4, 1)
    assert needed_changes(small, []) == []
    assert needed_changes(small, [(everyone, committee(4, 4, 4, stake)) for stake in range(1, 9)]) == [7]
    assert needed_changes(small, [(everyone, committee(5, 4, 4, 4)), (everyone, grown), (everyone, grown)]) == [1, 2]
    # validators 0 and 1 are enough only for a committee in which they have most votes
    few = signed(network, 0, 1)
    assert needed_changes(small, [(everyone, committee(40, 40, 4, 4)), (few, small), (few, small)]) == [0, 2]
