"""Every contract scenario ends with a report that adds up when any one parameter is at either end of its range."""

import pytest

from shardnet.apps.scenarios.packs import NAMES, OF_CONTRACTS
from shardnet.apps.scenarios.parameters import declared
from shardnet.apps.scenarios.script import built_in
from tests.shardnet.apps.scenarios.runs import run_scenario


def ends(setting):
    """Return the values at both ends of a range. A list is a division of 100 %, so its first item is the lowest or the highest."""
    lowest, highest = setting.parameter.lowest, setting.parameter.highest
    if isinstance(setting.default, tuple):
        return [(end, 100 - end) if end < 100 else (end,) for end in (lowest, highest)]
    return [lowest, highest]


CASES = [
    (name, f"{each.name}={each.show(end)}")
    for name in OF_CONTRACTS
    for each in declared(built_in(name).module).values()
    for end in ends(each)
]


@pytest.mark.release
@pytest.mark.parametrize(("name", "assignment"), CASES)
def test_scenario_reports_a_result_at_each_end_of_a_range(name, assignment):
    parameter, _, value = assignment.partition("=")
    assert run_scenario(name, assignment).outcome.parameters[parameter] == value


@pytest.mark.parametrize("name", NAMES)
def test_every_default_is_within_its_range(name):
    for setting in declared(built_in(name).module).values():
        assert setting.parse(setting.show(setting.default)) == setting.default
