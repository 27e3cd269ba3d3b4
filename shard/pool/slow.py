"""Queues timed-out transactions until a block has extra time for them (docs/decisions/0027-slow-transactions.md#floods).

If a retry is too slow as well, the queue remembers the call (a *verdict*). Calls to that contract (*suspects*) are then retried last.
A *repeat* is the same call, sent again with a gas limit that is known to fail. `CROWD_MIN` or more queued repeats are a *flood*.
Only the transactions in a flood can expire without being retried.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, auto
from itertools import chain, islice, takewhile

from primitives.types import Address
from shard.pool.accounts import Entry
from shard.pool.model import PoolTransaction
from shard.time_limits import is_suspect
from shard.transactions import Transaction

SLOW_CANDIDATES_MAX = 16
"""Maximum length of each list that `SlowQueue.candidates` returns. A block has time for about this many slow transactions at most."""
VERDICTS_MAX = 64
"""Maximum number of calls that are remembered as too slow. The oldest is evicted."""
VERDICT_LIFETIME_MS = 600_000
"""Time for which a call is remembered as too slow. The contract's state may change, and its running time with it."""
CROWD_MIN = 4
"""If this many queued transactions call the same contract, they are retried last, even if none has proved too slow yet."""

_Call = tuple[bytes, int, bytes, tuple[bytes, ...]]
"""The target (empty for a creation), value, call data and EIP-7702 delegations of a transaction."""


def _call(transaction: Transaction) -> _Call:
    return transaction.to or b"", transaction.value, transaction.data, tuple(each.address for each in transaction.authorization_list)


def _target(entry: Entry) -> bytes:
    return entry.pooled.transaction.to or b""


def _gas(entry: Entry) -> int:
    return entry.pooled.transaction.gas_limit


def _arrival(entry: Entry) -> int:
    return entry.pooled.arrival


def _with_successors(entries: Iterable[Entry], base_fee: int) -> list[PoolTransaction]:
    runs = ([entry.account.entries[nonce].pooled for nonce in range(entry.nonce, entry.account.end)] for entry in entries)
    paying = (takewhile(lambda pooled: pooled.transaction.max_fee_per_gas >= base_fee, run) for run in runs)
    return list(islice(chain.from_iterable(paying), SLOW_CANDIDATES_MAX))


class Turn(Enum):
    """A policy for choosing which of the queued slow transactions to retry first."""

    RANK = auto()
    """Run the transaction with the lowest gas limit first. Suspected spam runs last, and known floods (`SlowQueue.flood`) not at all."""
    OLDEST = auto()
    """Run the oldest transaction first, unless it is part of a known flood. This ensures that no transaction waits for ever."""
    NEWEST = auto()
    """Run the newest transaction that is not suspected spam first. This lets new transactions overtake an undetected flood."""


@dataclass(slots=True)
class _Verdict:
    gas: int
    """Lowest gas limit with which the call was too slow."""
    gas_max: float
    """Highest gas limit with which the call is assumed to fail. It is infinite unless the call only ran out of gas."""
    at_ms: int
    is_flood: bool = False
    """True once the queue has held `CROWD_MIN` copies of this call at the same time."""


class SlowQueue:
    """The retry queue for pooled transactions that timed out. It ranks them, and remembers which calls proved too slow."""

    def __init__(self) -> None:
        self.entries: dict[bytes, Entry] = {}
        """The postponed transactions by hash, oldest first."""
        self._verdicts: dict[_Call, _Verdict] = {}

    def convict(self, transaction: Transaction, now_ms: int, *, ran_out_of_gas: bool = False) -> None:
        """Remember that a transaction ran too slowly. Later transactions that make the same call are then presumed slow."""
        gas = transaction.gas_limit
        gas_max = transaction.gas_limit if ran_out_of_gas else math.inf
        known = self._verdicts.pop(_call(transaction), _Verdict(gas, gas_max, now_ms))
        self._verdicts[_call(transaction)] = _Verdict(min(known.gas, gas), max(known.gas_max, gas_max), now_ms, known.is_flood)
        if len(self._verdicts) > VERDICTS_MAX:
            del self._verdicts[next(iter(self._verdicts))]

    def review(self, mined: Iterable[Entry], gas_used: int, now_ms: int) -> None:
        """Remove calls from the list of too slow ones if their record has expired, or if a block has just mined the same call.

        The mined call must not have run out of gas. That is certain only if its gas limit exceeds the whole block's `gas_used`.
        """
        if self._verdicts:
            disproved = {_call(entry.pooled.transaction) for entry in mined if _gas(entry) > gas_used and self._is_repeat(entry)}
            self._verdicts = {
                call: each for call, each in self._verdicts.items() if call not in disproved and now_ms - each.at_ms < VERDICT_LIFETIME_MS
            }

    def flood(self) -> list[Entry]:
        """Return the queued transactions that look like spam, because at least `CROWD_MIN` of them make the same slow call."""
        if not self.entries:
            return []
        repeats = [(_call(entry.pooled.transaction), entry) for entry in self.entries.values() if self._is_repeat(entry)]
        for call, count in Counter(call for call, _ in repeats).items():
            self._verdicts[call].is_flood |= count >= CROWD_MIN
        return [entry for call, entry in repeats if self._verdicts[call].is_flood]

    def _is_repeat(self, entry: Entry) -> bool:
        verdict = self._verdicts.get(_call(entry.pooled.transaction))
        return verdict is not None and verdict.gas <= _gas(entry) <= verdict.gas_max

    def suspect_gas(self) -> dict[bytes, int]:
        """Return a gas limit threshold for each contract whose calls time out. Calls at or above it are likely spam, and retried last."""
        limits: defaultdict[bytes, list[int]] = defaultdict(list)
        for entry in sorted(self.entries.values(), key=_gas):
            limits[_target(entry)].append(_gas(entry))
        # A few calls with less gas than the crowd are not part of it.
        return {target: gas[CROWD_MIN - 1] for target, gas in limits.items() if len(gas) >= CROWD_MIN} | self._convicted_gas()

    def has_verdict(self, transaction: Transaction) -> bool:
        """Return whether an earlier call to the same contract proved too slow with this transaction's gas limit or a lower one."""
        return is_suspect(transaction, self._convicted_gas())

    def _convicted_gas(self) -> dict[bytes, int]:
        return dict(sorted(((call[0], verdict.gas) for call, verdict in self._verdicts.items()), reverse=True))

    def _ranked(self) -> list[Entry]:
        """Return the slow transactions in retry order: lowest gas limit first, then oldest first.

        Calls to contracts that proved too slow go last. Among those, ties go to the newest, so that old spam cannot block a new call.
        """
        convicted = self._convicted_gas()

        def rank(entry: Entry) -> tuple[bool, bool, int, int]:
            is_convicted = is_suspect(entry.pooled.transaction, convicted)
            return is_convicted, self._is_repeat(entry), _gas(entry), _arrival(entry) * (-1 if is_convicted else 1)

        return sorted(self.entries.values(), key=rank)

    def candidates(
        self, base_fee: int, nonces: Mapping[Address, int], turn: Turn = Turn.RANK
    ) -> tuple[list[PoolTransaction], list[PoolTransaction]]:
        """Select the timed-out transactions to retry. Return two lists: normal transactions and suspected spam.

        A transaction qualifies only if it can execute now. The later transactions of its sender are returned with it.
        `nonces` gives the next nonce of each sender that has transactions in unfinalized blocks.
        """
        if not self.entries:
            return [], []
        ready = [
            entry
            for entry in self._ranked()
            if entry.nonce == max(entry.account.nonce, nonces.get(entry.account.address, 0)) < entry.account.end
            and entry.pooled.transaction.max_fee_per_gas >= base_fee
        ]
        suspect_gas = self.suspect_gas()
        trusted = [entry for entry in ready if not is_suspect(entry.pooled.transaction, suspect_gas)]
        flood = set(self.flood())
        lasting = [entry for entry in ready if entry not in flood]
        first = {Turn.OLDEST: sorted(lasting, key=_arrival)[:1], Turn.NEWEST: sorted(trusted, key=_arrival)[-1:]}.get(turn, [])
        trusted = list(dict.fromkeys([*first, *trusted]))
        suspects = [entry for entry in (lasting if turn is Turn.RANK else ready) if entry not in trusted]
        return _with_successors(trusted, base_fee), _with_successors(suspects, base_fee)

    def victim(self, newcomer: Entry) -> Entry:
        """Choose a slow transaction to evict. Find the most common recipient, and pick its transaction with the highest gas limit."""
        entries = [newcomer, *reversed(self.entries.values())]
        sizes = Counter(map(_target, entries))
        return max(entries, key=lambda entry: (sizes[_target(entry)], _gas(entry)))
