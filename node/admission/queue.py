"""Transactions of one shard that wait to be admitted, and what became of those that are."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from contextvars import ContextVar

import trio

from node.admission.fair_queue import FairQueue
from primitives.errors import Busy

GOSSIPED_WAITING_MAX = 8192
"""Gossiped transactions of one shard that wait to be checked, by cost (`BYTES_PER_COST`); more are dropped and counted."""
GOSSIPED_SHARE = 7
"""One peer's transactions may take up to this many times the room that is left, so that there is always some for the others."""
SUBMITTED_WAITING_MAX = 65_536
"""Transactions of one shard that JSON-RPC clients wait for; more are answered "busy"."""
SUBMITTED_WAITING_BYTES_MAX = 128 * 1024 * 1024
"""Bytes of those transactions; more are answered "busy"."""
BATCH_COST_MAX = 128
"""Transactions that are admitted together, where all are small."""
BYTES_PER_COST = 4096
"""Each this many bytes make a transaction cost as much as one more: large ones take long to decode and hash."""

SOURCE: ContextVar[Hashable] = ContextVar("source", default=None)
"""Who sends what the running task submits. Sources that send at the same time get the same share of the node's time."""

Outcome = bytes | Exception
"""The hash of a transaction that is in the pool now, or why it is not."""


class SubmittedBatch:
    """Transactions that came together, from a client, a peer or this node's past."""

    __slots__ = ("done", "is_abandoned", "is_local", "left", "outcomes", "peer", "raws")

    def __init__(self, raws: Sequence[bytes], peer: str | None = None, *, is_gossiped: bool = False) -> None:
        self.raws, self.peer = raws, peer
        self.outcomes: list[Outcome | None] = [None] * len(raws)
        self.left = len(raws)
        """Transactions without an outcome."""
        self.done = None if is_gossiped else trio.Event()
        """Set once all have an outcome; None where nobody waits for it."""
        if not raws and self.done is not None:
            self.done.set()
        self.is_local = not is_gossiped
        """A client of this node sent them, so that they are gossiped."""
        self.is_abandoned = False
        """The client has gone: what still waits is dropped."""

    def settle(self, index: int, outcome: Outcome) -> None:
        """Notes the outcome of one transaction."""
        self.outcomes[index] = outcome
        self.left -= 1
        if not self.left and self.done is not None:
            self.done.set()

    def fail_remaining(self, error: Exception) -> None:
        """Nothing more becomes of what has no outcome yet."""
        self.outcomes = [error if outcome is None else outcome for outcome in self.outcomes]
        if self.done is not None:
            self.done.set()


class AdmissionQueue:
    """The queue of one shard."""

    def __init__(self) -> None:
        self._queue: FairQueue[tuple[SubmittedBatch, int]] = FairQueue()
        self._gossiped = self._submitted = self._submitted_bytes = 0
        """Cost of what was gossiped; number and bytes of what was submitted."""
        self._filled = trio.Event()

    def put_gossiped(self, submitted: SubmittedBatch) -> bool:
        """Queues what a peer sent. Returns False if some of it is dropped, as there is no room."""
        for index, raw in enumerate(submitted.raws):
            room = GOSSIPED_WAITING_MAX - self._gossiped
            if room <= 0 or (submitted.peer is not None and self._queue.queued_cost(submitted.peer) >= GOSSIPED_SHARE * room):
                return False
            self._gossiped += self._put(submitted.peer, submitted, index, raw)
        return True

    def put_submitted(self, submitted: SubmittedBatch) -> None:
        """Queues what a client sent.

        Raises:
            Busy: submitted_waiting_max, submitted_waiting_bytes_max.
        """
        count, size = self._submitted + len(submitted.raws), self._submitted_bytes + sum(map(len, submitted.raws))
        if count > SUBMITTED_WAITING_MAX:
            raise Busy("submitted_waiting_max", f"busy: {SUBMITTED_WAITING_MAX} transactions wait to be checked, try again")
        if size > SUBMITTED_WAITING_BYTES_MAX:
            message = f"busy: {SUBMITTED_WAITING_BYTES_MAX} bytes of transactions wait to be checked, try again"
            raise Busy("submitted_waiting_bytes_max", message)
        self._submitted, self._submitted_bytes = count, size
        source = SOURCE.get()
        for index, raw in enumerate(submitted.raws):
            self._put(source, submitted, index, raw)

    def _put(self, source: Hashable, submitted: SubmittedBatch, index: int, raw: bytes) -> int:
        cost = _cost(raw)
        self._queue.put(source, (submitted, index), cost)
        self._filled.set()
        return cost

    async def take(self) -> list[tuple[SubmittedBatch, int]]:
        """Waits until there is something, and returns the next batch; each item is a place in what was sent together."""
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
