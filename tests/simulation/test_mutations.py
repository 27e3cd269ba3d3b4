"""The simulation's checks detect each broken rule, and report nothing for the same network without the mutation."""

import pytest

from tests.simulation.mutations import MUTATIONS, Scenario, catch

NETWORKS = {f"{mutation.scenario}, seed {mutation.seed}": (mutation.scenario, mutation.seed) for mutation in MUTATIONS.values()}


def test_each_mutation_replaces_something_that_exists() -> None:
    """This runs in the gate, so that a refactoring cannot break a mutation unnoticed."""
    for mutation in MUTATIONS.values():
        with mutation.how():
            pass


@pytest.mark.release
@pytest.mark.parametrize("name", MUTATIONS)
def test_simulation_detects_each_mutation_with_its_recorded_seed(name: str) -> None:
    """The recorded seed catches a mutation. If a change of the rules makes this slow, record the seed that the test prints."""
    mutation = MUTATIONS[name]
    caught = catch(mutation, first=mutation.seed)
    assert caught is not None
    seed, finding = caught
    assert not finding.startswith(("AttributeError", "NameError", "TypeError")), "the mutation no longer fits the code"
    if seed != mutation.seed:
        print(f"{name}: record seed {seed} in place of {mutation.seed}")
        assert mutation.scenario.run(seed) == [], f"seed {seed} fails without the mutation too"


@pytest.mark.release
@pytest.mark.parametrize(("scenario", "seed"), NETWORKS.values())
def test_mutation_scenarios_pass_on_unmodified_code(scenario: Scenario, seed: int) -> None:
    assert scenario.run(seed) == []
