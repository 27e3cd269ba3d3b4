"""Lets a block inherit the accounts, storage words and trie nodes that its parent has loaded. This speeds up chains of small blocks.

A block's caches are reused only on the state root that the block produced, so they are never stale.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from shard.engine.fast.accounts import FastAccounts
from shard.engine.interface import NodeReader
from shard.engine.state.account import EMPTY_ACCOUNT, Account
from shard.engine.state.accounts import Accounts

INHERITED_ENTRIES_MAX = 4096
"""Maximum number of cached accounts and storage words that a block inherits from its parent. A larger cache is discarded."""
INHERITED_CODES_MAX = 64
"""Maximum number of contracts whose code a block inherits. Above it, the block inherits nothing."""


class Inheritance:
    """Lets a block reuse its parent's state caches. Only one thread may execute blocks, but any thread may read state."""

    def __init__(self, reader: NodeReader) -> None:
        self._reader = reader
        self.last: tuple[bytes, _InheritingAccounts] | None = None
        """The (state root, cached accounts) of the last committed block. None once the next block has begun."""

    def for_block(self, parent_state_root: bytes) -> FastAccounts:
        """Return the account state for executing a new block. Reuse the parent block's caches if they are available."""
        accounts = _InheritingAccounts(self._reader, parent_state_root, self)
        last = self.last
        self.last = None
        if last is not None and last[0] == parent_state_root:
            accounts.inherit(last[1])
        return accounts

    def for_reading(self, state_root: bytes) -> Accounts:
        """Return the accounts of a committed state, for reading only."""
        last = self.last
        return _KnownAccounts(self._reader, state_root, last[1].records if last is not None and last[0] == state_root else {})


class _InheritingAccounts(FastAccounts):
    def __init__(self, reader: NodeReader, state_root: bytes, inheritance: Inheritance) -> None:
        super().__init__(reader, state_root)
        self._inheritance = inheritance

    @property
    def records(self) -> Mapping[bytes, Account | None]:
        return self._accounts

    def inherit(self, parent: _InheritingAccounts) -> None:
        self._trie = parent._trie
        self._codes = parent._codes
        self.inherited_wei = parent.inherited_wei
        self._accounts = parent._accounts.copy()  # Other threads may still read the original.
        # A commit skips the storage of an account that does not exist.
        self._storages = {
            address: storage
            for address, storage in parent._storages.items()
            if not storage.changed and storage.root == (self.get(address) or EMPTY_ACCOUNT).storage_root
        }

    def commit(self, writes: dict[bytes, bytes], meter: Callable[[], None] | None = None) -> bytes:
        root = super().commit(writes, meter)
        entries = len(self._accounts) + sum([len(storage.words) for storage in self._storages.values()])
        if entries <= INHERITED_ENTRIES_MAX and len(self._codes) <= INHERITED_CODES_MAX:
            self._inheritance.last = root, self
        return root


class _KnownAccounts(Accounts):
    def __init__(self, reader: NodeReader, state_root: bytes, known: Mapping[bytes, Account | None]) -> None:
        super().__init__(reader, state_root)
        self._known = known

    def _stored_account(self, address: bytes) -> Account | None:
        return self._known[address] if address in self._known else super()._stored_account(address)
