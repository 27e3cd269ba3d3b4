"""What somebody earned and spent in a scenario, and whether the balances agree."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(slots=True)
class Account:
    """One party's money of one kind, in its least units."""

    earned: int = 0
    spent: int = 0
    moved: int = 0
    """Deposits, trades and gifts, in less out."""
    costs: int = 0
    """Gas and messages."""
    change: int = 0
    """Of the balances on all shards."""

    @property
    def error(self) -> int:
        """What it has more than the events say; 0 unless money was lost or came from nowhere."""
        return self.change - (self.earned - self.spent + self.moved - self.costs)

    def __add__(self, other: Account) -> Account:
        """Both together."""
        sums = (getattr(self, name) + getattr(other, name) for name in self.__slots__)
        return Account(*sums)


Accounts = Mapping[str, Account]
"""By the names of the parties."""
