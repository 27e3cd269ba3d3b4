"""The paying side of payment channels: opens channels, sends payments and closes by agreement."""

from __future__ import annotations

import hashlib
import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress

import coincurve
from msgspec.structs import replace

from primitives.errors import UserError
from shardnet.apps.errors import Refused
from shardnet.apps.http import NoResponse, Peer
from shardnet.apps.payments.following import follow_chain, refresh
from shardnet.apps.payments.home import Home
from shardnet.apps.payments.rules import (
    CLOCK_SECONDS,
    LOCK_SECONDS_MIN,
    PERIOD_SECONDS,
    Channel,
    balances_at_end,
    check_terms,
    next_voucher,
    require_backed,
    require_covered,
)
from shardnet.apps.payments.store import Store
from shardnet.apps.payments.terms import (
    Lock,
    Signed,
    Terms,
    Voucher,
    address_of,
    close_digest,
    finish_digest,
    has_signed,
    sign,
    voucher_digest,
)
from shardnet.apps.payments.wire import Ack, Agreed, Bill, Finish, Hello, Locked, Offer, Pay, Promise, Secret
from shardnet.client.format import coins_text, coins_that

FIRST_LOCK_SECONDS = 90
"""Lifetime of the hash lock on the first hop of a forwarded payment, from the payer to the intermediary."""
BATCH = 50
"""Number of payment vouchers sent to the other party in one HTTP request."""
SILENT_CLOSE_HINT = "`pay close --silent` closes the channel without the other party"


@contextmanager
def _with_progress(done: int, count: int) -> Iterator[None]:
    """Add the progress so far, such as "3 of 10 payments were made", to any UserError raised in the `with` block."""
    try:
        yield
    except UserError as error:
        if not done:
            raise
        if isinstance(error, Refused):
            raise Refused(f"only {done} of {count} payments were made: {error}") from error
        # The disk may have failed after the payee got one more payment.
        raise Refused(f"{error}; at least {done} of {count} payments were made: ask the payee how many arrived before you retry") from error


class Payer:
    """An account that opens payment channels, pays through them and closes them."""

    def __init__(self, key: coincurve.PrivateKey, shard: int, store: Store, homes: Callable[[int], Home], *, rechecks: bool = True) -> None:
        """Create a payer, who receives its remaining balance on `shard` when a channel closes.

        `homes(n)` returns a client of the channel contract on shard n.
        With `rechecks`, the chain is checked before payments. Pass False to run without a chain.
        """
        self.key = key
        self.shard = shard
        self.store = store
        self.homes = homes
        self._rechecks = rechecks
        self.address = address_of(key.public_key)
        self._peers: dict[str, Peer] = {}

    def close(self) -> None:
        """Close the connections to other parties, and the store."""
        for peer in self._peers.values():
            peer.close()
        self.store.close()

    def open(self, url: str, home: int, period: int | None) -> Channel:
        """Find or create a payment channel with the party at `url`, in the contract on shard `home`. Raise Refused if the party declines.

        `period` optionally sets the dispute period, in seconds. Raise Refused if an existing funded channel has a different one.
        """
        other = self._peer(url).request("hello", Hello(), Hello)
        place = self.homes(home)
        known = self._open_with(other.address, home)
        funded = [each for each in known if any(place.state(each.terms.id).deposits)]
        for channel in funded or known:
            if period in (None, channel.terms.period):
                self._peer(url).request("offer", Offer(channel.terms), Agreed)  # it may have evicted an offer without a deposit
                return self._change(channel.terms.id, url=url)
        if funded:
            fixed_period = f"your payment channel 0x{funded[0].terms.id.hex()} has a period of {funded[0].terms.period} s"
            raise Refused(f"{fixed_period}, which cannot change: omit --period to keep using this channel, or run `pay close` first")
        period = PERIOD_SECONDS if period is None else period
        parties = (self.address, other.address)
        shards = (self.shard, other.shard)
        terms = Terms(
            parties=parties,
            shards=shards,
            period=period,
            salt=secrets.randbits(63),
            home=home,
            chain_id=place.chain_id,
            contract=place.address,
        )
        check_terms(terms)
        self._peer(url).request("offer", Offer(terms), Agreed)
        return self.store.add(Channel(terms, 0, url))

    def pay(self, id: bytes, amount: int, count: int = 1) -> Iterator[int]:
        """Make `count` payments of `amount` wei, yielding the number delivered so far. Raise Refused if the deposit is too small."""
        self._backed(id)
        self._resume(id)
        done = 0
        while done < count:
            size = min(BATCH, count - done)
            with _with_progress(done, count):
                now = self._now_for_locks(self.store.channel(id))
                with self.store.transaction():
                    channel = self.store.channel(id)
                    vouchers = []
                    require_covered(channel, amount, count - done, now)  # another command may have paid or closed in the meantime
                    for _ in range(size):
                        vouchers.append(self._sign(channel, next_voucher(channel, amount, now)))
                        channel = replace(channel, given=vouchers[-1])
                    self.store.put(channel)
            try:
                self._deliver(channel, vouchers)
            except UserError as error:
                signed = f"{done + size} of {count} payments are signed, and the next command delivers them: do not send them again"
                raise Refused(f"{error}; {signed}") from error
            done += size
            yield done

    def send_through(self, id: bytes, amount: int, url: str, count: int = 1) -> None:
        """Make `count` payments of `amount` wei to the party at `url`. The other party of our channel `id` forwards each payment."""
        payee = self._peer(url)
        for done in range(count):
            with _with_progress(done, count):
                channel = self._backed(id)
                self._resume(id)
                require_covered(self.store.channel(id), amount, count - done, self._now(channel, is_fresh=True))
                address = payee.request("hello", Hello(), Hello).address
                promise = payee.request("bill", Bill(amount), Promise)
                self.pay_locked(id, amount, promise.hash, self._now(channel) + FIRST_LOCK_SECONDS, address)

    def pay_locked(self, id: bytes, amount: int, hash: bytes, expiry: int, onward: bytes | None = None) -> bytes:
        """Lock `amount` wei in channel `id`, and pay it when the other party reveals the preimage of `hash`. Return that preimage.

        To have the other party forward the payment, pass the final recipient's address as `onward`.
        Retrying is safe: the coins are locked only once. If this raises Refused, they may stay locked until `expiry`.
        """
        if len(hash) != 32:
            raise Refused("the payee sent an invalid hash: check that it uses the same version of shardnet")
        channel = self._backed(id)
        self._resend(id)
        now = self._now(channel)
        with self.store.transaction():
            before = self.store.locked(hash)
            if before is None:
                if expiry < now + LOCK_SECONDS_MIN:
                    raise Refused("the payment's lock expires too soon to be forwarded: send the payment again to get a new lock")
                channel = self.store.channel(id)
                # The other party's node may be a block behind ours, and would then find the longest lock a second too long.
                lock = Lock(amount, hash, expiry - 1 if expiry == now + channel.terms.period // 2 else expiry)
                signed = self._sign(channel, next_voucher(channel, 0, now, lock=lock))
                self.store.put(replace(channel, given=signed))
                self.store.add_locked(hash, id, amount)
        return self._unlock(id if before is None else before[0], hash, amount, onward)

    def finish(self, id: bytes) -> tuple[Channel, tuple[int, int], tuple[bytes, bytes]]:
        """Agree with the other party to close a channel. Return the channel, the final balances and both signatures."""
        try:
            self._resume(id)
            channel = self.refresh(id)
            amounts = self._balances_at_end(channel)
            request = Finish(id, amounts, sign(self.key, close_digest(channel.terms)))
            theirs = self._other(channel).request("finish", request, Agreed).signature
        except Refused as error:
            raise Refused(f"{error}; {SILENT_CLOSE_HINT}") from error
        digest = finish_digest(channel.terms, *amounts)
        if not has_signed(channel.terms.parties[1 - channel.me], digest, theirs):
            raise Refused(f"the other party's signature on the final balances is invalid: {SILENT_CLOSE_HINT}")
        with self.store.transaction():
            if self.store.channel(id).balances() != amounts:
                raise Refused(f"a new payment changed the final balances: run `pay close` again ({SILENT_CLOSE_HINT})")
            channel = self._change(id, is_closing=True)
        mine = sign(self.key, digest)
        return channel, amounts, (mine, theirs) if channel.me == 0 else (theirs, mine)

    def refresh(self, id: bytes) -> Channel:
        """Read a channel's finalized deposits and its status (open, closing or settled) from the chain, and store them."""
        home = self.homes(self.store.channel(id).terms.home)
        follow_chain(self.store, home)
        channel = self.store.channel(id)
        if channel.terms.home == home.shard:
            refresh(self.store, home, [channel])
            if (known := self.store.current(channel)) is not None:
                return known
        raise Refused("a channel with the same id on another shard has replaced this one: open a new channel")  # ids omit the home shard

    def mark_closing(self, id: bytes) -> Channel:
        """Mark a channel as closing. This stops new payments, which would make the balance submitted on chain outdated."""
        return self._change(id, is_closing=True)

    # Helpers

    def _backed(self, id: bytes) -> Channel:
        """Return the payment channel with this id. Raise Refused if its deposit has vanished from the chain."""
        if self._rechecks:
            follow_chain(self.store, self.homes(self.store.channel(id).terms.home))
        channel = self.store.channel(id)
        channel = self.refresh(id) if channel.is_unbacked else channel  # the node may have been behind
        require_backed(channel)
        return channel

    def _open_with(self, party: bytes, home: int) -> list[Channel]:
        """Return our open payment channels with `party` on the shard `home`.

        Skip channels whose deposit has vanished from the chain. If we funded one again, its old vouchers could claim the new deposit.
        """
        known = [each for each in self.store.channels() if each.terms.parties[1 - each.me] == party and each.terms.home == home]
        fresh = [self.refresh(each.terms.id) for each in known if not (each.is_closing or each.is_over)]
        return [each for each in fresh if not (each.is_closing or each.is_unbacked)]

    def _change(self, id: bytes, **changes: object) -> Channel:
        with self.store.transaction():
            channel = replace(self.store.channel(id), **changes)
            self.store.put(channel)
        return channel

    def _unlock(self, id: bytes, hash: bytes, amount: int, onward: bytes | None) -> bytes:
        """Complete a hash-locked payment: get the secret from the payee, then send a voucher that pays the amount. Return the secret."""
        channel = self.store.channel(id)
        lock = next((lock for lock in channel.newest(channel.me).locks if lock.hash == hash and lock.amount == amount), None)
        if lock is None or channel.given is None:
            raise Refused("an earlier payment has already used this hash lock: ask the payee for the hash of a new secret")
        request = Locked(id, channel.given, hash, onward)
        try:
            try:
                secret = self._other(channel).request("lock", request, Secret).secret
            except NoResponse:
                secret = self._other(channel).request("lock", request, Secret).secret  # the next hop may have been slow
            if len(secret) != 32 or hashlib.sha256(secret).digest() != hash:
                raise Refused("the other party sent a wrong secret for the hash lock")
        except Refused as error:
            left = max(0, lock.expiry - self._now(channel))
            stays = f"{coins_that(amount, 'stays', 'stay')} locked for {left} s, and may still be paid: check `pay list` after that"
            raise Refused(f"{error}; {stays}") from error
        self.store.add_secret(secret, amount)
        now = self._now(channel)
        with suppress(Refused):  # if this fails, the payee claims the lock on chain
            with self.store.transaction():
                channel = self.store.channel(id)
                if lock not in channel.newest(channel.me).locks:
                    return secret  # another command has paid for it
                if lock.expiry + CLOCK_SECONDS <= now:
                    return secret  # nothing is owed any more, and a hub may be too late to claim its own lock
                paid = self._sign(channel, next_voucher(channel, amount, now, paid=hash))
                self.store.put(replace(channel, given=paid))
            self._deliver(channel, [paid])
        return secret

    def _balances_at_end(self, channel: Channel) -> tuple[int, int]:
        amounts = balances_at_end(channel, self._now_for_locks(channel))
        home = self.homes(channel.terms.home)
        for lock in channel.newest(1 - channel.me).locks:
            known = self.store.secret(lock.hash)
            if known is not None and home.revealed([lock.hash]):
                raise Refused(
                    f"a cooperative close would forfeit {coins_text(lock.amount)} from a hash lock whose secret is already on chain"
                )
        return amounts

    def _resume(self, id: bytes) -> None:
        """Finish a channel's interrupted payments: resend any unacknowledged voucher, and complete pending hash-locked payments."""
        self._resend(id)
        channel = self.store.channel(id)
        with suppress(Refused):
            for lock in channel.newest(channel.me).locks:
                if lock.expiry > self._now(channel):
                    self._unlock(id, lock.hash, lock.amount, None)

    def _resend(self, id: bytes) -> None:
        """Resend our newest voucher if the payee has not acknowledged it. Raise Refused if we do not know the payee's URL."""
        channel = self.store.channel(id)
        self._other(channel)
        if channel.given is not None and channel.given.voucher.version > channel.acknowledged:
            self._deliver(channel, [channel.given])

    def _deliver(self, channel: Channel, vouchers: list[Signed]) -> None:
        id = channel.terms.id
        newest = vouchers[-1].voucher.version
        acked = self._other(channel).request("pay", Pay(id, vouchers), Ack).version
        with self.store.transaction():
            known = self.store.channel(id)
            if acked > known.newest(known.me).version:
                raise Refused(
                    f"this data folder is out of date (it lacks your voucher number {acked}, which the payee holds): {SILENT_CLOSE_HINT}"
                )
            self._change(id, acknowledged=max(known.acknowledged, min(acked, newest)))

    def _sign(self, channel: Channel, voucher: Voucher) -> Signed:
        return Signed(voucher, sign(self.key, voucher_digest(channel.terms, channel.terms.id, voucher)))

    def _other(self, channel: Channel) -> Peer:
        if not channel.url:
            raise Refused("the other party's URL is unknown: ask it to run `pay serve`, then run `pay open` with its URL")
        return self._peer(channel.url)

    def _peer(self, url: str) -> Peer:
        return self._peers.get(url) or self._peers.setdefault(url, Peer(url))

    def _now(self, channel: Channel, *, is_fresh: bool = False) -> int:
        """Return the time of a channel's home shard. This may call the node, so never call it inside a transaction of the store.

        Pass `is_fresh` at the start of a hash-locked payment, so that all parties have seen a jump of the clock.
        """
        clock = self.homes(channel.terms.home).clock
        return clock.now() if is_fresh else clock.recent()

    def _now_for_locks(self, channel: Channel, vouchers: Sequence[Signed] = ()) -> int:
        """Return `_now` if the channel or `vouchers` have hash locks. Otherwise spare the call, and return 0, at which no lock expires."""
        has_locks = channel.newest(0).locks or channel.newest(1).locks or any(each.voucher.locks for each in vouchers)
        return self._now(channel) if has_locks else 0
