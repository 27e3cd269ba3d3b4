"""The per-shard queue of transactions that await admission."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from contextvars import ContextVar

import trio

from node.admission.fair_queue import FairQueue
from primitives.errors import Busy

GOSSIPED_WAITING_MAX = 8192
"""Maximum number of gossiped transactions that await validation per shard. A large one counts as several. Any more are dropped."""
GOSSIPED_SHARE = 7
"""Maximum queue space for one peer's gossiped transactions, as a multiple of the space still free. At 7, a lone peer can fill 7/8."""
SUBMITTED_WAITING_MAX = 65_536
"""Maximum number of queued JSON-RPC transactions per shard. Further submissions fail as busy."""
SUBMITTED_WAITING_BYTES_MAX = 128 * 1024 * 1024
"""Maximum bytes of queued JSON-RPC transactions per shard. Further submissions fail as busy."""
BATCH_COST_MAX = 128
"""Maximum number of transactions validated as one batch. A large transaction counts as one more for every `BYTES_PER_COST` bytes."""
BYTES_PER_COST = 4096
"""Number of bytes that count as one extra transaction in queue and batch limits. Large transactions take longer to decode and hash."""

SOURCE: ContextVar[Hashable] = ContextVar("source", default=None)
"""The client or peer on whose behalf the current task submits transactions. Each such source gets an equal share of validation."""

Outcome = bytes | Exception
"""The hash of an admitted transaction, or the error that rejected it."""


class SubmittedBatch:
    """Transactions that arrived together from a client, a peer or the node itself, and their outcomes."""

    __slots__ = ("done", "is_abandoned", "is_local", "left", "outcomes", "peer", "raws", "was_accepted")

    def __init__(self, raws: Sequence[bytes], peer: str | None = None, *, is_gossiped: bool = False) -> None:
        self.raws, self.peer = raws, peer
        self.outcomes: list[Outcome | None] = [None] * len(raws)
        self.left = len(raws)
        self.done = None if is_gossiped else trio.Event()
        """An event that is set once every transaction is admitted or rejected. None for gossip, because no caller waits for it."""
        if not raws and self.done is not None:
            self.done.set()
        self.is_local = not is_gossiped
        """True if the transactions originate at this node and must be gossiped."""
        self.was_accepted = False
        """True if the transactions return to the pool: they were saved at shutdown, or their blocks were undone."""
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
        self._gossiped = self._submitted = self._submitted_bytes = 0
        self._filled = trio.Event()

    def put_gossiped(self, submitted: SubmittedBatch) -> bool:
        """Queue gossiped transactions. Return False if some were dropped for lack of room."""
        for index, raw in enumerate(submitted.raws):
            room = GOSSIPED_WAITING_MAX - self._gossiped
            if room <= 0 or (submitted.peer is not None and self._queue.queued_cost(submitted.peer) >= GOSSIPED_SHARE * room):
                return False
            self._gossiped += self._put(submitted.peer, submitted, index, raw)
        return True

    def put_submitted(self, submitted: SubmittedBatch) -> None:
        """Queue a client's transactions. Raise Busy (submitted_waiting_max, submitted_waiting_bytes_max) if they do not all fit."""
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
        """Wait for transactions and dequeue the next group to validate. Return a (`SubmittedBatch`, index in that batch) pair for each."""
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
