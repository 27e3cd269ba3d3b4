"""Records the accounts and storage words that a forked shard's blocks have read from the remote chain.

The tries of a fork hold only changes. A state dump adds these records, so that the same transactions run without the remote chain.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from shard.database import Database
from shard.database.interface import Item, prefix_end
from shard.executor.store.schema import INHERITED_ACCOUNTS_TABLE, INHERITED_WORDS_TABLE
from shard.views import Big, big, small


class InheritedAccount(msgspec.Struct, frozen=True, array_like=True):
    """An account of the remote chain at the forked block."""

    nonce: int
    balance: Big
    code: bytes


def account_item(address: bytes, account: InheritedAccount) -> Item:
    """Return the database write that records an inherited account."""
    return INHERITED_ACCOUNTS_TABLE + address, msgspec.msgpack.encode(account)


def word_item(address: bytes, slot: int, word: int) -> Item:
    """Return the database write that records an inherited storage word."""
    return INHERITED_WORDS_TABLE + address + slot.to_bytes(32, "big"), big(word)


def inherited_accounts(database: Database) -> Iterator[tuple[bytes, InheritedAccount]]:
    """Yield the recorded accounts with their addresses."""
    for key, value in database.iterate(INHERITED_ACCOUNTS_TABLE, prefix_end(INHERITED_ACCOUNTS_TABLE)):
        yield key[1:], msgspec.msgpack.decode(value, type=InheritedAccount)


def inherited_words(database: Database, address: bytes) -> Iterator[tuple[bytes, int]]:
    """Yield the recorded storage of an account as (32-byte slot, word) pairs."""
    prefix = INHERITED_WORDS_TABLE + address
    for key, value in database.iterate(prefix, prefix_end(prefix)):
        yield key[len(prefix) :], small(value)
