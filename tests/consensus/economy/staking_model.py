"""A Python model of one shard's Staking contract: share ownership and pending tickets."""

from collections import Counter
from dataclasses import dataclass, field

from consensus.economy.ledger import Settlement
from consensus.economy.records import ORDER_ENTRIES_MAX, ResultKind

Ticket = tuple[int, int]
"""Order and validator."""


@dataclass
class Staking:
    wei: int = 0
    number: int = 1
    """Number of the open order."""
    waits_for: int = 0
    """The order that has not arrived on the beacon chain yet; 0: none."""
    order: dict[int, list[int]] = field(default_factory=dict)
    """By validator: wei to delegate, shares to undelegate."""
    shares: Counter = field(default_factory=Counter)
    joins: dict[Ticket, dict[str, int]] = field(default_factory=dict)
    leaves: dict[Ticket, dict[str, int]] = field(default_factory=dict)
    results: dict[int, dict[Ticket, list[int]]] = field(default_factory=lambda: {kind: {} for kind in ResultKind})
    """By kind: what is left of the result, and of the claims on it."""

    def entry(self, validator: int) -> list[int] | None:
        is_full = validator not in self.order and len(self.order) >= ORDER_ENTRIES_MAX
        return None if is_full else self.order.setdefault(validator, [0, 0])

    def delegate(self, who: str, validator: int, wei: int) -> Ticket | None:
        entry = self.entry(validator)
        if entry is None:
            return None
        self.wei += wei
        entry[0] += wei
        return self._claim(self.joins, who, validator, wei)

    def undelegate(self, who: str, validator: int, shares: int) -> Ticket | None:
        entry = self.entry(validator) if 0 < shares <= self.shares[who, validator] else None
        if entry is None:
            return None
        self.shares[who, validator] -= shares
        entry[1] += shares
        return self._claim(self.leaves, who, validator, shares)

    def _claim(self, claims: dict[Ticket, dict[str, int]], who: str, validator: int, amount: int) -> Ticket:
        ticket = self.number, validator
        mine = claims.setdefault(ticket, {})
        mine[who] = mine.get(who, 0) + amount
        return ticket

    def settle(self, who: str, ticket: Ticket) -> int:
        """Convert a ticket into shares or wei. Return the wei."""
        paid = 0
        for kind, results in self.results.items():
            claims = (self.leaves if kind == ResultKind.RELEASED else self.joins).get(ticket, {})
            if who not in claims or ticket not in results:
                continue
            rest, claim = results[ticket], claims.pop(who)
            part = rest[0] * claim // rest[1]
            rest[0], rest[1] = rest[0] - part, rest[1] - claim
            if kind == ResultKind.MINTED:
                self.shares[who, ticket[1]] += part
            else:
                paid += part
            if rest[1] == 0:
                assert rest[0] == 0, f"{rest[0]} left of {ticket} with nobody to claim it"
                del results[ticket]
        self.wei -= paid
        return paid

    def on_settlement(self, settlement: Settlement, arrived: int, *, is_corrupt: bool) -> tuple[int, list[tuple[int, int, int]]] | None:
        """Apply results. `arrived` is the newest order that reached the beacon chain. Return the next order's number and entries."""
        self.wei += settlement.wei
        for result in settlement.results:
            ticket = result.order, result.validator
            claims = (self.leaves if result.kind == ResultKind.RELEASED else self.joins).get(ticket, {})
            if claims:
                self.results[result.kind][ticket] = [result.amount, sum(claims.values())]
            else:
                assert is_corrupt, "a result that nobody waits for"
        if not self.order or self.waits_for > arrived:
            return None
        number, entries = self.number, [(validator, wei, shares) for validator, (wei, shares) in self.order.items()]
        self.wei -= sum(wei for _, wei, _ in entries)
        self.order, self.waits_for, self.number = {}, number, number + 1
        return number, entries
