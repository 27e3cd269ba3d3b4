"""Carries what a folder's settings have closed over to the backup that replaces it."""

from __future__ import annotations

import ipaddress
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from primitives.errors import StartupRefused
from primitives.settings.config_text import parse_config
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.cluster.generation.configs import edit_config, node_folders, read_configured
from shardnet.cluster.generation.toml_edits import set_values
from shardnet.cluster.layout import Layout, Options, changed_settings, is_copied, node_options, read_options, write_options
from shardnet.cluster.settings.changes import Changes
from shardnet.cluster.settings.closed import ACCESS, LAST_START_FILE, change_config, closings, closings_of_others, network_settings
from shardnet.cluster.settings.file import read_saved, update_saved

_HOST = "listen_host"
_DEFAULT_HOST = Options().listen_host
_WILDCARDS = ("0.0.0.0", "::")


def keep_closed(folder: Path, draft: Path) -> list[str]:
    """Change the settings in `draft` that would open something which is closed in `folder`. Return their names.

    The usual reason for a restore is a damaged or missing file, so the remaining files of `folder` stand in for it.
    """
    present = Layout(folder)
    unsaved: dict[str, Any] = {}
    with suppress(*UNUSABLE):  # Only a folder that an earlier release started last has this file.
        unsaved = dict(read_json(folder / LAST_START_FILE)["unsaved"])
    nodes = list(filter(None, (read_configured(each / "node.toml") for each in node_folders(present))))
    network = network_settings(present)
    if nodes:
        network.setdefault(_HOST, nodes[0].get(_HOST, _DEFAULT_HOST))
    kept: set[str] = set()
    with suppress(StartupRefused):
        kept |= _close_network(network, Layout(draft), unsaved)
    for config in (draft / "node.toml", *draft.glob("node-*/node.toml")):
        if not (found := read_configured(config)):
            continue
        own = read_configured(folder / config.relative_to(draft))
        changes = closings(own, found) if own else _closings_of_lost_node(network, nodes, found)
        changes |= closings(unsaved, found | changes, unsaved.keys() & set(ACCESS))
        if _is_wider(found.get(_HOST, _DEFAULT_HOST), host := own.get(_HOST, _DEFAULT_HOST) if own else network.get(_HOST)):
            changes[_HOST] = host
        change_config(config, changes)
        kept |= changes.keys()
    return sorted(kept)


def _closings_of_lost_node(network: dict[str, Any], nodes: list[dict[str, Any]], found: dict[str, Any]) -> Changes:
    """Return the changes for a node that has no present file. Under Compose, only the other `nodes` remember what is closed."""
    changes = closings_of_others(nodes, found)
    if network:
        # A node's host names include those of the network's machines, which are never saved.
        changes |= closings(network, found | changes, [name for name in ACCESS if name != "allowed_hosts"])
    return changes


def _close_network(wanted: dict[str, Any], restored: Layout, unsaved: dict[str, Any]) -> set[str]:
    """Change the files from which `start` writes the configurations of new nodes. Return the saved settings that change."""
    found = read_options(restored)
    if not wanted or found is None:
        return set()
    saved = changed_settings(found) | read_saved(restored.folder)
    changes = closings(wanted, saved)
    changes |= closings(unsaved, saved | changes, unsaved.keys() & set(ACCESS))
    update_saved(restored.folder, changes)
    closed = replace(found, **node_options(changes))
    if is_copied(restored):
        return set(changes)
    if _is_wider(found.listen_host, wanted.get(_HOST)):
        closed = replace(closed, listen_host=wanted[_HOST])
        for config in filter(read_configured, map(restored.config, found.here)):
            edit_config(config, partial(_with_peer_host, old=found.dial_host, new=closed.dial_host))
    if closed != found:
        write_options(restored, closed)
    return set(changes)


def _with_peer_host(text: str, old: str, new: str) -> str:
    peers = enumerate(parse_config(text).get("peers", ()))
    return set_values(text, {("peers", place, "host"): new for place, peer in peers if peer["host"] == old})


def _is_wider(host: object, other: object) -> bool:
    """Return whether listening on `host` could let in other machines that `other` keeps out."""
    with suppress(ValueError):
        if ipaddress.ip_address(str(host)).is_loopback:
            return False
    return host not in (other, "localhost") and isinstance(other, str) and other not in _WILDCARDS
