"""Updates the node configurations at each start, so that a node restarted by hand runs with the same settings."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping

import tomli_w

from primitives.errors import InvalidConfig
from primitives.texts import decode_text
from shardnet.cluster.layout import Layout, Options, replace_file

_SET_AT_START = ("persona", "log_file", "log_format")


def update_configs(layout: Layout, options: Options, personas: Mapping[int, str], log_format: str | None = None) -> None:
    """Update the log settings and the scripted misbehaviour ("persona") in each node's configuration file.

    Nodes that are not in `personas` become honest again. Raises `InvalidConfig` if a file cannot be read.
    """
    for node in options.here:
        path = layout.config(node)
        try:
            settings = tomllib.loads(decode_text(path.read_bytes()))
        except (OSError, ValueError) as error:
            raise InvalidConfig("", f"{path} cannot be used ({error}): correct it, or delete it and start again") from error
        changed = {name: value for name, value in settings.items() if name not in _SET_AT_START}
        changed["log_file"] = layout.log(node).name
        if log_format is not None:
            changed["log_format"] = log_format
        if node in personas:
            changed["persona"] = personas[node]
        if changed != settings:
            replace_file(path, tomli_w.dumps(changed))
