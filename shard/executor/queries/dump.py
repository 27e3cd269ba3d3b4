"""Export of a development network's shard state in the format of `anvil_dumpState`."""

from __future__ import annotations

import gzip
import sys
from collections.abc import Iterator, Sequence

import msgspec
import rlp

from primitives.errors import InvalidQuery, QueryReason
from primitives.hashing import keccak256
from shard.engine.interface import AccountState, Meter, NodeReader
from shard.engine.origin import ERASED, MARK_KEY
from shard.engine.trie import Trie
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader, require_block
from shard.executor.store.inherited import inherited_accounts, inherited_words
from shard.executor.store.schema import StateReader
from shard.operations import is_protected
from shard.views import BlockSelector, small

DUMP_BYTES_MAX = 16 * 1024 * 1024
"""Size limit of a state dump before compression."""
ACCOUNT_BYTES = 160
WORD_BYTES = 140
_Words = Iterator[tuple[bytes, int]]
"""An account's storage as (32-byte slot, word) pairs. A later pair replaces an earlier one with the same slot."""


class Dumper:
    """Exports a shard's state. This works only on development networks, because only they store the preimages of trie keys."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader, others: Sequence[NodeReader] = ()) -> None:
        """Create the dumper. `others` is a list of other shards' readers, needed to dump contracts that moved from those shards."""
        self._executor = executor
        self._reader = reader
        self._others = others
        self._read = StateReader(executor.store.database).get

    def dump(self, selector: BlockSelector, meter: Meter, *, is_limited: bool = True) -> bytes:
        """Return all accounts at a block, except the protocol's own, as gzipped JSON.

        On a fork, these are the accounts and words that blocks have changed or read.

        Raises:
            InvalidQuery: UNKNOWN_BLOCK, OVER_LIMIT, or NO_PREIMAGE if the state's addresses and slots are not stored.
            Interrupted: raised by `meter`.
        """
        if not self._executor.parameters.developer_controls:
            why = "only a development chain stores the addresses that a dump needs: use shardnet dev, or start --nodes 1 in another folder"
            raise InvalidQuery(QueryReason.NO_PREIMAGE, why)
        header = require_block(self._reader.header(selector))
        root = require_block(self._reader.state_root(selector))
        size_max = DUMP_BYTES_MAX if is_limited else sys.maxsize
        accounts = dict[str, object]()
        size = 0
        for address, nonce, balance, code, words in self._accounts(root):
            meter()
            if is_protected(address, self._executor.parameters.rules):
                continue
            storage = _dump_storage(words, meter, size_max - size)
            entry = {"nonce": nonce, "balance": hex(balance), "code": "0x" + code.hex(), "storage": storage}
            size += ACCOUNT_BYTES + len("0x") + 2 * len(code) + WORD_BYTES * len(storage)
            if size > size_max:
                raise _too_large()
            accounts["0x" + address.hex()] = entry
        # anvil requires the field `block`. If it is null, anvil keeps its own block number and time.
        state: dict[str, object] = {
            "block": None,
            "accounts": accounts,
            "best_block_number": header.number,
            "blocks": [],
            "transactions": [],
        }
        return gzip.compress(msgspec.json.encode(state), mtime=0)

    def _accounts(self, root: bytes) -> Iterator[tuple[bytes, int, int, bytes, _Words]]:
        """Yield each account as (address, nonce, balance, code, storage)."""
        engine = self._executor.engine
        database = self._executor.store.database
        for key, account in engine.iterate_accounts(root):
            address = self._preimage(key)
            yield address, account.nonce, account.balance, engine.code(root, address), self._words(address, account)
        trie = Trie(self._read, root)
        for address, inherited in inherited_accounts(database):
            if trie.get(keccak256(address)) is None:
                yield address, inherited.nonce, small(inherited.balance), inherited.code, inherited_words(database, address)

    def _words(self, address: bytes, account: AccountState) -> _Words:
        trie = Trie(self._read, account.storage_root)
        if trie.get(MARK_KEY) is not None:
            yield from inherited_words(self._executor.store.database, address)
        for key, encoded in trie.items():
            if key != MARK_KEY:
                yield self._preimage(key), 0 if encoded == ERASED else int.from_bytes(rlp.decode(encoded), "big")

    def _preimage(self, key: bytes) -> bytes:
        found = self._read(key) or next(filter(None, (other.get(key) for other in self._others)), None)
        if found is None:
            why = "this node lacks the addresses of state that an older release wrote or a peer sent: use evm_snapshot, or a new --data-dir"
            raise InvalidQuery(QueryReason.NO_PREIMAGE, why)
        return found


def _dump_storage(words: _Words, meter: Meter, bytes_max: int) -> dict[str, str]:
    storage: dict[str, str] = {}
    for slot, word in words:
        meter()
        storage["0x" + slot.hex()] = f"0x{word:064x}"
        if WORD_BYTES * len(storage) > bytes_max:
            raise _too_large()
    return storage


def _too_large() -> InvalidQuery:
    return InvalidQuery(QueryReason.OVER_LIMIT, f"the state is over {DUMP_BYTES_MAX} bytes: use evm_snapshot instead")
