"""Every case of every suite passes, or is excluded and still fails."""

import pytest

from tests.conformance.cases import judge, load_exclusions
from tests.conformance.suites import SUITES, MissingSuite, cases_of
from tests.needs import NEEDS_VECTORS

pytestmark = NEEDS_VECTORS


def groups_of(suite: str) -> list[str]:
    """Return the names of a suite's groups. A missing suite gets one, so that it fails as a test and does not stop the collection."""
    try:
        return list(dict.fromkeys(case.group for case in cases_of(suite)))
    except MissingSuite:
        return ["missing"]


GROUPS = [(suite, group) for suite in SUITES for group in groups_of(suite)]


@pytest.mark.parametrize(("suite", "group"), GROUPS, ids=[f"{suite}-{group}" for suite, group in GROUPS])
def test_conformance_vector_passes_if_and_only_if_it_is_not_excluded(suite: str, group: str) -> None:
    outcome = judge(suite, [case for case in cases_of(suite) if case.group == group], load_exclusions())
    assert not outcome.failed
    assert not outcome.outlived, "take them out of exclusions.toml: they pass"
    assert outcome.passed or outcome.excluded


@pytest.mark.parametrize("suite", SUITES)
def test_each_suite_has_the_expected_number_of_unique_vectors(suite: str) -> None:
    names = [case.name for case in cases_of(suite)]
    assert len(names) == len(set(names)) == SUITES[suite][1]


def test_every_exclusion_matches_a_vector_and_has_a_reason() -> None:
    for exclusion in load_exclusions():
        assert exclusion.reason
        assert any(exclusion.covers(exclusion.suite, case.name) for case in cases_of(exclusion.suite)), exclusion
