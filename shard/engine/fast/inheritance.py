"""Lets a block inherit the tries that earlier blocks have loaded (`shard.engine.fast.trie_cache`).

On a development chain, a block also inherits its parent's accounts, storage words and code, which speeds up chains of small blocks. These
are reused only on the state root that the parent produced, so they are never stale.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.trie_cache import TrieCache
from shard.engine.interface import NodeReader
from shard.engine.state.account import EMPTY_ACCOUNT, Account
from shard.engine.state.accounts import Accounts
from shard.engine.state.storage import Storage
from shard.engine.trie import Trie

INHERITED_ENTRIES_MAX = 4096
"""Maximum number of cached accounts and storage words that a block inherits from its parent. A larger cache is discarded."""
INHERITED_CODES_MAX = 64
"""Maximum number of contracts whose code a block inherits. Above it, the block inherits only tries."""


class Inheritance:
    """Lets a block reuse its parent's state caches. Only one thread may execute blocks, but any thread may read state."""

    def __init__(self, *, includes_values: bool = False) -> None:
        self.includes_values = includes_values
        """True if blocks also inherit accounts, storage words and code."""
        self.tries = TrieCache()
        self._newest: _InheritingAccounts | None = None
        """The block that began last. It keeps its tries until the next one begins, whether it is finished or abandoned."""
        self.last: tuple[bytes, _InheritingAccounts] | None = None
        """The (state root, cached accounts) of the last committed block. None once the next block has begun."""

    def for_block(self, reader: NodeReader, parent_state_root: bytes) -> FastAccounts:
        """Return the account state for executing a new block. Reuse the parent block's caches if they are available."""
        accounts = _InheritingAccounts(reader, parent_state_root, self)
        last = self.last
        self.last = None
        if last is not None and last[0] == parent_state_root:
            accounts.inherit(last[1])
        if self._newest is not None:
            self._newest.give_up_tries(accounts)
        self._newest = accounts
        accounts.take_account_trie()
        return accounts

    def for_reading(self, reader: NodeReader, state_root: bytes) -> Accounts:
        """Return the accounts of a committed state, for reading only."""
        last = self.last
        return _KnownAccounts(reader, state_root, last[1].records if last is not None and last[0] == state_root else {})


class _InheritingAccounts(FastAccounts):
    def __init__(self, reader: NodeReader, state_root: bytes, inheritance: Inheritance) -> None:
        super().__init__(reader, state_root)
        self._inheritance = inheritance
        self._root = state_root
        self._is_committing = False
        """True while the tries differ from their roots. It stays true if the commit is interrupted."""
        self._written = 0

    @property
    def records(self) -> Mapping[bytes, Account | None]:
        return self._accounts

    def inherit(self, parent: _InheritingAccounts) -> None:
        self._codes = parent._codes
        self.inherited_wei = parent.inherited_wei
        self._accounts = parent._accounts.copy()  # Other threads may still read the original.
        # A commit skips the storage of an account that does not exist.
        self._storages = {
            address: storage
            for address, storage in parent._storages.items()
            if not storage.changed and storage.root == (self.get(address) or EMPTY_ACCOUNT).storage_root
        }

    def take_account_trie(self) -> None:
        self._trie = self._inheritance.tries.take(self._reader.get, self._root)

    def _stored_storage(self, address: bytes, root: bytes) -> Storage:
        storage = super()._stored_storage(address, root)
        storage.open_trie = self._inheritance.tries.take
        return storage

    def give_up_tries(self, successor: _InheritingAccounts) -> None:
        """Move the tries to the cache, except those of storage that `successor` has inherited. This block can go on without them."""
        if self._is_committing:
            return
        tries = {}
        for address, storage in self._storages.items():
            if storage.trie is not None and address not in successor._storages:
                tries[storage.root] = storage.trie
                storage.trie = None
        tries[self._root] = self._trie
        self._trie = Trie(self._reader.get, self._root)
        self._inheritance.tries.add(tries, self._written)

    def commit(self, writes: dict[bytes, bytes], meter: Callable[[], None] | None = None) -> bytes:
        self._is_committing = True
        self._root = super().commit(writes, meter)
        self._is_committing = False
        self._written = len(writes)
        if self._inheritance.includes_values and self._has_few_values():
            self._inheritance.last = self._root, self
        return self._root

    def _has_few_values(self) -> bool:
        entries = len(self._accounts) + sum([len(storage.words) for storage in self._storages.values()])
        return entries <= INHERITED_ENTRIES_MAX and len(self._codes) <= INHERITED_CODES_MAX


class _KnownAccounts(Accounts):
    def __init__(self, reader: NodeReader, state_root: bytes, known: Mapping[bytes, Account | None]) -> None:
        super().__init__(reader, state_root)
        self._known = known

    def _stored_account(self, address: bytes) -> Account | None:
        return self._known[address] if address in self._known else super()._stored_account(address)
