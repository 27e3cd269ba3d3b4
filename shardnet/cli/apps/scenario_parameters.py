"""Lists a scenario's parameters, and parses the --set and --compare options of `shardnet scenario run`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise

import click

from primitives.errors import InvalidConfig
from shardnet.apps.scenarios.parameters import InvalidParameter, Setting, Value, declared, find_setting
from shardnet.apps.scenarios.report import Cell, Table
from shardnet.apps.scenarios.script import Script
from shardnet.cli.options import print_json
from shardnet.client.hints import shell_word

COMPARED_VALUES_MAX = 8


def list_parameters(script: Script, as_json: bool) -> None:
    """Print the name, default, range, unit and meaning of each parameter of a scenario."""
    settings = declared(script.module).values()
    if as_json:
        print_json([_as_data(setting) for setting in settings])
    elif not settings:
        click.echo(f"Scenario {script.name} declares no parameters.")
    else:
        rows: list[tuple[Cell, ...]] = [
            (each.name, each.show(each.default), each.range, each.parameter.unit, each.parameter.meaning) for each in settings
        ]
        click.echo("\n".join(Table(("parameter", "default", "range", "unit", "meaning"), rows).lines()))


def _as_data(setting: Setting) -> dict[str, str]:
    parameter = setting.parameter
    return {
        "name": setting.name,
        "default": setting.show(setting.default),
        "lowest": setting.show(parameter.lowest),
        "highest": setting.show(parameter.highest),
        "unit": parameter.unit,
        "meaning": parameter.meaning,
    }


def parse_changes(script: Script, assignments: Sequence[str]) -> dict[str, Value]:
    """Return the values of the --set options by parameter name. Raise a UserError if any of them is invalid."""
    changes: dict[str, Value] = {}
    for assignment in assignments:
        setting, text = _split(script, "--set", assignment, "NAME=VALUE")
        if setting.name in changes:
            raise InvalidConfig("--set", f"{setting.name} is set twice: keep one value, or use --compare to try several")
        changes[setting.name] = setting.parse(text)
    return changes


def parse_comparison(script: Script, assignments: Sequence[str], changes: dict[str, Value]) -> tuple[Setting, list[Value]]:
    """Return the parameter and the values of --compare. Raise a UserError unless the scenario can run with every value."""
    if script.measures_network:
        raise InvalidConfig("--compare", f"each run of {script.name} changes the network for the next: use --set on a new network instead")
    if len(assignments) > 1:
        raise InvalidConfig("--compare", "only one parameter can be compared at a time: fix the others with --set")
    setting, text = _split(script, "--compare", assignments[0], "NAME=VALUE,VALUE")
    if setting.name in changes:
        raise InvalidConfig("--compare", f"{setting.name} is also given to --set: remove it there")
    if _may_split_a_number(setting, text):
        remedy = "write numbers as in 1000 or 2.5, and list them in ascending order, as in 500,1000"
        raise InvalidConfig("--compare", f"a comma in {text!r} may be part of a number, but commas separate the values: {remedy}")
    values = [setting.parse(item) for item in text.split(",")]
    if not 2 <= len(values) <= COMPARED_VALUES_MAX or len(set(values)) < len(values):
        raise InvalidConfig("--compare", f"give 2 to {COMPARED_VALUES_MAX} different values of {setting.name}, separated by commas")
    for value in values:
        script.configured(changes | {setting.name: value})
    return setting, values


def _may_split_a_number(setting: Setting, text: str) -> bool:
    """Return whether a comma in a list of values looks like a thousands separator or a decimal comma.

    An ascending list such as 1,500,2000 has no sign of that, and is taken as it stands.
    """
    has_mixed_spacing = re.search(r",\s|\s,", text) and re.search(r"\d,\d", text)
    has_leading_zero = re.search(r"\d,0\d", text)
    if has_mixed_spacing or has_leading_zero:
        return True
    items = text.split(",")
    values = [setting.parse(item) for item in items]
    if values in (sorted(values), sorted(values, reverse=True)):
        return False
    return any(_is_thousands(setting, first, second) for first, second in pairwise(items))


def _is_thousands(setting: Setting, first: str, second: str) -> bool:
    """Return whether two neighbouring items, such as 1 and 500, would together be a valid value with a thousands separator."""
    if not re.fullmatch(r"[1-9]\d{0,2},\d{3}(\.\d+)?", f"{first},{second}"):
        return False
    try:
        setting.parse(first + second)
    except InvalidParameter:
        return False
    return True


def _split(script: Script, option: str, assignment: str, form: str) -> tuple[Setting, str]:
    name, equals, text = assignment.partition("=")
    if not equals:
        command = f"shardnet scenario list {shell_word(script.name)}"
        raise InvalidConfig(option, f"{assignment!r} has no value: write {form}, with a name from {command}")
    return find_setting(script.module, script.name, name), text
