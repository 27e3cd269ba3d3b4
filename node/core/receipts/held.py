"""Stores one channel's verified receipts in memory. A lookup takes the same time however many there are."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from primitives.receipts import RECEIPT_FIXED_BYTES, CrossShardReceipt


class Held(NamedTuple):
    """A verified receipt, with the channel's running hash before and after it."""

    receipt: CrossShardReceipt
    before: bytes
    after: bytes
    since_ms: int
    """Monotonic time at which the receipt was verified."""


@dataclass(slots=True)
class Run:
    """A range [first, end) of stored nonces."""

    first: int
    end: int
    size_bytes: int


def counted_bytes(receipts: Sequence[CrossShardReceipt]) -> int:
    """Return the size of receipts, as a block's limits count it."""
    return sum([RECEIPT_FIXED_BYTES + len(receipt.data) for receipt in receipts])


class HeldReceipts:
    """Verified receipts by nonce. There may be gaps between them."""

    def __init__(self) -> None:
        self.size_bytes = 0
        self._by_nonce: dict[int, Held] = {}
        self._runs: list[Run] = []
        """The stored ranges, in order. Adjacent ranges are merged."""

    def __len__(self) -> int:
        return len(self._by_nonce)

    def get(self, nonce: int) -> Held | None:
        return self._by_nonce.get(nonce)

    def hash_at(self, count: int) -> bytes | None:
        """Return the running hash of the channel's first `count` receipts, or None if no stored receipt borders on them."""
        if count in self._by_nonce:
            return self._by_nonce[count].before
        return self._by_nonce[count - 1].after if count - 1 in self._by_nonce else None

    def lacking(self, first: int, end: int) -> list[tuple[int, int]]:
        """Return the parts of the nonce range [first, end) for which no receipts are stored."""
        parts = []
        for run in self._runs:
            if run.first >= end:
                break
            if run.first > first:
                parts.append((first, run.first))
            first = max(first, run.end)
        return [*parts, (first, end)] if first < end else parts

    def run_at(self, nonce: int) -> Run:
        """Return the stored range that contains `nonce`, or an empty one that starts there."""
        return next((run for run in self._runs if run.first <= nonce < run.end), None) or Run(nonce, nonce, 0)

    def contiguous(self, first: int, end: int) -> tuple[CrossShardReceipt, ...]:
        """Return the receipts in [first, end), up to the first gap."""
        return tuple([self._by_nonce[nonce].receipt for nonce in range(first, min(self.run_at(first).end, end))])

    def add(self, receipts: Sequence[Held]) -> None:
        """Store consecutive receipts, none of which is stored yet."""
        first = receipts[0].receipt.nonce
        new = Run(first, first + len(receipts), counted_bytes([held.receipt for held in receipts]))
        self._by_nonce.update(enumerate(receipts, first))
        self.size_bytes += new.size_bytes
        merged: list[Run] = []
        for run in sorted([*self._runs, new], key=lambda each: each.first):
            if merged and merged[-1].end == run.first:
                merged[-1].end = run.end
                merged[-1].size_bytes += run.size_bytes
            else:
                merged.append(run)
        self._runs = merged

    def drop_below(self, count: int) -> None:
        """Remove the receipts whose nonces are below `count`."""
        for run in self._runs:
            while run.first < min(run.end, count):
                self._remove(run, run.first)
                run.first += 1
        self._runs = [run for run in self._runs if run.first < run.end]

    def pop_newest(self) -> Held:
        """Remove and return the receipt with the highest nonce."""
        run = self._runs[-1]
        run.end -= 1
        if run.first == run.end:
            self._runs.pop()
        return self._remove(run, run.end)

    def _remove(self, run: Run, nonce: int) -> Held:
        held = self._by_nonce.pop(nonce)
        size = RECEIPT_FIXED_BYTES + len(held.receipt.data)
        run.size_bytes -= size
        self.size_bytes -= size
        return held
