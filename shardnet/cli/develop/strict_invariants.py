"""Checks whether a project's foundry.toml turns on the kit's strict invariants (docs/guide/developing.md#strict-invariants)."""

from __future__ import annotations

import os
import tomllib
from pathlib import Path
from typing import Any

_GUIDE = "docs/guide/developing.md#strict-invariants"
UNSET_NOTE = f"with your foundry.toml, a false invariant can pass: see shardnet's {_GUIDE}"
_READING = (True, "true", "read", "read-write", "readwrite")
"""The values of `access` with which forge allows reading."""


def is_unset(path: Path) -> bool:
    """Return whether the foundry.toml at `path` lacks `strict_invariants` in the place where the kit reads it."""
    if not path.is_file():
        return False
    settings = _parse(path)
    if settings is None:
        return b"strict_invariants" not in path.read_bytes()
    return not isinstance(_setting(settings), bool)


def permission_note(path: Path) -> str | None:
    """Return a note if the foundry.toml at `path` turns on strict invariants, but does not let the kit read that setting."""
    settings = _parse(path)
    if settings is None or _setting(settings) is not True:
        return None
    profiles = _table(settings, "profile")
    # Other profiles inherit the default profile's permissions unless they have their own.
    names = dict.fromkeys(["default", *(name for name in profiles if "fs_permissions" in _table(profiles, name))])
    lacking = [f"[profile.{name}]" for name in names if not _may_read(_table(profiles, name), path)]
    if not lacking:
        return None
    return (
        "strict_invariants has no effect, because the kit may not read foundry.toml: "
        f'add {{ access = "read", path = "foundry.toml" }} to fs_permissions in {" and ".join(lacking)}'
    )


def _parse(path: Path) -> dict[str, Any] | None:
    """Return the contents of a TOML file, or None if there is no such file or it cannot be parsed."""
    if not path.is_file():
        return None
    try:
        return tomllib.loads(path.read_bytes().decode("utf-8-sig"))
    except (ValueError, RecursionError):
        return None


def _table(parent: dict[str, Any], name: str) -> dict[str, Any]:
    value = parent.get(name)
    return value if isinstance(value, dict) else {}


def _setting(settings: dict[str, Any]) -> object:
    return _table(_table(settings, "external"), "shardnet").get("strict_invariants")


def _may_read(profile: dict[str, Any], path: Path) -> bool:
    """Return whether tests may read the foundry.toml at `path`. As in forge, the permissions with the longest matching path decide."""
    if "extends" in profile:
        return True  # The other file may grant the permission, and a wrong note would be worse than none.
    permissions = profile.get("fs_permissions")
    if not isinstance(permissions, list):
        return False
    granted: dict[str, list[object]] = {}
    for permission in permissions:
        name = permission.get("path") if isinstance(permission, dict) else None
        if isinstance(name, str) and "\0" not in name:
            granted.setdefault(os.path.realpath(path.parent / name), []).append(permission.get("access"))
    target = Path(os.path.realpath(path))
    for place in map(str, (target, *target.parents)):
        if place in granted:
            return any(access in _READING for access in granted[place])
    return False
