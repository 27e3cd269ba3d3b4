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
from shardnet.cluster.generation.configs import edit_config, read_configured
from shardnet.cluster.generation.toml_edits import set_values
from shardnet.cluster.layout import Layout, Options, changed_settings, is_copied, node_options, read_options, write_options
from shardnet.cluster.settings.closed import ACCESS, LAST_START_FILE, change_config, closings
from shardnet.cluster.settings.file import read_saved, update_saved

_HOST = "listen_host"
_DEFAULT_HOST = Options().listen_host
_WILDCARDS = ("0.0.0.0", "::")


def keep_closed(folder: Path, draft: Path) -> list[str]:
    """Change the settings in `draft` that would open something which is closed in `folder`. Return their names.

    A damaged or missing file in `folder` closes nothing.
    """
    present = Layout(folder)
    restored = Layout(draft)
    unsaved: dict[str, Any] = {}
    with suppress(*UNUSABLE):  # Only a folder that an earlier release started last has this file.
        unsaved = dict(read_json(folder / LAST_START_FILE)["unsaved"])
    kept: set[str] = set()
    with suppress(StartupRefused):
        kept |= _close_network(present, restored, unsaved)
    for config in (draft / "node.toml", *draft.glob("node-*/node.toml")):
        wanted = read_configured(folder / config.relative_to(draft))
        found = read_configured(config)
        if not wanted or not found:
            continue
        changes = closings(wanted, found)
        changes |= closings(unsaved, found | changes, unsaved.keys() & set(ACCESS))
        if _is_wider(found.get(_HOST, _DEFAULT_HOST), host := wanted.get(_HOST, _DEFAULT_HOST)):
            changes[_HOST] = host
        change_config(config, changes)
        kept |= changes.keys()
    return sorted(kept)


def _close_network(present: Layout, restored: Layout, unsaved: dict[str, Any]) -> set[str]:
    """Change the files from which `start` writes the configurations of new nodes. Return the saved settings that change."""
    wanted = read_options(present)
    found = read_options(restored)
    if wanted is None or found is None:
        return set()
    saved = changed_settings(found) | read_saved(restored.folder)
    changes = closings(changed_settings(wanted) | read_saved(present.folder), saved)
    changes |= closings(unsaved, saved | changes, unsaved.keys() & set(ACCESS))
    update_saved(restored.folder, changes)
    closed = replace(found, **node_options(changes))
    if is_copied(restored):
        return set(changes)
    if _is_wider(found.listen_host, wanted.listen_host):
        closed = replace(closed, listen_host=wanted.listen_host)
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
