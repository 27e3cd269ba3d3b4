"""The computed odds of a corrupted committee, compared with real draws."""

from itertools import combinations

import pytest

from consensus.beacon.seats import Seats, draw_seats
from primitives.hashing import sha256
from shardnet.cluster.generation.odds import chance_of_forgery, chances_of_bad_committee, describe_odds


def bad_share(draws: list[Seats], byzantine: int) -> float:
    """Return the share of draws in which some committee is at least one third byzantine."""
    bad = sum(any(3 * sum(index < byzantine for index in committee) >= len(committee) for committee in seats) for seats in draws)
    return bad / len(draws)


@pytest.mark.long
@pytest.mark.parametrize(("validators", "shards"), [(8, 2), pytest.param(13, 3, marks=pytest.mark.release), (7, 2), (6, 4)])
def test_computed_odds_match_sampled_committee_draws(validators: int, shards: int) -> None:
    chances = chances_of_bad_committee(validators, shards)
    assert len(chances) == (validators - 1) // 3
    draws = [draw_seats(range(validators), shards, sha256(number.to_bytes(4, "big"))) for number in range(400)]
    for byzantine, chance in enumerate(chances, 1):
        assert bad_share(draws, byzantine) == pytest.approx(chance, abs=0.1)


def share_of_groups(seats: Seats, byzantine: int, needed: int) -> float:
    """Return the share of all groups of `byzantine` among 13 validators that hold `needed` seats on some committee."""
    groups = list(combinations(range(13), byzantine))
    return sum(any(len(set(group) & set(committee)) >= needed for committee in seats) for group in groups) / len(groups)


def test_estimated_odds_of_overlapping_committees_match_an_exact_count() -> None:
    wide = draw_seats(range(13), 3, b"\x01" * 32, is_wide=True)
    exact = [share_of_groups(wide, byzantine, 2) for byzantine in (1, 2, 3, 4)]
    assert chances_of_bad_committee(13, 3, is_wide=True) == pytest.approx(exact, abs=0.03)
    assert chance_of_forgery(13, 3, is_wide=True) == share_of_groups(wide, 4, 5) == 0
    assert chance_of_forgery(13, 7) == pytest.approx(share_of_groups(draw_seats(range(13), 7, b"\x01" * 32), 4, 3), abs=0.03)


def test_two_byzantine_validators_out_of_eight_share_a_committee_with_probability_three_sevenths() -> None:
    assert chances_of_bad_committee(8, 2) == [0, pytest.approx(3 / 7)]
    assert describe_odds(8, 2).endswith("by their number: 1: 0 %, 2: 42.9 %")
    assert "at least 4 validators, not 3" in describe_odds(3, 2)


def test_odds_of_a_large_network_are_summarized_in_at_most_twelve_entries() -> None:
    assert len(chances_of_bad_committee(1000, 32)) == 333
    shown = describe_odds(1000, 32).split("number: ")[1].split(", ")
    assert len(shown) <= 12
    assert shown[-1] == "333: 100 %"
