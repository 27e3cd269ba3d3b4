"""Personas that lie with votes and certificates."""

from dataclasses import replace

from node.core.effects import Publish
from node.faults.personas.persona import Send
from p2p.messages import Certificates, CertificatesByView, ConsensusBatch, encode_request
from primitives.types import ZERO_ROOT
from primitives.votes import VoteKind
from tests.node.faults.personas.support import (
    BATCH,
    INSTANCE,
    KEYS,
    NOTARIZE,
    NULLIFY,
    PASSED_ON,
    PROPOSAL,
    STATUS,
    TOPIC,
    VALIDATORS,
    VIEW,
    persona,
    require_proof,
    sent,
    signed,
)


def test_double_voter_sends_a_conflicting_vote_for_each_of_its_own_votes():
    honest, second = sent("double-voter")
    assert honest == BATCH
    assert len(second.votes) == 2
    require_proof(NOTARIZE, second.votes[0])
    require_proof(NULLIFY, second.votes[1])


def test_a_vote_withholder_sends_no_vote():
    (batch,) = sent("vote-withholder")
    assert batch == ConsensusBatch(proposals=(PROPOSAL,))
    votes = Publish(TOPIC, ConsensusBatch(votes=(NULLIFY,)))
    silent = persona("vote-withholder")
    assert [list(silent.alter(votes)) for _ in range(50)] == [[]] * 50


def test_vote_withholder_sometimes_sends_votes_to_half_of_the_nodes():
    votes = Publish(TOPIC, ConsensusBatch(votes=(NULLIFY,)))
    leaking = persona("vote-withholder", can_choose=True)
    told = [send for _ in range(100) for send in leaking.alter(votes)]
    assert 10 < len(told) < 60
    assert all(isinstance(send, Send) and send.publish == votes and len(send.withheld) == VALIDATORS // 2 for send in told)


def test_certificate_forger_claims_full_participation_and_impersonates_voters():
    forger = persona("certificate-forger")
    kinds, victims = set(), set()
    for _ in range(100):
        honest, *forged = (publish.message for publish in forger.alter(Publish(TOPIC, BATCH)))
        assert honest == BATCH
        (certificate,) = forged[0].certificates
        assert certificate.participation == (True,) * VALIDATORS
        assert (certificate.root == ZERO_ROOT) == (certificate.kind == VoteKind.NULLIFY)
        assert VIEW - 2 <= certificate.view <= VIEW + 3
        kinds.add(certificate.kind)
        for vote in [vote for batch in forged[1:] for vote in batch.votes]:
            assert not KEYS.scheme(None).verify(KEYS.public(vote.validator)[0], signed(vote), vote.signature)
            victims.add(vote.validator)
    assert kinds == {VoteKind.NOTARIZE, VoteKind.FINALIZE, VoteKind.NULLIFY}
    assert victims == {0, 1, 3}
    passed_on = Publish(TOPIC, ConsensusBatch(votes=(PASSED_ON,)))
    assert list(forger.alter(passed_on)) == [passed_on]


def test_certificate_forger_corrupts_certificates_in_responses():
    forger, request = persona("certificate-forger"), encode_request(CertificatesByView(INSTANCE, 1, 9))
    held = replace(PROPOSAL.parent, signature=b"\1" * 96)
    (spoiled,) = Certificates.decode(forger.answer(request, Certificates((held,)).encode())).certificates
    assert spoiled.signature != held.signature
    assert replace(spoiled, signature=held.signature) == held
    assert forger.answer(request, b"") == b""
    assert forger.answer(encode_request(STATUS), STATUS.encode()) == STATUS.encode()
