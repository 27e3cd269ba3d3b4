"""Edits the nodes' configuration files. Operators may edit these files too, so all other settings and comments are preserved."""

from __future__ import annotations

import re
import stat
from collections.abc import Callable, Mapping
from pathlib import Path

from primitives.errors import InvalidConfig
from primitives.settings.config_text import parse_config
from primitives.support.disks import disk_remedy
from primitives.support.json_files import UNUSABLE
from primitives.support.texts import read_text
from shardnet.cluster.generation.toml_edits import add_setting, comment_out
from shardnet.cluster.layout import Layout, Options, flag, replace_file

TEMPORARY = "  # the next shardnet up removes this line"
"""Comment that marks a setting which `shardnet up` wrote for the current run only."""
_TEMPORARY_LINE = re.compile(rf"^\w+ = .*{TEMPORARY}\r?\n", re.MULTILINE)


def without_temporary(text: str) -> str:
    """Return a configuration without the settings that `shardnet up` wrote for one run."""
    return _TEMPORARY_LINE.sub("", text)


def edit_config(path: Path, edit: Callable[[str], str]) -> None:
    """Apply `edit` to a configuration file's text, preserving permissions and links. Raise `InvalidConfig` if the file is unusable."""
    try:
        old = read_text(path)
        mode = stat.S_IMODE(path.stat().st_mode)
        new = edit(old)
    except UNUSABLE as error:
        remedy = disk_remedy(error, "correct it, or move it aside and start again")
        raise InvalidConfig("", f"{path} cannot be used ({error}): {remedy}") from error
    if new != old:
        replace_file(path.resolve(), new, mode)


def update_configs(layout: Layout, options: Options, personas: Mapping[int, str], log_format: str | None = None) -> list[str]:
    """Write log settings and personas (deliberate misbehaviours) into each node's config file, replacing any earlier personas.

    Return warnings for the user, for example if a file's ports differ from `options`. Raise `InvalidConfig` if a file cannot be read.
    """
    warnings: list[str] = []
    for node in options.here:

        def edit(text: str, node: int = node) -> str:
            text = without_temporary(text)
            settings = parse_config(text)
            if "persona" in settings:
                text = comment_out(text, "persona")
                again = f"--persona {settings['persona']}@{node}"
                warnings.append(f"the persona in {layout.config(node)} is now a comment: to use it with start, add {again}")
            for name, port in (("rpc_port", options.rpc_port_of(node)), ("metrics_port", options.metrics_port + node)):
                if options.only is None and settings.get(name, port) != port:
                    why = f"{name} in {layout.config(node)} is {settings[name]}, but commands look for the node at {port}"
                    warnings.append(f"{why}: restore it, and change ports with start {flag(name)}")
            if "log_file" not in settings:
                text = add_setting(text, "log_file", layout.log(node).name)
            if log_format is not None and "log_format" not in settings:
                text = add_setting(text, "log_format", log_format, TEMPORARY)
            return add_setting(text, "persona", personas[node], TEMPORARY) if node in personas else text

        edit_config(layout.config(node), edit)
    return warnings
