"""Under random actions of users, owners and one corrupted shard, no wei is lost and all stake can be withdrawn."""

import pytest

from tests.consensus.economy.steps import run


@pytest.mark.parametrize("seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.release) for seed in range(3, 9))])
def test_random_operations_conserve_total_supply(seed: int) -> None:
    world = run(seed, 2000)
    assert world.ledger.epoch > 20
    assert world.answers
