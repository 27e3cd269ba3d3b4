"""The per-shard queue of transactions that await admission."""

from __future__ import annotations

import heapq
from collections import deque
from collections.abc import Hashable, Sequence
from contextvars import ContextVar
from typing import Generic, TypeVar

import trio

from primitives.errors import Busy

GOSSIPED_WAITING_MAX = 8192
"""Maximum number of gossiped transactions awaiting validation per shard; more are dropped. A large transaction counts as several."""
GOSSIPED_SHARE = 7
"""One peer's transactions may take up this many times the free space in the validation queue. So a single peer fills at most 7/8."""
SUBMITTED_WAITING_MAX = 65_536
"""Maximum number of queued JSON-RPC transactions per shard. Further submissions fail as busy."""
SUBMITTED_WAITING_BYTES_MAX = 128 * 1024 * 1024
"""Maximum bytes of queued JSON-RPC transactions per shard. Further submissions fail as busy."""
BATCH_COST_MAX = 256
"""Maximum size of a validation batch. Each transaction counts as 1, plus 1 for every `BYTES_PER_COST` bytes of its length."""
BYTES_PER_COST = 4096
"""In queue and batch limits, a transaction counts as `1 + size // BYTES_PER_COST`. Large ones take longer to decode and hash."""

SOURCE: ContextVar[Hashable] = ContextVar("source", default=None)
"""Identifies the client or peer whose transactions the current task submits. Validation time is shared equally among submitters."""

Outcome = bytes | Exception
"""The hash of an admitted transaction, or the error that rejected it."""
Item = TypeVar("Item")


class FairQueue(Generic[Item]):
    """Self-clocked fair queue: FIFO within a source; among sources, the one that has received the least work goes next.

    Each source has a virtual clock that advances by the cost of its next item. The source with the lowest clock is served next, and its
    clock becomes the queue's time. A new source starts at the queue's time, so it neither waits behind older backlog nor gains priority
    from having been idle. No source starves: before it gets an item of cost c, each other source gets at most one item plus work of cost c.

    Source: Golestani, "A self-clocked fair queueing scheme for broadband applications", 1994.
    """

    def __init__(self) -> None:
        self._queues: dict[Hashable, deque[tuple[Item, int]]] = {}
        self._clocks: list[tuple[int, int, Hashable]] = []
        """Heap of (virtual clock, tie-breaker, source), one per source with queued items. The lowest clock is served next."""
        self._queued_cost: dict[Hashable, int] = {}
        self._now = 0
        self._started = 0
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def queued_cost(self, source: Hashable) -> int:
        return self._queued_cost.get(source, 0)

    def put(self, source: Hashable, item: Item, cost: int) -> None:
        queue = self._queues.get(source)
        if queue is None:
            queue = deque()
            self._queues[source] = queue
            self._queued_cost[source] = 0
            self._started += 1
            heapq.heappush(self._clocks, (self._now + cost, self._started, source))
        queue.append((item, cost))
        self._queued_cost[source] += cost
        self._count += 1

    def take(self, cost_max: int) -> list[Item]:
        """Remove and return the next items, stopping once their total cost reaches `cost_max`."""
        taken: list[Item] = []
        while self._clocks and cost_max > 0:
            self._now, number, source = self._clocks[0]
            queue = self._queues[source]
            item, cost = queue.popleft()
            if queue:
                heapq.heapreplace(self._clocks, (self._now + queue[0][1], number, source))
                self._queued_cost[source] -= cost
            else:
                heapq.heappop(self._clocks)
                del self._queues[source], self._queued_cost[source]
            taken.append(item)
            cost_max -= cost
        self._count -= len(taken)
        return taken


class SubmittedBatch:
    """A group of transactions that were submitted together, with the result of each: admitted to the pool, or rejected."""

    __slots__ = ("done", "is_abandoned", "is_local", "left", "outcomes", "peer", "raws", "was_accepted")

    def __init__(self, raws: Sequence[bytes], peer: str | None = None, *, is_gossiped: bool = False) -> None:
        self.raws = raws
        self.peer = peer
        self.outcomes: list[Outcome | None] = [None] * len(raws)
        self.left = len(raws)
        self.done = None if is_gossiped else trio.Event()
        """An event that is set once every transaction is admitted or rejected. None for gossip, because no caller waits for it."""
        if not raws and self.done is not None:
            self.done.set()
        self.is_local = not is_gossiped
        """True if the transactions originate at this node and must be gossiped."""
        self.was_accepted = False
        """True if the transactions were accepted once before: they were saved at shutdown, or were in blocks that were reverted."""
        self.is_abandoned = False
        """True once the client has stopped waiting. Its queued transactions are then dropped."""

    def settle(self, index: int, outcome: Outcome) -> None:
        self.outcomes[index] = outcome
        self.left -= 1
        if not self.left and self.done is not None:
            self.done.set()

    def fail_remaining(self, error: Exception) -> None:
        """Fail every transaction that has no outcome yet with `error`, and wake the submitter."""
        self.outcomes = [error if outcome is None else outcome for outcome in self.outcomes]
        if self.done is not None:
            self.done.set()


class AdmissionQueue:
    """Bounded queue of one shard's transactions that await validation. Fair between sources."""

    def __init__(self) -> None:
        self._queue: FairQueue[tuple[SubmittedBatch, int]] = FairQueue()
        self._gossiped = 0
        self._submitted = 0
        self._submitted_bytes = 0
        self._filled = trio.Event()

    def put_gossiped(self, submitted: SubmittedBatch) -> bool:
        """Queue gossiped transactions. Return False if some were dropped for lack of room. Those of undone blocks always fit."""
        for index, raw in enumerate(submitted.raws):
            room = GOSSIPED_WAITING_MAX - self._gossiped
            if submitted.peer is not None and self._queue.queued_cost(submitted.peer) >= GOSSIPED_SHARE * room:
                return False
            self._gossiped += self._put(submitted.peer, submitted, index, raw)
        return True

    def put_submitted(self, submitted: SubmittedBatch) -> None:
        """Queue a client's transactions for validation. Raise Busy if they would exceed the queue's count or size limit."""
        count = self._submitted + len(submitted.raws)
        size = self._submitted_bytes + sum(map(len, submitted.raws))
        if count > SUBMITTED_WAITING_MAX:
            raise Busy("submitted_waiting_max", f"busy: {SUBMITTED_WAITING_MAX} transactions are queued for validation, try again")
        if size > SUBMITTED_WAITING_BYTES_MAX:
            message = f"busy: {SUBMITTED_WAITING_BYTES_MAX} bytes of transactions are queued for validation, try again"
            raise Busy("submitted_waiting_bytes_max", message)
        self._submitted = count
        self._submitted_bytes = size
        source = SOURCE.get()
        for index, raw in enumerate(submitted.raws):
            self._put(source, submitted, index, raw)

    def _put(self, source: Hashable, submitted: SubmittedBatch, index: int, raw: bytes) -> int:
        cost = _cost(raw)
        self._queue.put(source, (submitted, index), cost)
        self._filled.set()
        return cost

    async def take(self) -> list[tuple[SubmittedBatch, int]]:
        """Wait for queued transactions, and dequeue the next ones to validate. Return a (batch, index in the batch) pair for each."""
        if not self._queue:
            self._filled = trio.Event()
            await self._filled.wait()
        batch = self._queue.take(BATCH_COST_MAX)
        for submitted, index in batch:
            raw = submitted.raws[index]
            if submitted.done is None:
                self._gossiped -= _cost(raw)
            else:
                self._submitted -= 1
                self._submitted_bytes -= len(raw)
        return [(submitted, index) for submitted, index in batch if not submitted.is_abandoned]


def _cost(raw: bytes) -> int:
    return 1 + len(raw) // BYTES_PER_COST
