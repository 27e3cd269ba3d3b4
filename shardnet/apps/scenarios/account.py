"""A party's earnings and spending in a scenario, for comparison with its change in balance."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(slots=True)
class Account:
    """The earnings, spending and balance change of one scenario participant in one currency, in that currency's smallest unit."""

    earned: int = 0
    spent: int = 0
    moved: int = 0
    """Net amount received in transfers that count as neither income nor spending: deposits, trades and gifts."""
    costs: int = 0
    """Fees paid for gas and cross-shard messages."""
    change: int = 0
    """The change in the party's balance, summed over all shards."""

    @property
    def error(self) -> int:
        """The part of the balance change that recorded payments and fees do not explain. It is 0 if the books are correct."""
        return self.change - (self.earned - self.spent + self.moved - self.costs)

    def __add__(self, other: Account) -> Account:
        sums = (getattr(self, name) + getattr(other, name) for name in self.__slots__)
        return Account(*sums)


Accounts = Mapping[str, Account]
"""Accounts keyed by party name."""
