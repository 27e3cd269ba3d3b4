"""Names of the databases in a node's data folder. Commands import this module at startup, so it imports nothing slow."""

from __future__ import annotations

from pathlib import Path

STORE = "node"
"""Folder name of the node's own database (consensus records and beacon blocks), both in the data folder and in a snapshot."""
STORE_RECORD = f"{STORE}.synced"
"""File name of the record that counts the synced writes of `STORE`."""


def store_of(shard: int) -> str:
    """Return the folder name of a shard's database."""
    return f"shard-{shard}"


def restore_advice(folder: Path | str) -> str:
    """Return the advice for damage that no peer can repair. `folder` names the data folders concerned."""
    return f"move {folder} aside and restore it from a backup, or move its {STORE}, {STORE_RECORD} and shard-* aside to start from genesis"
