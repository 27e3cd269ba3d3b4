"""Personas that propose another block in place of their honest one."""

from dataclasses import replace

import pytest

from consensus.beacon.genesis import build_genesis_state
from node.core.effects import Publish
from node.faults.personas import substitutes
from node.hosting.shards import genesis_of_shards
from p2p.messages import ConsensusBatch
from p2p.topics import Topic, TopicKind
from primitives.blocks import BeaconBlock, ShardBlock
from primitives.headers import ShardHeader
from primitives.votes import Instance, Proposal, VoteKind
from tests.node.faults.personas.support import (
    GENESIS,
    KEYS,
    NOTARIZE,
    NULLIFY,
    OTHER,
    OWN,
    PASSED_ON,
    PROPOSAL,
    TOPIC,
    VIEW,
    persona,
    signed,
    vote,
)
from tests.node.rpc.fake import header

HEADER = header(1)
SHARD_BLOCK = ShardBlock(HEADER.encode(), (), ())
BEACON_BLOCK = build_genesis_state(GENESIS, genesis_of_shards(GENESIS, {}))[0]


def with_substitute(chain):
    """Return an invalid-root proposer that has proposed on `chain`, its honest vote for that block, and the batch that it sent."""
    instance, block = Instance(chain, 0), BEACON_BLOCK if chain else SHARD_BLOCK
    honest = vote(OWN, VoteKind.NOTARIZE, block.hash_tree_root() if chain else HEADER.hash(), instance)
    proposal, liar = Proposal(block.encode(), PROPOSAL.parent, honest), persona("invalid-root-proposer")
    (sent,) = liar.alter(
        Publish(Topic(TopicKind.CONSENSUS, chain), ConsensusBatch(proposals=(proposal,), votes=(honest, PASSED_ON, NULLIFY)))
    )
    return liar, honest, sent.message


def cast(liar, *votes):
    """Return the votes that `liar` sends instead of `votes`."""
    return [vote for sent in liar.alter(Publish(TOPIC, ConsensusBatch(votes=votes))) for vote in sent.message.votes]


@pytest.mark.parametrize("chain", [0, GENESIS.parameters.beacon])
def test_invalid_root_proposer_always_votes_for_its_falsified_block(chain):
    liar, honest, sent = with_substitute(chain)
    (told,) = sent.proposals
    assert told.vote.root != honest.root
    if chain:
        assert BeaconBlock.decode(told.block).hash_tree_root() == told.vote.root
    else:
        assert ShardHeader.decode(ShardBlock.decode(told.block).header).hash() == told.vote.root
    assert sent.votes == (told.vote, PASSED_ON, NULLIFY)
    assert KEYS.scheme(None).verify(KEYS.public(OWN)[0], signed(told.vote), told.vote.signature)
    assert cast(liar, honest) == [told.vote]


def test_invalid_root_proposer_votes_for_its_falsified_block_with_every_local_validator_key(monkeypatch):
    liar, honest, sent = with_substitute(0)
    second = KEYS.scheme(OTHER)
    monkeypatch.setattr(liar._scheme, "can_sign", lambda index: index in (OWN, OTHER))
    monkeypatch.setattr(
        liar._scheme,
        "sign",
        lambda index, message, own=liar._scheme.sign: own(index, message) if index == OWN else second.sign(index, message),
    )
    told = cast(liar, honest, vote(OTHER, VoteKind.NOTARIZE, honest.root))
    assert told == [vote(voter, VoteKind.NOTARIZE, sent.proposals[0].vote.root) for voter in (OWN, OTHER)]


@pytest.mark.parametrize("name", ["invalid-root-proposer", "fork-builder"])
def test_dishonest_proposer_withholds_notarize_votes_up_to_the_first_view_that_it_sees(name):
    liar, later, older = persona(name), replace(NOTARIZE, view=VIEW + 1), replace(NOTARIZE, view=VIEW - 1)
    assert cast(liar, older, NOTARIZE, NULLIFY, PASSED_ON) == [NULLIFY, PASSED_ON]
    assert cast(liar, NOTARIZE, later) == [later]
    following = replace(NOTARIZE, instance=Instance(0, 1))
    after = replace(following, view=VIEW + 1)
    assert cast(liar, following, later) == [later]
    assert cast(liar, after, following, later) == [after, later]


def test_dishonest_proposer_abstains_in_a_view_whose_falsified_block_was_evicted(monkeypatch):
    monkeypatch.setattr(substitutes, "SUBSTITUTES_MAX", 1)
    liar, honest, _ = with_substitute(0)
    newer = replace(honest, view=VIEW + 5)
    list(liar.alter(Publish(TOPIC, ConsensusBatch(proposals=(Proposal(SHARD_BLOCK.encode(), PROPOSAL.parent, newer),)))))
    assert cast(liar, honest) == []
    assert [told.view for told in cast(liar, honest, replace(honest, view=VIEW + 1), newer)] == [VIEW + 1, VIEW + 5]


def test_dishonest_proposer_keeps_voting_in_a_recently_used_epoch_when_its_epoch_cache_overflows(monkeypatch):
    monkeypatch.setattr(substitutes, "INSTANCES_MAX", 2)
    liar = persona("invalid-root-proposer")
    olds = [replace(NOTARIZE, instance=Instance(0, epoch)) for epoch in range(3)]
    assert cast(liar, olds[0]) == cast(liar, olds[1]) == []
    later = replace(olds[0], view=VIEW + 1)
    assert cast(liar, later, olds[2]) == [later]
    assert cast(liar, later) == [later]


def test_dishonest_proposer_sends_a_proposal_without_a_body_only_if_it_is_a_reproposal():
    liar, bare = persona("invalid-root-proposer"), Proposal(b"", PROPOSAL.parent, NOTARIZE)
    assert list(liar.alter(Publish(TOPIC, ConsensusBatch(proposals=(bare,), votes=(NOTARIZE,))))) == []
    assert cast(liar, NOTARIZE) == []
    again = Proposal(b"", replace(PROPOSAL.parent, root=NOTARIZE.root), replace(NOTARIZE, view=VIEW + 1))
    (sent,) = liar.alter(Publish(TOPIC, ConsensusBatch(proposals=(again,), votes=(again.vote,))))
    assert (sent.message.proposals, sent.message.votes) == ((again,), (again.vote,))


def test_fork_builder_persona_proposes_honestly_when_no_fork_block_was_built():
    honest = Publish(TOPIC, ConsensusBatch(proposals=(PROPOSAL,), votes=(NOTARIZE,)))
    assert list(persona("fork-builder").alter(honest)) == [honest]
