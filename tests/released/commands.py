"""The programs `shardnet` and `shardnet-anvil`: their commands, arguments and flags."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import click

from shardnet.cli.develop.anvil import anvil
from shardnet.cli.main import cli

_NAMES = {"integer range": "integer", "float range": "float"}


def describe() -> dict[str, Any]:
    """Return each command's parameters, keyed by the words that invoke it."""
    found = {words: _command(command) for words, command in _walk(cli, "shardnet", click.Context(cli))}
    return found | {"shardnet-anvil": _command(anvil)}


def _walk(command: click.Command, words: str, context: click.Context) -> Iterator[tuple[str, click.Command]]:
    yield words, command
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            found = command.get_command(context, name)
            assert found is not None, f"{words} lists {name} and does not have it"
            yield from _walk(found, f"{words} {name}", click.Context(found, parent=context))


def _command(command: click.Command) -> dict[str, Any]:
    """Describe flags by each spelling, and arguments by position, because their names appear only in the help."""
    arguments = [parameter for parameter in command.params if isinstance(parameter, click.Argument)]
    told = {f"argument {place}": parameter for place, parameter in enumerate(arguments, 1)}
    for parameter in command.params:
        if isinstance(parameter, click.Option):
            told |= dict.fromkeys((*parameter.opts, *parameter.secondary_opts), parameter)
    described = {name: _parameter(parameter) for name, parameter in told.items()}
    # An alias does not count as a separate required option.
    aliases = {name for parameter in command.params for name in parameter.opts[1:]}
    required = sorted(name for name, parameter in told.items() if parameter.required and name not in aliases)
    return described | ({"required": required} if required else {})


def _parameter(parameter: click.Parameter) -> dict[str, Any]:
    info = parameter.to_info_dict()
    kind = info["type"]
    told: dict[str, Any] = {"type": _NAMES.get(kind["name"], kind["name"])}
    if "choices" in kind:
        told["enum"] = sorted(map(str, kind["choices"]))
    for name, limit in (("minimum", kind.get("min")), ("maximum", kind.get("max"))):
        if limit is not None:
            told[name] = limit
    if info["envvar"]:
        told["environment"] = info["envvar"]
    if info["nargs"] != 1 or info.get("multiple"):
        told["several"] = True
    if info.get("is_flag"):
        told["takes"] = "no value"
    elif (default := _default(parameter, info)) is not None:
        told["default"] = default
    return told


def _default(parameter: click.Parameter, info: dict[str, Any]) -> str | None:
    """Return a parameter's default as text. For a default computed at run time, use the text from the help."""
    default = info["default"]
    if default is None and isinstance(parameter, click.Option) and isinstance(parameter.show_default, str):
        return parameter.show_default
    return f"{default:g}" if isinstance(default, float) else None if default is None else str(default)
