"""Saves settings in a network's folder (docs/contributing/decisions/settings.md#saved-settings).

Nodes read them from their own `node.toml`, where an operator may give one node another value. `saved-settings.json` holds them for the
files that `start` writes later: those of `--fresh`, and of a node whose folder was deleted.
"""

from __future__ import annotations

import os
from collections.abc import Collection
from functools import partial

from primitives.errors import StartupRefused, UserError
from shardnet.cluster.generation.configs import edit_config, read_configured, with_settings
from shardnet.cluster.layout import NODE_OPTIONS, Layout, Options, changed_settings, flag, is_copied, write_options
from shardnet.cluster.settings.changes import PATH_LISTS, Changes, check_paths
from shardnet.cluster.settings.closed import ACCESS, change_config, closings, network_settings
from shardnet.cluster.settings.file import read_saved, update_saved

_HOSTS = "allowed_hosts"


def save_settings(layout: Layout, options: Options, changes: Changes) -> None:
    """Save the changes for all nodes. `options` must already have them. Raise `InvalidConfig` if a node's file cannot be used."""
    if not changes:
        return
    changes = changes | {name: changed_settings(options).get(name) for name in NODE_OPTIONS if name in changes}
    for node in options.here:
        edit_config(layout.config(node), partial(with_settings, values=changes_of_node(layout, node, changes)))
    update_saved(layout.folder, changes)
    if not is_copied(layout):
        write_options(layout, options)


def save_closings(layout: Layout, options: Options, changes: Changes) -> None:
    """Save only those of the changes that close something. Call this before writing a listen address, in case the command is killed."""
    names = [name for name in ACCESS if name in changes]
    for node in options.here:
        if found := read_configured(layout.config(node)):
            change_config(layout.config(node), closings(changes_of_node(layout, node, changes), found, names))
    update_saved(layout.folder, closings(changes, network_settings(layout), names))


def changes_of_node(layout: Layout, node: int, changes: Changes) -> Changes:
    """Return the changes for a node's file. It keeps the host names that were never saved, such as those of the network's machines."""
    listed = read_configured(layout.config(node)).get(_HOSTS)
    if _HOSTS not in changes or not isinstance(listed, list):
        return changes
    saved = read_saved(layout.folder).get(_HOSTS, ())
    new = changes[_HOSTS] or []
    others = [host for host in listed if host not in saved and host not in new]
    return changes | {_HOSTS: [*others, *new] or None}


def require_saved_paths(layout: Layout, options: Options, replaced: Collection[str], *, is_new: bool) -> None:
    """Raise `StartupRefused` if a node would get a saved compiler or ABI that it cannot use. Those in `replaced` do not count."""
    saved = read_saved(layout.folder)
    for name in PATH_LISTS:
        for path in () if name in replaced else saved.get(name, ()):
            is_used = is_new or any(_gets(layout, node, name, path) for node in options.here)
            if is_used and (problem := _problem_of(name, path)):
                option = flag(name)
                raise StartupRefused(
                    f"the saved {option} {path} {problem}: restore it, replace it with {option} PATH, or add --forget {name}"
                )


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
    listed = read_configured(layout.config(node)).get(name)
    return not layout.config(node).exists() or (isinstance(listed, list) and path in listed)
