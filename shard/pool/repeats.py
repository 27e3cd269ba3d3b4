"""Recognizes floods of one endless call (docs/contributing/decisions/slow-transactions.md#floods).

A call that proves too slow gets a *verdict*. Once `FLOOD_COPIES_MIN` copies of it have waited together, every copy is a *repeat*.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass

from shard.pool.accounts import Entry
from shard.transactions import Transaction

VERDICTS_MAX = 64
"""Maximum number of calls that are remembered as too slow. The oldest is evicted."""
VERDICT_LIFETIME_MS = 600_000
"""Time for which a call is remembered as too slow. The contract's state may change, and its running time with it."""
FLOOD_COPIES_MIN = 4
"""Number of timed-out copies of a call with a verdict that make a flood."""

_Call = tuple[bytes, int, bytes, tuple[bytes, ...]]
"""The target (empty for a creation), value, call data and EIP-7702 delegations of a transaction."""


def _call(transaction: Transaction) -> _Call:
    return transaction.to or b"", transaction.value, transaction.data, tuple([each.address for each in transaction.authorization_list])


@dataclass(slots=True)
class _Verdict:
    gas: int
    """Lowest gas limit with which the call was too slow."""
    gas_max: float
    """Highest gas limit with which the call is assumed to fail. It is infinite unless the call only ran out of gas."""
    at_ms: int
    is_flood: bool = False

    def covers(self, transaction: Transaction) -> bool:
        return self.gas <= transaction.gas_limit <= self.gas_max


class Repeats:
    """The calls that proved too slow, and the timed-out transactions that copy them."""

    def __init__(self) -> None:
        self._verdicts: dict[_Call, _Verdict] = {}
        self._timed_out: dict[_Call, dict[Entry, None]] = {}

    def add(self, entry: Entry) -> None:
        """Track a transaction that has timed out."""
        self._timed_out.setdefault(_call(entry.pooled.transaction), {})[entry] = None

    def remove(self, entry: Entry) -> None:
        """Stop tracking a timed-out transaction that leaves the pool."""
        call = _call(entry.pooled.transaction)
        del self._timed_out[call][entry]
        if not self._timed_out[call]:
            del self._timed_out[call]

    def convict(self, transaction: Transaction, now_ms: int, *, ran_out_of_gas: bool = False) -> None:
        """Remember that a call is too slow with this gas limit. Unless it only ran out of gas, that holds for higher limits too."""
        call = _call(transaction)
        gas = transaction.gas_limit
        gas_max = gas if ran_out_of_gas else math.inf
        known = self._verdicts.pop(call, _Verdict(gas, gas_max, now_ms))
        self._verdicts[call] = _Verdict(min(known.gas, gas), max(known.gas_max, gas_max), now_ms, known.is_flood)
        if len(self._verdicts) > VERDICTS_MAX:
            del self._verdicts[next(iter(self._verdicts))]

    def review(self, mined: Iterable[Entry], gas_used: int, now_ms: int) -> None:
        """Remove the verdicts that have expired, and those whose call a block has just mined.

        The mined call must not have run out of gas. That is certain only if its gas limit exceeds the whole block's `gas_used`.
        """
        if not self._verdicts:
            return
        for transaction in (entry.pooled.transaction for entry in mined):
            verdict = self._verdicts.get(_call(transaction)) if transaction.gas_limit > gas_used else None
            if verdict is not None and verdict.covers(transaction):
                del self._verdicts[_call(transaction)]
        self._verdicts = {call: each for call, each in self._verdicts.items() if now_ms - each.at_ms < VERDICT_LIFETIME_MS}

    def find(self) -> list[Entry]:
        """Detect new floods, and return the repeats that have timed out, newest first."""
        found = []
        for call, verdict in self._verdicts.items():
            copies = [entry for entry in self._timed_out.get(call, ()) if verdict.covers(entry.pooled.transaction)]
            verdict.is_flood |= len(copies) >= FLOOD_COPIES_MIN
            if verdict.is_flood:
                found += copies
        return sorted(found, key=lambda entry: -entry.pooled.arrival)

    def is_repeat(self, transaction: Transaction) -> bool:
        """Return whether a transaction copies the call of a flood that `find` has detected."""
        verdict = self._verdicts.get(_call(transaction))
        return verdict is not None and verdict.is_flood and verdict.covers(transaction)
