"""Reads the changes that a command's variables and flags make to the saved settings."""

from __future__ import annotations

import os
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from primitives.settings.table import REQUIRED, SETTINGS
from primitives.support.paths import typed_path
from shardnet.cluster.environment import SHARED, variable_of

Changes = dict[str, Any]
"""New values of settings, by name. None removes a setting, so that its default applies."""

PATH_LISTS = tuple(each.name for each in SETTINGS if each.type == "paths")
_PLACEHOLDERS = dict.fromkeys(REQUIRED, "unused") | {"trusted_root": "0:0x" + "00" * 32}
"""Settings without which a node's loader would reject the others. `checkpoint_start` may rely on a saved `trusted_root`."""


def read_changes(environment: Mapping[str, str], flags: Mapping[str, Any], forgotten: Collection[str] = ()) -> Changes:
    """Return the changes that the variables, then --forget, and then the flags make. Raise `UserError` if no node would accept one."""
    changes: Changes = dict.fromkeys(forgotten) | dict(flags)
    if variables := {name: environment[variable_of(name)] for name in sorted(SHARED) if variable_of(name) in environment}:
        changes |= _parse_variables({name: text for name, text in variables.items() if name not in changes})
    for name in PATH_LISTS:
        if changes.get(name):
            check_paths(name, changes[name])
            changes[name] = [os.path.abspath(path) for path in changes[name]]
    return changes


def _parse_variables(texts: Mapping[str, str]) -> Changes:
    from node.config import load_config  # slow to import

    placeholders = {name: value for name, value in _PLACEHOLDERS.items() if name not in texts}
    config = load_config(None, {variable_of(name): text for name, text in texts.items()}, placeholders)
    return config.model_dump(mode="json", include=set(texts))


def effective_values(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that a node with these shared settings uses, including the defaults. Raise `InvalidConfig` if one is invalid."""
    from node.config import load_config  # slow to import

    present = {name: value for name, value in settings.items() if value is not None}
    values = load_config(None, {}, _PLACEHOLDERS | present).model_dump(mode="json", include={*SHARED, "persona"})
    return values | {"trusted_root": settings.get("trusted_root")}


def check_paths(name: str, paths: Collection[str | Path]) -> None:
    """Raise `UserError` if a node would reject these paths for one of the `PATH_LISTS`."""
    if name == "compilers":
        from node.verification.compilers import find_compilers  # slow to import

        find_compilers(map(typed_path, paths))
    else:
        from shardnet.client.abis import load_abis  # `stop` does not need it

        load_abis([typed_path(path) for path in paths])
