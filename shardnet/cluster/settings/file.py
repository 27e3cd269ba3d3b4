"""Reads and writes the file in which a network's folder holds its saved settings."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from primitives.errors import StartupRefused
from primitives.settings.origins import parse_origins
from primitives.settings.table import SETTINGS
from primitives.support.disks import disk_remedy
from primitives.support.json_files import read_json
from shardnet.client.files import replace_file

SAVED_FILE = "saved-settings.json"
_SAVED_TYPES = {each.name: each.type for each in SETTINGS if each.scope == "shared" and not each.is_one_time}


def read_saved(folder: Path) -> dict[str, Any]:
    """Return the saved settings that this release knows. Raise `StartupRefused` if their file is damaged."""
    try:
        saved = read_json(folder / SAVED_FILE)
        if not isinstance(saved, dict):
            raise ValueError("it is not a JSON object")
        known = {name: value for name, value in saved.items() if name in _SAVED_TYPES}
        if wrong := [name for name, value in known.items() if not _has_right_type(name, value)]:
            raise ValueError(f"{wrong[0]} has the wrong type")
        parse_origins(known.get("allow_origin", ()))
    except FileNotFoundError:
        return {}
    except (OSError, ValueError) as error:
        remedy = disk_remedy(error, "delete it, and give the settings again")
        raise StartupRefused(f"{folder / SAVED_FILE} cannot be used ({error}): {remedy}") from error
    return known


def _has_right_type(name: str, value: object) -> bool:
    if _SAVED_TYPES[name] != "scalar":
        return isinstance(value, list) and all(isinstance(each, str) for each in value)
    if name in ("faucet", "dev_controls"):
        return isinstance(value, bool)
    return isinstance(value, int if name.endswith("_max") else str)


def update_saved(folder: Path, changes: Mapping[str, object]) -> None:
    """Change the file of the saved settings. None removes a setting."""
    before = read_saved(folder)
    saved = {name: value for name, value in (before | dict(changes)).items() if value is not None}
    if saved != before:
        replace_file(folder / SAVED_FILE, json.dumps(saved, indent=2, sort_keys=True) + "\n")
