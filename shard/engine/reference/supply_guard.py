"""Coins that a corrupted committee invented stay on their shard (PROTOCOL 4, Containment).

The beacon chain knows how much a shard holds. If more left, no later crosslink would be valid. On an honest shard nothing is ever refused
here.
"""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason
from shard import system
from shard.contracts import OUTBOX
from shard.engine.reference.accounts import Accounts


class SupplyGuard:
    """How much of its recorded supply a shard still has, in one block."""

    def __init__(self, accounts: Accounts, shard_count: int, supply: int | None) -> None:
        """`supply` is recorded after the parent, in wei; None: nothing is refused."""
        self._accounts, self._shard_count = accounts, shard_count
        self._is_limited, self._supply = supply is not None, supply or 0
        self._sent_before = self._sent_ever()
        self.sent = 0
        """Wei in receipts sent by this block."""
        self.taken_in = 0
        self.base_fees = 0

    def _sent_ever(self) -> int:
        return system.sent_value(self._accounts.get_storage, self._shard_count)

    def refresh_sent(self) -> None:
        """Outbox may have sent something."""
        self.sent = self._sent_ever() - self._sent_before

    def covers(self, more: int) -> bool:
        """Whether `more` wei can leave or be burned, besides what the transaction under way has sent and destroyed."""
        if not self._is_limited:
            return True
        # whoever calls Outbox makes it warm
        sent = self._sent_ever() - self._sent_before if OUTBOX in self._accounts.warm_addresses else self.sent
        return self._supply + self.taken_in >= sent + self._accounts.destroyed + self.base_fees + more

    def check(self, fee: int) -> None:
        """Looks at a user transaction that has run and pays at most `fee` wei of base fees.

        Raises:
            InvalidTransaction: INSUFFICIENT_FUNDS: it must not be in this block.
        """
        if self.covers(fee):
            if OUTBOX in self._accounts.warm_addresses:
                self.refresh_sent()
        else:
            raise InvalidTransaction(
                TransactionReason.INSUFFICIENT_FUNDS, "insufficient funds: this shard's recorded supply does not cover what would leave it"
            )
