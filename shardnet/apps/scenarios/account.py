"""A party's earnings and spending in a scenario, for comparison with its change in balance."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(slots=True)
class Account:
    """One party's totals in one currency, in that currency's smallest unit."""

    earned: int = 0
    spent: int = 0
    moved: int = 0
    """Net inflow from deposits, trades and gifts, which are neither income nor spending."""
    costs: int = 0
    """Fees paid for gas and cross-shard messages."""
    change: int = 0
    """The change in the party's balance, summed over all shards."""

    @property
    def error(self) -> int:
        """The change in balance that no event explains. It is 0 unless money was lost or came from nowhere."""
        return self.change - (self.earned - self.spent + self.moved - self.costs)

    def __add__(self, other: Account) -> Account:
        sums = (getattr(self, name) + getattr(other, name) for name in self.__slots__)
        return Account(*sums)


Accounts = Mapping[str, Account]
"""Accounts keyed by party name."""
