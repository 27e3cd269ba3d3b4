"""Computes the digest that stands for a shard's state root.

The digest is a sum over all words and account fields: each one's change since the start, times a pseudorandom weight. So it does not
depend on the order of the changes, and a block updates it in proportion to its own writes. A change counts unless it is known as history.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from hashlib import blake2b
from typing import NamedTuple

from primitives.dev_accounts import JOB_RUNNER
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import INBOX, INBOX_CONTRACT, OUTBOX, OUTBOX_CONTRACT
from shard.engine.interface import TransactionOutcome
from shard.engine.state.account import EMPTY_ACCOUNT
from shard.engine.state.accounts import Accounts
from shard.transactions import Transaction
from shard.transactions.rlp import creation_address
from shardnet.dev.exploring.merging.adapters import KnownAdapter, recognize
from shardnet.dev.exploring.merging.forgetting import Forgetting
from shardnet.dev.exploring.merging.jobs import Jobs, NewJob, read_new_job
from shardnet.dev.exploring.model.footprints import Footprint

_PRIME = 2**521 - 1
"""Far above any change of a word, so that no change counts as zero."""
_COUNT_MASK = 2**64 - 1
"""A channel's total has its number of messages in these bits, and their wei above them."""
_FEE_TOTALS = {(OUTBOX, OUTBOX_CONTRACT.slots[name]) for name in ("burned", "fees")}
Word = tuple[bytes, int | str]
"""An account, and one of its slots or fields."""


class Digest(NamedTuple):
    """The remembered part of a shard's state."""

    total: int
    jobs: Jobs
    nonces: Mapping[tuple[bytes, int], bytes]
    """The nonce of the latest message, by adapter and source. It keeps a new message's id from equalling that of a forgotten job."""


class Ledger:
    """Updates the digests of one shard."""

    def __init__(self, shard: int, shard_count: int, adapters: Sequence[KnownAdapter], coinbase: bytes, forgetting: Forgetting) -> None:
        self.shard = shard
        self.forgetting = forgetting
        self.adapters = {adapter.address: adapter for adapter in adapters}
        self.owners = {address: adapter for adapter in adapters for address in (adapter.address, *adapter.parts)}
        """The adapter to which each adapter, module and satellite belongs."""
        self.blobs: set[bytes] = set()
        """The addresses that may hold the content of a job in some state. Which of them do is forgotten too."""
        self.is_scheduling = False
        """Whether the search itself is listing or running jobs."""
        self.footprint = Footprint()
        """The accesses that the watch of arrivals has yet to review."""
        self._coinbase = coinbase
        self._uncounted = (JOB_RUNNER, coinbase)
        """The accounts of whose balances the digest only knows whether they are zero."""
        self._history = {address: slots for adapter in adapters for address, slots in adapter.history.items()}
        totals = {OUTBOX: OUTBOX_CONTRACT.slots["totals"], INBOX: INBOX_CONTRACT.slots["totals"]}
        self._totals = {(address, first + chain) for address, first in totals.items() for chain in range(shard_count + 1)}
        forgetting.shared.update((shard, address) for address in (JOB_RUNNER, coinbase, *self.adapters))

    def first(self, accounts: Accounts) -> Digest:
        """Return the digest of the state at the start."""
        digest = Digest(0, {}, {})
        for adapter in self.adapters.values():
            digest = self._with_jobs(digest, adapter, accounts, set())
        return digest._replace(nonces={})

    def note_use(self, address: bytes | None) -> None:
        """Note that a contract, step or check reads, calls or pays an account."""
        if address in self.blobs:
            self.forgetting.remember_all("a contract, step or check uses an address at which an adapter stores the content of a job")

    def key(self, digest: Digest) -> object:
        """Return the part of a shard's key that replaces its state root."""
        jobs = sorted(digest.jobs.values(), key=lambda job: job.label if self.forgetting.identities_reason is None else job)
        return digest.total, tuple(job.label for job in jobs), tuple(sorted(digest.nonces.items()))

    def after(self, digest: Digest, accounts: Accounts) -> Digest:
        """Return the digest after the changes that `accounts` is about to commit."""
        forgotten: set[Word] = set()
        for address, adapter in self.adapters.items():
            if address in accounts.before:
                self._note_creations(address, accounts)
                digest = self._with_jobs(digest, adapter, accounts, forgotten)
        changes = {word: change for word, change in self._changes(accounts) if change and word not in forgotten}
        self.footprint.changes.update(changes)
        return digest._replace(total=(digest.total + sum(_weight(word) * change for word, change in changes.items())) % _PRIME)

    def without_gas(
        self,
        digest: Digest,
        content: CrossShardReceipt | tuple[Transaction, bytes] | None,
        outcome: TransactionOutcome,
        accounts: Accounts,
        blocks: int,
    ) -> Digest:
        """Return a block's digest without the gas that its sender has paid, or that an adapter has got back.

        `accounts` is the state after the block, and `blocks` counts the shard's blocks since the start.
        """
        assert content is not None, "an empty block has no outcome"
        for uncounted in self._uncounted:
            self.forgetting.may_forget((self.shard, uncounted), 0, blocks)
        if isinstance(content, CrossShardReceipt):
            is_refund = content.kind == ReceiptKind.CREDIT and content.sender == OUTBOX and content.to in self.adapters
            address = content.to
            change = content.amount if is_refund else 0
        else:
            self.note_use(content[0].to)
            address = outcome.sender
            change = -outcome.gas_used * outcome.effective_gas_price
            if accounts.get_code(address):
                self.forgetting.remember_balance((self.shard, address), "code can read the balance of")
        self.note_use(address)
        if not change or not self.forgetting.may_forget((self.shard, address), abs(change), blocks) or address in self._uncounted:
            return digest
        return digest._replace(total=(digest.total - _weight((address, "balance")) * change) % _PRIME)

    def _note_creations(self, adapter: bytes, accounts: Accounts) -> None:
        """Add the address of each nonce that an adapter has used. One that has collected coins here may store content in another state."""
        if self.forgetting.exact_reason is None:  # Otherwise a step may have set the nonce to any number.
            nonces = range((accounts.before[adapter] or EMPTY_ACCOUNT).nonce, accounts.get_nonce(adapter))
            self.blobs.update(creation_address(adapter, nonce) for nonce in nonces)

    def _changes(self, accounts: Accounts) -> Iterator[tuple[Word, int]]:
        """Yield the changes of accounts and storage, without those that are history in any block."""
        for address, before in list(accounts.before.items()):
            old = before or EMPTY_ACCOUNT
            new = accounts.get(address) or EMPTY_ACCOUNT
            yield (address, "nonce"), new.nonce - old.nonce
            yield (address, "code"), int.from_bytes(new.code_hash) - int.from_bytes(old.code_hash)
            if new.code_hash != old.code_hash and self.forgetting.has_forgotten((self.shard, address)):
                self.forgetting.remember_balance((self.shard, address), "code can read the balance of")
            if new.storage_root != old.storage_root:  # Before a commit, only a deletion changes it.
                self.forgetting.remember_all(f"the storage of 0x{address.hex()} on shard {self.shard} is erased")
            if address in self._uncounted:
                self.forgetting.may_forget((self.shard, address), abs(new.balance - old.balance), 0)
                # An account without coins may count as missing, which changes its code hash and the price of a payment to it.
                yield (address, "balance"), min(new.balance, 1) - min(old.balance, 1)
            else:
                yield (address, "balance"), new.balance - old.balance
            storage = accounts.peek_storage(address)
            history = self._history.get(address, ())
            for slot in storage.changed:
                if (address, slot) in self._totals:
                    yield (address, slot), (storage.words[slot] & _COUNT_MASK) - (storage.stored_word(slot) & _COUNT_MASK)
                elif (address, slot) not in _FEE_TOTALS and not any(slot in each for each in history):
                    yield (address, slot), storage.words[slot] - storage.stored_word(slot)

    def _with_jobs(self, digest: Digest, adapter: KnownAdapter, accounts: Accounts, forgotten: set[Word]) -> Digest:
        """Return the digest with an adapter's present jobs. Add the words that their labels stand for to `forgotten`."""
        address = adapter.address
        read = accounts.peek_storage(address).get
        ids = adapter.pending_ids(read)
        earlier = {id: job for (owner, id), job in digest.jobs.items() if owner == address}
        ended = [job.label for id, job in earlier.items() if id not in ids and adapter.build.standard == "layerzero"]
        jobs = {key: job for key, job in digest.jobs.items() if key[0] != address}
        nonces = digest.nonces
        total = digest.total
        for id in ids:
            if (job := earlier.get(id)) is not None:
                failures = adapter.job_fields(id, read)["failures"]
                jobs[address, id] = job if failures == job.label.failures else job._replace(label=job.label._replace(failures=failures))
                continue
            new = read_new_job(adapter, id, accounts, ended, keeps_id=self.forgetting.identities_reason is not None)
            jobs[address, id] = new.job
            nonces = nonces if new.nonce is None else {**nonces, (address, new.source): new.nonce}
            self.blobs.update(new.blobs)
            total -= _earlier_parts(address, new, accounts)
            forgotten.update((address, slot) for slot in new.slots)
            forgotten.update((blob, field) for blob in new.blobs for field in ("nonce", "code"))
        for id in {*ids, *earlier}:
            forgotten.update((address, slot) for slot in (*adapter.record_slots(id), *adapter.delivery_slots(id)))
        return Digest(total, jobs, nonces)


def open_ledger(
    shard: int, shard_count: int, addresses: Iterable[str], accounts: Accounts, coinbase: bytes, forgetting: Forgetting
) -> Ledger:
    """Return the ledger of a shard in the state `accounts`. If that state has an adapter whose history is unknown, tell `forgetting`."""
    adapters = []
    for text in sorted(addresses):
        address = bytes.fromhex(text[2:])
        if (adapter := recognize(address, accounts.get_code, shard, shard_count)) is not None:
            adapters.append(adapter)
        elif accounts.get_code(address):
            forgetting.remember_all(f"the adapter at {text} is not one that the kit has compiled")
    if accounts.get_code(coinbase) or accounts.get_code(JOB_RUNNER):
        forgetting.remember_all("the fee recipient or the account that runs jobs has code")
    return Ledger(shard, shard_count, adapters, coinbase, forgetting)


def _earlier_parts(adapter: bytes, job: NewJob, accounts: Accounts) -> int:
    """Return what the parts of a new job's content that have arrived in earlier blocks have added to the digest."""
    storage = accounts.peek_storage(adapter)
    total = sum(_weight((adapter, slot)) * storage.stored_word(slot) for slot in job.slots)
    for blob in job.blobs:
        account = accounts.before.get(blob, accounts.get(blob)) or EMPTY_ACCOUNT
        total += _weight((blob, "nonce")) * account.nonce
        total += _weight((blob, "code")) * (int.from_bytes(account.code_hash) - int.from_bytes(EMPTY_ACCOUNT.code_hash))
    return total


@lru_cache(maxsize=16_384)
def _weight(word: Word) -> int:
    return int.from_bytes(blake2b(repr(word).encode()).digest())
