"""Keeps access closed where a folder would go back to older settings (docs/contributing/decisions/settings.md#closed-stays-closed)."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from primitives.errors import InvalidConfig, StartupRefused
from primitives.settings.origins import ANY_ORIGIN
from primitives.settings.retention import KEEP_ALL, parse_keep, resembles_months
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.cluster.environment import SHARED
from shardnet.cluster.generation.configs import edit_config, node_folders, read_configured, with_settings
from shardnet.cluster.layout import Layout, changed_settings, read_options
from shardnet.cluster.settings.changes import Changes, effective_values
from shardnet.cluster.settings.file import read_saved, update_saved

ACCESS = ("faucet", "dev_controls", "allow_origin", "allowed_hosts", "unlimited_clients", "abi", "compilers", "keep")
"""Settings that permit something: to clients or, in the case of `keep`, to pruning."""
OPEN_BY_DEFAULT = ("faucet", "dev_controls", "allow_origin")
"""Settings whose defaults permit something, so that losing a value could open it."""
LAST_START_FILE = "last-start.json"
"""The file in which earlier releases recorded the settings of a start without saving them."""
_SWITCH_ORDER = (False, None, True)


def closings(wanted: Mapping[str, Any], found: Mapping[str, Any], names: Iterable[str] = ACCESS) -> Changes:
    """Return the `wanted` value of each setting in which `found` permits something more. An invalid value is skipped."""
    changes = {}
    for name in names:
        if wanted.get(name) == found.get(name):
            continue
        with suppress(InvalidConfig, ValueError):
            value = _value(wanted, name)
            if _permits_more(name, _value(found, name), value):
                changes[name] = value if name in wanted else None
    return changes


def closings_of_others(others: Iterable[Mapping[str, Any]], found: Mapping[str, Any]) -> Changes:
    """Return the changes for a node without earlier settings: whatever is open by default, but closed in any of the `others`."""
    changes: Changes = {}
    for other in others:
        changes |= closings(other, {**found, **changes}, OPEN_BY_DEFAULT)
    return changes


def _value(settings: Mapping[str, Any], name: str) -> Any:
    value = effective_values({name: settings.get(name)})[name]
    if name == "keep" and (value is None or resembles_months(value)):
        return KEEP_ALL
    return value


def _permits_more(name: str, value: Any, other: Any) -> bool:
    if name == "keep":
        return _kept_seconds(value) < _kept_seconds(other)
    if isinstance(value, list):
        return ANY_ORIGIN not in other and not set(value) <= set(other)
    return _SWITCH_ORDER.index(value) > _SWITCH_ORDER.index(other)


def _kept_seconds(keep: str) -> float:
    return math.inf if keep == KEEP_ALL else parse_keep(keep)


def network_settings(layout: Layout) -> dict[str, Any]:
    """Return the listen address and the saved settings that a new node of the folder would get. Skip the files that are damaged."""
    settings: dict[str, Any] = {}
    with suppress(StartupRefused):
        if (options := read_options(layout)) is not None:
            settings = changed_settings(options) | {"listen_host": options.listen_host}
    with suppress(StartupRefused):
        settings |= read_saved(layout.folder)
    return settings


def change_config(config: Path, changes: Changes) -> None:
    """Write the changes into a node's file. Raise `InvalidConfig` if it cannot be used."""
    if changes:
        edit_config(config, partial(with_settings, values=changes))


def node_settings_by_file(layout: Layout) -> dict[Path, dict[str, Any]]:
    """Return the saved settings of each node in the folder, by the path of its file. Skip the files that are damaged."""
    configs = (folder / "node.toml" for folder in node_folders(layout))
    return {config: settings for config in configs if (settings := read_configured(config))}


def close_again(layout: Layout, before: Mapping[Path, Mapping[str, Any]], given: Collection[str]) -> list[str]:
    """Close in a new network's files what was closed in the files `before` --fresh, except the `given` settings. Return warnings."""
    kept: set[str] = set()
    for config, found in node_settings_by_file(layout).items():
        closed = closings(before[config], found) if config in before else closings_of_others(before.values(), found)
        changes = {name: value for name, value in closed.items() if name not in given}
        change_config(config, changes)
        kept |= changes.keys()
    return [f"the setting {name} of a deleted node.toml is carried over, so that --fresh opens nothing" for name in sorted(kept)]


def nodes_losing_history(layout: Layout, nodes: Iterable[int], keep: str | None) -> list[int]:
    """Return those of the `nodes` that have databases, and would prune more with `keep` than with their saved setting."""
    losing = []
    for node in nodes:
        saved = read_configured(layout.config(node)) or network_settings(layout)
        data = layout.node(node) / str(saved.get("data_dir", "."))
        if any(data.glob("*/CURRENT")) and closings(saved, {"keep": keep}, ["keep"]):
            losing.append(node)
    return losing


def adopt_last_start(layout: Layout) -> list[str]:
    """Save the unsaved settings of an earlier release's last start if they only close something, and delete their record.

    Return warnings about those that were saved, and about the others.
    """
    path = layout.folder / LAST_START_FILE
    if not path.exists():
        return []
    unsaved: Changes = {}
    with suppress(*UNUSABLE):  # No node ever depended on this file.
        unsaved = {name: value for name, value in dict(read_json(path)["unsaved"]).items() if name in SHARED}
    adopted = _only_closing(unsaved, network_settings(layout))
    update_saved(layout.folder, adopted)
    for config in filter(read_configured, (folder / "node.toml" for folder in node_folders(layout))):
        changes = _only_closing(unsaved, read_configured(config))
        change_config(config, changes)
        adopted |= changes
    path.unlink()
    warnings = [f"the setting {name} of the last start is now saved, so that a restart opens nothing" for name in adopted]
    if lost := sorted(unsaved.keys() - adopted.keys()):
        warnings.append(f"the last start did not save {', '.join(lost)}: if you still need that, give it once more")
    return warnings


def _only_closing(unsaved: Changes, stored: Mapping[str, Any]) -> Changes:
    """Return those of an earlier release's `unsaved` settings that permit less than the `stored` ones, and nothing more."""
    stored = {"allow_origin": ANY_ORIGIN, **stored}  # That was the default when the record was written.
    names = [name for name in ACCESS if name in unsaved]
    opened = closings(stored, unsaved, names)
    return closings(unsaved, stored, [name for name in names if name not in opened])
