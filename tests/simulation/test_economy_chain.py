"""A sample of the random operations on real executors and the real beacon transition. `make economy` runs more."""

import pytest

from primitives.errors import InvalidBlock
from tests.consensus.economy.test_broken_rules import break_rule
from tests.simulation.economy_chain import play


def test_supply_is_conserved_while_committees_change():
    seen = play(1, 300).seen
    assert min(seen["tickets settled"], seen["handovers"], seen["coins delegated at the end"]) > 0


@pytest.mark.parametrize(
    "rule",
    [
        "each share of the fees is rounded down, and nobody gets the rest",
        "released stake is released again",
        "a refused delegation does not return",
    ],
)
def test_checker_detects_a_rule_that_loses_or_creates_wei(rule, monkeypatch):
    break_rule(rule, monkeypatch)
    with pytest.raises((AssertionError, InvalidBlock), match="wei"):
        play(1, 300)
