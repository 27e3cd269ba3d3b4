"""Misbehaving validators that cast conflicting votes, withhold votes, or forge votes and certificates."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from node.core.effects import Publish
from node.faults.personas.persona import Action, Persona, Send, publish
from p2p.messages import Certificates, CertificatesByView, ConsensusBatch, request_type
from primitives.hashing import sha256
from primitives.types import ZERO_ROOT
from primitives.votes import Certificate, Vote, VoteKind


class DoubleVoter(Persona):
    """A misbehaving validator that follows each of its votes with a conflicting vote for a made-up block.

    Both votes are of the same kind, with one exception: a nullify vote (to skip the view) is followed by a finalize vote.
    """

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        yield honest
        seconds = []
        for vote in filter(self.is_own, batch.votes):
            kind = VoteKind.FINALIZE if vote.kind == VoteKind.NULLIFY else VoteKind(vote.kind)
            seconds.append(self.vote(vote, kind, sha256(b"another block" + vote.root)))
        yield from publish(honest.topic, ConsensusBatch(votes=tuple(seconds)))


class VoteWithholder(Persona):
    """A faulty validator that proposes blocks but withholds its votes. In the simulator, it may send them to half the nodes."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        yield from publish(honest.topic, replace(batch, votes=()))
        if batch.votes and self.leaks():
            yield Send(replace(honest, message=ConsensusBatch(votes=batch.votes)), withheld=self.halves()[0])


class CertificateForger(Persona):
    """A misbehaving validator that forges quorum certificates from its own signature alone. It also forges other validators' votes."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        yield honest
        for vote in list(filter(self.is_own, batch.votes))[:1]:
            kind = self._chance.choice((VoteKind.NOTARIZE, VoteKind.FINALIZE, VoteKind.NULLIFY))
            root = ZERO_ROOT if kind == VoteKind.NULLIFY else sha256(b"forged" + vote.root)
            near = replace(vote, view=max(1, vote.view + self._chance.randint(-2, 3)))
            yield from self._forge(honest, self.vote(near, kind, root))

    def _forge(self, honest: Publish, own: Vote) -> Iterator[Action]:
        members = len(self._genesis.validators)
        forged = Certificate(own.instance, own.view, own.kind, own.root, (True,) * members, own.signature)
        yield from publish(honest.topic, ConsensusBatch(certificates=(forged,)))
        victim = replace(own, validator=self._chance.randint(0, members - 1))
        if not self.is_own(victim):
            yield from publish(honest.topic, ConsensusBatch(votes=(victim,)))

    def answer(self, request: bytes, honest: bytes) -> bytes:
        if not honest or request_type(request) is not CertificatesByView:
            return honest
        answer = Certificates.decode(honest)
        spoiled = tuple(replace(one, signature=sha256(one.signature) * 3) for one in answer.certificates)
        return replace(answer, certificates=spoiled).encode()
