"""Prevents a shard from sending out coins that a malicious committee created (docs/reference/protocol/beacon.md#beacon-blocks).

The beacon chain records how much wei each shard holds. If a shard sent out more than that, the beacon chain would reject all of the shard's
later crosslinks. On an honest shard these checks always pass.
"""

from __future__ import annotations

from primitives.errors import InvalidTransaction, TransactionReason
from shard import system
from shard.contracts import OUTBOX
from shard.engine.state.accounts import Accounts


class SupplyGuard:
    """Prevents a block from sending more wei out of the shard than the shard holds."""

    def __init__(self, accounts: Accounts, shard_count: int, supply: int | None) -> None:
        """Start tracking a block. `supply` is the shard's total wei before the block, or None to disable the checks."""
        self._accounts = accounts
        self._shard_count = shard_count
        self._is_limited = supply is not None
        self._supply = supply or 0
        self._sent_before = self._sent_ever()
        self.sent = 0
        """Wei in the cross-shard receipts that this block has sent."""
        self.taken_in = 0
        self.base_fees = 0

    def _sent_ever(self) -> int:
        return system.sent_value(self._accounts.storage_of(OUTBOX).get, self._shard_count)

    def refresh_sent(self) -> None:
        """Update the amount of wei that this block has sent to other chains. Call this after running code that may have sent some."""
        self.sent = self._sent_ever() - self._sent_before

    def covers(self, more: int) -> bool:
        """Return whether the shard can send `more` wei to other chains, on top of what this block has already sent or burned."""
        if not self._is_limited:
            return True
        # Any call to Outbox makes its address warm.
        sent = self._sent_ever() - self._sent_before if OUTBOX in self._accounts.warm_addresses else self.sent
        return self._supply + self.taken_in >= sent + self._accounts.destroyed + self.base_fees + more

    def check(self, fee: int) -> None:
        """Check that the shard does not send or burn more wei than it holds. Call this after each user transaction.

        `fee` is the most that the transaction can burn: its gas limit times the base fee.

        Raises:
            InvalidTransaction: INSUFFICIENT_FUNDS, if the check fails.
        """
        if self.covers(fee):
            if OUTBOX in self._accounts.warm_addresses:
                self.refresh_sent()
        else:
            raise InvalidTransaction(
                TransactionReason.INSUFFICIENT_FUNDS,
                "insufficient funds: the transaction would send or burn more coins than the beacon chain records for this shard",
            )
