"""Selects the pooled transactions that the `pending` state includes (docs/reference/json-rpc.md#the-next-block)."""

from __future__ import annotations

from collections.abc import Iterable

from primitives.types import Address
from shard.pool import Pool, PoolTransaction
from shard.views import Candidates

PENDING_TRANSACTIONS_MAX = 256
"""Maximum number of pooled transactions in the `pending` state."""
PENDING_BYTES_MAX = 256 * 1024
"""Maximum total size of the pooled transactions in the `pending` state. They are sent to the executor with each request."""


class PoolPreview:
    """Caches the pooled transactions expected in a shard's next block, so that the pool is not sorted again for every client request."""

    def __init__(self) -> None:
        self._selected: list[PoolTransaction] = []
        self._parent = (b"", 0)
        self._revision: tuple[int, int] | None = None
        self.is_partial = False
        """True if the cached selection hit its count or size limit, and so omits some executable transactions."""

    def best(self, pool: Pool, parent: bytes, base_fee: int) -> list[PoolTransaction]:
        """Return the pooled transactions that the next block is expected to contain, in order.

        A full list ignores newly pooled transactions until the next block, so that the `pending` state need not be computed again.
        """
        key = parent, base_fee
        if key == self._parent and pool.revision == self._revision:
            return self._selected
        if not (key == self._parent and self.is_partial and all(pool.get(pooled.hash) is pooled for pooled in self._selected)):
            drawn = pool.preview(base_fee, PENDING_TRANSACTIONS_MAX + 1)
            self._selected = _within_limits(drawn)
            self.is_partial = len(self._selected) < len(drawn)
        self._parent = key
        self._revision = pool.revision
        return self._selected


def own_transactions(pool: Pool, base_fee: int, sender: bytes) -> list[PoolTransaction]:
    """Return the sender's executable transactions in nonce order, but no more than the `pending` block may hold."""
    return _within_limits(pool.preview(base_fee, PENDING_TRANSACTIONS_MAX, Address(sender)))


def candidates_before(selected: Iterable[PoolTransaction], sender: bytes | None, nonce: int | None) -> Candidates:
    """Return the transactions in `selected` to run before a simulated call. Omit those of `sender` with a nonce >= `nonce`."""
    return tuple(
        (pooled.transaction.raw, pooled.sender)
        for pooled in selected
        if nonce is None or pooled.sender != sender or pooled.transaction.nonce < nonce
    )


def _within_limits(drawn: list[PoolTransaction]) -> list[PoolTransaction]:
    size = 0
    for count, pooled in enumerate(drawn):
        size += len(pooled.transaction.raw)
        if count == PENDING_TRANSACTIONS_MAX or size > PENDING_BYTES_MAX:
            return drawn[:count]
    return drawn
