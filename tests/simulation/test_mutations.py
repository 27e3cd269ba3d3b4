"""The checks of a simulated network can fail: each broken rule is noticed, and the same network is clean with the rules whole."""

import pytest

from tests.simulation.mutations import MUTATIONS, Scenario, catch

NETWORKS = {f"{mutation.scenario}, seed {mutation.seed}": (mutation.scenario, mutation.seed) for mutation in MUTATIONS.values()}


@pytest.mark.long
@pytest.mark.parametrize("name", MUTATIONS)
def test_a_broken_rule_is_noticed(name: str) -> None:
    """Most mutations are caught by their recorded seed. A change of the rules may move that to a later one."""
    assert catch(MUTATIONS[name], first=MUTATIONS[name].seed) is not None


@pytest.mark.long
@pytest.mark.parametrize(("scenario", "seed"), NETWORKS.values())
def test_with_the_rules_whole_nothing_is(scenario: Scenario, seed: int) -> None:
    assert scenario.run(seed) == []
