"""Watches payment channels on chain: claims a payee's vouchers when a channel closes, and settles it after the dispute period."""

from __future__ import annotations

import hashlib
import time
from collections.abc import Callable, Iterable, Iterator

from shardnet.apps.payments.home import Home, State, require_contract
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.rules import CLAIM_SECONDS, Refused, check_terms
from shardnet.apps.payments.store import Claim, Store
from shardnet.apps.payments.terms import LOCKS_MAX, Terms, has_signed, voucher_digest
from shardnet.apps.payments.wire import Agreed, Handlers
from shardnet.client.format import counted, show_coins
from shardnet.client.rpc import Unreachable
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import Step, run_steps

POLL_SECONDS = 1.0
TOWER_SECONDS = 10
"""This many seconds before a hash lock expires, the watchtower reveals its secret on chain, unless the payee already has."""
LATE_SECONDS = 2
"""We do not reveal a secret on chain if its hash lock expires within this time. Mined too late, it would be given away for nothing."""
CLAIM_GAS = 300_000
"""Estimated total gas that a watchtower spends on one payment channel: revealing a secret, claiming a voucher and settling."""
REPORTED_MAX = 10_000
"""Maximum size of the cache that keeps the watchtower from reporting the same error twice."""


class Watchtower:
    """Guards payment channels for payees: submits their vouchers on chain in time, and settles closed channels. It pays the gas itself."""

    def __init__(self, key: str, homes: Callable[[int], Home], store: Store, party: Party | None) -> None:
        """Create a watchtower for the payees whose claims are in `store`. If `party` is given, guard that party's own channels too."""
        self._key, self._homes, self._store, self._party = key, homes, store, party
        self._reported: dict[str, str] = {}
        self._closing: dict[tuple[bytes, int], int] = {}
        """For channels that are closing: (channel id, payer) -> the voucher version that we claim. We reject later versions to save gas."""

    @property
    def handlers(self) -> Handlers:
        """The requests that payees may send to a watchtower, with their handlers."""
        return {"keep": (Claim, self.accept_claim)}

    def accept_claim(self, claim: Claim) -> Agreed:
        """Store a voucher that a payee wants us to claim for it. Raise Refused if the contract would reject the voucher."""
        terms, voucher = claim.terms, claim.signed.voucher
        check_terms(terms)
        hashes = {lock.hash for lock in voucher.locks}
        if len(voucher.locks) > LOCKS_MAX or len(claim.secrets) > len(hashes) or not {_hash(each) for each in claim.secrets} <= hashes:
            raise Refused(f"a claim has at most {LOCKS_MAX} locks, and only their secrets")
        digest = voucher_digest(terms, terms.id, voucher)
        parties = (terms.parties[voucher.payer], terms.parties[1 - voucher.payer]) if voucher.payer in (0, 1) else ()
        if not parties or not all(map(has_signed, parties, (digest, digest), (claim.signed.signature, claim.taken))):
            raise Refused("both parties have to sign the voucher")
        home = self._homes(terms.home)
        require_contract(home, terms)
        if not self._store.has_claim(terms.id) and not any(home.state(terms.id).deposits):
            raise Refused("the payment channel has no deposit: wait until it is in a block")
        if voucher.version > self._closing.get((terms.id, voucher.payer), voucher.version):
            raise Refused("the payment channel is closing: end it with pay close, and open another one")
        self._store.add_claim(claim)
        return Agreed()

    def run(self, shard: int, report: Callable[[str], None], stopped: Callable[[float], bool]) -> None:
        """Watch the payment channels on one shard until told to stop. Each shard has its own loop, so a stalled shard delays no other.

        Between polls, `stopped(seconds)` is called. It waits up to that long, and returns True to stop the loop.
        """
        while not stopped(POLL_SECONDS):
            for text in self.poll(int(time.time()), shard):
                report(text)

    def poll(self, now: int, shard: int = 0) -> Iterator[str]:
        """Take every action that is due for the channels on a shard. Yield a line of text for each."""
        yield from self._report_errors(f"shard {shard}", self._check_all(now, shard))

    def _check_all(self, now: int, shard: int) -> Iterator[str]:
        channels = [] if self._party is None else [each for each in self._store.channels() if not each.is_over]
        here = [each.terms.id for each in channels if each.terms.home == shard]
        for lock in (lock for each in channels if each.terms.home == shard for lock in each.newest(1 - each.me).locks):
            # A hub needs the secret to be paid, and the payee may have revealed it on another shard.
            if lock.expiry > now and (paid := self._store.locked(lock.hash)) and self._store.secret(lock.hash) is None:
                homes = {each.terms.home for each in channels}
                yield from self._report_errors(f"secret {lock.hash.hex()}", self._learn_secret(lock.hash, paid[1], homes))
        for id in here:
            yield from self._report_errors(_name(id), self._check_if_known(id, now))
        for claim in self._store.claims():
            if claim.terms.home == shard:
                yield from self._report_errors(_name(claim.terms.id), self._check_claim(claim, now))

    def _check_if_known(self, id: bytes, now: int) -> Iterator[str]:
        """Run `check_channel`, and ignore its error if the channel has meanwhile been evicted from the store, as unfunded ones can be."""
        try:
            yield from self.check_channel(id, now)
        except Refused:
            if self._store.has_channel(id):
                raise

    def _report_errors(self, name: str, steps: Iterator[str]) -> Iterator[str]:
        """Yield from `steps`, turning an exception into a message so that other channels still get checked. Skip repeated messages."""
        try:
            yield from steps
            self._reported.pop(name, None)
        except Exception as error:
            text = f"{name} cannot be guarded now: {str(error) or repr(error)}"
            if self._reported.get(name) != text:
                if len(self._reported) >= REPORTED_MAX:
                    self._reported.clear()
                self._reported[name] = text
                yield text

    def _learn_secret(self, hash: bytes, amount: int, shards: Iterable[int]) -> Iterator[str]:
        for shard in shards:
            if (secret := self._homes(shard).secret(hash)) is not None:
                self._store.add_secret(secret, amount)
                yield "learned a secret from the chain"
                return

    def check_channel(self, id: bytes, now: int) -> Iterator[str]:
        """Check one of our own channels, and claim its voucher or settle it on chain when necessary. Yield progress messages."""
        party, channel = self._party, self._store.channel(id)
        assert party is not None, "a watchtower has none"
        home = self._homes(channel.terms.home)
        state = home.state(id)
        if state.is_over or (state.until and not channel.is_closing) or (any(state.deposits) and not any(channel.deposits)):
            before, channel = channel, party.refresh(id)
            if channel.is_over or (channel.is_closing and not before.is_closing):
                yield f"{_name(id)} {'is over' if channel.is_over else 'closes'}"
        claim = party.claim_of(channel)
        if state.is_over or not (state.until or (claim is not None and self._is_due(home, claim, now, CLAIM_SECONDS))):
            return
        claim = claim if channel.is_closing else party.claim_of(party.mark_closing(id))  # the payer can no longer replace it
        if claim is not None and self._is_worth_it(home, claim, state):
            yield from self._collect(claim, state, now)
        elif state.until and home.is_period_over(state) and channel.balances()[channel.me] >= home.fee(CLAIM_GAS):
            yield from self._settle(home, channel.terms)

    def end(self, id: bytes, timeout: float) -> Iterator[str]:
        """Claim and settle a closing channel, returning once both parties are paid. Raise NotCompleted after `timeout` seconds."""
        terms, deadline = self._store.channel(id).terms, time.monotonic() + timeout
        home = self._homes(terms.home)
        while True:
            try:
                state = home.state(id)
                if state.is_over:
                    return
                if state.until and home.is_period_over(state):
                    yield from self._settle(home, terms)
                else:
                    yield from self.check_channel(id, int(time.time()))
            except Unreachable:  # a brief outage of the node is no reason to abandon claims
                if time.monotonic() > deadline:
                    raise
            if time.monotonic() > deadline:
                raise NotCompleted("the period is not over, because the shard makes no blocks: use pay close again later")
            time.sleep(POLL_SECONDS)

    def _check_claim(self, claim: Claim, now: int) -> Iterator[str]:
        """Check a channel that we guard for a payee, and claim or settle it when necessary. Forget it once its settlement is final."""
        home, id = self._homes(claim.terms.home), claim.terms.id
        state, voucher = home.state(id), claim.signed.voucher
        if state.until:
            self._closing[id, voucher.payer] = voucher.version
        if state.is_over:
            self._closing.pop((id, voucher.payer), None)
            if home.state(id, "finalized").is_over:
                self._store.drop_claims(claim)
        elif (state.until or self._is_due(home, claim, now, TOWER_SECONDS)) and self._is_worth_it(home, claim, state):
            yield from self._collect(claim, state, now)

    def _is_due(self, home: Home, claim: Claim, now: int, seconds: int) -> bool:
        """Return whether the claim has a hash-locked payment that must be collected now.

        Such a payment expires within `seconds` and covers the gas cost, and we know its secret.
        """
        known = {_hash(secret) for secret in claim.secrets}
        due = [lock for lock in claim.signed.voucher.locks if lock.hash in known and now + LATE_SECONDS < lock.expiry <= now + seconds]
        return bool(due) and max(lock.amount for lock in due) >= home.fee(CLAIM_GAS)

    def _is_worth_it(self, home: Home, claim: Claim, state: State) -> bool:
        """Return whether a claim is worth its gas cost. This check keeps strangers from draining the watchtower with tiny claims."""
        voucher = claim.signed.voucher
        return min(voucher.total + voucher.locked, sum(state.deposits)) >= home.fee(CLAIM_GAS)

    def _collect(self, claim: Claim, state: State, now: int) -> Iterator[str]:
        """Submit a voucher and its hash lock secrets on chain. If the dispute period is already over, settle the channel instead."""
        home, voucher, name = self._homes(claim.terms.home), claim.signed.voucher, _name(claim.terms.id)
        if state.until and home.is_period_over(state):
            yield from self._settle(home, claim.terms)
            return
        cost = home.fee(CLAIM_GAS)
        open_ = {lock.hash for lock in voucher.locks if lock.expiry > now + LATE_SECONDS and lock.amount >= cost}
        secrets = [secret for secret in claim.secrets if _hash(secret) in open_ and home.is_hidden(secret)]
        transactions = [home.reveal(self._key, secret) for secret in secrets]
        is_new = state.versions[voucher.payer] < voucher.version
        if is_new:
            transactions.append(home.claim(self._key, claim.terms, claim.signed, claim.taken))
        try:
            _run_together(transactions)
        except NotCompleted:
            if home.state(claim.terms.id).versions[voucher.payer] < voucher.version:  # else somebody else has claimed it
                raise
        if secrets:
            yield f"revealed {counted(len(secrets), 'secrets')} in {name}"
        if is_new:
            yield f"claimed {show_coins(voucher.total)} coins in {name}"

    def _settle(self, home: Home, terms: Terms) -> Iterator[str]:
        try:
            run_steps(home.settle(self._key, terms))
        except NotCompleted:
            if not home.state(terms.id).is_over:  # else the other party was faster
                raise
        yield f"settled {_name(terms.id)}"


def _name(id: bytes) -> str:
    return f"payment channel 0x{id.hex()}"


def _hash(secret: bytes) -> bytes:
    return hashlib.sha256(secret).digest()


def _run_together(transactions: list[Iterator[Step]]) -> None:
    """Send all transactions before waiting for any of them, because their deadlines are close."""
    for steps in transactions:
        for step in steps:
            if step.name == "sent":
                break
    for steps in transactions:
        run_steps(steps)
