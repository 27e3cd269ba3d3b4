"""Watches the blocks of a shard: which transactions of the run they hold, when they were seen, and how far finality has come."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from primitives.errors import UserError
from shardnet.client.rpc import BUSY_CODES, CallRefused, Client

POLL_SECONDS = 0.05
CALL_SECONDS_MAX = 60.0
"""A server under full load may take long to answer."""


@dataclass(frozen=True, slots=True)
class Place:
    """Where in the run a transaction belongs."""

    lane: int
    index: int
    """In the order of the lane."""


@dataclass(frozen=True, slots=True)
class SeenBlock:
    """A block, with the moment at which it was seen."""

    number: int
    at: float
    """By the monotonic clock."""
    gas_used: int
    ours: tuple[str, ...]
    """Hashes of the transactions of the run."""
    others: tuple[str, ...]
    """All other hashes. Those of deliveries from other shards are among them."""


@dataclass(slots=True)
class Seen:
    """What was seen of one shard."""

    url: str
    blocks: list[SeenBlock] = field(default_factory=list)
    finalized: list[tuple[float, int]] = field(default_factory=list)
    """Each newly finalized number, with the moment at which it was seen."""

    @property
    def finalized_number(self) -> int:
        """The newest finalized block; -1 before one was seen."""
        return self.finalized[-1][1] if self.finalized else -1

    @property
    def last_number(self) -> int:
        """The newest block with transactions of the run; -1 without one."""
        return max((block.number for block in self.blocks if block.ours), default=-1)

    def finalized_blocks(self) -> Iterator[tuple[SeenBlock, float]]:
        """Each block that was finalized, with the moment at which this was seen."""
        for block in self.blocks:
            at = next((at for at, number in self.finalized if number >= block.number), None)
            if at is not None:
                yield block, at


class Watch:
    """Follows one shard in a thread of its own, from its newest block on."""

    def __init__(
        self, url: str, places: Mapping[str, Place], count_mined: Callable[[int, int], None], has_finality: bool,
        poll_seconds: float = POLL_SECONDS,
    ) -> None:  # fmt: skip
        """Reads where the shard stands, and begins.

        Args:
            url: address of the shard.
            places: of each transaction of the run, by its hash.
            count_mined: is given a lane and how many more of its transactions are in blocks.
            has_finality: whether the network finalizes blocks after they are the latest.
            poll_seconds: between two looks, each of which costs the node a little.
        """
        self.seen = Seen(url)
        self.error: UserError | None = None
        self._places, self._count_mined, self._has_finality, self._poll_seconds = places, count_mined, has_finality, poll_seconds
        self._client, self._stop = Client(url, CALL_SECONDS_MAX), threading.Event()
        self._next = int(self._client.call("eth_blockNumber"), 16) + 1
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """Ends watching."""
        self._stop.set()
        self._thread.join()
        self._client.close()

    def _run(self) -> None:
        while not self._stop.wait(self._poll_seconds):
            try:
                self._look()
            except UserError as error:
                if not (isinstance(error, CallRefused) and error.code in BUSY_CODES):
                    self.error = error  # raised by the thread that measures
                    return

    def _look(self) -> None:
        calls: list[tuple[str, tuple[object, ...]]] = [("eth_blockNumber", ())]
        if self._has_finality:
            # a short answer, however many transactions the block has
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
        self.seen.blocks.append(SeenBlock(int(block["number"], 16), at, int(block["gasUsed"], 16), ours, others))
        lanes = [self._places[name].lane for name in ours]
        for lane in set(lanes):
            self._count_mined(lane, lanes.count(lane))
