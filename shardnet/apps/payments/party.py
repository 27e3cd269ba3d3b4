"""Defines a payment channel participant that can both send and receive payments."""

from __future__ import annotations

import secrets
import time
from collections.abc import Callable
from contextlib import suppress

import coincurve

from shardnet.apps.errors import Refused
from shardnet.apps.http import Handlers, Peer
from shardnet.apps.payments.home import Home, require_contract
from shardnet.apps.payments.payer import FIRST_LOCK_SECONDS, Payer
from shardnet.apps.payments.rules import (
    LOCK_SECONDS_MIN,
    Channel,
    accept_voucher,
    balances_at_end,
    check_terms,
    require_backed,
    require_promised,
)
from shardnet.apps.payments.store import Claim, Store
from shardnet.apps.payments.terms import LOCKS_MAX, Signed, close_digest, finish_digest, has_signed, sign, voucher_digest
from shardnet.apps.payments.wire import VOUCHERS_MAX, Ack, Agreed, Bill, Finish, Hello, Locked, Offer, Pay, Promise, Secret
from shardnet.client.format import coins_text

LAST_LOCK_SECONDS = FIRST_LOCK_SECONDS - 60
"""Maximum lifetime of the hash lock on the last hop of a forwarded payment, from the intermediary to the payee."""
HUB_SECONDS = 60
"""When forwarding a payment, our outgoing hash lock expires at least this long before the incoming one, so we have time to collect."""
RECHECK_SECONDS = 5
"""How long a payee caches a channel's on-chain state. After that, it checks that the channel is still open before accepting a voucher."""


class Party(Payer):
    """An account that pays, receives and optionally forwards payments over its channels."""

    def __init__(
        self,
        key: coincurve.PrivateKey,
        shard: int,
        store: Store,
        homes: Callable[[int], Home],
        *,
        forwards: bool = False,
        tower: str = "",
        rechecks: bool = True,
    ) -> None:
        """Create a payment channel participant. See `Payer.__init__` for `shard`, `homes` and `rechecks`.

        With `forwards`, it acts as a hub that passes payments on to other parties. `tower` is the URL of an optional watchtower.
        """
        super().__init__(key, shard, store, homes, rechecks=rechecks)
        self._forwards = forwards
        self._tower = Peer(tower) if tower else None
        self._checked: dict[bytes, float] = {}
        """Maps a channel id to the `time.monotonic` at which we last checked on chain that the channel is still open."""

    @property
    def handlers(self) -> Handlers:
        """The requests that other parties may send, with their handlers."""
        return {
            "hello": (Hello, lambda _: Hello(self.address, self.shard)),
            "offer": (Offer, self.agree),
            "pay": (Pay, self.receive_payment),
            "bill": (Bill, self.promise),
            "lock": (Locked, self.open_lock),
            "finish": (Finish, self.agree_to_finish),
        }

    def close(self) -> None:
        if self._tower is not None:
            self._tower.close()
        super().close()

    def agree(self, offer: Offer) -> Agreed:
        """Accept the terms of a new payment channel. A repeated offer changes nothing."""
        terms = offer.terms
        check_terms(terms)
        if self.address not in terms.parties:
            raise Refused("the offered channel does not include this server's account: get its address with a `hello` request")
        me = terms.party(self.address)
        with suppress(Refused):
            self.store.channel(terms.id)
            return Agreed()
        if terms.shards[me] != self.shard:
            raise Refused(f"the channel offer has the wrong payout shard for this server: use {self.shard} instead of {terms.shards[me]}")
        require_contract(self.homes(terms.home), terms)
        self.store.add(Channel(terms, me))
        return Agreed()

    def receive_payment(self, message: Pay) -> Ack:
        """Accept the vouchers in a payment message, ignoring outdated ones. Return an acknowledgement of the newest voucher."""
        if not 0 < len(message.vouchers) <= VOUCHERS_MAX:
            raise Refused(f"the payment request has {len(message.vouchers)} vouchers: send 1 to {VOUCHERS_MAX}")
        channel = self._accept(message.channel, message.vouchers)
        return Ack(channel.newest(1 - channel.me).version)

    def promise(self, bill: Bill) -> Promise:
        """Prepare to receive a hash-locked payment: create and store a secret, and return its hash for the payer."""
        if not 0 < bill.amount < 2**256:
            raise Refused("the amount of the hash-locked payment is out of range: choose 1 to 2^256 - 1 wei")
        return Promise(self.store.add_secret(secrets.token_bytes(32), bill.amount))

    def open_lock(self, message: Locked) -> Secret:
        """Accept a hash-locked payment and return its secret. An intermediary first gets the secret by paying the next hop."""
        lock = next((lock for lock in message.signed.voucher.locks if lock.hash == message.hash), None)
        if lock is None:
            raise Refused("the hash in the payment request matches none of the voucher's hash locks")
        incoming = self.store.channel(message.channel)
        now = self._now(incoming, is_fresh=True)
        known = self.store.secret(lock.hash)
        route = None
        if known is None:
            if message.onward is None or not self._forwards:
                no_forwarding = "" if message.onward is None else ", and does not forward payments"
                raise Refused(f"this server does not know the secret of the hash lock{no_forwarding}")
            before = self.store.locked(lock.hash)
            route = self._route_to(message.onward, lock.amount) if before is None else before[0]
            if before is None and lock.expiry < now + HUB_SECONDS + LOCK_SECONDS_MIN:
                raise Refused(f"the hash lock expires too early for the hub to forward the payment: make it last {FIRST_LOCK_SECONDS} s")
            # The payee could collect with an old revelation, whose log the hub's node may no longer have.
            if before is None and self.homes(self.store.channel(route).terms.home).revealed([lock.hash]):
                raise Refused("the secret of this hash lock is public already: ask the payee for the hash of a new secret")
        else:
            require_promised(lock, known[1])
        channel = self._accept(message.channel, [message.signed])
        if lock not in channel.newest(1 - channel.me).locks:
            raise Refused("this hash-locked payment is already complete or has expired: the newest voucher no longer lists it")
        if known is not None:
            if lock.expiry < self._now(incoming) + LOCK_SECONDS_MIN:
                raise Refused("the hash lock expires too soon for the payee to reveal its secret safely: send the payment again")
            return Secret(known[0])
        assert route is not None, "nothing is taken without a secret or a way to it"
        expiry = min(lock.expiry - HUB_SECONDS, self._now(self.store.channel(route), is_fresh=True) + LAST_LOCK_SECONDS)
        secret = self.pay_locked(route, lock.amount, lock.hash, expiry)
        if self._tower is not None and (claim := self.claim_of(self.store.channel(message.channel))) is not None:
            with suppress(Refused):  # the watchtower has the voucher, and this party claims in time if it is running
                self._tower.request("keep", claim, Agreed)
        return Secret(secret)

    def agree_to_finish(self, message: Finish) -> Agreed:
        """Sign the proposed closing balances of a channel, if they match our records. The channel then accepts no more payments."""
        channel = self.store.channel(message.channel)
        if not has_signed(channel.terms.parties[1 - channel.me], close_digest(channel.terms), message.signature):
            raise Refused("the close request is signed by the wrong account: run `pay close` with the account that uses this channel")
        channel = self.refresh(message.channel)
        self._balances_at_end(channel)
        now = self._now_for_locks(channel)
        with self.store.transaction():
            channel = self.store.channel(message.channel)
            if message.amounts != balances_at_end(channel, now):
                ours = ", ".join(f"{coins_text(channel.balances()[i])} for 0x{channel.terms.parties[i].hex()}" for i in (0, 1))
                raise Refused(f"the proposed final balances differ from this server's ({ours}): check that all payments arrived")
            self.mark_closing(message.channel)
        return Agreed(sign(self.key, finish_digest(channel.terms, *message.amounts)))

    def claim_of(self, channel: Channel) -> Claim | None:
        """Build the on-chain claim for the newest voucher that we received. Return None if there is nothing to collect.

        Claiming a hash lock makes its secret public. So a secret is included only if its lock pays exactly the amount that we billed.
        """
        if channel.taken is None or not channel.taken.voucher.total + channel.taken.voucher.locked:
            return None
        known = [(lock, self.store.secret(lock.hash)) for lock in channel.taken.voucher.locks]
        signature = sign(self.key, voucher_digest(channel.terms, channel.terms.id, channel.taken.voucher))
        return Claim(channel.terms, channel.taken, signature, tuple(each[0] for lock, each in known if each and each[1] == lock.amount))

    def _accept(self, id: bytes, vouchers: list[Signed]) -> Channel:
        """Validate and store incoming payment vouchers. Before storing them, send the newest to our watchtower, if we have one."""
        channel = self._backed(id)
        newest = vouchers[-1].voucher
        payer = 1 - channel.me
        is_short = newest.total + newest.locked > channel.deposits[payer] + channel.newest(channel.me).total
        # The watchtower may not have seen the channel close: the command has just started, or a claim is delaying it.
        if self._rechecks and not channel.is_closing and not _is_recent(self._checked.get(id), now := time.monotonic()):
            channel = self.refresh(id)
            self._checked = {each: at for each, at in self._checked.items() if _is_recent(at, now)} | {id: now}
        elif is_short and has_signed(channel.terms.parties[payer], voucher_digest(channel.terms, id, newest), vouchers[-1].signature):
            channel = self.refresh(id)
        require_backed(channel)
        paid = self._with_vouchers(channel, vouchers)  # checks signatures without holding the store, which claims need too
        if self._tower is not None and (claim := self.claim_of(paid)) is not None:
            self._tower.request("keep", claim, Agreed)
        while True:
            with self.store.transaction():
                if (known := self.store.channel(id)) == channel:
                    self.store.put(paid)
                    return paid
            require_backed(known)
            channel = known
            paid = self._with_vouchers(known, vouchers)

    def _with_vouchers(self, channel: Channel, vouchers: list[Signed]) -> Channel:
        now = self._now_for_locks(channel, vouchers)
        for signed in vouchers:
            before = channel.newest(1 - channel.me)
            if signed.voucher.version > before.version:
                hashes = [lock.hash for lock in (*before.locks, *signed.voucher.locks[: LOCKS_MAX + 1])]
                known = {hash: found[1] for hash in hashes if (found := self.store.secret(hash))}
                channel = accept_voucher(channel, signed, known, now)
        return channel

    def _route_to(self, address: bytes, amount: int) -> bytes:
        for channel in self.store.channels():
            is_open = not (channel.is_closing or channel.is_over or channel.is_unbacked) and bool(channel.url)
            if is_open and channel.terms.parties[1 - channel.me] == address and channel.free(channel.me) >= amount:
                return channel.terms.id
        payee = f"0x{address[:20].hex()}"
        coins = coins_text(amount)
        raise Refused(f"the hub has no payment channel to {payee} with at least {coins} left: ask its operator to open one")


def _is_recent(at: float | None, now: float) -> bool:
    return at is not None and now - at < RECHECK_SECONDS
