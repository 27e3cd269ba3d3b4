"""Personas that propose two blocks in a view, late blocks, or blocks without their body."""

from dataclasses import replace
from types import SimpleNamespace

from node.core.effects import Build, Publish
from node.faults.personas import second_blocks
from node.faults.personas.persona import Send
from p2p.messages import BlocksByRange, BlocksByRoot, ConsensusBatch, encode_request
from primitives.types import ZERO_ROOT
from primitives.votes import Proposal
from shard.results import BuildContext
from tests.node.faults.personas.support import (
    BATCH,
    NOTARIZE,
    OWN,
    PASSED_ON,
    PROPOSAL,
    STATUS,
    TOPIC,
    VALIDATORS,
    VIEW,
    persona,
    require_proof,
)

CONTEXT = BuildContext(reference=b"", coinbase=b"", epoch=0, view=VIEW, proposer=OWN, timestamp=17, available={})
BUILD = Build(0, ZERO_ROOT, CONTEXT, ((b"signed", b"sender"),), budget_ms=100, is_sealed=True)
HONEST = Publish(TOPIC, BATCH)


def equivocator():
    """An equivocating proposer that has a second block for `PROPOSAL`."""
    found = persona("equivocating-proposer", can_choose=True)
    (order,) = found.alter(BUILD)
    assert order.honest == BUILD
    assert (order.extra.context.timestamp, order.extra.candidates) == (0, ())
    order.keep(SimpleNamespace(block=b"second", result=SimpleNamespace(hash=b"\2" * 32)))
    return found


def test_equivocating_proposer_sends_every_node_at_least_one_of_two_conflicting_blocks():
    liar, splits = equivocator(), set()
    for _ in range(50):
        first, second = liar.alter(HONEST)
        assert first.publish == HONEST
        (other,) = second.publish.message.proposals
        assert (other.block, other.parent) == (b"second", PROPOSAL.parent)
        assert second.publish.message.votes == (other.vote,)
        require_proof(NOTARIZE, other.vote)
        assert not first.withheld & second.withheld
        splits.add(len(first.withheld | second.withheld))
    assert splits == {0, VALIDATORS}


def test_equivocating_proposer_behaves_honestly_when_it_has_no_second_block():
    assert list(persona("equivocating-proposer").alter(HONEST)) == [HONEST]
    too_large = Publish(TOPIC, ConsensusBatch(proposals=(Proposal(b"", PROPOSAL.parent, NOTARIZE),), votes=(NOTARIZE,)))
    passed_on = Publish(TOPIC, ConsensusBatch(proposals=(Proposal(b"block", PROPOSAL.parent, PASSED_ON),)))
    for honest in (too_large, passed_on):
        assert list(equivocator().alter(honest)) == [honest]


def test_equivocating_proposer_passes_an_unsealed_block_build_through_unchanged():
    filling = replace(BUILD, is_sealed=False)
    assert list(equivocator().alter(filling)) == [filling]


def test_equivocating_proposer_evicts_its_oldest_conflicting_block_at_the_cache_limit(monkeypatch):
    monkeypatch.setattr(second_blocks, "SECOND_BLOCKS_MAX", 1)
    liar = equivocator()
    (order,) = liar.alter(replace(BUILD, shard=1))
    order.keep(SimpleNamespace(block=b"newer", result=SimpleNamespace(hash=b"\3" * 32)))
    assert list(liar.alter(HONEST)) == [HONEST]


def test_block_withholder_neither_gossips_nor_serves_block_bodies():
    kept = persona("block-withholder")
    bare = (Proposal(b"", PROPOSAL.parent, NOTARIZE),)
    for _ in range(50):
        (publish,) = kept.alter(HONEST)
        assert publish.message == ConsensusBatch(proposals=bare, votes=BATCH.votes)
    for request in (BlocksByRoot(0, (b"\1" * 32,)), BlocksByRange(0, 1, 1)):
        assert kept.answer(encode_request(request), b"blocks") == b""
    assert kept.answer(encode_request(STATUS), STATUS.encode()) == STATUS.encode()


def test_block_withholder_sometimes_sends_the_body_to_half_of_the_nodes():
    leaking, both = persona("block-withholder", can_choose=True), 0
    for _ in range(100):
        sends = list(leaking.alter(HONEST))
        if len(sends) == 2:
            both += 1
            assert sends[0].publish == HONEST
            assert sends[1].publish.message.proposals[0].block == b""
            assert sends[0].withheld | sends[1].withheld == set(range(VALIDATORS))
    assert 10 < both < 60


def test_a_slow_proposer_sends_its_own_proposals_late():
    slow = persona("slow-proposer")
    (late,) = slow.alter(HONEST)
    assert late == Send(HONEST, late.delay_ms)
    assert 300 <= late.delay_ms <= 3500
    passed_on = ConsensusBatch(proposals=(Proposal(b"block", PROPOSAL.parent, PASSED_ON),), votes=(NOTARIZE,))
    assert list(slow.alter(Publish(TOPIC, passed_on))) == [Publish(TOPIC, passed_on)]
