"""Ten simulated years of each policy give the figures that the design assumes."""

import pytest

from consensus.economy.years import Scenario, simulate
from primitives.economy import COIN, EconomyRules, Policy

FIXED = {"burn_bp": 9000, "treasury_bp": 1000, "issuance_max_bp": 500, "issuance_min_bp": 500}


@pytest.mark.long
@pytest.mark.parametrize(
    ("policy", "fees", "staked", "changes"),
    [
        ({}, 5000, 30.0, (4.0, 15.6, 23.5)),
        ({}, 10_000, 30.0, (3.0, 8.7, 10.5)),
        ({}, 5000, 60.0, (1.1, 5.7, 12.0)),
        ({"burn_bp": 10_000, "treasury_bp": 0, "issuance_max_bp": 0, "issuance_min_bp": 0}, 5000, 30.0, (-1.8, -9.1, -18.2)),
        (FIXED, 5000, 30.0, (3.5, 19.1, 43.6)),
    ],
)
def test_simulated_supply_changes_as_expected_after_one_five_and_ten_years(
    policy: dict[str, int], fees: int, staked: float, changes: tuple[float, ...]
) -> None:
    rules = EconomyRules(policy=Policy(**policy))
    rows = list(simulate(Scenario(rules, 10**8, fees, staked), 10))
    found = [100 * (rows[12 * year].supply / rows[0].supply - 1) for year in (1, 5, 10)]
    assert found == pytest.approx(changes, abs=0.06)


def test_simulated_staking_ratio_is_proportional_to_the_staking_yield() -> None:
    rows = list(simulate(Scenario(EconomyRules(), 10**8, 5000, 10.0, ((2.0, 10.0), (12.0, 60.0))), 5))
    last = rows[-1]
    staked = 100 * (last.owners + last.delegators) / last.supply
    assert staked == pytest.approx(5 * last.yield_percent, rel=0.05)
    assert last.supply == 10**8 * COIN + last.issued - last.burned


def test_simulation_starts_with_exactly_the_requested_stake() -> None:
    first = next(simulate(Scenario(EconomyRules(), 10**8, 5000, 30.0), 1))
    assert first.owners + first.delegators == 3 * 10**7 * COIN
