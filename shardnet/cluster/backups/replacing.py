"""Compares a backup with the folder that it is to replace, to catch the wrong backup, machine or id."""

from __future__ import annotations

from pathlib import Path

from node.hosting.names import STORE
from primitives.errors import StartupRefused
from primitives.settings.config_text import parse_config
from primitives.support.json_files import parse_json
from primitives.support.texts import read_text
from shardnet.cluster.backups.folders import data_folders
from shardnet.cluster.layout import Layout

ID_FILE = "restore.id"
"""Name of the file with the id of a folder's last restore. Nodes do not read it: they have the id in their stores."""
_SETTINGS = ("network.json", "hosts.json", "test-accounts.json", "saved-settings.json", "node.toml", "node-*/node.toml")
_ASIDE = "check the backup and --data-dir, or move that folder aside yourself"


def require_same_nodes(folder: Path, backup: Path) -> None:
    """Raise `StartupRefused` unless `folder` is that of the backup's network and nodes. A damaged file counts as the same."""
    if data_folders(backup) == [backup]:
        if not (folder / "node.key").exists() and not (folder / STORE).is_dir():
            remedy = "name another --data-dir"
            if Layout(folder).genesis.exists() and Layout(backup.parent).genesis.exists():
                remedy = f"restore the parent folder {backup.parent} for all nodes, or {remedy} for one"
            raise StartupRefused(f"{folder} is not the folder of a node: {remedy}")
        if _differ(_read(folder / "node.id"), _read(backup / "node.id")):
            raise StartupRefused(f"{folder} is the folder of another node than the backup: {_ASIDE}")
        return
    layout = Layout(folder)
    nodes = [path.parent.name for path in sorted(folder.glob("node-*/node.key"))]
    if not (layout.genesis.exists() or layout.network.exists() or nodes):
        raise StartupRefused(f"{folder} is not the folder of a network: name another --data-dir")
    if _differ(_genesis(folder), _genesis(backup)):
        raise StartupRefused(f"{folder} holds another network than the backup, or one genesis.json was edited: {_ASIDE}")
    if missing := [name for name in nodes if not (backup / name).is_dir()]:
        raise StartupRefused(f"{folder} has {missing[0]}, which the backup lacks: {_ASIDE}")


def last_restore(folder: Path) -> str:
    """Return the id of the folder's last restore, or an empty text."""
    return (_read(folder / ID_FILE) or b"").decode(errors="replace").strip()


def require_unused(folder: Path, restore_id: str) -> None:
    """Raise `StartupRefused` if the folder has had this restore or a later one. Nodes that ran under that id would not be refused."""
    last = last_restore(folder)
    if last >= restore_id:
        raise StartupRefused(f"{folder} has had restore {last}: every restore needs a later id, so begin with --id new on one machine")


def changed_settings(folder: Path, backup: Path) -> list[str]:
    """Return the configuration files of `folder` whose settings differ in the backup, as `FILE (NAME, NAME)`. Values may be secret."""
    names = [path.relative_to(folder) for pattern in _SETTINGS for path in sorted(folder.glob(pattern))]
    changed = []
    for name in names:
        if not _differ(_read(folder / name), _read(backup / name)):
            continue
        present = _parse(folder / name)
        saved = _parse(backup / name)
        if isinstance(present, dict) and isinstance(saved, dict):
            if keys := sorted(key for key in present.keys() | saved.keys() if present.get(key) != saved.get(key)):
                changed.append(f"{name} ({', '.join(keys)})")
        elif present is None or present != saved:
            changed.append(str(name))
    return changed


def _parse(path: Path) -> object:
    """Return the content of a TOML or JSON file, or None if it is damaged."""
    try:
        text = read_text(path)
        return parse_config(text) if path.suffix == ".toml" else parse_json(text)
    except (OSError, ValueError):
        return None


def _differ(one: object, other: object) -> bool:
    return bool(one and other and one != other)


def _read(path: Path) -> bytes | None:
    try:
        return path.read_bytes()
    except OSError:
        return None


def _genesis(folder: Path) -> object:
    try:
        return parse_json(_read(Layout(folder).genesis) or b"")
    except ValueError:
        return None
