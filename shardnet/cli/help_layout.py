"""The layout of --help: options under headings, plain defaults, and examples that are not wrapped."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

import click

if TYPE_CHECKING:
    from click.types import OptionHelpExtra

OTHER_OPTIONS = "Other options"
_NO_WRAP = "\b\n"
"""Click prints a paragraph that starts with this marker as it is written."""
_USAGE_COLUMNS = 30
"""Width of the column with the options' names, which is the most that click allows. It aligns the descriptions of all sections."""


class CommandWithSections(click.Command):
    """A command whose --help lists its options by subject.

    `sections` gives the options under each heading, by any of their names. Similar commands can share it, because an option that the
    command lacks is skipped. Options without a heading come last.
    """

    def __init__(self, *arguments: Any, sections: Mapping[str, Sequence[str]], **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        self.sections = sections

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        remaining = [each for each in self.get_params(ctx) if isinstance(each, click.Option)]
        for heading, names in self.sections.items():
            options = [each for name in names for each in remaining if name in each.opts]
            remaining = [each for each in remaining if each not in options]
            _write_section(heading, options, ctx, formatter)
        _write_section(OTHER_OPTIONS, remaining, ctx, formatter)


def _write_section(heading: str, options: Sequence[click.Option], context: click.Context, formatter: click.HelpFormatter) -> None:
    records = [record for each in options if (record := each.get_help_record(context))]
    if records:
        with formatter.section(heading):
            formatter.write_dl([(usage.ljust(_USAGE_COLUMNS), description) for usage, description in records])


def with_readable_help(command: click.Command) -> click.Command:
    """Adjust the --help of a command and its subcommands, and return `command`.

    Examples, which users paste, are not wrapped. The summaries of subcommands are not truncated, and no default is in parentheses.
    """
    if command.epilog is not None:
        command.epilog = _NO_WRAP + command.epilog.removeprefix(_NO_WRAP)
    for option in command.params:
        if isinstance(option, click.Option) and isinstance(option.show_default, str):
            option.get_help_extra = partial(_with_plain_default, option, option.show_default)  # type: ignore[method-assign]
    for each in command.commands.values() if isinstance(command, click.Group) else ():
        each.short_help = with_readable_help(each).get_short_help_str(limit=sys.maxsize)
    return command


def _with_plain_default(option: click.Option, default: str, ctx: click.Context) -> OptionHelpExtra:
    """Return the notes that follow an option's help. Click would put a default that is given as text in parentheses."""
    extra = type(option).get_help_extra(option, ctx)
    extra["default"] = default
    return extra
