"""Evidence from peers and from clients."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from node.core.chains.beacon.evidence import CLIENT, EVIDENCE_CHECKED_PER_SECOND_MAX, EvidencePool
from primitives.blocks import Evidence
from primitives.errors import Busy, InvalidBlock
from primitives.votes import VoteKind
from tests.consensus.beacon.network import Network


def test_invalid_evidence_from_clients_does_not_block_evidence_from_peers():
    network, ignore = Network(), lambda *_, **__: None
    context = SimpleNamespace(
        parameters=network.parameters,
        genesis=network.genesis,
        scheme=network.scheme,
        now=SimpleNamespace(monotonic_ms=0),
        scan=lambda _: {},
        persist=ignore,
        broadcast=ignore,
        observe=ignore,
    )
    book = EvidencePool(context)
    true = Evidence(*(network.vote(1, 1, VoteKind.NOTARIZE, bytes([i]) * 32) for i in (1, 2)))
    junk = replace(true, second=replace(true.second, signature=bytes(96)))
    for _ in range(EVIDENCE_CHECKED_PER_SECOND_MAX):
        with pytest.raises(InvalidBlock):
            book.add(network.state, junk, CLIENT)
    with pytest.raises(Busy, match="try again"):
        book.add(network.state, true, CLIENT)
    assert book.add(network.state, true, "a peer")
