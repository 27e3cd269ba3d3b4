"""`shardnet scenario run --compare`: runs a scenario once per value, and prints, saves and draws the results."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import click

from primitives.errors import InvalidConfig
from shardnet.apps.scenarios.comparison import Comparison, Results
from shardnet.apps.scenarios.parameters import AMOUNT_UNITS, Setting, Value
from shardnet.apps.scenarios.playing import Outcome, PlayOptions
from shardnet.apps.scenarios.report import COIN
from shardnet.apps.scenarios.script import Script
from shardnet.cli.apps.scenario_parameters import parse_comparison
from shardnet.cli.options import print_json
from shardnet.cli.staking.chart import Axis, Lines, draw_chart, number_axis, require_svg_name

Play = Callable[[PlayOptions, str], Outcome]
"""Runs a scenario with the given options, and prints the given heading before its narration."""


def compare(
    play: Play, script: Script, options: PlayOptions, assignments: Sequence[str], *, table: Path | None, chart: Path | None, as_json: bool
) -> Comparison:
    """Run the comparison that the --compare `assignments` describe, print it, and write the CSV file and the chart if they are given."""
    setting, values = parse_comparison(script, assignments, dict(options.parameters))
    _check_files(table, chart)
    outcomes: dict[Value, Outcome] = {}
    for value in values:
        heading = f"== {setting.name}={setting.show(value)}"
        outcomes[value] = play(replace(options, parameters={**options.parameters, setting.name: value}), heading)
        if not as_json:
            click.echo("\n" + "\n".join(outcomes[value].story_lines()))
    comparison = Comparison(options.name, setting, outcomes)
    if as_json:
        print_json(comparison.as_json())
    else:
        click.echo("\n".join(["== comparison", *comparison.lines()]))
    for path, text in ((table, Comparison.as_csv), (chart, _as_chart)):
        if path is not None:
            path.write_text(text(comparison), encoding="utf-8")
            click.echo(f"wrote {path}", err=True)
    return comparison


def _check_files(table: Path | None, chart: Path | None) -> None:
    """Reject unusable file names now, because a comparison can take minutes."""
    require_svg_name(chart)
    for option, path in (("--csv", table), ("--chart", chart)):
        if path is not None:
            _require_writable(option, path)
    if table is not None and chart is not None and table.resolve() == chart.resolve():
        raise InvalidConfig("--chart", "the chart would overwrite the CSV file: give them different names")


def _require_writable(option: str, path: Path) -> None:
    """Raise InvalidConfig if the file cannot be created. Click has already checked a file that exists."""
    if not os.path.isdir(path.parent):
        raise InvalidConfig(option, f"the folder {path.parent} does not exist: create it, or choose another path")
    if os.path.exists(path) and not path.is_dir():
        return
    try:
        path.open("a", encoding="utf-8").close()
    except OSError as error:
        raise InvalidConfig(option, f"{path} cannot be written ({error.strerror}): choose another path") from error
    path.resolve().unlink()


def _as_chart(comparison: Comparison) -> str:
    """Draw one panel per result table and one line per row, with the parameter on the horizontal axis."""
    values = list(comparison.outcomes)
    order = sorted(range(len(values)), key=lambda place: (values[place],))

    def in_coins(results: Results) -> Lines:
        return {actor: [amounts[place] / COIN for place in order] for actor, amounts in results.items()}

    panels = {title: in_coins(results) for title, results in comparison.results().items()}
    title = f"Scenario {comparison.name}: results by {comparison.setting.name}"
    return draw_chart(title, panels, _axis(comparison.setting, [values[place] for place in order]))


def _axis(setting: Setting, values: Sequence[Value]) -> Axis:
    """Return an axis to scale for numbers, and an evenly divided axis for lists such as 50/30/20."""
    unit = setting.parameter.unit
    label = unit if unit == setting.name else f"{setting.name} ({unit})"
    numbers = [value for value in values if not isinstance(value, tuple)]
    if numbers:
        scale = COIN if unit in AMOUNT_UNITS else 1
        return number_axis([number / scale for number in numbers], label)
    places = [(place + 0.5) / len(values) for place in range(len(values))]
    return Axis(dict(zip(places, map(setting.show, values), strict=True)), places, label)
