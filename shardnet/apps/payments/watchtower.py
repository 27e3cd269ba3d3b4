"""Watches payment channels on chain: claims a payee's vouchers when a channel closes, and settles it after the dispute period."""

from __future__ import annotations

import hashlib
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress

from msgspec.structs import replace

from shardnet.apps.errors import Refused
from shardnet.apps.http import Handlers
from shardnet.apps.payments.agenda import Agenda, Duty
from shardnet.apps.payments.duties import Duties, name_of
from shardnet.apps.payments.following import follow_chain, refresh, retire_settled, updated
from shardnet.apps.payments.home import Home, State, batches, require_contract
from shardnet.apps.payments.party import Party
from shardnet.apps.payments.rules import CLAIM_SECONDS, Channel, check_terms
from shardnet.apps.payments.store import Claim, Store
from shardnet.apps.payments.terms import LOCKS_MAX, Terms, Voucher, has_signed, voucher_digest
from shardnet.apps.payments.wire import Agreed
from shardnet.client.idle_chains import Ticker
from shardnet.client.rpc import ShardClient, Unreachable
from shardnet.client.sender import NotCompleted

POLL_SECONDS = 1.0
TOWER_SECONDS = 10
"""This many seconds before a hash lock expires, the watchtower reveals its secret on chain, unless the payee already has."""
SETTLE_ATTEMPTS_MAX = 3
"""`pay close` gives up after this many failed attempts to settle."""
REPORTED_MAX = 10_000
"""Maximum size of the cache that keeps the watchtower from reporting the same error twice."""


class Watchtower:
    """Protects the payees of payment channels. It submits their vouchers in time, settles closed channels and pays the gas."""

    def __init__(
        self, key: str, homes: Callable[[int], Home], store: Store, party: Party | None, prepared: Mapping[int, Home] | None = None
    ) -> None:
        """Create a watchtower that guards the vouchers in `store`, and optionally the payment channels of a local `party`.

        `homes(shard)` returns a client of that shard's contract. `prepared` optionally holds separate clients for polling and sending.
        """
        self._key = key
        self._homes = homes
        self._store = store
        self._party = party
        self._guarding = homes if prepared is None else prepared.__getitem__
        self._agendas: dict[int, Agenda] = defaultdict(Agenda)
        self._reported: dict[str, str] = {}
        self._closing: dict[tuple[bytes, int], int] = {}
        """For channels that are closing: (channel id, payer) -> the voucher version that we claim. We reject later versions to save gas."""

    @property
    def handlers(self) -> Handlers:
        """The requests that payees may send to a watchtower, with their handlers."""
        return {"keep": (Claim, self.accept_claim)}

    def accept_claim(self, claim: Claim) -> Agreed:
        """Store a voucher to claim on behalf of its payee. Raise Refused if the contract would reject the voucher."""
        terms = claim.terms
        voucher = claim.signed.voucher
        check_terms(terms)
        hashes = {lock.hash for lock in voucher.locks}
        known = {hashlib.sha256(each).digest() for each in claim.secrets}
        if len(voucher.locks) > LOCKS_MAX or len(claim.secrets) > len(hashes) or not known <= hashes:
            raise Refused(f"the voucher has over {LOCKS_MAX} hash locks, or was sent with a secret that matches none of them")
        digest = voucher_digest(terms, terms.id, voucher)
        parties = (terms.parties[voucher.payer], terms.parties[1 - voucher.payer]) if voucher.payer in (0, 1) else ()
        if not parties or not all(map(has_signed, parties, (digest, digest), (claim.signed.signature, claim.taken))):
            raise Refused("the voucher is not signed by both parties")
        home = self._homes(terms.home)
        require_contract(home, terms)
        if not self._store.has_claim(terms.id) and not any(home.state(terms.id).deposits):
            raise Refused("the payment channel has no deposit: add coins with `pay open`, or wait until your deposit is in a block")
        if voucher.version > self._closing.get((terms.id, voucher.payer), voucher.version):
            raise Refused("the payment channel is closing: finish with `pay close`, and open another one")
        self._store.add_claim(claim)
        return Agreed()

    def run(self, shard: int, report: Callable[[str], None], stopped: Callable[[float], bool]) -> None:
        """Poll one shard's payment channels until stopped. Each shard has its own loop, so a stalled shard delays no other.

        Between polls, the loop calls `stopped(seconds)`. That function must sleep, and return True to end the loop.
        """
        while True:
            for text in self.poll(shard, waits=False):
                with suppress(OSError):  # a closed pipe or a full disk must not leave accepted payments unguarded
                    report(text)
            if stopped(POLL_SECONDS):
                self._agendas[shard].clear()
                return

    def poll(self, shard: int = 0, *, waits: bool = True) -> Iterator[str]:
        """Queue the claims and settlements that are due on `shard`, and yield progress messages. With `waits`, wait for the queue."""
        agenda = self._agendas[shard]
        yield from self._guarded(f"shard {shard}", self._check_all(shard))
        if waits:
            agenda.wait()
        yield from agenda.messages()

    def end(self, id: bytes, timeout: float) -> Iterator[str]:
        """Claim and settle a closing channel, returning once both parties are paid. Raise NotCompleted after `timeout` seconds."""
        terms = self._store.channel(id).terms
        deadline = time.monotonic() + timeout
        home = self._guarding(terms.home)
        agenda = self._agendas[terms.home]
        attempts = 0
        ticker = Ticker(ShardClient(home.client, home.shard).call)
        while True:
            try:
                state = home.state(id)
                if state.is_over:
                    return
                if not state.until:
                    raise NotCompleted("the transaction that closed the payment channel was rolled back: run `pay close` again")
                if attempts == SETTLE_ATTEMPTS_MAX:
                    raise NotCompleted("the payment channel could not be settled: fix the error above, and run `pay close` again")
                if any(state.period_left(home.head())):
                    ticker.tick()
                else:
                    attempts += 1
                yield from self._check_channels(home, [self._store.channel(id)], settles_any=True)
                agenda.wait()
                yield from agenda.messages()
            except Unreachable:  # a brief outage of the node is no reason to abandon claims
                if time.monotonic() > deadline:
                    raise
            if time.monotonic() > deadline:
                raise NotCompleted("the payment channel is not settled yet: check that its shard makes blocks, and run `pay close` again")
            time.sleep(POLL_SECONDS)

    def _check_all(self, shard: int) -> Iterator[str]:
        home = self._guarding(shard)
        follow_chain(self._store, home)
        channels = [] if self._party is None else [each for each in self._store.channels() if not each.is_over]
        yield from self._guarded(f"shard {shard}", self._learn_secrets(home, channels), f"secrets {shard}")
        for each in channels:
            if each.terms.home == shard and each.is_unbacked and self._reported.get(name := f"deposit {each.terms.id.hex()}") is None:
                text = f"{name_of(each.terms)} takes no payments, because its deposit is not on this chain"
                self._reported[name] = text
                yield text
        # Locks have the nearest deadlines, so their channels are read first.
        here = sorted((each for each in channels if each.terms.home == shard), key=lambda each: not each.newest(1 - each.me).locks)
        for some in batches([each for each in here if not self._is_queued(each.terms, each.newest(1 - each.me))]):
            yield from self._check_channels(home, some)
        claims = sorted((each for each in self._store.claims() if each.terms.home == shard), key=lambda each: not each.secrets)
        for part in batches([each for each in claims if not self._is_queued(each.terms, each.signed.voucher)]):
            self._check_claims(home, part)

    def _is_queued(self, terms: Terms, voucher: Voucher) -> bool:
        """Return whether this channel's settlement is queued or, if `voucher` has no hash locks, a claim against the same payer."""
        agenda = self._agendas[terms.home]
        return agenda.has("settle", terms.id) or (not voucher.locks and agenda.has("claim", terms.id + bytes([voucher.payer])))

    def _guarded(self, subject: str, steps: Iterator[str], name: str = "") -> Iterator[str]:
        """Yield the messages of the task `steps`. If it raises, yield an error message about `subject`, so that other tasks still run."""
        name = name or subject
        try:
            yield from steps
            self._reported.pop(name, None)
        except Exception as error:
            text = f"{subject} cannot be guarded now: {str(error) or repr(error)}"
            if self._reported.get(name) != text:
                if len(self._reported) >= REPORTED_MAX:
                    self._reported.clear()
                self._reported[name] = text
                yield text

    def _learn_secrets(self, home: Home, channels: Sequence[Channel]) -> Iterator[str]:
        """Search the shard for revealed hash lock secrets of payments that we forwarded. We need them to collect from the payers."""
        hashes = {lock.hash for each in channels for lock in each.newest(1 - each.me).locks if lock.expiry > home.clock.recent()}
        wanted = {hash: paid[1] for hash in hashes if (paid := self._store.locked(hash)) and self._store.secret(hash) is None}
        for hash in home.revealed(list(wanted)):
            yield from self._guarded(f"secret {hash.hex()}", self._learn_secret(home, hash, wanted[hash]))

    def _learn_secret(self, home: Home, hash: bytes, amount: int) -> Iterator[str]:
        self._store.add_secret(home.secret(hash), amount)
        yield "learned a secret from the chain"

    def _check_channels(self, home: Home, channels: Sequence[Channel], settles_any: bool = False) -> Iterator[str]:
        """Check the payment channels on chain, queue any claims or settlements that are due, and update the stored channels."""
        party = self._party
        assert party is not None, "a watchtower has none"
        states = home.read([each.terms.id for each in channels])
        duties = Duties(self._key, home, home.head(), self._guarded)
        found = list[Duty]()
        ending = []
        for channel, state in zip(channels, states, strict=True):
            claim = party.claim_of(channel) if channel.newest(1 - channel.me).locks and any(state.deposits) else None
            if not state.is_over and (state.until or (claim is not None and duties.is_due(claim, CLAIM_SECONDS))):
                ending.append((channel, state))
        # Once a channel is marked, its payer can no longer replace the voucher that is claimed.
        for channel, state in self._mark_closing(ending):
            claim = party.claim_of(channel)
            is_worth_it = claim is not None and duties.is_worth_it(claim, state)
            if duties.is_period_over(state):
                if settles_any or is_worth_it or channel.balances()[channel.me] >= duties.cost:
                    found.append(duties.settling(channel.terms, state, [channel.newest(payer).locks for payer in (0, 1)]))
            elif claim is not None and is_worth_it:
                found += duties.collecting(claim, state)
        self._agendas[home.shard].add(found)
        if changed := [each for each, state in zip(channels, states, strict=True) if updated(each, state, state) != each]:
            refresh(self._store, home, changed)
            yield from filter(None, map(self._news, changed))

    def _mark_closing(self, ending: Sequence[tuple[Channel, State]]) -> list[tuple[Channel, State]]:
        """Mark the given channels as closing in one write, and return their records. Skip channels that are no longer stored."""
        marked = [(channel, state) for channel, state in ending if channel.is_closing]
        if len(marked) < len(ending):
            with self._store.transaction():
                for channel, state in ending:
                    if not channel.is_closing and (known := self._store.current(channel)) is not None:
                        marked.append((replace(known, is_closing=True), state))
                        self._store.put(marked[-1][0])
        return marked

    def _news(self, before: Channel) -> str | None:
        """Return a message that describes how a channel's status has changed, or None if there is nothing to report."""
        channel = self._store.current(before) or before
        name = name_of(before.terms)
        if channel.is_over:
            return f"{name} is over"
        return f"{name} is closing" if channel.is_closing and not before.is_closing else None

    def _check_claims(self, home: Home, claims: Sequence[Claim]) -> None:
        """Queue the transactions that protect the payees of the watched channels. Stop watching channels that are settled."""
        states = home.read([each.terms.id for each in claims])
        duties = Duties(self._key, home, home.head(), self._guarded)
        found = list[Duty]()
        for claim, state in zip(claims, states, strict=True):
            voucher = claim.signed.voucher
            if state.until and not state.is_over:
                self._closing[claim.terms.id, voucher.payer] = voucher.version
            else:
                self._closing.pop((claim.terms.id, voucher.payer), None)
            if not duties.is_worth_it(claim, state):
                continue
            if duties.is_period_over(state):
                found.append(duties.settling(claim.terms, state, [voucher.locks]))
            elif state.until or duties.is_due(claim, TOWER_SECONDS):
                found += duties.collecting(claim, state)
        self._agendas[home.shard].add(found)
        if over := [claim for claim, state in zip(claims, states, strict=True) if state.is_over]:
            retire_settled(self._store, home, over)
