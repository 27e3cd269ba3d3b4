"""Edits the nodes' configuration files. Operators may edit these files too, so all other settings and comments are preserved."""

from __future__ import annotations

import re
import stat
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from primitives.errors import InvalidConfig
from primitives.settings.config_text import parse_config
from primitives.support.disks import disk_remedy
from primitives.support.json_files import UNUSABLE
from primitives.support.texts import read_text
from shardnet.cluster.generation.toml_edits import add_setting, comment_out, remove_setting, set_values
from shardnet.cluster.layout import Layout, Options, flag, replace_file

TEMPORARY = "  # the next shardnet up removes this line"
"""Comment that marks a setting which `shardnet up` wrote for the current run only."""
_TEMPORARY_LINE = re.compile(rf"^\w+ = .*{TEMPORARY}\r?\n", re.MULTILINE)
_NODE_FILES = ("node.toml", "node.key", "node.id", "validator-keys.json", "node/CURRENT", "shard-*/CURRENT")
_OVERRIDDEN = "#overridden for this run# "
"""Prefix of the lines of a saved setting that `--no-save` overrides."""


def without_temporary(text: str) -> str:
    """Return a configuration as it is saved: without the settings for one run, and with those that they override."""
    return re.sub(f"(?m)^{_OVERRIDDEN}", "", _TEMPORARY_LINE.sub("", text))


def read_configured(path: Path, *, with_temporary: bool = False) -> dict[str, Any]:
    """Return the saved settings in a node's file. Return none if it is unreadable, which is reported elsewhere."""
    try:
        text = read_text(path)
        return parse_config(text if with_temporary else without_temporary(text))
    except (OSError, ValueError):
        return {}


def node_folders(layout: Layout) -> list[Path]:
    """Return the folders of the nodes, without a user's folders that have similar names, such as `node-client` or `node-18`."""
    named = [path for path in sorted(layout.folder.glob("node-*")) if re.fullmatch(r"node-(0|[1-9][0-9]?)", path.name)]
    return [path for path in named if any(any(path.glob(pattern)) for pattern in _NODE_FILES)]


def verifying_nodes(layout: Layout, options: Options) -> list[int]:
    """Return the nodes that have a compiler in this run."""
    return [node for node in options.here if read_configured(layout.config(node), with_temporary=True).get("compilers")]


def with_settings(text: str, values: Mapping[str, object]) -> str:
    """Return a configuration in which `values` are saved. None removes a setting."""
    text = without_temporary(text)
    for name, value in values.items():
        text = remove_setting(text, name) if value is None else set_values(text, {(name,): value})
    return text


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


def update_configs(layout: Layout, options: Options, personas: Mapping[int, str], unsaved: Mapping[str, object] | None = None) -> list[str]:
    """Write the `unsaved` settings and the personas (deliberate misbehaviours) into each node's config file, for this run only.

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
            for name, value in (unsaved or {}).items():
                if name in settings:
                    text = comment_out(text, name, _OVERRIDDEN)
                if value is not None:
                    text = add_setting(text, name, value, TEMPORARY)
            return add_setting(text, "persona", personas[node], TEMPORARY) if node in personas else text

        edit_config(layout.config(node), edit)
    return warnings
