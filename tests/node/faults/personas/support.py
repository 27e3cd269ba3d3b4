"""A persona behind a stand-in core, and one batch of consensus messages for it."""

from dataclasses import replace
from random import Random
from types import SimpleNamespace

from consensus.evidence import check_form, make_evidence, verify_evidence
from node.core.effects import Publish
from node.faults.personas.registry import PERSONAS
from p2p.messages import ChainStatus, ConsensusBatch, Status
from p2p.topics import Topic, TopicKind
from primitives.types import ZERO_ROOT
from primitives.votes import Instance, Proposal, Vote, VoteKind, base_certificate, vote_signing_root
from shardnet.simulator.signatures import FastKeys
from tests.node.support import make_genesis

VALIDATORS = 4
GENESIS = make_genesis()
GENESIS = GENESIS.model_copy(update={"validators": GENESIS.validators * VALIDATORS})
KEYS = FastKeys([bytes([index]) * 32 for index in range(VALIDATORS)])
INSTANCE, VIEW, OWN, OTHER = Instance(0, 0), 3, 2, 1
TOPIC = Topic(TopicKind.CONSENSUS, 0)


def signed(vote):
    return vote_signing_root(GENESIS.parameters.fork_version, GENESIS.root, vote.instance, vote.view, vote.kind, vote.root)


def vote(validator, kind, root, instance=INSTANCE):
    unsigned = Vote(instance, VIEW, kind, root, validator, bytes(96))
    return replace(unsigned, signature=KEYS.scheme(validator).sign(validator, signed(unsigned)))


NOTARIZE, NULLIFY = vote(OWN, VoteKind.NOTARIZE, b"\1" * 32), vote(OWN, VoteKind.NULLIFY, ZERO_ROOT)
PASSED_ON = vote(OTHER, VoteKind.NOTARIZE, b"\1" * 32)
PROPOSAL = Proposal(b"block", base_certificate(INSTANCE, ZERO_ROOT), NOTARIZE)
BATCH = ConsensusBatch(proposals=(PROPOSAL,), votes=(NOTARIZE, NULLIFY, PASSED_ON))
STATUS = Status(GENESIS.root, (ChainStatus(0, 0, 9, 7, b"\1" * 32),))


def persona(name, **options):
    core = SimpleNamespace(context=SimpleNamespace(genesis=GENESIS, scheme=KEYS.scheme(OWN)))
    return PERSONAS[name](core, Random(1), **options)


def sent(name):
    """Return the messages that the persona sends instead of `BATCH`."""
    return [effect.message for effect in persona(name).alter(Publish(TOPIC, BATCH))]


def require_proof(one, other):
    evidence = make_evidence(one, other)
    check_form(evidence)
    verify_evidence(evidence, KEYS.public(OWN)[0], KEYS.scheme(None), GENESIS.parameters.fork_version, GENESIS.root)
