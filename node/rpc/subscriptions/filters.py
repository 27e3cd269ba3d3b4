"""Filters that clients poll for changes. A filter buffers no new results: it remembers how far its client has read."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple

import msgspec
import trio

from node.backend.interface import RpcObserver
from node.executors.requests.calls import Logs
from node.rpc.errors import BUSY, SERVER, RpcError, history_start
from node.rpc.limits import (
    CLIENT_FILTER_CHOICES_MAX,
    CLIENT_FILTERS_MAX,
    FILTER_CHOICES_MAX,
    FILTER_HASHES_MAX,
    FILTER_TIMEOUT_SECONDS,
    FILTERS_MAX,
    REMOTE_FILTER_HASHES_MAX,
)
from node.rpc.subscriptions.reported import MissedEventsError
from node.rpc.subscriptions.session import new_id
from node.rpc.subscriptions.stream import ShardStream
from primitives.errors import InvalidQuery, QueryReason
from shard.views import LogFilter, LogView


@dataclass(slots=True, eq=False, weakref_slot=True)
class Filter:
    """A filter that a client polls for new logs, new pending transactions or new blocks."""

    owner: str | None
    """Address of the client that created the filter. None for a local client, which has no per-client limit."""
    criteria: LogFilter | None
    is_pool: bool
    next: int
    """Where the next poll starts: a block height, or a sequence number if the filter is for pending transactions."""
    polled_at: float = field(default_factory=trio.current_time)
    """Time at which the filter was last polled, on trio's clock."""
    lock: trio.Lock = field(default_factory=trio.Lock)
    """Serializes polls of this filter, because each poll starts where the last successful one ended."""
    first_undone: int | None = None
    """Lowest height that was undone since the last poll started, if any."""


class LogChanges(NamedTuple):
    """The result of polling a log filter."""

    removed: list[LogView]
    """Logs that earlier polls have returned, and whose blocks have been undone since."""
    added: tuple[LogView, ...]


class Filters:
    """All clients' filters on one shard."""

    def __init__(self, stream: ShardStream, observe: RpcObserver) -> None:
        self._source = stream.source
        self._stream = stream
        self._observe = observe
        self._filters: dict[str, Filter] = {}
        stream.filters = self

    async def add(self, owner: str | None, *, criteria: LogFilter | None = None, is_pool: bool = False) -> str:
        """Create a filter and return its id. It reports logs that match `criteria`, pool transactions if `is_pool`, or else new blocks.

        The filter counts toward the limits of the client `owner`. Raise `RpcError` if a limit is reached or no node serves the shard.
        """
        await self._stream.check_branch()
        height = await self._source.latest()
        if is_pool:
            await self._stream.remote_pool.refresh()
        self._expire()
        added = Filter(owner, criteria, is_pool, 0)
        all_filters = list(self._filters.values())
        self._check_room(added, all_filters, FILTERS_MAX, FILTER_CHOICES_MAX, "")
        if owner is not None:
            own = [existing for existing in all_filters if existing.owner == owner]
            self._check_room(added, own, CLIENT_FILTERS_MAX, CLIENT_FILTER_CHOICES_MAX, "client_")
        added.next = self._stream.pooled.end if is_pool else height + 1
        id = new_id()
        self._filters[id] = added
        return id

    def _check_room(self, added: Filter, existing: list[Filter], limit: int, choices_limit: int, prefix: str) -> None:
        holder, remedy = ("your IP address", "remove one with eth_uninstallFilter") if prefix else ("this shard", "try again later")
        if len(existing) >= limit:
            self._observe.limit_hit(f"{prefix}filters_max")
            raise RpcError(BUSY, f"busy: {holder} has reached its limit of {limit} filters, {remedy} or subscribe over a WebSocket")
        if sum(count_choices(one.criteria) for one in (*existing, added) if one.criteria is not None) > choices_limit:
            self._observe.limit_hit(f"{prefix}filter_choices_max")
            raise RpcError(BUSY, f"busy: the filters of {holder} would exceed {choices_limit} addresses and topics in total, {remedy}")

    def remove(self, id: str) -> bool:
        """Remove a filter. Return False if the id is unknown."""
        self._expire()
        return self._filters.pop(id, None) is not None

    def get(self, id: str) -> Filter:
        """Return a filter and restart its expiry timer. Raise `RpcError` if the id is unknown."""
        self._expire()
        found = self._filters.get(id)
        if found is None:
            raise RpcError(SERVER, "filter not found")
        found.polled_at = trio.current_time()
        return found

    def follows_blocks(self) -> bool:
        """Return whether there is a block or log filter."""
        self._expire()
        return any(not existing.is_pool for existing in self._filters.values())

    def rewind(self, height: int) -> None:
        """Rewind block and log filters after the blocks above `height` were undone."""
        first = height + 1
        for existing in self._filters.values():
            if not existing.is_pool:
                existing.next = min(existing.next, first)
                existing.first_undone = min(existing.first_undone or first, first)

    async def hashes(self, filter_: Filter) -> list[bytes]:
        """Return the hashes of blocks or pool transactions since the last poll. A block filter returns at most `FILTER_HASHES_MAX`."""
        if filter_.is_pool:
            await self._stream.remote_pool.refresh()
            return self._pooled_hashes(filter_)
        await self._stream.check_branch()
        async with _polling(filter_):
            limit = FILTER_HASHES_MAX if self._source.is_here else REMOTE_FILTER_HASHES_MAX
            first = filter_.next
            heights = await self._source.heights(first, limit, await self._source.latest())
            with _skipping_pruned(filter_):
                hashes = [known for number in heights if (known := await self._stream.block_hash(number)) is not None]
            filter_.next = heights[-1] + 1 if heights else first  # a peer may be behind the one that served the last poll
            return hashes if filter_.first_undone is None else hashes[: bisect_left(heights, filter_.first_undone)]

    def _pooled_hashes(self, filter_: Filter) -> list[bytes]:
        pooled = self._stream.pooled
        try:
            found = pooled.since(filter_.next)
        except MissedEventsError:
            filter_.next = pooled.end
            raise RpcError(SERVER, "the filter has fallen too far behind, and skips transactions: poll more often") from None
        filter_.next = pooled.end
        return [each.hash for each in found]

    async def logs(self, filter_: Filter) -> LogChanges:
        """Return the changes since the last poll. If there are too many, return the earliest blocks' logs and leave the rest for later."""
        await self._stream.check_branch()
        async with _polling(filter_):
            with _skipping_pruned(filter_):
                added = await self._logs(filter_)
            try:
                removed = self._stream.reported.take_removed(filter_)
            except MissedEventsError:
                self._observe.limit_hit("reported_logs_bytes_max")
                self._filters = {id: existing for id, existing in self._filters.items() if existing is not filter_}
                raise RpcError(SERVER, "filter not found: a reorg has removed more logs than can be listed, create a new filter") from None
            self._stream.reported.add(filter_, added)
            return LogChanges(removed, added)

    async def _logs(self, filter_: Filter) -> tuple[LogView, ...]:
        criteria = filter_.criteria
        assert criteria is not None
        first = filter_.next
        last = await self._source.latest()
        if isinstance(criteria.first, int):
            first = max(first, criteria.first)
        if isinstance(criteria.last, int):
            last = min(last, criteria.last)
        while first <= last:
            try:
                logs = await self._source.request(Logs(msgspec.structs.replace(criteria, first=first, last=last)))
            except InvalidQuery as error:
                if error.reason is QueryReason.BEYOND_HEAD:
                    break  # a different peer responded, and it lacks the last block
                if error.reason is not QueryReason.OVER_LIMIT or first == last:
                    raise
                last = (first + last) // 2
            else:
                filter_.next = last + 1
                return tuple(log for log in logs if filter_.first_undone is None or log.block_number < filter_.first_undone)
        return ()

    def _expire(self) -> None:
        oldest = trio.current_time() - FILTER_TIMEOUT_SECONDS
        for id in [id for id, existing in self._filters.items() if existing.polled_at < oldest]:
            self._observe.limit_hit("filter_seconds_max")
            del self._filters[id]


@asynccontextmanager
async def _polling(filter_: Filter) -> AsyncIterator[None]:
    """Lock a filter during a poll. If blocks are undone meanwhile, rewind the filter, so that the next poll reports the new blocks."""
    async with filter_.lock:
        filter_.first_undone = None
        try:
            yield
        finally:
            filter_.next = min(filter_.next, filter_.first_undone or filter_.next)


@contextmanager
def _skipping_pruned(filter_: Filter) -> Iterator[None]:
    """If a poll fails on pruned blocks, move the filter past those blocks. The client then gets the error only once."""
    try:
        yield
    except InvalidQuery as error:
        filter_.next = max(filter_.next, history_start(error) or 0)
        raise


def count_choices(criteria: LogFilter) -> int:
    """Return the number of addresses and topics in a log filter."""
    return len(criteria.addresses) + sum(len(choices or ()) for choices in criteria.topics)
