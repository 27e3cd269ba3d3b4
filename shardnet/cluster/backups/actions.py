"""Backup and restore. Both only add folders: the one that a restore replaces is renamed."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, nullcontext, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import islice
from pathlib import Path

from node.core.history import restoring
from node.core.records import RESTORE_KEY
from node.hosting.names import STORE
from primitives.errors import StartupRefused, UserError
from primitives.settings.restore_ids import make_restore_id
from shard.database import LevelDatabase
from shard.database.interface import prefix_end
from shardnet.client.files import replace_file
from shardnet.cluster.backups import access, checksums, copying, folders, replacing, trial
from shardnet.cluster.ignoring import hide_from_git
from shardnet.cluster.layout import Layout, read_options

NEW = "new"
"""The value of `--id` on the first of several machines."""
_RANDOM_CHARACTERS = 4
_REMEDY = "restore another backup"
_PLAIN_COPY = "save the folder as it is with cp -a"


@dataclass(frozen=True, slots=True)
class Restored:
    """The result of a restore."""

    restore_id: str
    nodes: int
    is_whole_network: bool
    replaced: Path | None
    """The new name of the folder that was there before."""
    changed_settings: list[str]
    """The configuration files that the restore has changed, each with the names of its changed settings."""
    kept_settings: list[str]
    """The settings that keep their present values, because those of the backup would open something."""


def time_stamp() -> str:
    """Return the current time in UTC, for use in names."""
    return datetime.now(UTC).strftime("%Y%m%d-%H%M%S")


def is_whole_network(folder: Path) -> bool:
    """Return whether a folder holds the data of all genesis nodes, so that its restore needs no id from elsewhere."""
    options = read_options(Layout(folder))
    return options is not None and len(folders.data_folders(folder)) >= options.nodes


def back_up(folder: Path, target: Path, warn: copying.Warn) -> int:
    """Copy a stopped network, machine or observer to the new folder `target`. Return the number of nodes in it."""
    nodes = folders.data_folders(folder)
    if not nodes:
        raise StartupRefused(f"{folder} holds no chains: name the --data-dir of nodes that have run on this machine")
    if not copying.is_vacant(target):
        raise StartupRefused(f"{target} exists, and a backup replaces nothing: choose a new name")
    with folders.kept_stopped(folder, only_reads=True):
        folders.require_whole(folder, folder, _PLAIN_COPY)
        with copying.draft_of(folder, target, warn) as draft:
            folders.require_stopped(folder)
            for warning in trial.require_startable(draft.path, folder, folder, f"repair that first, or {_PLAIN_COPY}"):
                warn(warning)
            hide_from_git(draft.path)
            checksums.write_list(draft.path, copying.copied_files(draft.path))
            draft.keep_owners(warn)
            copying.publish(draft.path, target)
    return len(nodes)


def restore(backup: Path, folder: Path, given_id: str | None, warn: copying.Warn, *, clears_conflicts: bool) -> Restored:
    """Make `folder` a copy of `backup` whose nodes refuse peers that missed this restore. `given_id` is an id, `NEW` or None."""
    if copying.is_draft(backup):
        raise StartupRefused(f"{backup} was left by an interrupted command: delete it, and name a complete backup")
    with _differences_before_refusal(backup, warn):
        nodes = len(folders.data_folders(backup))
        if not nodes:
            raise StartupRefused(f"{backup} holds no chains: name a folder that shardnet backup wrote, or a copy of a stopped network")
        options = read_options(Layout(backup))
        is_whole = is_whole_network(backup)
        is_occupied = not copying.is_vacant(folder)
        if is_occupied:
            replacing.require_same_nodes(folder, backup)
        if given_id is None and not is_whole:
            raise StartupRefused(
                f"{backup} holds only part of a network, and all parts need one restore id: "
                f"add --id {NEW} on the first machine, and the id that it prints on the others"
            )
    is_joining = given_id not in (None, NEW)
    restore_id = given_id if given_id is not None and is_joining else _new_restore_id()
    if is_joining:
        replacing.require_unused(folder, restore_id)
    # Under an id that exists, these validators may have voted since the backup. The only node of a network has no peer to wait for.
    has_lost_votes = (is_joining or clears_conflicts) and (options is None or options.nodes > 1)
    replaced = folder.with_name(f"{folder.name}.replaced-{time_stamp()}-{secrets.token_hex(2)}") if is_occupied else None
    with folders.kept_stopped(folder) if is_occupied else nullcontext():
        folders.require_stopped(backup)
        with _differences_before_refusal(backup, warn):
            folders.require_whole(backup, folder, _REMEDY)
        with copying.draft_of(backup, folder, warn) as draft:
            for warning in checksums.find_differences(backup, draft.path, copying.copied_files(draft.path)):
                warn(warning)
            for warning in trial.require_startable(draft.path, backup, folder, f"repair that, or {_REMEDY}"):
                warn(warning)
            kept = access.keep_closed(folder, draft.path)
            settings = replacing.changed_settings(folder, draft.path)
            hide_from_git(draft.path)
            for data in folders.data_folders(draft.path):
                _mark(data / STORE, backup, restore_id, has_lost_votes=has_lost_votes, clears_conflicts=clears_conflicts)
            replace_file(draft.path / replacing.ID_FILE, restore_id + "\n")
            draft.keep_owners(warn)
            if folder.exists() and (owner := folder.stat().st_uid) not in (0, draft.path.stat().st_uid):
                warn(f"{folder} gets another owner: if user {owner} runs the nodes, give it back with chown -R")
            if replaced is not None:
                folders.require_stopped(folder)
                hide_from_git(folder)
                folder.rename(replaced)
            copying.publish(draft.path, folder)
    return Restored(restore_id, nodes, is_whole, replaced, settings, kept)


def _new_restore_id() -> str:
    """Wait until the next second begins, and return an id with that time.

    Nodes recognize an undone block by a timestamp that is earlier than the id's, and the last block may be from the current second.
    """
    timestamp = int(time.time()) + 1
    time.sleep(max(0, timestamp - time.time()))
    return make_restore_id(timestamp, secrets.token_bytes(2))


@contextmanager
def _differences_before_refusal(backup: Path, warn: copying.Warn) -> Iterator[None]:
    """Warn of the backup's changed files if the block refuses it before it is copied, because they may be the cause."""
    try:
        yield
    except UserError:
        with suppress(OSError, UserError):  # The refusal matters more than a failed comparison.
            for warning in checksums.find_differences(backup, backup, copying.copied_files(backup)):
                warn(warning)
        raise


def _mark(store: Path, backup: Path, restore_id: str, *, has_lost_votes: bool, clears_conflicts: bool) -> None:
    with closing(LevelDatabase(store, _REMEDY)) as database:

        def scan(prefix: bytes, start: bytes = b"", count: int | None = None) -> dict[bytes, bytes]:
            return dict(islice(database.iterate(max(prefix, start), prefix_end(prefix)), count))

        earlier = (database.get(RESTORE_KEY) or b"").decode()
        if restore_id[:-_RANDOM_CHARACTERS] < earlier[:-_RANDOM_CHARACTERS]:
            raise StartupRefused(f"{backup} is from restore {earlier}, which is later than {restore_id}: check --id, and the clock")
        if restoring.has_conflict(scan) and not clears_conflicts:
            raise StartupRefused(f"{backup} holds a conflict between two histories: name an earlier backup, or add --clear-conflicts")
        changes = restoring.mark_restore(restore_id)
        changes |= restoring.clear_conflicts(scan) if clears_conflicts else {}
        changes |= restoring.mark_lost_votes(scan) if has_lost_votes else {}
        database.write_batch(changes.items(), sync=True)
