"""On drawn scenarios with adapters, merged states give the outcomes and verdicts of exact keys."""

import pytest

from shardnet.testing import start_network
from tests.shardnet.states.couriers import DEV_OPTIONS, Couriers

pytestmark = [pytest.mark.long, pytest.mark.e2e]
NETWORKS = [
    ("hyperlane", False, 3, 26),
    ("hyperlane", True, 2, 26),
    ("layerzero", False, 2, 20),
    ("layerzero", True, 3, 18),
    ("erc7786", False, 3, 8),
    ("erc7786", True, 2, 6),
]
"""The standard, whether its adapter is strict, the number of shards, and the number of scenarios."""


def compare(folder, standard, is_strict, shards, seeds):
    with start_network(shards=shards, args=DEV_OPTIONS, folder=folder) as network:
        couriers = Couriers(network, standard, is_strict)
        results = []
        for seed in seeds:
            users, options, describe = couriers.draw(f"{standard} {is_strict} {seed}", has_reader=seed % 2 == 1)
            results.append(couriers.compare(users, describe, **options))
            print(f"seed {seed}: {results[-1][:2]}, merged: {results[-1][2].states}")
    assert any(outcomes > 1 for outcomes, _, _ in results), "the scenarios depend on their order"
    assert any(merged.states < states for _, states, merged in results), "states merge"


def test_a_few_scenarios(probes_folder):
    compare(probes_folder, "hyperlane", False, 2, range(100, 102))


@pytest.mark.release
@pytest.mark.parametrize(("standard", "is_strict", "shards", "count"), NETWORKS)
def test_many_scenarios(probes_folder, standard, is_strict, shards, count):
    compare(probes_folder, standard, is_strict, shards, range(count))
