"""Keeps private keys out of Git."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from shardnet.client.files import sync

_EVERYTHING = "*"
_KEY_FILES = ("node.key", "faucet.key", "validator-keys.json", "test-accounts.json", "keys.yaml")


def hide_from_git(folder: Path) -> None:
    """Give a folder with keys a `.gitignore`. If it has one already, or is a repository, ignore only the files that hold keys."""
    path = folder / ".gitignore"
    # A read-only folder must still start. Root may work in another user's folder, so no link is followed.
    with suppress(OSError), open(path, "a+", errors="replace", opener=_without_links) as file:
        file.seek(0)
        old = file.read().splitlines()
        wanted = _KEY_FILES if old or (folder / ".git").exists() else (_EVERYTHING,)
        missing = [pattern for pattern in wanted if pattern not in old]
        if missing and _EVERYTHING not in old:
            file.write(("\n" if old else "") + "\n".join(missing) + "\n")
            file.flush()
            sync(path)
            sync(folder)


def _without_links(path: str, flags: int) -> int:
    return os.open(path, flags | os.O_NOFOLLOW, 0o666)
