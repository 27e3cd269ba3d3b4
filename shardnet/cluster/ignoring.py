"""Keeps private keys out of Git."""

from __future__ import annotations

import os
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path

from shardnet.client.files import needs_rule, sync

_EVERYTHING = "*"
_KEY_FILES = ("node.key", "faucet.key", "validator-keys.json", "test-accounts.json", "keys.yaml")
_OWN_NAMES = (
    *_KEY_FILES,
    *(".gitignore", "genesis.json", "network.json", "saved-settings.json", "saved-alloc.json", "last-start.json", "restore.id"),
    *("hosts.json", "hosts", "supervisor.json", "supervisor.log", "supervisor.lock", "node-[0-9]", "node-[0-9][0-9]"),
    *("payments", "rollups", "bridge", "bridge.json", "bridge.json.damaged"),
    *("node.toml", "node.id", "node.log", "node.log.[0-9]*", "node.out", "node.synced", "node", "shard-[0-9]*", "snapshots", "verified"),
    *("transactions.journal", "waiting-transactions", "chaos.lock", "kill.lock", "chaos.*.owner"),
    *("network.yaml", "monitoring", "accounts"),
)
"""Patterns for what shardnet writes into the folder of a network, of a node, or of Kubernetes manifests."""


def hide_from_git(folder: Path) -> None:
    """Give a folder with keys a `.gitignore`. If it has one already, or holds any of the user's files, ignore only the key files."""
    path = folder / ".gitignore"
    # A read-only folder must still start. Root may work in another user's folder, so no link is followed.
    with suppress(OSError), open(path, "a+", errors="replace", opener=_without_links, encoding="utf-8") as file:
        file.seek(0)
        old = file.read()
        missing = [name for name in _KEY_FILES if needs_rule(old, name, name)]
        if not old and all(map(_is_own, os.listdir(folder))):
            missing = [_EVERYTHING]
        if missing:
            file.write(("\n" if old and not old.endswith("\n") else "") + "\n".join(missing) + "\n")
            file.flush()
            sync(path)
            sync(folder)


def _is_own(name: str) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in _OWN_NAMES)


def _without_links(path: str, flags: int) -> int:
    return os.open(path, flags | os.O_NOFOLLOW, 0o666)
