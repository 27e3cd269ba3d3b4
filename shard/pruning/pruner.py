"""Chooses how much of a shard's history to remove, and runs the removal in steps."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from primitives.headers import ShardHeader
from primitives.settings.retention import Retention
from shard.database.interface import prefix_end
from shard.executor.executor import ShardExecutor
from shard.executor.store import schema
from shard.moving.records import required_storage
from shard.pruning.base import choose_base
from shard.pruning.blocks import begin_history_at, delete_blocks, first_undeleted
from shard.pruning.states import Collector
from shard.results import PruneStep
from shard.sync.moving import StorageCopies
from shard.sync.nodes import Kind


class Pruner:
    """Prunes one shard's database. It must run on the thread that executes blocks, while no block is executing."""

    def __init__(self, executor: ShardExecutor, copies: StorageCopies | None = None) -> None:
        """Create a pruner for the executor's database."""
        self._executor = executor
        self._store = executor.store
        self._copies = copies
        self._round: Iterator[None] | None = None
        self._has_swept = False
        """True once a full sweep has finished since the database was opened. From then on, every trie node has a height stamp."""

    def step(self, retention: Retention, fetched: int | None = None, budget_ms: float = 0.0) -> PruneStep:
        """Prune for about `budget_ms`, continuing where the previous call stopped. A budget of 0 still makes minimal progress.

        `retention` says how much history to keep. `fetched` is the height of the oldest state that a peer is downloading.
        That state and later ones are kept too. Both arguments are read only when a new pruning round starts.
        """
        monotonic = self._executor.clocks[0]
        started = monotonic()
        steps = self._round or self._run(retention, fetched)
        self._round = None
        for _ in steps:
            if (monotonic() - started) * 1000 >= budget_ms:
                self._round = steps
                break
        first = self._store.canonical(max(1, self._store.begins)) if self._round is None else None
        reference = b"" if first is None else self._header(first).parent_beacon_block_root
        return PruneStep(self._round is None, self._store.begins, reference, (monotonic() - started) * 1000)

    def _header(self, block_hash: bytes) -> ShardHeader:
        block = self._store.block(block_hash)
        assert block is not None, "the blocks from the base on are stored"
        return ShardHeader.decode(block.result.header)

    def _timestamp(self, height: int) -> int:
        place = self._store.place(height)
        assert place is not None, "the history has no gaps"
        return place.timestamp

    def _run(self, retention: Retention, fetched: int | None) -> Iterator[None]:
        store = self._store
        store.stamps.switch_on()
        chosen = choose_base(retention, self._executor.head(), store.begins, fetched, self._timestamp)
        if chosen:
            begin_history_at(store, chosen + 1)
        elif first_undeleted(store) >= store.begins:
            return
        if store.rings is not None:
            yield from store.rings.log.prune(store.begins - 1)
        yield from self._collect(store.begins - 1)
        yield from delete_blocks(store, self._executor.parameters.rules)
        store.database.reclaim()

    def _collect(self, base: int) -> Iterator[None]:
        """Delete the trie nodes and code that are no longer needed by any state at height `base` or above."""
        executor = self._executor
        stamps = self._store.stamps
        if self._copies is not None:
            self._copies.forget_until(base)
        latest = executor.edits.state_root(executor.latest.result)
        for arrived in required_storage(partial(executor.engine.storage, latest)):
            executor.claim(arrived.storage_root, arrived.code_hash)
        last = max(base, stamps.unstamped)
        database = self._store.database
        if stamps.unstamped > base:
            # A block that stays may have opened a moved contract without stamping it. Peers that execute the block need that storage.
            for key, _ in list(database.iterate(schema.WHOLE_TABLE, prefix_end(schema.WHOLE_TABLE))):
                stamps.renew((), key[1:])
        collector = Collector(database, base, last + 1, has_preimages=executor.parameters.developer_controls)
        skipped = self._store.skipped
        inner = [each.end - 1 for each in skipped.all if base < each.end and each.first <= last]  # The blocks of a range share one state.
        for height in (0, *inner, *skipped.other_heights(base, last + 1)):
            for root in self._state_roots(height):
                for kind, stored in self._stored_tries(root):
                    yield from collector.mark(kind, stored)
        stamps.set_unstamped(0)
        yield from collector.mark_imports()
        yield from collector.sweep(is_all_stamped=self._has_swept)
        self._has_swept = True

    def _stored_tries(self, state_root: bytes) -> list[tuple[Kind, bytes]]:
        """Return the kind and root of each trie that a state needs. A compact database rebuilds its state from those of earlier ones."""
        tries = [(Kind.ACCOUNTS, state_root)]
        logged = None if self._store.rings is None else self._store.rings.log.find(state_root)
        if logged is not None:
            tries += [(Kind.STORAGE, root) for root in logged.entry.origin]
            if logged.entry.accounts:
                tries.append((Kind.ACCOUNTS, logged.entry.accounts))
        return tries

    def _state_roots(self, height: int) -> list[bytes]:
        """Return all state roots at a height, including those of non-canonical blocks and those made by developer edits."""
        store = self._store
        hashes = {key[-32:] for key, _ in store.database.iterate(schema.candidates_key(height), schema.candidates_key(height + 1))}
        if (canonical := store.canonical(height)) is not None:
            hashes.add(canonical)
        roots = [root for one in sorted(hashes) for root in (self._header(one).state_root, self._executor.edits.edited_root(one))]
        return [root for root in roots if root is not None]
