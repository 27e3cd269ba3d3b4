"""Keeps nodes from starting on a backup, or on a folder that a restore has replaced."""

from __future__ import annotations

import re
from pathlib import Path

from primitives.errors import StartupRefused
from shardnet.client.hints import own_command, shell_word
from shardnet.cluster.backups.checksums import is_unused_backup

_REPLACED = re.compile(r".+\.replaced-\d{8}-\d{6}-[0-9a-f]{4}")
"""The name that `actions.restore` gives to the previous folder."""


def refuse_saved_copy(*folders: Path) -> None:
    """Raise `StartupRefused` if one of the folders is a backup, or was replaced by a restore."""
    for folder in folders:
        restore = own_command(f"restore {shell_word(str(folder))}")
        if _REPLACED.fullmatch(folder.resolve().name):
            problem = f"{folder} was replaced by a restore, and has the same validator keys as the restored folder"
            raise StartupRefused(f"{problem}: start the restored folder, or go back with {restore}")
        if is_unused_backup(folder):
            raise StartupRefused(f"{folder} is a backup, which a start would change: run {restore}, and start the restored folder")
