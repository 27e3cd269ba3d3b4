"""Tracks the senders that wait for room in Outbox, and gives turns to large transactions (docs/contributing/decisions/overload.md).

Small messages with higher tips, or deliveries, could take some of every block's Outbox, so that a large transaction would never fit.
Their senders therefore wait in a *line*. In every second block of this node, the first of the line runs before all others.

A transaction that never fits never pays, so it must cost others no turn and no reserved space. Both are assigned before the block's
deliveries have run. The room in this node's last block therefore predicts which transactions can fit.
"""

from __future__ import annotations

from collections import Counter, OrderedDict
from collections.abc import Iterable, Mapping

from primitives.types import Address
from shard.outbox import NO_SPACE, Space, UserRoom
from shard.pool.accounts import Account, Entry

PASSED_OVER_MAX = 1024
"""Number of waiting senders that the search for one turn may pass over. The next search continues behind them."""


class DeferredQueue:
    """The senders whose next transaction found no room in Outbox. The pool's limits bound its size."""

    def __init__(self) -> None:
        self._line: OrderedDict[Account, None] = OrderedDict()
        self._count = 0
        self._view: tuple[int, int] | None = None
        self._served: Account | None = None
        """The sender whose turn the current view is."""
        self.last_room: UserRoom | None = None
        """The room in the last block that this node has built."""
        self.limit_hits: Counter[str] = Counter()
        """Number of searches that each limit has ended. The reader clears it."""

    def add(self, entry: Entry) -> None:
        """Record that a transaction waits, and with it its sender's later ones."""
        account = entry.account
        self._count += max(0, account.end - max(entry.nonce, account.deferred.stop))
        account.deferred = range(entry.nonce, account.end)
        self._line[account] = None

    def remove(self, account: Account) -> None:
        """Remove a sender that leaves the pool."""
        self._line.pop(account, None)
        account.measured = None  # A replacement reuses the account, and must be deferred again to join the line.

    def can_run(self, entry: Entry, base_fee: int) -> bool:
        """Return whether an ordinary block is expected to include a transaction if Outbox has room for it."""
        has_gas = self.last_room is None or entry.pooled.transaction.gas_limit <= self.last_room.gas
        return has_gas and entry.postponed_ms is None and entry.price[0] >= base_fee

    def take_count(self) -> int:
        """Return and reset the number of transactions that have begun to wait."""
        count = self._count
        self._count = 0
        return count

    def turn(self, view: tuple[int, int], base_fee: int, nonces: Mapping[Address, int], limit: Space) -> Entry | None:
        """Return the transaction that runs first in this view, if any. Calling it again for the same view uses up no turn."""
        if view != self._view:
            self._view = view
            self._served = self._choose(base_fee, nonces, limit) if self._served is None else None
        return None if self._served is None else self._next_for_turn(self._served, base_fee, nonces, limit)

    def _choose(self, base_fee: int, nonces: Mapping[Address, int], limit: Space) -> Account | None:
        """Return the first sender that is expected to fit, or else the first that needs a turn. Move those read to the back of the line."""
        room = limit if self.last_room is None else self.last_room.outbox
        first = None
        passed_over = 0
        for _ in range(len(self._line)):
            account, _ = self._line.popitem(last=False)
            entry = self._next_for_turn(account, base_fee, nonces, limit)
            # A draw reads only a few senders with large needs, so it might never put one back.
            if entry is None and not (account.measured and account.measured.is_large):
                continue
            self._line[account] = None
            if entry is not None:
                if (entry.outbox_need or NO_SPACE).fits(room):
                    return account
                first = first or account
            passed_over += 1
            if passed_over >= PASSED_OVER_MAX:
                self.limit_hits["outbox_passed_over_max"] += 1
                break
        if first is not None:
            self._line.move_to_end(first)
        return first

    def _next_for_turn(self, account: Account, base_fee: int, nonces: Mapping[Address, int], limit: Space) -> Entry | None:
        nonce = max(account.nonce, nonces.get(account.address, 0))
        if nonce >= account.end:
            return None
        entry = account.entries[nonce]
        need = entry.outbox_need
        if need is None or not self.can_run(entry, base_fee):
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
