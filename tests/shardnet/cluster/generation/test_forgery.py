"""The statement about forged crosslinks, for each kind of network."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from consensus.beacon.seats import sizes
from primitives.genesis import VALIDATORS_MAX
from shardnet.cluster.generation.forgery import SHARDS_SAFE_MAX, VALIDATORS_SAFE_MAX, describe_committees, describe_forgery, forgery_fields
from shardnet.cluster.layout import SHARDS_MAX, Options

SAMPLED = Options(nodes=16, shards=4, committees="sampled")
IMPOSSIBLE = "a forged crosslink is impossible while under a third of the eligible validators are byzantine"


def per_day(options: Options) -> float:
    return forgery_fields(options)["forged_crosslink_chance_per_day"]


def test_thresholds_name_exactly_the_sampled_networks_in_which_byzantine_validators_can_fill_a_quorum() -> None:
    for validators in range(1, VALIDATORS_MAX + 1):
        for shards in range(1, SHARDS_MAX + 1):
            can_fill = 3 * ((validators - 1) // 3) > 2 * min(sizes(validators, shards))
            assert can_fill == (shards > SHARDS_SAFE_MAX and validators > VALIDATORS_SAFE_MAX), (validators, shards)


def test_unsafe_network_gets_its_odds_per_day_their_assumptions_and_the_option() -> None:
    assert f"```text\n{describe_forgery(SAMPLED)}\n```" in (Path(__file__).parents[4] / "docs/reference/sizing.md").read_text()
    assert describe_forgery(SAMPLED).splitlines() == [
        "a forged crosslink is possible: 100 % per day, if 5 of 16 validators with equal stakes collude, and 3 can be enough",
        "that assumes independent draws, 1,440 per busy day, at about 25.3 % each; "
        "to rule it out, create the network with --committees wide",
    ]


def test_odds_per_day_follow_the_epoch_length_and_the_block_time() -> None:
    per_draw = 4 * 115 / 1820
    assert per_day(replace(SAMPLED, epoch_length=14_400, block_time_ms=2000)) == pytest.approx(1 - (1 - per_draw) ** 3, rel=1e-5)
    assert per_day(replace(SAMPLED, epoch_length=100_000)) == pytest.approx(per_draw, rel=1e-5), "a day has at least one draw"


def test_tiny_odds_are_not_reported_as_zero() -> None:
    large = Options(nodes=64, validators_per_node=16, shards=3, committees="sampled")
    assert 0 < per_day(large) < 1e-30
    assert "is possible: under 0.1 % per day" in describe_forgery(large)


@pytest.mark.parametrize(
    "options", [Options(), replace(SAMPLED, shards=2), *(replace(SAMPLED, committees=kind) for kind in ("auto", "wide", "everyone"))]
)
def test_safe_network_says_so_and_names_no_option(options: Options) -> None:
    assert (describe_forgery(options), per_day(options)) == (IMPOSSIBLE, 0)


def test_choice_of_auto_is_named() -> None:
    assert describe_committees(Options(nodes=8, shards=8)) == "committees are permanently 'everyone', so new validators add no capacity"
    assert describe_committees(Options(nodes=8)) == "committees are permanently 'wide'"
    assert forgery_fields(Options(nodes=8))["committees"] == "wide"


def test_small_sampled_network_says_when_it_stops_being_safe() -> None:
    small = Options(nodes=9, shards=3, committees="sampled")
    remedy = "to grow beyond that safely, create the network with --committees wide"
    assert (describe_forgery(small), per_day(small)) == (f"{IMPOSSIBLE}, up to 9 validators: {remedy}", 0)


def test_statement_about_the_default_network_does_not_import_the_rules() -> None:
    script = """
import sys
from shardnet.cluster.generation.forgery import Options, describe_forgery, forgery_fields
describe_forgery(Options()), forgery_fields(Options())
sys.exit("consensus" in sys.modules)
"""
    subprocess.run([sys.executable, "-c", script], check=True)


def test_quorum_is_omitted_if_it_equals_the_number_of_colluding_validators() -> None:
    text = describe_forgery(Options(nodes=4, validators_per_node=3, shards=3, committees="sampled"))
    assert text.splitlines()[0].endswith("if 3 of 12 validators with equal stakes collude")
