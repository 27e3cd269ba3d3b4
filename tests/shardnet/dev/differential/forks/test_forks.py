"""Quick slices of both comparisons of forks. They depend on real time, as the comparison of new chains does."""

import pytest

from tests.e2e.clients import require_npm
from tests.shardnet.dev.differential.forks.comparison import comparing_forks
from tests.shardnet.dev.differential.forks.intended import INTENDED_ON_FORKS
from tests.shardnet.dev.differential.nodes import missing

SEEDS = range(1, 9)


@pytest.fixture
def installed():
    if (name := missing()) is not None:
        require_npm(name)
        pytest.skip(f"{name} is missing: run make clients")


def assert_no_unlisted_difference(comparison):
    for seed in SEEDS:
        if (found := comparison.first_unlisted(comparison.draw(seed))) is not None:
            pytest.fail(f"seed {seed}: {comparison.shrink(found)}")
    assert comparison.compared_steps > 25 * len(SEEDS), "most sequences end early"


@pytest.mark.long
@pytest.mark.real_time
def test_fork_shows_only_the_listed_differences_from_that_of_anvil(installed):
    with comparing_forks(has_faults=False) as comparison:
        for row in INTENDED_ON_FORKS:
            rows = [covering for _, covering in comparison.findings(row.example)]
            assert row in rows, row.difference
            assert None not in rows, row.difference
        assert_no_unlisted_difference(comparison)


@pytest.mark.long
@pytest.mark.real_time
def test_transient_faults_of_the_provider_change_no_response(installed):
    with comparing_forks(has_faults=True) as comparison:
        assert_no_unlisted_difference(comparison)
        assert comparison.provider.counts.total() > 5 * len(SEEDS)
