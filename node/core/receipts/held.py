"""Stores one channel's verified receipts in memory. A lookup takes the same time however many there are."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from primitives.receipts import RECEIPT_FIXED_BYTES, CrossShardReceipt


class Held(NamedTuple):
    """A verified receipt, with the channel's running hash before and after it."""

    receipt: CrossShardReceipt
    before: bytes
    after: bytes
    since_ms: int
    """Monotonic time at which the receipt was verified."""


def counted_bytes(receipts: Sequence[CrossShardReceipt]) -> int:
    """Return the size of receipts, as a block's limits count it."""
    return sum([RECEIPT_FIXED_BYTES + len(receipt.data) for receipt in receipts])


class HeldReceipts:
    """Verified receipts by nonce. There may be gaps between them."""

    def __init__(self) -> None:
        self.size_bytes = 0
        self._by_nonce: dict[int, Held] = {}
        self._runs: list[tuple[int, int]] = []
        """The stored nonce ranges [first, end), in order. Adjacent ranges are merged."""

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
        for start, stop in self._runs:
            if start >= end:
                break
            if start > first:
                parts.append((first, start))
            first = max(first, stop)
        return [*parts, (first, end)] if first < end else parts

    def contiguous(self, first: int, end: int) -> tuple[CrossShardReceipt, ...]:
        """Return the receipts in [first, end), up to the first gap."""
        stop = next((stop for start, stop in self._runs if start <= first < stop), first)
        return tuple([self._by_nonce[nonce].receipt for nonce in range(first, min(stop, end))])

    def add(self, run: Sequence[Held]) -> None:
        """Store consecutive receipts, none of which is stored yet."""
        first = run[0].receipt.nonce
        end = first + len(run)
        self._by_nonce.update(enumerate(run, first))
        self.size_bytes += counted_bytes([held.receipt for held in run])
        first = next((start for start, stop in self._runs if stop == first), first)
        end = next((stop for start, stop in self._runs if start == end), end)
        self._runs = sorted([(first, end), *(other for other in self._runs if not first <= other[0] < end)])

    def drop_below(self, count: int) -> None:
        """Remove the receipts whose nonces are below `count`."""
        for start, stop in self._runs:
            for nonce in range(start, min(stop, count)):
                self._remove(nonce)
        self._runs = [(max(start, count), stop) for start, stop in self._runs if stop > count]

    def pop_newest(self) -> Held:
        """Remove and return the receipt with the highest nonce."""
        start, stop = self._runs.pop()
        if stop - 1 > start:
            self._runs.append((start, stop - 1))
        return self._remove(stop - 1)

    def _remove(self, nonce: int) -> Held:
        held = self._by_nonce.pop(nonce)
        self.size_bytes -= RECEIPT_FIXED_BYTES + len(held.receipt.data)
        return held
