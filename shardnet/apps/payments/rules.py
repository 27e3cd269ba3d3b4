"""Rules for the vouchers that a party may sign and accept. Nothing here touches a clock, a disk or the network."""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from shardnet.apps.errors import Refused
from shardnet.apps.payments.terms import LOCKS_MAX, Lock, Signed, Terms, Voucher, has_signed, voucher_digest
from shardnet.client.format import coins_text, coins_that, show_coins

PERIOD_SECONDS = 600
"""Default dispute period of new payment channels."""
PERIOD_SECONDS_MIN = 20
"""Shortest dispute period of a channel. Too short a period leaves a payee no time to claim."""
PERIOD_SECONDS_MAX = 30 * 24 * 3600
"""Longest dispute period of a channel. Too long a period ties up coins."""
LOCK_SECONDS_MIN = 20
"""A payee discloses a hash lock's secret only if the lock lasts at least this much longer. That leaves time to claim on chain."""
CLAIM_SECONDS = 15
"""This many seconds before an unpaid hash lock expires, the payee reveals the secret on chain to collect the payment."""
CLOCK_SECONDS = 10
"""Allowed clock skew between two parties. A payer keeps an expired hash lock in its vouchers for this long."""


class Channel(msgspec.Struct, frozen=True):
    """One party's record of a payment channel."""

    terms: Terms
    me: int
    """This party's index, 0 or 1, among the channel's two parties (`terms.parties`)."""
    url: str = ""
    """The URL of the other party's server, or empty if none is known."""
    deposits: tuple[int, int] = (0, 0)
    """Each party's deposit in wei: the most that a finalized block has shown."""
    given: Signed | None = None
    """The newest payment voucher that this party has signed as the payer."""
    acknowledged: int = 0
    """The highest version among this party's payment vouchers that the other party has confirmed receiving."""
    taken: Signed | None = None
    """The newest voucher received from the other party."""
    is_closing: bool = False
    is_over: bool = False
    held: tuple[int, int] | None = None
    """The deposits on the node's chain if they are less than `deposits`, as after a reset or a revert. Otherwise None."""

    @property
    def is_unbacked(self) -> bool:
        """Whether the channel refuses payments because a deposit has vanished from the chain, for example after a network reset."""
        return self.held is not None

    def newest(self, payer: int) -> Voucher:
        """Return the newest voucher that `payer` (0 or 1) has signed, or an empty voucher if there is none."""
        signed = self.given if payer == self.me else self.taken
        return Voucher(payer, 0, 0) if signed is None else signed.voucher

    def free(self, payer: int) -> int:
        """Return how many wei `payer` (0 or 1) can still pay through the channel."""
        paid = self.newest(payer)
        return self.deposits[payer] + self.newest(1 - payer).total - paid.total - paid.locked

    def balances(self) -> tuple[int, int]:
        """Return the wei that each party gets if nothing more is paid, ignoring pending hash-locked payments."""
        deposits = self.deposits if self.held is None else self.held
        first = min(max(0, deposits[0] + self.newest(1).total - self.newest(0).total), sum(deposits))  # as the contract settles
        return first, sum(deposits) - first


def require_backed(channel: Channel) -> None:
    """Raise Refused if the channel's deposit has disappeared from the chain, for example after a reset."""
    if channel.is_unbacked:
        missing_deposit = "the deposit of this payment channel is not on the node's chain, which may have been reset or reverted"
        raise Refused(f"{missing_deposit}: start a new channel with `pay open`, or use a node that has the deposit")


def check_period(period: int) -> None:
    """Raise Refused if a dispute period is outside the accepted range."""
    if not PERIOD_SECONDS_MIN <= period <= PERIOD_SECONDS_MAX:
        raise Refused(f"a dispute period of {period} s is out of range: choose {PERIOD_SECONDS_MIN} to {PERIOD_SECONDS_MAX} s")


def check_terms(terms: Terms) -> None:
    """Raise Refused if a channel's terms are malformed or its dispute period is out of range."""
    check_period(terms.period)
    if terms.parties[0] == terms.parties[1] or any(len(party) != 20 for party in terms.parties):
        raise Refused("both parties have the same account: choose a different one with --from")
    if not all(0 <= shard < 2**32 for shard in terms.shards) or not 0 <= terms.salt < 2**64:
        raise Refused("a shard or the salt of the channel is out of range: check that both parties use the same version of shardnet")


def require_covered(channel: Channel, amount: int, count: int, now: int) -> None:
    """Raise Refused unless the channel is open and its deposit covers `count` payments of `amount` wei."""
    unpaid = next_voucher(channel, 0, now)
    left = channel.deposits[channel.me] + channel.newest(1 - channel.me).total - unpaid.total - unpaid.locked
    if amount * count > left:
        enough = f", enough for {left // amount} of {count} payments" if count > 1 else ""
        shortfall = f"the deposit is too small, so nothing is paid: {coins_that(left)} left{enough}"
        raise Refused(f"{shortfall}; add coins with `pay open`, or pay less")


def next_voucher(channel: Channel, amount: int, now: int, *, lock: Lock | None = None, paid: bytes | None = None) -> Voucher:
    """Build the voucher that pays the other party another `amount` wei. Raise Refused if the channel is underfunded or closing.

    The voucher also lists our pending hash-locked payments. `lock` is a new one to add, and `paid` is the hash of a completed one to drop.
    Locks that expired at least `CLOCK_SECONDS` before `now` are dropped too.
    """
    if channel.is_over:
        raise Refused("the payment channel is closed: open another one")
    if channel.is_closing:
        raise Refused("the payment channel is closing: finish with `pay close`, and open another one")
    if lock is not None and lock.expiry > now + channel.terms.period // 2:
        needed = 2 * (lock.expiry - now)
        period = channel.terms.period
        raise Refused(f"the channel's dispute period is {period} s, but routed payments need {needed} s: open one with a longer --period")
    before = channel.newest(channel.me)
    kept = tuple(each for each in before.locks if each.expiry + CLOCK_SECONDS > now and each.hash != paid)
    locks = kept + (() if lock is None else (lock,))
    voucher = Voucher(channel.me, before.version + 1, before.total + amount, locks)
    limit = channel.deposits[channel.me] + channel.newest(1 - channel.me).total
    if voucher.total + voucher.locked > limit:
        left = limit - before.total - sum(each.amount for each in kept)
        raise Refused(f"the deposit is too small ({coins_that(left)} left): add coins with `pay open`, or pay less")
    if len(locks) > LOCKS_MAX:
        raise Refused(f"{LOCKS_MAX} hash-locked payments are already pending on this payment channel: try again in a minute")
    return voucher


def accept_voucher(channel: Channel, signed: Signed, known: Mapping[bytes, int], now: int) -> Channel:
    """Check an incoming voucher and return the updated channel. Raise Refused if accepting the voucher could lose us money.

    `known` maps the hash of each secret that we hold to the price we ask for it, in wei. `now` is Unix time.
    """
    if signed == channel.taken:
        return channel
    new = signed.voucher
    old = channel.newest(1 - channel.me)
    if channel.is_closing:
        raise Refused("the payment channel is closing: finish with `pay close`, and open another one")
    if new.payer != 1 - channel.me or not old.version < new.version < 2**64:
        raise Refused(f"the voucher names the wrong payer, or has an invalid version (the last accepted version is {old.version})")
    if not 0 <= new.total < 2**256 or len(new.locks) > LOCKS_MAX:
        raise Refused(f"the voucher has a total outside the uint256 range, or more than {LOCKS_MAX} hash locks")
    added = [lock for lock in new.locks if lock not in old.locks]
    _check_new_locks(added, old, channel.terms.period, now)
    for lock in added:
        require_promised(lock, known.get(lock.hash))
    # Expired locks may be dropped: they could only be claimed before expiry, which the watchtower does in time.
    paid = [lock for lock in old.locks if lock not in new.locks and lock.expiry > now]
    if any(lock.hash not in known for lock in paid):
        raise Refused("the voucher drops a hash lock that can still be claimed: include the lock until it expires")
    due = sum(lock.amount for lock in paid)
    if new.total < old.total + due:
        raise Refused(f"the voucher's total is {coins_text(new.total)}, but must be at least {show_coins(old.total + due)}")
    if new.total + new.locked > channel.deposits[new.payer] + channel.newest(channel.me).total:
        raise Refused("the payer's finalized deposit does not cover the voucher: deposit more, or wait until a new deposit is final")
    if not has_signed(channel.terms.parties[new.payer], voucher_digest(channel.terms, channel.terms.id, new), signed.signature):
        raise Refused("the payer has not signed this voucher")
    return msgspec.structs.replace(channel, taken=signed)


def require_promised(lock: Lock, amount: int | None) -> None:
    """Raise Refused if a hash-locked payment differs from the billed amount. This stops a payer from underpaying for a secret."""
    if amount is not None and amount != lock.amount:
        raise Refused(f"the hash lock's amount differs from the {coins_text(amount)} that the payee requested: pay that amount")


def balances_at_end(channel: Channel, now: int) -> tuple[int, int]:
    """Return each party's payout in wei for a cooperative close. Raise Refused if a hash-locked payment is still pending."""
    if any(lock.expiry + CLOCK_SECONDS > now for payer in (0, 1) for lock in channel.newest(payer).locks):
        raise Refused("a hash-locked payment is still pending on this payment channel: try again in two minutes")
    return channel.balances()


def _check_new_locks(locks: list[Lock], old: Voucher, period: int, now: int) -> None:
    known = {lock.hash for lock in old.locks}
    for lock in locks:
        if len(lock.hash) != 32 or lock.hash in known or lock.amount <= 0:
            raise Refused("a new hash lock in the voucher has an amount of 0 or less, or a hash that is a duplicate or not 32 bytes long")
        if not 0 <= lock.expiry <= now + period // 2:  # an expired lock is worthless and harmless
            raise Refused(f"the hash lock lasts longer than half the dispute period of {period} s: check that both parties' clocks agree")
        known.add(lock.hash)
