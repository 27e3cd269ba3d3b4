"""Tracks the senders that wait for room in Outbox, and gives turns to large transactions (docs/decisions/0050-full-outbox.md).

Small messages with higher tips, or deliveries, could take some of every block's Outbox, so that a large transaction would never fit.
Their senders therefore wait in a *line*. In every second block of this node, the first of the line runs before all others.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Iterable, Mapping

from primitives.types import Address
from shard.outbox import NO_SPACE, Space
from shard.pool.accounts import Account, Entry


class DeferredQueue:
    """The senders whose next transaction found no room in Outbox. The pool's limits bound its size."""

    def __init__(self) -> None:
        self._line: OrderedDict[Account, None] = OrderedDict()
        self._count = 0
        self._view: tuple[int, int] | None = None
        self._served: Account | None = None
        """The sender whose turn the current view is."""

    def add(self, entry: Entry) -> None:
        """Record that a transaction waits, and with it its sender's later ones."""
        account = entry.account
        self._count += max(0, account.end - max(entry.nonce, account.deferred.stop))
        account.deferred = range(entry.nonce, account.end)
        self._line[account] = None

    def remove(self, account: Account) -> None:
        """Remove a sender that leaves the pool."""
        self._line.pop(account, None)

    def take_count(self) -> int:
        """Return and reset the number of transactions that have begun to wait."""
        count = self._count
        self._count = 0
        return count

    def turn(self, view: tuple[int, int], base_fee: int, nonces: Mapping[Address, int], limit: Space) -> Entry | None:
        """Return the transaction that runs first in this view, if any. Calling it again for the same view uses up no turn.

        A sender leaves the line when it is served or needs no turn. It joins at the back if it is deferred again.
        """
        if view != self._view:
            self._view = view
            is_due = self._served is None
            self._served = None
            while is_due and self._line and self._served is None:
                account, _ = self._line.popitem(last=False)
                if _next_if_large(account, base_fee, nonces, limit) is not None:
                    self._served = account
        return None if self._served is None else _next_if_large(self._served, base_fee, nonces, limit)


def _next_if_large(account: Account, base_fee: int, nonces: Mapping[Address, int], limit: Space) -> Entry | None:
    nonce = max(account.nonce, nonces.get(account.address, 0))
    if nonce >= account.end:
        return None
    entry = account.entries[nonce]
    need = entry.outbox_need
    if need is None or entry.postponed_ms is not None or entry.price[0] < base_fee:
        return None
    return entry if need.messages > 1 or not need.fits(limit.half) else None


def find_waiting(entries: Iterable[Entry], limit: Space) -> set[bytes]:
    """Return the hashes of the executable transactions that wait for room in Outbox, or behind one that does.

    These are the ones that this node has deferred. It may build no blocks, so the known needs beyond one block's `limit` count too.
    """
    executable = [entry for entry in entries if entry.nonce < entry.account.end]
    first: dict[Account, int] = {}
    total = NO_SPACE
    for entry in sorted(executable, key=lambda each: (-each.run_price[1], each.nonce - each.account.nonce)):
        if entry.nonce < first.get(entry.account, entry.account.end) and (need := entry.outbox_need) is not None and need.fits(limit):
            total += need
            if entry.nonce in entry.account.deferred or not total.fits(limit):
                first[entry.account] = entry.nonce
    return {entry.pooled.hash for entry in executable if entry.nonce >= first.get(entry.account, entry.account.end)}
