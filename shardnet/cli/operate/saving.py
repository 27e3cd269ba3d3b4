"""The options --save and --forget of `start` and `up`, and the messages about settings that last for one start."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import click

from primitives.settings.retention import KEEP_ALL
from primitives.support.texts import printable
from shardnet.cli.options import stacked
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.settings.last_start import Start, record_start
from shardnet.cluster.settings.names import OF_ONE_CHAIN, PATH_LISTS, SAVABLE, WITH_SAVED_OPTION, can_save, spell, variable_of
from shardnet.cluster.settings.saved import change_saved, check_paths, require_saved_paths
from shardnet.cluster.settings.values import resolve, set_by_variables

saving_options = stacked(
    click.option(
        "--save",
        is_flag=True,
        help="Save --compiler, --abi, --engine, --log-format and variables such as SHARDNET_ALLOWED_HOSTS for later runs.",
    ),
    click.option(
        "--forget",
        multiple=True,
        type=click.Choice(sorted(SAVABLE)),
        metavar="SETTING",
        help="Remove a setting that --save has saved, such as compilers or allowed_hosts. May be repeated.",
    ),
)


@dataclass(frozen=True, slots=True)
class Saving:
    """The changes that one start makes to a network's saved settings."""

    values: dict[str, Any]
    """The `SAVABLE` settings to save."""
    given: dict[str, Any]
    """The fields of `Options` that the user gave, including the variables that --save treats like their options."""
    forgotten: tuple[str, ...]

    def check(self, layout: Layout, options: Options, *, is_new: bool) -> None:
        """Raise `StartupRefused` if the nodes could not start with the saved settings that remain."""
        require_saved_paths(layout, options, {*set_by_variables(os.environ), *self.forgotten}, is_new=is_new)

    def store(self, layout: Layout, options: Options) -> None:
        """Write the changes, and unset the saved variables, so that this start gets exactly the settings of the next one."""
        if self.values or self.forgotten:
            change_saved(layout, options, self.values, self.forgotten)
        for name in self.values:
            os.environ.pop(variable_of(name), None)

    def record(self, layout: Layout, options: Options, personas: Mapping[int, str], *, is_new: bool) -> Start | None:
        """Return the result of `record_start`."""
        dropped = {*self.forgotten, *(OF_ONE_CHAIN if is_new else ())}
        return record_start(layout, options, os.environ, personas, saved={*self.values, *self.given}, dropped=dropped)


def plan_saving(save: bool, forgotten: tuple[str, ...], given: dict[str, Any]) -> Saving:
    """Return the changes for these options, once the others are in the environment. Raise `UserError` for a value that no node accepts."""
    names = sorted(set_by_variables(os.environ).difference(forgotten, given, OF_ONE_CHAIN)) if save else []
    if not names:
        return Saving({}, given, forgotten)
    values: dict[str, Any] = resolve({}, {variable_of(name): os.environ[variable_of(name)] for name in names})
    for name in PATH_LISTS:
        check_paths(name, values[name])
    values["keep"] = values["keep"] or KEEP_ALL
    as_options = {name: values[name] for name in names if name in WITH_SAVED_OPTION}
    return Saving({name: values[name] for name in names if name in SAVABLE}, as_options | given, forgotten)


def print_start(start: Start) -> None:
    """Say whether verification is on and which settings are not saved, and warn of those that this start lacks."""
    click.echo(_verification(start))
    print_unsaved(start)


def print_unsaved(start: Start) -> None:
    """Say which settings are not saved, and warn of those that this start lacks."""
    for line in describe_unsaved(start):
        click.echo(printable(line))
    for name, value in sorted(start.missing.items()):
        remedy = _remedy(start, name)
        click.echo(
            printable(f"warning: the last start had {spell(name, value)}, but this one does not: if you need it, {remedy}"), err=True
        )


def describe_unsaved(start: Start) -> Iterator[str]:
    """Yield the lines that name the settings which the next start must be given again."""
    savable = [name for name in start.unsaved if can_save(name)]
    if savable:
        yield f"not saved for the next start, unless you give them with start --save: {_spelled(start, savable)}"
    if others := [name for name in start.unsaved if name not in savable]:
        yield f"for this start only, and never saved: {_spelled(start, others)}"


def _remedy(start: Start, name: str) -> str:
    # A list replaces the one before it, so the missing entries alone would displace the present ones.
    has_entries = any(isinstance(settings.get(name), list) and settings[name] for settings in start.nodes.values())
    restart = "restart with it together with the new values" if has_entries else "restart with it"
    return f"{restart}, and add --save to keep it" if can_save(name) else "give it at every start"


def _spelled(start: Start, names: Collection[str]) -> str:
    return ", ".join(spell(name, start.unsaved[name]) for name in sorted(names))


def _verification(start: Start) -> str:
    if not start.verifying:
        return "contract verification is off: --compiler turns it on"
    return "contract verification is on" + (
        "" if len(start.verifying) == len(start.nodes) else f", only at node {', '.join(start.verifying)}"
    )
