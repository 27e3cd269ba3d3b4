"""Stores the settings of `up --save` (docs/decisions/settings.md).

Nodes read them from their own `node.toml`. `saved-settings.json` holds them for the files that `up` writes later:
those of `--fresh`, and of a node whose folder was deleted.
"""

from __future__ import annotations

import json
import os
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from primitives.errors import StartupRefused, UserError
from primitives.settings.config_text import parse_config
from primitives.support.disks import disk_remedy
from primitives.support.json_files import read_json
from shardnet.cluster.generation.configs import edit_config, without_temporary
from shardnet.cluster.generation.toml_edits import remove_setting, set_values
from shardnet.cluster.layout import Layout, Options, replace_file
from shardnet.cluster.settings.names import HOSTS, LISTS, OPTIONS, PATH_LISTS, SAVABLE, Value
from shardnet.cluster.settings.values import read_configured

SAVED_FILE = "saved-settings.json"


def read_saved(layout: Layout) -> dict[str, Any]:
    """Return the saved settings that this release knows. Raise `StartupRefused` if their file is damaged."""
    path = _path(layout)
    try:
        saved = read_json(path)
        if not isinstance(saved, dict):
            raise ValueError("it is not a JSON object")
        known = {name: value for name, value in saved.items() if name in SAVABLE}
        if wrong := [name for name, value in known.items() if not _has_right_type(name, value)]:
            raise ValueError(f"{wrong[0]} has the wrong type")
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        remedy = disk_remedy(error, "delete it, and give the settings again with --save")
        raise StartupRefused(f"{path} cannot be used ({error}): {remedy}") from error
    return known


def require_saved_paths(layout: Layout, options: Options, replaced: Collection[str], *, is_new: bool) -> None:
    """Raise `StartupRefused` if a node would get a saved compiler or ABI that it cannot use. Those in `replaced` do not count."""
    saved = read_saved(layout)
    for name in PATH_LISTS:
        for path in () if name in replaced else saved.get(name, ()):
            is_used = is_new or any(_gets(layout, node, name, path) for node in options.here)
            if is_used and (problem := _problem_of(name, path)):
                option = OPTIONS[name]
                raise StartupRefused(
                    f"the saved {option} {path} {problem}: restore it, replace it with {option} PATH --save, or add --forget {name}"
                )


def check_paths(name: str, paths: Collection[str]) -> None:
    """Raise `UserError` if a node would refuse these paths for one of the `PATH_LISTS`."""
    if paths and name == "compilers":
        from node.verification.compilers import find_compilers  # slow to import

        find_compilers(map(Path, paths))
    elif paths:
        from shardnet.client.abis import load_abis  # `down` does not need it

        load_abis([Path(path) for path in paths])


def change_saved(layout: Layout, options: Options, values: Mapping[str, Value], forgotten: Collection[str]) -> None:
    """Save `values` and remove the `forgotten` settings, for all nodes. Raise `InvalidConfig` if a node's file cannot be used."""
    before = read_saved(layout)

    def edit(text: str) -> str:
        text = without_temporary(text)
        for name in (*forgotten, *values):
            value: Any = values.get(name)
            if name == HOSTS:
                # The file may have other names, such as those by which commands reach the machines of a network.
                others = [host for host in parse_config(text).get(HOSTS, ()) if host not in before.get(HOSTS, ())]
                value = list(dict.fromkeys([*others, *(value or ())])) or None
            text = remove_setting(text, name) if value is None else set_values(text, {(name,): value})
        return text

    for node in options.here:
        edit_config(layout.config(node), edit)
    if saved := {name: value for name, value in before.items() if name not in forgotten} | dict(values):
        replace_file(_path(layout), json.dumps(saved, indent=2, sort_keys=True) + "\n")
    else:
        _path(layout).unlink(missing_ok=True)


def _problem_of(name: str, path: str) -> str | None:
    """Return why a node would refuse to start with a saved path, or None."""
    if not os.path.exists(path):
        return "does not exist"
    try:
        check_paths(name, [path])
    except UserError as error:
        return f"does not work ({error})"
    return None


def _gets(layout: Layout, node: int, name: str, path: str) -> bool:
    """Return whether a node's file lists a saved path, or will once it is written again."""
    listed = read_configured(layout, node).get(name)
    return not layout.config(node).exists() or (isinstance(listed, list) and path in listed)


def _has_right_type(name: str, value: object) -> bool:
    if name in LISTS:
        return isinstance(value, list) and all(isinstance(each, str) for each in value)
    return isinstance(value, str | int)


def _path(layout: Layout) -> Path:
    return layout.folder / SAVED_FILE
