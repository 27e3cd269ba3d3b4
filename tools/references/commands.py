"""The reference of commands: the `--help` of each, with shared options described once."""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import Any, NamedTuple

import click

from shardnet.cli.develop.anvil import anvil
from shardnet.cli.help_layout import with_readable_help
from shardnet.cli.main import CONTEXT_SETTINGS, cli
from tools.references.markdown import page

_COLUMNS = 120
_COMMON_COMMANDS_MIN = 20
"""An option that this many commands share is described at the top of the page."""
_BORROWED_OPTIONS_MIN = 10
"""A command that shares this many other options with an earlier command refers to that one."""
_INTRO = """\
This page has each command's `--help`, but describes shared options only once. A command names those below its help.
See also the [exit codes](command-line.md#exit-codes)."""


class _Option(NamedTuple):
    """An option as `--help` shows it. Two commands share an option only if both its columns are equal."""

    usage: str
    description: str
    name: str


def contexts() -> Iterator[click.Context]:
    """Yield the context of every command and subcommand, in the order of `--help`."""
    settings: dict[str, Any] = dict(CONTEXT_SETTINGS)
    for name, command in (("shardnet", cli), ("shardnet-anvil", with_readable_help(anvil))):
        yield from _walk(click.Context(command, info_name=name, terminal_width=_COLUMNS, **settings))


def _walk(context: click.Context) -> Iterator[click.Context]:
    yield context
    group = context.command
    if not isinstance(group, click.Group):
        return
    for name in group.list_commands(context):
        if (command := group.get_command(context, name)) and not command.hidden:
            yield from _walk(click.Context(command, context, info_name=name))


def _options(context: click.Context) -> dict[click.Parameter, _Option]:
    """Return the visible options of a command, except `--help`."""
    records = {each: each.get_help_record(context) for each in context.command.params if isinstance(each, click.Option)}
    return {each: _Option(*record, name=_name(each)) for each, record in records.items() if record}


def _name(option: click.Option) -> str:
    return next((name for name in option.opts if name.startswith("--")), option.opts[0])


def _link(title: str, context: click.Context) -> str:
    return f"[{title}](#{context.command_path.replace(' ', '-')})"


def _text_block(text: str) -> str:
    return f"```text\n{text.rstrip()}\n```"


def _help_without(context: click.Context, omitted: Collection[_Option]) -> str:
    """Return a command's help without some options, and without `--help`. The command itself is not changed."""
    options = _options(context)
    command = copy.copy(context.command)
    command.params = [each for each in command.params if options.get(each) not in omitted]
    command.add_help_option = False
    return command.get_help(click.Context(command, context.parent, context.info_name, terminal_width=_COLUMNS))


def _common_section(common: Sequence[_Option]) -> str:
    formatter = click.HelpFormatter(width=_COLUMNS)
    formatter.write_dl([(option.usage, option.description) for option in common])
    intro = "Every command takes `-h` and `--help`. Many take some of these options:"
    return f"## Common options\n\n{intro}\n\n{_text_block(formatter.getvalue())}"


def _references(context: click.Context, earlier: Sequence[click.Context], common: Collection[_Option]) -> dict[str, list[_Option]]:
    """Return the options of a command that the page describes elsewhere, by the words that lead there."""
    options = list(_options(context).values())
    references = {"[Common options](#common-options)": [option for option in options if option in common]}
    for other in earlier:
        shared = set(_options(other).values()).difference(common)
        borrowed = [option for option in options if option in shared]
        if len(borrowed) >= _BORROWED_OPTIONS_MIN:
            references[f"Options as in {_link(other.command_path, other)}"] = borrowed
            break
    return {place: listed for place, listed in references.items() if listed}


def _section(context: click.Context, references: dict[str, list[_Option]]) -> str:
    level = "###" if context.parent and context.parent.parent else "##"
    omitted = [option for listed in references.values() for option in listed]
    lines = (f"{place}: {', '.join(f'`{option.name}`' for option in listed)}" for place, listed in references.items())
    return "\n\n".join([f"{level} {context.command_path}", _text_block(_help_without(context, omitted)), *lines])


def render() -> str:
    """Return the page."""
    found = list(contexts())
    uses = Counter(option for context in found for option in _options(context).values())
    common = [option for option, count in uses.items() if count >= _COMMON_COMMANDS_MIN]
    index = ", ".join(_link(each.command_path.split()[-1], each) for each in found[1:] if each.parent in (None, found[0]))
    sections = (_section(each, _references(each, found[:position], common)) for position, each in enumerate(found))
    return page("# Commands", _INTRO, index, _common_section(common), *sections)
