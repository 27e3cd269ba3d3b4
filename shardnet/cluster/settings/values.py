"""Reads the `TRACKED` settings from the environment and from the nodes' files, in the form that a node gives them."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from primitives.settings.config_text import parse_config
from primitives.settings.table import REQUIRED
from primitives.support.texts import read_text
from shardnet.cluster.generation.configs import without_temporary
from shardnet.cluster.layout import Layout
from shardnet.cluster.settings.names import PATH_LISTS, TRACKED, Value, variable_of

_REQUIRED = dict.fromkeys(REQUIRED, "unused")


def set_by_variables(environment: Mapping[str, str]) -> frozenset[str]:
    """Return the names of the settings that have a variable."""
    return frozenset(name for name in TRACKED if variable_of(name) in environment)


def read_configured(layout: Layout, node: int) -> dict[str, Any]:
    """Return the lasting settings in a node's file, with absolute paths. Return none if it is unreadable, which is reported elsewhere."""
    try:
        settings = parse_config(without_temporary(read_text(layout.config(node))))
    except (OSError, ValueError):
        return {}
    for name in PATH_LISTS:
        if isinstance(paths := settings.get(name), list):
            settings[name] = [os.path.abspath(layout.node(node) / path) if isinstance(path, str) else path for path in paths]
    return {name: value for name, value in settings.items() if name in TRACKED}


def resolve(configured: Mapping[str, Any], environment: Mapping[str, str]) -> dict[str, Value]:
    """Return the value of every setting, from its variable, `configured` or its default. Raise `InvalidConfig` if one is invalid."""
    from node.config import load_config  # slow to import

    overridden = set_by_variables(environment)
    variables = {variable_of(name): environment[variable_of(name)] for name in overridden}
    config = load_config(None, variables, _REQUIRED | {name: value for name, value in configured.items() if name not in overridden})
    values = config.model_dump(mode="json", include=set(TRACKED))
    return values | {name: [os.path.abspath(path) for path in values[name]] for name in PATH_LISTS}
