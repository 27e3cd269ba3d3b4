"""Notifies a shard's subscribers of blocks, logs and pool transactions. Each item is read and encoded once for all of them."""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Protocol

import msgspec
import trio

from node.backend.call_gate import CallGate
from node.backend.interface import RpcObserver
from node.backend.values import HeadMoved, TransactionPooled
from node.executors.requests.base import ClientRequest, Result
from node.executors.requests.reads import Block, BlockLogs, Header, OutgoingIn
from node.rpc.errors import RpcError
from node.rpc.limits import LIVE_READ_ATTEMPTS_MAX, LIVE_READ_PAUSE_SECONDS, POOLED_PAUSE_SECONDS, POOLED_PER_TURN
from node.rpc.params.forms import data
from node.rpc.render import render_header, render_log, render_pooled
from node.rpc.subscriptions.cross_shard import CrossShardEvents, Delivery
from node.rpc.subscriptions.follower import BlockFollower, BlockUnavailableError
from node.rpc.subscriptions.hashes import RecentHashes
from node.rpc.subscriptions.pacing import NotificationPacer
from node.rpc.subscriptions.pooled import PooledTransactions, RemotePool
from node.rpc.subscriptions.reported import MissedEventsError, ReportedLogs
from node.rpc.subscriptions.session import Subscription, Topic
from node.rpc.subscriptions.source import ShardSource
from primitives.errors import Interrupted, InvalidQuery, Unavailable
from primitives.headers import ShardHeader
from primitives.support.log_events import LogEvent
from shard.executor.store.index import LogMatcher
from shard.views import LogView

_LOG = logging.getLogger(__name__)
encode = msgspec.json.Encoder().encode


class PolledFilters(Protocol):
    """The filters of a shard, which its stream tells of reorgs."""

    def follows_blocks(self) -> bool: ...

    def rewind(self, height: int) -> None: ...


class ShardStream:
    """Sends notifications to the subscribers of one shard.

    Cross-shard messages need many reads, so a second task reports them. It follows the task that reports heads and logs.

    The stream also finds the shard's reorgs. On a shard that the node always hosts, a reorg shows as a lower head. Other shards announce
    only higher heads, so each block is compared with the hashes seen so far.
    """

    def __init__(self, source: ShardSource, cross_shard: CrossShardEvents, observe: RpcObserver, call_gate: CallGate | None = None) -> None:
        self._call_gate = call_gate or CallGate()
        self.source = source
        self._cross_shard = cross_shard
        self._observe = observe
        self.heads: Topic[None] = Topic()
        self.logs: Topic[LogMatcher] = Topic()
        self.pooled_hashes: Topic[None] = Topic()
        self.pooled_whole: Topic[None] = Topic()
        self.syncing: Topic[None] = Topic()
        self.pooled = PooledTransactions(observe)
        self.remote_pool = RemotePool(source, self.pooled, self._on_remote_pooled)
        self._pool_subscribed = trio.Event()
        self._newest: HeadMoved | None = None
        self.reported = ReportedLogs()
        self.filters: PolledFilters | None = None
        self._blocks = BlockFollower(source, self._wants_blocks, self._on_gap)
        self._messages = BlockFollower(source, lambda: bool(cross_shard.receipts), partial(cross_shard.on_gap, source.number))
        self._messages_due = source.known_height
        """The block up to which heads and logs have been reported."""
        self._wake_messages = trio.Event()
        self._awaits_logs: bytes | None = None
        """The hash of a block whose head has been reported, while its logs could not be read yet."""
        self._local_height = source.known_height if source.is_permanent and source.is_here else None
        """Height of the last reported head, or None if that head was not a block of the local chain."""
        self._notified_pooled = 0
        self._hashes = RecentHashes()
        self._has_undone = False
        """True if log subscribers have yet to be told of a reorg."""
        self._unchecked_height: int | None = None
        """The height that a revert has restored, while it is unknown whether that block is on the branch reported so far."""
        self._checking = trio.Lock()
        self._wake = trio.Event()

    def _wants_blocks(self) -> bool:
        if self.heads or self.logs:
            return True
        has_other_readers = bool(self._cross_shard.receipts) or (self.filters is not None and self.filters.follows_blocks())
        return has_other_readers and not self.source.is_permanent

    def _on_gap(self) -> None:
        self._observe.limit_hit("heads_behind_max")
        for subscription in (*self.heads, *self.logs):
            subscription.close_for_gap()

    def on_head(self, event: HeadMoved) -> None:
        """Record the shard's new head and wake the notification task."""
        # A state sync that ends below a gossiped head is not a rollback.
        if event.header and self._local_height is not None and event.number < self._local_height:
            self._undo(event.number)
        self._newest = event
        self._local_height = event.number if event.header else None
        self._hashes.add(event.number, event.hash)
        self._wake.set()

    def on_revert(self, *, is_reset: bool) -> None:
        """Continue from the shard's new head after the chains were reverted to a snapshot, or reset."""
        head = self.source.known_head
        self._newest = HeadMoved(self.source.number, head.number, head.hash, b"")
        self._local_height = None
        if is_reset:
            # A new fork can start at any height, so no earlier block counts, whatever its number.
            self._hashes.undo(0)
            self.reported.undo(0)
            self._cross_shard.on_rollback(self.source.number, 0)
            self._unchecked_height = None
            self._blocks.height = head.number
            self._messages.height = head.number
            self._messages_due = head.number
        elif self._unchecked_height is not None or self._hashes.get(head.number) != head.hash:
            # A snapshot survives a rollback of its blocks, so reverting to it can switch to another branch.
            self._unchecked_height = head.number
        self._undo(head.number)

    async def check_branch(self) -> None:
        """If a revert may have switched to another branch, go back to the last block that the two branches share."""
        if self._unchecked_height is None:
            return
        async with self._checking:
            if self._unchecked_height is not None:
                with suppress(InvalidQuery):  # A pruned block is finalized, so both branches have it.
                    await self._undo_other_branch(self._unchecked_height)
                self._unchecked_height = None

    async def _undo_other_branch(self, newest: int) -> None:
        common = await self._hashes.common_height(newest, self._read_hash)
        if common is not None:
            self._undo(common)

    def _undo(self, height: int) -> None:
        """Rewind all subscriptions and filters after the blocks above `height` were undone, so that their replacements are reported."""
        self._hashes.undo(height)
        self._blocks.rewind(height)
        self._messages.rewind(height)
        self._messages_due = min(self._messages_due, height)
        self._cross_shard.on_rollback(self.source.number, height)
        if self.filters is not None:
            self.filters.rewind(height)
        self.reported.undo(height)
        self._has_undone = True
        self._awaits_logs = None
        self._wake.set()

    def on_pooled(self, event: TransactionPooled) -> None:
        """Record a transaction that entered the local pool."""
        # The pool of a shard that comes with a committee seat is filled again from peers for each new seat.
        if self.pooled.add_local(event, allows_repeats=self.source.is_permanent):
            self._announce_pooled()

    def _on_remote_pooled(self, event: TransactionPooled) -> None:
        if self.pooled.add_remote(event):
            self._announce_pooled()

    def _announce_pooled(self) -> None:
        if self.pooled_hashes or self.pooled_whole:
            self._wake.set()
        else:
            self._notified_pooled = self.pooled.end

    def on_pool_subscribed(self) -> None:
        """Start polling peers' pools, because a client subscribed to pool transactions."""
        self._pool_subscribed.set()

    async def run(self) -> None:
        """Send notifications until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._follow_pool)
            nursery.start_soon(self._follow_messages)
            await self._notify()

    async def _follow_pool(self) -> None:
        while True:
            await self._pool_subscribed.wait()
            while self.pooled_hashes or self.pooled_whole:
                try:
                    await self.remote_pool.refresh()
                except (RpcError, Unavailable) as error:
                    _LOG.debug(LogEvent("pool_unknown", shard=self.source.number, error=error))
                await trio.sleep(POOLED_PAUSE_SECONDS)
            self._pool_subscribed = trio.Event()

    async def _notify(self) -> None:
        while True:
            await self._wake.wait()
            self._wake = trio.Event()
            await self._guarded(self._notify_pooled_and_blocks)

    async def _follow_messages(self) -> None:
        while True:
            await self._wake_messages.wait()
            self._wake_messages = trio.Event()
            await self._guarded(self._advance_messages)

    async def _advance_messages(self, pacer: NotificationPacer) -> None:
        if await self._messages.advance(self._messages_due, partial(self._notify_messages, pacer)):
            self._wake_messages.set()

    async def _guarded(self, notify: Callable[[NotificationPacer], Awaitable[None]]) -> None:
        try:
            async with self._call_gate.passed():
                await notify(NotificationPacer())
        except Exception:
            # A bug in notifying subscribers must not stop a validator.
            _LOG.exception(LogEvent("live_fault", chain=self.source.number))

    async def block_hash(self, number: int) -> bytes | None:
        """Return the hash of the final block at a height, or None if there is none yet."""
        return self._hashes.get(number) or await self._read_hash(number)

    async def _read_hash(self, number: int) -> bytes | None:
        header = await self.source.request(Header(number))
        return None if header is None else ShardHeader.decode(header).chain_hash()

    async def _notify_pooled(self, pacer: NotificationPacer) -> None:
        if not (self.pooled_hashes or self.pooled_whole):
            self._notified_pooled = self.pooled.end
            return
        try:
            fresh = self.pooled.since(self._notified_pooled)
        except MissedEventsError:
            fresh = []
            for subscription in (*self.pooled_hashes, *self.pooled_whole):
                subscription.close_for_gap()
        self._notified_pooled = self.pooled.end
        for i, event in enumerate(fresh):
            if self.pooled_hashes:
                await pacer.notify(self.pooled_hashes, encode(data(event.hash)))
            if self.pooled_whole:
                await pacer.notify(self.pooled_whole, encode(render_pooled(event.transaction)))
            if i % POOLED_PER_TURN == POOLED_PER_TURN - 1:
                await trio.lowlevel.checkpoint()

    async def _notify_pooled_and_blocks(self, pacer: NotificationPacer) -> None:
        await self._notify_pooled(pacer)
        await self.check_branch()
        while self._has_undone:
            self._has_undone = False
            await self._notify_removed(pacer)
        if (newest := self._newest) is None:
            return
        try:
            if await self._blocks.advance(newest.number, partial(self._notify_block, newest, pacer)):
                self._wake.set()
        finally:
            self._release_messages(self._blocks.height)

    async def _notify_removed(self, pacer: NotificationPacer) -> None:
        for subscription in self.logs:
            try:
                removed = self.reported.take_removed(subscription)
            except MissedEventsError:
                self._observe.limit_hit("reported_logs_bytes_max")
                subscription.close_for_gap()
                continue
            for log in removed:
                await pacer.notify_one(subscription, encode(render_log(log, is_removed=True)))
            await pacer.spend()

    def _release_messages(self, height: int) -> None:
        self._messages_due = height
        if self._cross_shard.receipts:
            self._wake_messages.set()
        else:
            self._messages.height = height

    async def _notify_block(self, newest: HeadMoved, pacer: NotificationPacer, number: int) -> None:
        self._release_messages(number - 1)
        encoded = newest.header if number == newest.number else None
        if not encoded:
            encoded = await self._read(Header(number))
        if encoded is None:
            return
        header = ShardHeader.decode(encoded)
        block_hash = header.chain_hash()
        if not self.source.is_permanent:
            await self._check_ancestors(header, block_hash)
        candidates = await self._log_candidates(header, pacer)
        # The block may be undone during a read, which may then return its replacement. That is reported in its turn.
        if self._blocks.height < number:
            return
        self._hashes.add(number, block_hash)
        if self.heads and self._awaits_logs != block_hash:
            self._awaits_logs = block_hash
            await pacer.notify(self.heads, encode(render_header(block_hash, header)))
        logs = await self._read(BlockLogs(block_hash)) if candidates else ()
        self._awaits_logs = None
        await self._notify_logs(logs, candidates, pacer)

    async def _check_ancestors(self, header: ShardHeader, block_hash: bytes) -> None:
        """Rewind if a block does not continue the blocks seen so far. Raise `BlockUnavailableError` if peers disagree about that."""
        parent = header.number - 1
        if self._hashes.contradicts(parent, header.parent_hash):
            with suppress(Unavailable, Interrupted, RpcError):
                await self._undo_other_branch(parent)
            if self._blocks.height >= parent:
                raise BlockUnavailableError
        elif self._hashes.contradicts(header.number, block_hash):
            self._undo(parent)

    async def _notify_messages(self, pacer: NotificationPacer, number: int) -> None:
        view = await self._read(Block(number))
        if view is None:
            return
        sent = await self._read(OutgoingIn(view.hash))
        wanted = await self._cross_shard.wanted_deliveries(view, pacer)
        statuses: dict[bytes, int | None] = {}
        while unread := [each for each in wanted if each not in statuses]:
            statuses |= await self._retried(partial(self.source.statuses, view.hash, unread))
        if self._messages.height >= number:
            delivered = [Delivery(each, receipt, statuses[each]) for each, receipt in wanted.items()]
            await self._cross_shard.on_block(self.source.number, view, sent, delivered, pacer)

    async def _log_candidates(self, header: ShardHeader, pacer: NotificationPacer) -> list[Subscription[LogMatcher]]:
        """Return the log subscriptions that may match a block, according to its bloom filter."""
        candidates = []
        for subscription in self.logs:
            if subscription.criteria.may_match(header.logs_bloom):
                candidates.append(subscription)
            await pacer.spend(count=1 + subscription.choices)
        return candidates

    async def _notify_logs(self, logs: Sequence[LogView], candidates: Sequence[Subscription[LogMatcher]], pacer: NotificationPacer) -> None:
        for log in logs:
            rendered = b""
            for subscription in candidates:
                if self._blocks.height < log.block_number:
                    return  # the block has been undone
                if subscription.criteria.matches(log):
                    rendered = rendered or encode(render_log(log))
                    self.reported.add(subscription, (log,))
                    await pacer.notify_one(subscription, rendered)
                else:
                    await pacer.spend()

    async def notify_syncing(self, result: object) -> None:
        """Notify `syncing` subscribers that the node has caught up or fallen behind."""
        await NotificationPacer().notify(self.syncing, encode(result))

    async def _read(self, request: ClientRequest[Result]) -> Result:
        return await self._retried(partial(self.source.request, request))

    async def _retried(self, read: Callable[[], Awaitable[Result]]) -> Result:
        """Read from the shard, with retries. Raise `BlockUnavailableError` if all attempts fail."""
        for _ in range(LIVE_READ_ATTEMPTS_MAX):
            try:
                found = await read()
                if found is not None or (self.source.is_permanent and self.source.is_here):
                    return found
                # One peer announced the block, but the responding peer does not have it yet.
            except (Unavailable, Interrupted, RpcError) as error:
                _LOG.debug(LogEvent("live_read_failed", chain=self.source.number, error=error))
            await trio.sleep(LIVE_READ_PAUSE_SECONDS)
        self._observe.limit_hit("live_read_attempts_max")
        raise BlockUnavailableError
