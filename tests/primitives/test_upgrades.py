"""Names and order of block versions, and the features that an upgrade may change."""

import pytest

from primitives.forks import GENESIS_VERSION, UPGRADES
from primitives.parameters import Parameters
from primitives.rules import BLOCK_RULES, VERSIONS, BlockRules, Rules
from primitives.upgrades import in_force, parse_version, upgrade_error, version_name

KEPT_AT_GENESIS = {
    "draft": "It identifies the genesis file.",
    "has_osaka": "It says whether the genesis file has a schedule. An upgrade names its fork.",
    "has_free_edits": "Tools were told at the start which controls the network has.",
    "shows_executed_calls": "Released rollup verifiers take it from the genesis rules. They would misread a false batch, and let it pass.",
    "has_rollup_fee_floor": "Replay would prove honest open batches wrong.",
}
"""The features of `Rules` that differ between versions which an upgrade connects, each with the reason not to change it."""


def test_every_difference_that_an_upgrade_crosses_follows_the_block_or_is_declared_to_stay():
    later = [rules for number, rules in VERSIONS.items() if number > 1]
    assert {name for name in Rules._fields if len({getattr(rules, name) for rules in later}) > 1} == set(KEPT_AT_GENESIS)
    assert not set(Rules._fields) & set(BlockRules._fields)
    assert set(BLOCK_RULES) == set(VERSIONS)


@pytest.mark.parametrize("version", UPGRADES)
def test_version_number_and_name_identify_rules_and_fork(version):
    assert divmod(version, 10) == (UPGRADES[version].rules_version, UPGRADES[version].fork.number)
    assert parse_version(version_name(version)) == parse_version(f" {version_name(version).upper().replace(', ', ',')} ") == version


@pytest.mark.parametrize("name", ["", "osaka", "31", "rules 3", "rules 24, osaka", "rules 3, cancun", "rules 2, prague"])
def test_unknown_name_is_rejected_with_an_example(name):
    with pytest.raises(ValueError, match="rules 3, osaka"):
        parse_version(name)


@pytest.mark.parametrize(
    ("genesis", "before", "timestamp", "allowed"),
    [
        ({"rules_version": 1}, 1, 0, {11, 12}),
        ({"rules_version": 1}, 11, 0, {12}),
        ({"rules_version": 2}, 1, 0, {21, 22, 30, 31, 32, 40, 41, 42, 50, 51, 52}),
        ({"rules_version": 2}, 21, 0, {22, 31, 32, 41, 42, 51, 52}),
        ({"rules_version": 2}, 22, 0, {32, 42, 52}),
        ({"rules_version": 2}, 30, 0, {31, 32, 40, 41, 42, 50, 51, 52}),
        ({"rules_version": 3}, 1, 0, {32, 41, 42, 51, 52}),
        ({"rules_version": 3}, 32, 0, {42, 52}),
        ({"rules_version": 3}, 41, 0, {42, 51, 52}),
        ({"rules_version": 3}, 42, 0, {52}),
        ({"rules_version": 4}, 1, 0, {42, 51, 52}),
        ({"rules_version": 4}, 52, 0, set()),
        ({"rules_version": 5}, 1, 0, {52}),
        ({"rules_version": 3, "osaka_time": 100}, 1, 99, {31, 32, 40, 41, 42, 50, 51, 52}),
        ({"rules_version": 3, "osaka_time": 100}, 1, 100, {32, 41, 42, 51, 52}),
        ({"rules_version": 3, "osaka_time": 100, "amsterdam_time": 200}, 31, 199, {32, 41, 42, 51, 52}),
        ({"rules_version": 3, "osaka_time": 100, "amsterdam_time": 200}, 31, 200, {42, 52}),
    ],
    ids=str,
)
def test_upgrade_must_advance_the_rules_or_the_fork_and_set_back_neither(genesis, before, timestamp, allowed):
    assert {after for after in range(256) if not upgrade_error(Parameters(**genesis), before, after, timestamp)} == allowed
    assert all(after > before for after in allowed), "nodes compare versions as numbers"


def test_genesis_schedule_continues_after_an_upgrade():
    parameters = Parameters(rules_version=3, osaka_time=100, amsterdam_time=200)
    assert [in_force(parameters, 31, time).fork.name for time in (0, 199, 200)] == ["osaka", "osaka", "amsterdam"]
    assert str(in_force(parameters, GENESIS_VERSION, 0)) == "rules 3, prague"
