"""What a party accepts, and what it may pay. Nothing here touches a clock, a disk or the network."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from primitives.errors import UserError
from shardnet.apps.payments.terms import LOCKS_MAX, Lock, Signed, Terms, Voucher, has_signed, voucher_digest
from shardnet.client.format import show_coins

PERIOD_SECONDS = 600
"""Of new payment channels."""
PERIOD_SECONDS_MIN, PERIOD_SECONDS_MAX = 20, 30 * 24 * 3600
"""That are accepted. A shorter one leaves no time to answer, and a longer one binds coins for a month."""
LOCK_SECONDS_MIN = 20
"""A lock must last so long still when its secret is told, so that the payee can claim it."""
CLAIM_SECONDS = 15
"""Before a lock is over, its secret is revealed on the chain if the payer has not paid."""
CLOCK_SECONDS = 10
"""For which a payer keeps a lock that is over, because the payee's clock may be behind."""


class Refused(UserError):
    """The other party would not agree, or this one does not."""


class Channel(msgspec.Struct, frozen=True):
    """A payment channel as one party knows it."""

    terms: Terms
    me: int
    """This party's place in the terms."""
    url: str = ""
    """Where the other party listens, if it does."""
    deposits: tuple[int, int] = (0, 0)
    """Wei by party, in final blocks."""
    given: Signed | None = None
    """The newest voucher of this party."""
    acknowledged: int = 0
    """Version of the newest one that the other party is known to have."""
    taken: Signed | None = None
    """The newest voucher of the other party."""
    is_closing: bool = False
    is_over: bool = False

    def newest(self, payer: int) -> Voucher:
        """All that a party has paid."""
        signed = self.given if payer == self.me else self.taken
        return Voucher(payer, 0, 0) if signed is None else signed.voucher

    def free(self, payer: int) -> int:
        """Wei that a party can still pay."""
        paid = self.newest(payer)
        return self.deposits[payer] + self.newest(1 - payer).total - paid.total - paid.locked

    def balances(self) -> tuple[int, int]:
        """What each party gets if nothing more is paid. Locks do not count."""
        first = self.deposits[0] + self.newest(1).total - self.newest(0).total
        return first, sum(self.deposits) - first


def check_period(period: int) -> None:
    """Refuses a period that nobody should agree to.

    Raises:
        Refused: gives the range.
    """
    if not PERIOD_SECONDS_MIN <= period <= PERIOD_SECONDS_MAX:
        raise Refused(f"the period is {period} s: choose {PERIOD_SECONDS_MIN} to {PERIOD_SECONDS_MAX}")


def check_terms(terms: Terms) -> None:
    """Refuses terms that nobody should agree to.

    Raises:
        Refused: says why.
    """
    check_period(terms.period)
    if terms.parties[0] == terms.parties[1] or any(len(party) != 20 for party in terms.parties):
        raise Refused("a payment channel needs two different accounts: name another key with --from")
    if not all(0 <= shard < 2**32 for shard in terms.shards) or not 0 <= terms.salt < 2**64:
        raise Refused("a shard or the salt is out of range: see that both parties use the same version of shardnet")


def require_covered(channel: Channel, amount: int, count: int, now: int) -> None:
    """Refuses a series of payments unless the deposit covers all of them.

    Raises:
        Refused: says how many it covers, or that the payment channel closes.
    """
    unpaid = next_voucher(channel, 0, now)
    left = channel.deposits[channel.me] + channel.newest(1 - channel.me).total - unpaid.total - unpaid.locked
    if amount * count > left:
        enough = f", enough for {left // amount} of {count} payments" if count > 1 else ""
        problem = f"the deposit is too small, so nothing is paid: {show_coins(left)} coins are left{enough}"
        raise Refused(f"{problem}; add some with pay open, or pay less")


def next_voucher(channel: Channel, amount: int, now: int, *, lock: Lock | None = None, paid: bytes | None = None) -> Voucher:
    """The voucher that pays `amount` more. Locks that are over are left out.

    Args:
        channel: as this party knows it.
        amount: wei.
        now: seconds since 1970.
        lock: an amount that is paid for a secret.
        paid: hash of the lock that the amount replaces.

    Raises:
        Refused: the deposit is too small, or the payment channel closes.
    """
    if channel.is_over:
        raise Refused("the payment channel is over: open another one")
    if channel.is_closing:
        raise Refused("the payment channel is closing: end it with pay close, and open another one")
    if lock is not None and lock.expiry > now + channel.terms.period // 2:
        least, has = 2 * (lock.expiry - now), channel.terms.period
        raise Refused(f"payments through others need a period of {least} s, and this payment channel has {has}: open another one")
    before = channel.newest(channel.me)
    kept = tuple(each for each in before.locks if each.expiry + CLOCK_SECONDS > now and each.hash != paid)
    locks = kept + (() if lock is None else (lock,))
    voucher = Voucher(channel.me, before.version + 1, before.total + amount, locks)
    limit = channel.deposits[channel.me] + channel.newest(1 - channel.me).total
    if voucher.total + voucher.locked > limit:
        left = limit - before.total - sum(each.amount for each in kept)
        raise Refused(f"the deposit is too small: {show_coins(left)} coins are left; add some with pay open, or pay less")
    if len(locks) > LOCKS_MAX:
        raise Refused(f"{LOCKS_MAX} payments through this payment channel wait for their secrets: try again in a minute")
    return voucher


def accept_voucher(channel: Channel, signed: Signed, known: Mapping[bytes, int], now: int) -> Channel:
    """The payment channel after a voucher of the other party.

    Args:
        channel: as this party knows it.
        signed: the voucher. The newest one may come again.
        known: what each secret that this party knows was promised for, by hash.
        now: seconds since 1970.

    Raises:
        Refused: this party could lose by it.
    """
    if signed == channel.taken:
        return channel
    new, old = signed.voucher, channel.newest(1 - channel.me)
    if channel.is_closing:
        raise Refused("the payment channel is closing: end it with pay close, and open another one")
    if new.payer != 1 - channel.me or not old.version < new.version < 2**64:
        raise Refused(f"the newest voucher has version {old.version}: begin with the next one")
    if not 0 <= new.total < 2**256 or len(new.locks) > LOCKS_MAX:
        raise Refused(f"a voucher has a total below 2^256 and at most {LOCKS_MAX} locks")
    added = [lock for lock in new.locks if lock not in old.locks]
    _check_new_locks(added, old, channel.terms.period, now)
    for lock in added:
        require_promised(lock, known.get(lock.hash))
    # what is over could only be claimed before, which `guard.py` does in time
    paid = [lock for lock in old.locks if lock not in new.locks and lock.expiry > now]
    if any(lock.hash not in known for lock in paid):
        raise Refused("a lock is left out that can still be claimed: keep it until it is over, or pay it")
    due = sum(lock.amount for lock in paid)
    if new.total < old.total + due:
        raise Refused(f"the total is {show_coins(new.total)} coins: it never falls, and is {show_coins(old.total + due)} at least")
    if new.total + new.locked > channel.deposits[new.payer] + channel.newest(channel.me).total:
        raise Refused("the payer's deposit in final blocks does not cover the voucher: add coins, or wait for the block to become final")
    if not has_signed(channel.terms.parties[new.payer], voucher_digest(channel.terms, channel.terms.id, new), signed.signature):
        raise Refused("the payer has not signed this voucher")
    return msgspec.structs.replace(channel, taken=signed)


def require_promised(lock: Lock, amount: int | None) -> None:
    """Refuses a lock on a known secret for another amount: who claims it tells the secret to everybody.

    Raises:
        Refused: says the amount.
    """
    if amount is not None and amount != lock.amount:
        raise Refused(f"the secret was promised for {show_coins(amount)} coins: pay exactly that")


def balances_at_end(channel: Channel, now: int) -> tuple[int, int]:
    """What each party gets if both agree to end it now.

    Raises:
        Refused: a lock may still be paid.
    """
    if any(lock.expiry + CLOCK_SECONDS > now for payer in (0, 1) for lock in channel.newest(payer).locks):
        raise Refused("a payment through this payment channel waits for its secret: try again in two minutes")
    return channel.balances()


def _check_new_locks(locks: list[Lock], old: Voucher, period: int, now: int) -> None:
    known = {lock.hash for lock in old.locks}
    for lock in locks:
        if len(lock.hash) != 32 or lock.hash in known or lock.amount <= 0:
            raise Refused("each lock has an amount and a hash of its own")
        if not 0 <= lock.expiry <= now + period // 2:  # one that is over is worth nothing, and harms nobody
            raise Refused(f"a lock lasts {period // 2} s at most: see that the clocks of both machines are right")
        known.add(lock.hash)
