"""The certificates of a long series of skipped views stay available, and can be fetched in any number."""

import pytest

from consensus.simplex import certificates
from consensus.simplex import events as e
from consensus.simplex.limits import CERTIFICATES_PER_RESPONSE_MAX
from tests.consensus.simplex.bench import NOTARIZE, NULLIFY, Bench, other
from tests.consensus.simplex.harness import certificate_of

VOTERS = (1, 2, 3)


def skip(bench, views):
    for view in views:
        bench.tell(certificate_of(VOTERS, NULLIFY, view))


@pytest.fixture
def small_store(monkeypatch):
    monkeypatch.setattr(certificates, "CERTIFIED_VIEWS_MAX", 4)


@pytest.mark.usefixtures("small_store")
def test_full_store_keeps_the_nullifications_that_the_next_proposal_needs():
    bench = Bench()
    view = other(20)
    skip(bench, range(1, view))
    bench = bench.restart()
    info, proposal = bench.proposal(view)
    bench.tell(proposal)
    assert [check.root for check in bench.of(e.Check)] == [info.root]
    bench.tell(certificate_of(VOTERS, NOTARIZE, view, info.root))
    assert len(bench.engine.certificates(1, view)) <= 4


@pytest.mark.usefixtures("small_store")
def test_evicted_certificate_is_not_relayed_again():
    bench = Bench()
    skip(bench, range(1, 10))
    bench.tell(certificate_of(VOTERS, NOTARIZE, 10, bench.block(10)[0].root))
    skip(bench, [1])
    assert bench.of(e.Broadcast) == []


@pytest.mark.usefixtures("small_store")
def test_evicted_nullifications_are_not_fetched_for_a_proposal():
    bench = Bench()
    view = other(10)
    skip(bench, range(1, view))
    bench.tell(certificate_of(VOTERS, NOTARIZE, view - 1, bench.block(view - 1)[0].root))
    bench.tell(bench.proposal(view)[1])
    assert bench.engine._state.proposals.of(view)
    assert bench.of(e.FetchCertificates) == []


def test_validator_fetches_more_nullifications_than_fit_a_response():
    view = other(CERTIFICATES_PER_RESPONSE_MAX + 50)
    bench = Bench()
    skip(bench, [view - 1])
    requests = bench.of(e.FetchCertificates)
    info, proposal = bench.proposal(view)
    bench.tell(proposal)
    for _ in range(3):
        assert bench.engine.deadline_ms <= bench.now + 1000, "a lost request is repeated soon"
        skip(bench, range(requests[0].from_view, requests[0].to_view + 1)[:CERTIFICATES_PER_RESPONSE_MAX])
        if bench.of(e.Check):
            break
        bench.wait(1000)
        requests = bench.of(e.FetchCertificates)
    assert bench.engine._state.certificates.missing_nullification(0, view) is None
    assert bench.engine._state.proposals.find(view, info.root).checked is not None
