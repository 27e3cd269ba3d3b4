"""Accounts and storage of one block in the making: flat caches over the state trie, and a log that undoes.

It takes the place of the library's account database (same method names), whose snapshots get dearer with every contract
a block touches; here a snapshot is a number, and going back costs what was done since.
"""

from __future__ import annotations

from typing import Any

from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.engine.interface import AccountState, NodeReader
from shard.engine.reference.account import EMPTY_ACCOUNT, EMPTY_CODE_HASH, Account, decode_account, encode_account, is_delegation
from shard.engine.reference.storage import Storage
from shard.engine.trie import MissingNodeError, Trie


class Accounts:
    """The library asks for accounts, storage, code, warmth and transient storage here."""

    def __init__(self, reader: NodeReader, state_root: bytes) -> None:
        self._reader = reader
        self._trie = Trie(reader.get, state_root)
        self._accounts: dict[bytes, Account | None] = {}
        self._storages: dict[bytes, Storage] = {}
        self._codes: dict[bytes, bytes] = {}
        self._new_codes: set[bytes] = set()
        self._early: dict[bytes, bytes] = {}
        """Trie nodes of storage roots that were needed before the block's end."""
        self._undo: list[tuple[str, Any, Any]] = []
        self.before: dict[bytes, Account | None] = {}
        """Accounts written since the last commit, as they were there."""
        self._open: list[Storage] = []
        """Storages that the current transaction used."""
        self.warm_addresses: set[bytes] = set()
        """Accounts that the current transaction accessed (EIP-2929)."""
        self._transient: dict[tuple[bytes, int], bytes] = {}
        self.destroyed = 0
        """Wei that SELFDESTRUCT took out of existence in this block."""

    # -- snapshots

    def snapshot(self) -> int:
        """A point to go back to."""
        return len(self._undo)

    def revert(self, snapshot: int) -> None:
        """Undoes everything since `snapshot`."""
        undo = self._undo
        while len(undo) > snapshot:
            kind, key, value = undo.pop()
            if kind == "account":
                self._accounts[key] = value
            elif kind == "word":
                address, slot = key
                self._storages[address].words[slot] = value
            elif kind == "warm":
                self.warm_addresses.discard(key)
            elif kind == "warm slot":
                key.discard(value)
            elif kind == "transient":
                self._transient[key] = value
            elif kind == "storage":
                self._storages[key] = value
            else:
                self.destroyed = value

    def end_transaction(self) -> None:
        """What a transaction did is final within the block: warmth, transient storage and original values start anew."""
        self._undo.clear()
        self.warm_addresses.clear()
        if self._transient:
            self._transient.clear()
        if self._open:
            for storage in self._open:
                storage.end_transaction()
            self._open.clear()

    # -- accounts

    def get(self, address: bytes) -> Account | None:
        """The account; None when it does not exist."""
        try:
            return self._accounts[address]
        except KeyError:
            encoded = self._trie.get(keccak256(address))
            account = decode_account(encoded) if encoded else None
            self._accounts[address] = account
            return account

    def set_account(self, address: bytes, account: Account | None) -> None:
        """Writes an account; None removes it."""
        old = self.get(address)
        if address not in self.before:
            self.before[address] = old
        self._undo.append(("account", address, old))
        self._accounts[address] = account

    def account_exists(self, address: bytes) -> bool:
        """Whether it is in the state, empty or not."""
        return self.get(address) is not None

    def account_is_empty(self, address: bytes) -> bool:
        """Empty as EIP-161 has it, or not there at all."""
        account = self.get(address)
        return account is None or account.is_empty

    def account_has_code_or_nonce(self, address: bytes) -> bool:
        """Whether a contract cannot be created here: code, nonce, or (EIP-7610) storage."""
        account = self.get(address)
        return account is not None and (
            account.nonce != 0 or account.code_hash != EMPTY_CODE_HASH or account.storage_root != EMPTY_TRIE_ROOT
        )

    def touch_account(self, address: bytes) -> None:
        """Makes an account that does not exist an empty one; the end of its transaction removes it again (EIP-161)."""
        if self.get(address) is None:
            self.set_account(address, EMPTY_ACCOUNT)

    def delete_account(self, address: bytes) -> None:
        """Removes an account and its storage."""
        self.delete_storage(address)
        self.set_account(address, None)

    def get_balance(self, address: bytes) -> int:
        """Wei."""
        return (self.get(address) or EMPTY_ACCOUNT).balance

    def set_balance(self, address: bytes, balance: int) -> None:
        """Sets wei."""
        assert 0 <= balance < 2**256, "balance out of range"
        self.set_account(address, (self.get(address) or EMPTY_ACCOUNT).with_balance(balance))

    def get_nonce(self, address: bytes) -> int:
        """Transactions sent, contracts created."""
        return (self.get(address) or EMPTY_ACCOUNT).nonce

    def set_nonce(self, address: bytes, nonce: int) -> None:
        """Sets the nonce."""
        self.set_account(address, (self.get(address) or EMPTY_ACCOUNT).with_nonce(nonce))

    def increment_nonce(self, address: bytes) -> None:
        """One more."""
        self.set_nonce(address, self.get_nonce(address) + 1)

    # -- code

    def get_code_hash(self, address: bytes) -> bytes:
        """Keccak of the code."""
        return (self.get(address) or EMPTY_ACCOUNT).code_hash

    def get_code(self, address: bytes) -> bytes:
        """The code; empty for an account without any."""
        return self.code_of(self.get_code_hash(address))

    def code_of(self, code_hash: bytes) -> bytes:
        """Code by its keccak, which some account has or had."""
        if code_hash == EMPTY_CODE_HASH:
            return b""
        code = self._codes.get(code_hash)
        if code is None:
            code = self._reader.get(code_hash)
            if code is None:
                raise MissingNodeError(f"code {code_hash.hex()} is not stored")
            self._codes[code_hash] = code
        return code

    def set_code(self, address: bytes, code: bytes) -> None:
        """Sets the code."""
        code_hash = keccak256(code)
        self._codes[code_hash] = code
        self._new_codes.add(code_hash)
        self.set_account(address, (self.get(address) or EMPTY_ACCOUNT).with_code(code_hash))

    def delete_code(self, address: bytes) -> None:
        """Leaves the account without code (an EIP-7702 delegation taken back)."""
        self.set_account(address, (self.get(address) or EMPTY_ACCOUNT).with_code(EMPTY_CODE_HASH))

    # -- storage

    def storage_of(self, address: bytes) -> Storage:
        """The storage of an account, for use in the current transaction."""
        storage = self._storages.get(address)
        if storage is None:
            storage = self._storages[address] = Storage(self._reader.get, address, (self.get(address) or EMPTY_ACCOUNT).storage_root)
        if not storage.is_open:
            storage.is_open = True
            self._open.append(storage)
        return storage

    def get_storage(self, address: bytes, slot: int, from_journal: bool = True) -> int:
        """A word; with `from_journal` False as it was when the transaction began (EIP-2200)."""
        storage = self.storage_of(address)
        if not from_journal:
            original = storage.originals.get(slot)
            if original is not None:
                return original
        return storage.get(slot)

    def set_storage(self, address: bytes, slot: int, value: int) -> None:
        """Sets a word."""
        storage = self.storage_of(address)
        old = storage.get(slot)
        if old != value:
            self.change_word(storage, slot, old, value)

    def change_word(self, storage: Storage, slot: int, old: int, value: int) -> None:
        """Sets a word of `storage` that is `old` now and differs from `value`."""
        address = storage.address
        storage.originals.setdefault(slot, old)
        self._undo.append(("word", (address, slot), old))
        storage.words[slot] = value
        storage.changed.add(slot)
        # The account's record is written at the end of the block for its new storage root.
        if address not in self.before:
            self.before[address] = self.get(address)

    def delete_storage(self, address: bytes) -> None:
        """Wipes an account's storage."""
        account = self.get(address)
        if account is None:
            return
        if address in self._storages or account.storage_root != EMPTY_TRIE_ROOT:
            self._undo.append(("storage", address, self.storage_of(address)))
            self._storages[address] = Storage(self._reader.get, address, EMPTY_TRIE_ROOT)
        if account.storage_root != EMPTY_TRIE_ROOT:
            self.set_account(address, account.with_storage(EMPTY_TRIE_ROOT))

    def storage_root(self, address: bytes) -> bytes:
        """Root of an account's storage as it is now. What the trie has below it is written with the block."""
        return self.storage_of(address).root_now(self._early)

    def install(self, address: bytes, nonce: int, code_hash: bytes, storage_root: bytes) -> None:
        """Puts a contract at an address, whose code and storage are stored. Its balance stays."""
        self.delete_storage(address)
        self._undo.append(("storage", address, self.storage_of(address)))
        self._storages[address] = Storage(self._reader.get, address, storage_root)
        self.set_account(address, Account(nonce, self.get_balance(address), storage_root, code_hash))

    # -- within a transaction

    def is_address_warm(self, address: bytes) -> bool:
        """EIP-2929."""
        return address in self.warm_addresses

    def mark_address_warm(self, address: bytes) -> None:
        """EIP-2929."""
        if address not in self.warm_addresses:
            self.warm_addresses.add(address)
            self._undo.append(("warm", address, None))

    def is_storage_warm(self, address: bytes, slot: int) -> bool:
        """EIP-2929."""
        return slot in self.storage_of(address).warm

    def mark_storage_warm(self, address: bytes, slot: int) -> None:
        """EIP-2929."""
        self.mark_slot_warm(self.storage_of(address), slot)

    def mark_slot_warm(self, storage: Storage, slot: int) -> None:
        """As `mark_storage_warm`, for a storage at hand."""
        if slot not in storage.warm:
            storage.warm.add(slot)
            self._undo.append(("warm slot", storage.warm, slot))

    def get_transient_storage(self, address: bytes, slot: int) -> bytes:
        """EIP-1153."""
        return self._transient.get((address, slot), b"")

    def set_transient_storage(self, address: bytes, slot: int, value: bytes) -> None:
        """EIP-1153."""
        self._undo.append(("transient", (address, slot), self._transient.get((address, slot), b"")))
        self._transient[address, slot] = value

    def destroy(self, amount: int) -> None:
        """Counts wei that SELFDESTRUCT takes out of existence, until the frame it happens in fails."""
        if amount:
            self._undo.append(("destroyed", None, self.destroyed))
            self.destroyed += amount

    # -- the block's end

    def balance_change(self) -> int:
        """Wei by which all accounts together grew since the last commit."""
        return sum(self.get_balance(a) - (old.balance if old else 0) for a, old in self.before.items())

    def debited(self) -> frozenset[bytes]:
        """See `ExecutionResult.drawn_on`."""
        return frozenset(
            address for address, old in self.before.items()
            if not (now := self.state_of(address)).has_contract_code
            and (now.nonce != (old or EMPTY_ACCOUNT).nonce or now.balance < (old or EMPTY_ACCOUNT).balance)
        )  # fmt: skip

    def state_of(self, address: bytes) -> AccountState:
        """The account as readers see it."""
        account = self.get(address) or EMPTY_ACCOUNT
        has_code = account.code_hash != EMPTY_CODE_HASH and not is_delegation(self.get_code(address))
        return AccountState(account.nonce, account.balance, account.code_hash, account.storage_root, has_code)

    def preimages(self) -> dict[bytes, bytes]:
        """By its keccak, each address and slot that `commit` is going to write: tries keep the hashes alone."""
        written = [*self.before, *(slot.to_bytes(32, "big") for storage in self._storages.values() for slot in storage.changed)]
        return {keccak256(name): name for name in written}

    def commit(self, writes: dict[bytes, bytes]) -> bytes:
        """The state root with everything that happened; new nodes and code go to `writes`."""
        writes |= self._early
        for address in self.before:
            account = self.get(address)
            storage = self._storages.get(address)
            if account is not None and storage is not None and storage.changed:
                root = storage.commit(writes)
                if root != account.storage_root:
                    account = account.with_storage(root)
                    self._accounts[address] = account
            self._trie.set(keccak256(address), encode_account(account) if account is not None else b"")
            if account is not None and account.code_hash in self._new_codes:
                writes[account.code_hash] = self._codes[account.code_hash]
        self.before.clear()
        self._new_codes.clear()
        self.end_transaction()
        return self._trie.commit(writes)
