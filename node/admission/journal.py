"""Saves clients' pooled transactions to disk, so that they survive a restart (docs/contributing/architecture.md#durability).

A transaction is saved before its client gets the hash. Dropped transactions are marked, so that a restart does not restore them. Mined
transactions need no mark, because their nonces are already used. Reverting to a snapshot invalidates the whole file.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import closing
from pathlib import Path

import trio

from node.admission import journal_file
from node.admission.journal_file import REMOVED, Change
from node.admission.queue import Outcome
from node.admission.resending import Resender
from node.admission.submission import Admission
from node.core.core import Core
from node.core.effects import Effect, Event
from node.core.production.developer.events import DropTransaction
from primitives.errors import Busy, InvalidTransaction, TransactionReason
from primitives.hashing import keccak256
from primitives.support.log_events import LogEvent

TRIM_SECONDS = 2.0
"""Interval at which mined transactions are removed from the journal, and a failed write is retried."""
SLACK_BYTES_MAX = 16 * 1024 * 1024
"""The journal file is trimmed early once it has grown by this many bytes since the last trim."""
_LOG = logging.getLogger("shardnet.node")


class _Commit:
    def __init__(self) -> None:
        self.changes: list[Change] = []
        self.done = trio.Event()
        self.failure: OSError | None = None


class Journal:
    """On-disk record of the transactions whose hashes were returned to clients. The constructor reads the journal file."""

    def __init__(self, folder: Path, core: Core, admission: Admission, perform: Callable[[list[Effect]], None]) -> None:
        self._path = folder / journal_file.FILE
        self._core = core
        self._admission = admission
        self._resender = Resender(core, perform)
        self._kept = journal_file.read(self._path, self._chain())
        """The journal's transactions by hash, oldest first."""
        self._replaying = set(self._kept)
        """Hashes that are not back in the pool yet."""
        self._written_for: bytes | None = None
        """Identifies the chain that the intact journal file was written for. If None, the next commit rewrites the file."""
        self._writer = journal_file.Writer(self._path)
        self._trimmed_size = 0
        self._failure: OSError | None = None
        self._next = _Commit()
        self._wanted = trio.Event()
        self._has_forgotten = False
        self._nursery: trio.Nursery | None = None
        self._syncing: set[int] = set()
        """Shards whose state is being replaced. Their transactions are kept without a pool, and replayed on the new state."""
        self._restored_at_start = self._hold_clients(core.shards)
        for shard in core.shards:
            self.host(shard)
            if core.shards[shard].tree.head.info.height == 0 and core.shards[shard].forks.is_outdated:
                self._syncing.add(shard)  # the node stopped during the replacement

    def host(self, shard: int) -> None:
        """Start journaling a shard's transactions. If its state was just downloaded, put the saved transactions back into its pool."""
        self._core.shards[shard].pool.dropped.on_add = self._remove
        if shard in self._syncing and self._nursery is not None:
            self._syncing.remove(shard)
            journaled = {name: change for name, change in self._kept.items() if change[0] == shard}
            self._replaying.update(journaled)
            self._nursery.start_soon(self._replay, {}, journaled, self._hold_clients([shard]))

    def _hold_clients(self, shards: Iterable[int]) -> trio.Event:
        """Make clients wait for the pools of `shards`, until the returned event is set."""
        restored = trio.Event()
        for shard in shards:
            self._admission.gates[shard].restored = restored
        return restored

    async def release(self, shard: int) -> None:
        """Prepare for a shard's database to close. If the shard needs a state sync, keep its transactions to resubmit afterwards."""
        chain = self._core.shards[shard]
        if chain.forks.is_outdated or chain.is_lost or chain.tree.head.info.height == 0:
            self._syncing.add(shard)

    def on_revert(self) -> None:
        """Empty the journal after a snapshot revert. Transactions of the reverted blocks are discarded too."""
        self._kept.clear()
        self._next.changes.clear()

    async def submit(self, shard: int, raws: Sequence[bytes]) -> list[Outcome]:
        """Run `Admission.submit`, and return once the accepted transactions are on disk. Raise Busy while the journal is unwritable."""
        await self._admission.gates[shard].wait_until_restored()
        if self._failure is not None:
            raise _unwritable(self._failure, "the transaction was not accepted")
        outcomes = await self._admission.submit(shard, raws)
        chain = self._core.shards.get(shard)
        places = []
        for place, (raw, outcome) in enumerate(zip(raws, outcomes, strict=True)):
            # Clients take "already known" as an acknowledgement too.
            is_known = isinstance(outcome, InvalidTransaction) and outcome.reason is TransactionReason.ALREADY_KNOWN
            name = keccak256(raw) if is_known else outcome
            if isinstance(name, bytes) and chain is not None and chain.pool.get(name) is not None:
                places.append(place)
                if name not in self._kept:
                    change = shard, raw
                    self._kept[name] = change
                    self._next.changes.append(change)
        if places and (failure := await self._flush()) is not None:
            for place in places:
                outcomes[place] = _unwritable(failure, "the transaction may be mined, or lost in a restart")
        return outcomes

    def with_drops(self, tell: Callable[[Event], Awaitable[None]]) -> Callable[[Event], Awaitable[None]]:
        """Wrap an event handler, so that a `DropTransaction` event also removes the transaction from the journal on disk."""

        async def remove_and_tell(event: Event) -> None:
            await tell(event)
            if isinstance(event, DropTransaction):
                if event.hash in self._kept and self._kept[event.hash][0] == event.shard:
                    self._remove(event.hash)
                await self._flush()

        return remove_and_tell

    async def flush_drops(self) -> None:
        """Wait until dropped transactions are removed from the journal file. Raise Busy if the file cannot be written."""
        if (failure := await self._flush()) is not None:
            raise _unwritable(failure, "the dropped transactions may return after a restart")

    async def run(self, saved: Mapping[int, Sequence[bytes]]) -> None:
        """Restore the pooled transactions after a restart. Then keep the journal file up to date until cancelled."""
        with closing(self._writer):
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                nursery.start_soon(self._replay, saved, dict(self._kept), self._restored_at_start)
                nursery.start_soon(self._resender.run)
                await self._keep_committing()

    async def _keep_committing(self) -> None:
        trim_at = trio.current_time() + TRIM_SECONDS
        while True:
            with trio.move_on_at(trim_at):
                await self._wanted.wait()
            is_trim = trio.current_time() >= trim_at or self._writer.size_bytes > self._trimmed_size + SLACK_BYTES_MAX
            await self._commit(is_rewrite=is_trim and self._trim())
            if is_trim:
                self._resender.check(self._kept)
                trim_at = trio.current_time() + TRIM_SECONDS
                self._trimmed_size = self._writer.size_bytes

    def _chain(self) -> bytes:
        return self._core.context.genesis.root + self._core.context.incarnation.to_bytes(8, "big")

    def _remove(self, transaction_hash: bytes) -> None:
        if self._kept.pop(transaction_hash, None) is not None:
            self._next.changes.append((REMOVED, transaction_hash))
            self._has_forgotten = True
            self._wanted.set()

    async def _flush(self) -> OSError | None:
        """Wait until all changes so far are written to disk. Return the error if the write failed, otherwise None."""
        commit = self._next
        self._wanted.set()
        await commit.done.wait()
        return commit.failure

    def _trim(self) -> bool:
        """Remove from memory the transactions that have left the pool. Return whether the journal file should be rewritten."""
        pools = self._core.pools
        count = len(self._kept)
        self._kept = {
            name: change
            for name, change in self._kept.items()
            if name in self._replaying or change[0] in self._syncing or (change[0] in pools and pools[change[0]].get(name) is not None)
        }
        self._has_forgotten |= len(self._kept) < count
        is_mostly_outdated = self._written_for is None or 2 * sum(len(raw) for _, raw in self._kept.values()) < self._writer.size_bytes
        return self._failure is not None or (self._has_forgotten and is_mostly_outdated)

    async def _commit(self, *, is_rewrite: bool) -> None:
        commit = self._next
        self._next = _Commit()
        self._wanted = trio.Event()
        chain = self._chain()
        try:
            if is_rewrite or (commit.changes and self._written_for != chain):
                self._has_forgotten = False
                await trio.to_thread.run_sync(self._writer.rewrite, chain, list(self._kept.values()))
                self._written_for = chain
                self._failure = None
            elif commit.changes:
                await trio.to_thread.run_sync(self._writer.append, commit.changes)
        except OSError as error:
            if self._failure is None:
                _LOG.error(LogEvent("journal_unwritable", file=self._path, error=error))
            self._written_for = None
            self._failure = error
        commit.failure = self._failure
        commit.done.set()

    async def _replay(self, saved: Mapping[int, Sequence[bytes]], journaled: Mapping[bytes, Change], restored: trio.Event) -> None:
        """Put the saved transactions back in the pool after a restart. Gossip those from the journal, as peers may lack them."""
        by_shard = {shard: dict.fromkeys(raws) for shard, raws in saved.items()}
        for shard, raw in journaled.values():
            by_shard.setdefault(shard, {})[raw] = None
        await self._admission.restore({shard: list(raws) for shard, raws in by_shard.items()}, acknowledged=journaled.keys())
        restored.set()
        self._replaying.difference_update(journaled)
        self._resender.add(journaled)


def _unwritable(error: OSError, consequence: str) -> Busy:
    cause = f"the node cannot write its transaction journal ({error.strerror})"
    return Busy("journal_unwritable", f"busy: {cause}, so {consequence}: make room on the node's disk, and send it again")
