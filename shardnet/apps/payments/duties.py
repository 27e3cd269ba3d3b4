"""Decides which transactions a payment channel needs, and sends each one unless it has become unnecessary."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator
from functools import partial

from shardnet.apps.payments.agenda import Duty, Kind
from shardnet.apps.payments.home import Head, Home, State
from shardnet.apps.payments.store import Claim
from shardnet.apps.payments.terms import Lock, Terms
from shardnet.client.format import coins_text
from shardnet.client.sender import TIP_WEI, NotCompleted
from shardnet.client.tracker import run_steps

LATE_SECONDS = 2
"""We do not reveal a secret on chain if its hash lock expires within this time. Mined too late, it would be given away for nothing."""
CLAIM_GAS = 300_000
"""Estimated total gas that a watchtower spends on one payment channel: revealing a secret, claiming a voucher and settling."""
CLAIM_SLOTS = 3
"""Storage slots that these transactions create. Amsterdam charges state gas for each."""

Guarded = Callable[[str, Iterator[str], str], Iterator[str]]
"""A function (subject, steps, name) that yields the progress messages of `steps`, and turns an exception into one more message."""


class Duties:
    """Works out which transactions a shard's payment channels need now, and creates them."""

    def __init__(self, key: str, home: Home, head: Head, guarded: Guarded) -> None:
        self._key = key
        self._home = home
        self._head = head
        self._clock = home.clock.recent
        self._guarded = guarded
        self.cost = (CLAIM_GAS + CLAIM_SLOTS * head.prices.slot_state) * (head.base_fee + TIP_WEI)
        """The wei that it costs to collect a claim. Smaller amounts are left alone, so that strangers cannot drain a watchtower."""

    def is_due(self, claim: Claim, seconds: int) -> bool:
        """Return whether a channel claim is urgent. It is urgent if one of its hash-locked payments expires within `seconds`."""
        return any(lock.expiry <= self._clock() + seconds for lock, _ in self._open_locks(claim))

    def is_worth_it(self, claim: Claim, state: State) -> bool:
        voucher = claim.signed.voucher
        return any(state.deposits) and min(voucher.total + voucher.locked, sum(state.deposits)) >= self.cost

    def is_period_over(self, state: State) -> bool:
        return state.until > 0 and not any(state.period_left(self._head))

    def collecting(self, claim: Claim, state: State) -> list[Duty]:
        """Return the transactions that collect a payment: they submit its voucher and reveal its hash lock secrets."""
        terms = claim.terms
        voucher = claim.signed.voucher
        held = sum(state.deposits)
        locks = self._open_locks(claim)
        revealed = self._home.revealed([lock.hash for lock, _ in locks])
        duties = [
            self._duty("reveal", lock.hash, terms, lock.expiry, min(lock.amount, held), partial(self._reveal, terms, lock, secret))
            for lock, secret in locks
            if lock.hash not in revealed
        ]
        if state.versions[voucher.payer] < voucher.version:
            deadline = state.until or self._clock() + terms.period
            amount = min(voucher.total + sum(each.amount for each, _ in locks), held)
            duties.append(self._duty("claim", terms.id + bytes([voucher.payer]), terms, deadline, amount, partial(self._claim, claim)))
        return duties

    def settling(self, terms: Terms, state: State, locks: list[tuple[Lock, ...]]) -> Duty:
        """Return the transaction that pays out a channel after its dispute period. `locks` holds the hash locks of the known vouchers."""
        return self._duty("settle", terms.id, terms, state.until, sum(state.deposits), partial(self._settle, terms, locks))

    def _duty(self, kind: Kind, subject: bytes, terms: Terms, deadline: int, amount: int, steps: Callable[[], Iterator[str]]) -> Duty:
        return Duty(kind, subject, deadline, amount, lambda: self._guarded(name_of(terms), steps(), f"{kind} {subject.hex()}"))

    def _open_locks(self, claim: Claim) -> list[tuple[Lock, bytes]]:
        """Return the hash-locked payments that are worth collecting and have not expired, each with its secret."""
        secrets = {hashlib.sha256(secret).digest(): secret for secret in claim.secrets}
        locks = [lock for lock in claim.signed.voucher.locks if lock.hash in secrets and lock.amount >= self.cost]
        return [(lock, secrets[lock.hash]) for lock in locks if lock.expiry > self._clock() + LATE_SECONDS]

    def _reveal(self, terms: Terms, lock: Lock, secret: bytes) -> Iterator[str]:
        if self._home.revealed([lock.hash]):
            return
        if lock.expiry <= self._clock() + LATE_SECONDS:
            raise NotCompleted(f"a hash lock of {coins_text(lock.amount)} expired before its secret could be revealed")
        run_steps(self._home.reveal(self._key, secret))
        yield f"revealed 1 secret in {name_of(terms)}"

    def _claim(self, claim: Claim) -> Iterator[str]:
        voucher = claim.signed.voucher

        def is_needed() -> bool:
            state = self._home.state(claim.terms.id)
            if not any(state.deposits) or state.versions[voucher.payer] >= voucher.version:
                return False
            if state.until and not any(state.period_left(self._home.head())):
                raise NotCompleted(f"the dispute period ended before {coins_text(voucher.total)} could be claimed")
            return True

        if _sends(is_needed, self._home.claim(self._key, claim.terms, claim.signed, claim.taken)):
            yield f"claimed {coins_text(voucher.total)} in {name_of(claim.terms)}"

    def _settle(self, terms: Terms, locks: list[tuple[Lock, ...]]) -> Iterator[str]:
        if _sends(lambda: not self._home.state(terms.id).is_over, self._home.settle(self._key, terms, locks)):
            yield f"settled {name_of(terms)}"


def name_of(terms: Terms) -> str:
    """Return the name of a payment channel for use in messages to the user."""
    return f"payment channel 0x{terms.id.hex()}"


def _sends(is_needed: Callable[[], bool], transaction: Iterator[object]) -> bool:
    """Send a transaction unless it is no longer needed. Return whether it was sent successfully."""
    if not is_needed():
        return False
    try:
        run_steps(transaction)
    except NotCompleted:
        if is_needed():
            raise
        return False
    return True
