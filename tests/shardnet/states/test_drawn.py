"""On drawn scenarios, the outcomes of the search over states equal those of a complete search on the real chains."""

import pytest

from shardnet.testing import start_network
from tests.shardnet.states.drawn import Registers
from tests.shardnet.states.support import STATES, seen_by

pytestmark = [pytest.mark.long, pytest.mark.e2e]
CONSTANT_FEE = "7"
"""The highest base fee that no block lowers."""
NETWORKS = [(2, 3, "osaka"), (3, 5, "osaka"), (3, 4, "osaka"), (2, 5, "amsterdam")]
SCENARIOS_PER_NETWORK = 26


def compare(folder, shards, rules, fork, seeds):
    options = ["--quiet", "--base-fee", CONSTANT_FEE, "--rules", str(rules), "--hardfork", fork]
    counts = []
    with start_network(shards=shards, args=options, folder=folder) as network:
        registers = Registers(network)
        for seed in seeds:
            explore, describe = registers.draw(f"{shards} {rules} {seed}")
            real, _ = seen_by(explore, describe, search="delays", orders_max=10_000)
            model, exploration = seen_by(explore, describe, **STATES)
            assert model == real, f"seed {seed}"
            assert exploration.outcomes >= len(real)
            counts.append(len(real))
    assert max(counts) > 2, "the scenarios depend on their order"


@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 4), marks=pytest.mark.release)], ids=["small", "large"])
def test_a_few_scenarios(probes_folder, seeds):
    compare(probes_folder, *NETWORKS[1], seeds)


@pytest.mark.release
@pytest.mark.parametrize(("shards", "rules", "fork"), NETWORKS)
def test_many_scenarios(probes_folder, shards, rules, fork):
    compare(probes_folder, shards, rules, fork, range(4, 4 + SCENARIOS_PER_NETWORK))
