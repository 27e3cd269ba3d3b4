"""Finds the nodes' databases in a folder, and checks that they can be copied."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path

from node.hosting.names import STORE
from primitives.errors import StartupRefused
from primitives.settings.config_text import parse_config
from primitives.support.paths import setting_path
from primitives.support.texts import read_text
from shard.database.files import find_damage, holds_database, is_in_use
from shardnet.cluster.layout import Layout
from shardnet.cluster.supervisor import lock_folder, lock_for_reading


def data_folders(folder: Path) -> list[Path]:
    """Return the data folders of the nodes that have run: `folder` itself for an observer, or else its subfolders."""
    if holds_database(folder / STORE):
        return [folder]
    return sorted(path.parent for path in folder.glob(f"*/{STORE}") if holds_database(path))


def databases(folder: Path) -> list[Path]:
    """Return the LevelDB folders of all nodes in `folder`, also of those that have lost their store."""
    found = (path for pattern in (STORE, "shard-*", f"*/{STORE}", "*/shard-*") for path in folder.glob(pattern))
    return sorted(path for path in found if holds_database(path))


def require_stopped(folder: Path) -> None:
    """Raise `StartupRefused` if a process has one of the databases open, also from another container."""
    for path in databases(folder):
        if is_in_use(path):
            raise StartupRefused(f"{path} is in use: stop all nodes of this folder first")


@contextmanager
def kept_stopped(folder: Path, *, only_reads: bool = False) -> Iterator[None]:
    """Keep `up` from starting the folder's network. Raise `StartupRefused` if any of its nodes runs."""
    layout = Layout(folder)
    lock = lock_for_reading if only_reads else lock_folder
    with lock(layout) if layout.genesis.exists() else nullcontext():
        require_stopped(folder)
        yield


def require_whole(folder: Path, home: Path, remedy: str) -> None:
    """Raise `StartupRefused` if a database lacks files, or if a node would keep its data elsewhere when `folder` is at `home`."""
    for config in sorted(folder.glob("node-*/node.toml")):
        own = home / config.parent.name
        data = own
        with suppress(OSError, ValueError, KeyError):  # the node reports a bad configuration
            data = setting_path(own, str(parse_config(read_text(config))["data_dir"]))
        if data.resolve() != own.resolve():
            raise StartupRefused(f"{config} keeps the node's data in {data}: name that folder instead, and copy this one with cp -a")
    for path in databases(folder):
        try:
            damage = find_damage(path)
        except OSError as error:
            error.filename = error.filename or str(path)  # a failed read names no file
            raise
        if damage:
            raise StartupRefused(f"{path} is damaged ({damage}): move it out of {folder} if another node has an intact copy, or {remedy}")
