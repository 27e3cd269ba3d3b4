"""Decides whether a node may start with missing or older databases, and what it advises (docs/guide/troubleshooting.md#damaged-data).

A node with peers starts and catches up. The only node of a network refuses, because it would replace final blocks with new ones.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from pathlib import Path

from consensus.beacon.state import BeaconState
from node.core.history.checkpoints import final_state
from node.core.records import WRITE_COUNT_KEY, HeadRecord, beacon_state_key, head_key
from node.core.sync.older_store import is_store_older
from node.driver.compact_records import COMPACT_BLOCK_BYTES
from node.driver.store import NodeStore
from node.driver.write_count import CountingDatabase, recorded_writes
from node.hosting.names import STORE, restore_advice, store_of
from primitives.errors import StartupRefused
from primitives.genesis import Genesis
from primitives.headers import ShardHeader
from primitives.support.log_events import LogEvent
from shard.database.files import holds_database
from shard.database.level import TABLE_BLOCK_BYTES
from shard.results import HeadInfo

_LOG = logging.getLogger("shardnet.node")
_BEHIND = "{folder} {problem}: catching up from peers"
MISSING = "is missing"
EMPTY = "is empty"
OLDER = "is older than what this node once wrote to it"
_SYNC_ADVICE = "if a peer has an intact copy, move this folder aside and restart to sync it; otherwise restore the network from a backup"


def store_problem(database: CountingDatabase, genesis: Genesis) -> str | None:
    """Return how the store is behind its record of synced writes, or None if it is not."""
    if not database.is_behind:
        return None
    # A start that fails after it has replaced a missing store leaves an empty one.
    is_empty = database.get(WRITE_COUNT_KEY) is None and database.get(beacon_state_key(genesis.parameters.beacon)) is None
    return EMPTY if is_empty else OLDER


def shard_problem(height: int, reached: int) -> str | None:
    """Return how a shard's database that ends at `height` is behind the height that it once `reached`, or None if it is not."""
    return f"ends at block {height}, but block {reached} was final" if height < reached else None


def final_height(store: NodeStore, state: BeaconState | None, shard: int) -> int:
    """Return the height that a shard's database had certainly reached when the store, with its beacon `state`, was last written."""
    stored = store.read(head_key(shard))
    if stored is None:
        return 0
    head = HeadRecord.decode(stored)
    if state is not None and head.certificate.instance.epoch < state.shards[shard].instance_epoch:
        # A forced handover undoes the old committee's blocks above the crosslink, and the store learns of that afterwards.
        return min(head.height, state.shards[shard].height)
    return head.height


class Losses:
    """Opens a node's store, and compares its databases with what the node once wrote to them."""

    def __init__(self, folder: Path, genesis: Genesis, shards: tuple[int, ...], *, is_alone: Callable[[BeaconState | None], bool]) -> None:
        """`shards` are those that the node always hosts. `is_alone` says whether it has no peer to sync from, given its beacon state."""
        self._folder = folder
        self._genesis = genesis
        self._shards = shards
        self._is_alone_in = is_alone
        self._is_alone = is_alone(None)
        """Follows the genesis until the store is open. Only the store shows that validators have joined."""
        restore = f"the only node of a network has no peer to sync from, so {restore_advice(folder)}"
        self.remedy = restore if self._is_alone else _SYNC_ADVICE
        """Advice for an operator whose database is damaged."""
        self.has_lost_votes = False
        """True if `open_store` found that the store has lost synced writes."""

    def open_store(self, *, is_compact: bool = False, is_pruned: bool = False) -> NodeStore:
        """Open the node's store. Raise StartupRefused if it is damaged, or if a database is lost and no peer can replace it."""
        path = self._folder / STORE
        is_missing = not holds_database(path)
        absent = [shard for shard in self._shards if not holds_database(self._folder / store_of(shard))]
        if is_missing and (any(recorded_writes(path, self._genesis.root)) or len(absent) < len(self._shards)):
            self._report(STORE, MISSING)
        block_bytes = COMPACT_BLOCK_BYTES if is_compact else TABLE_BLOCK_BYTES
        database = CountingDatabase(path, self.remedy, self._genesis.root, block_bytes, is_pruned=is_pruned)
        try:
            self.has_lost_votes = database.is_behind
            problem = None if is_missing else store_problem(database, self._genesis)
            if problem == EMPTY:  # before `NodeStore` writes its first records
                self._report(STORE, problem)
            store = NodeStore(database, self._genesis.root, str(path), is_compact=is_compact)
            self._is_alone = self._is_alone and self._is_alone_in(final_state(store, self._genesis.parameters))
            if problem == OLDER:
                self._report(STORE, problem)
            # An executor would create the missing folder, where the operator may want to put the real one back.
            for shard in absent if self._is_alone else ():
                if final_height(store, final_state(store, self._genesis.parameters), shard):
                    self._report(store_of(shard), MISSING)
        except BaseException:
            database.close()
            raise
        return store

    def check_shards(self, store: NodeStore, heads: Mapping[int, HeadInfo]) -> None:
        """Compare the shards' databases with the store. If one is older, log a warning, or raise StartupRefused if there is no peer."""
        state = final_state(store, self._genesis.parameters)
        for shard, head in heads.items():
            if problem := shard_problem(head.result.number, final_height(store, state, shard)):
                self._report(store_of(shard), problem)
            elif self._is_alone and self._is_ahead_of_store(store, shard, head):
                self._report(STORE, f"is older than {store_of(shard)}")

    def _is_ahead_of_store(self, store: NodeStore, shard: int, head: HeadInfo) -> bool:
        """Return whether a shard's database proves that the store is older. This works without the record of synced writes."""
        state = final_state(store, self._genesis.parameters)
        if state is None or not head.result.number:
            return head.finalized_number > 0
        if head.finalized_number > state.shards[shard].height:
            return True
        # On this weaker sign, the core would wait for peers for ever. A development chain does not wait.
        header = ShardHeader.decode(head.result.header)
        return not self._genesis.parameters.developer_controls and is_store_older(store.read, state, shard, header)

    def _report(self, name: str, problem: str) -> None:
        if self._is_alone:
            raise StartupRefused(f"{self._folder / name} {problem}: {self.remedy}")
        _LOG.warning(LogEvent("database_behind", _BEHIND, folder=self._folder / name, problem=problem))
