"""Polls a shard during a load run, and records when each block is mined and finalized."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from primitives.errors import UserError
from shardnet.client.rpc import BUSY_CODES, CallRefused, Client

POLL_SECONDS = 0.05
CALL_TIMEOUT_SECONDS = 60.0
"""Timeout of one JSON-RPC call. It is long because the server is under full load."""


@dataclass(frozen=True, slots=True)
class Position:
    """The position of a transaction in a load run."""

    lane: int
    index: int
    """The transaction's index in its lane's sending order."""


@dataclass(frozen=True, slots=True)
class ObservedBlock:
    """A block observed during a load run."""

    number: int
    at: float
    """The time at which the block was first seen, on the monotonic clock."""
    gas_used: int
    ours: tuple[str, ...]
    """Hashes of the block's transactions that belong to the load run."""
    others: tuple[str, ...]
    """Hashes of the block's other transactions, including deliveries from other shards."""


@dataclass(slots=True)
class ShardObservations:
    """The blocks and finality observed on one shard during a load run."""

    url: str
    blocks: list[ObservedBlock] = field(default_factory=list)
    finalized: list[tuple[float, int]] = field(default_factory=list)
    """The time and block number of each observed advance of finality."""

    @property
    def finalized_number(self) -> int:
        """The number of the latest finalized block, or -1 if none was seen yet."""
        return self.finalized[-1][1] if self.finalized else -1

    @property
    def last_number(self) -> int:
        """The number of the last block with transactions of the run, or -1 if there is none."""
        return max((block.number for block in self.blocks if block.ours), default=-1)

    def finalized_blocks(self) -> Iterator[tuple[ObservedBlock, float]]:
        """Yield each finalized block with the time at which its finality was first seen."""
        for block in self.blocks:
            at = next((at for at, number in self.finalized if number >= block.number), None)
            if at is not None:
                yield block, at


class ShardWatcher:
    """Polls one shard for new blocks in a background thread."""

    def __init__(
        self,
        url: str,
        places: Mapping[str, Position],
        count_mined: Callable[[int, int], None],
        has_finality: bool,
        poll_seconds: float = POLL_SECONDS,
    ) -> None:
        """Start watching the shard at `url` from its current head.

        `places` locates the run's transactions by hash. `count_mined` receives a lane and its number of newly mined transactions.
        `has_finality` enables polling the finalized block too. Each poll adds a little load to the node.
        """
        self.seen = ShardObservations(url)
        self.error: UserError | None = None
        self._places = places
        self._count_mined = count_mined
        self._has_finality = has_finality
        self._poll_seconds = poll_seconds
        self._client = Client(url, CALL_TIMEOUT_SECONDS)
        self._stop = threading.Event()
        self._next = int(self._client.call("eth_blockNumber"), 16) + 1
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Stop the polling thread and close its connection."""
        self._stop.set()
        self._thread.join()
        self._client.close()

    def _run(self) -> None:
        while not self._stop.wait(self._poll_seconds):
            try:
                self._poll()
            except UserError as error:
                if not (isinstance(error, CallRefused) and error.code in BUSY_CODES):
                    self.error = error  # The measuring thread raises it.
                    return

    def _poll(self) -> None:
        calls: list[tuple[str, tuple[object, ...]]] = [("eth_blockNumber", ())]
        if self._has_finality:
            # This response is small, however many transactions the block has.
            calls.append(("eth_feeHistory", ("0x1", "finalized", ())))
        head, *finalized = self._client.batch(calls)
        at = time.monotonic()
        for history in finalized:
            if (number := int(history["oldestBlock"], 16)) > self.seen.finalized_number:
                self.seen.finalized.append((at, number))
        while self._next <= int(head, 16):
            self._read(self._client.call("eth_getBlockByNumber", hex(self._next), False), at)
            self._next += 1

    def _read(self, block: dict[str, Any], at: float) -> None:
        ours = tuple(name for name in block["transactions"] if name in self._places)
        others = tuple(name for name in block["transactions"] if name not in self._places)
        self.seen.blocks.append(ObservedBlock(int(block["number"], 16), at, int(block["gasUsed"], 16), ours, others))
        lanes = [self._places[name].lane for name in ours]
        for lane in set(lanes):
            self._count_mined(lane, lanes.count(lane))
