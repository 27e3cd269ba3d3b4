"""Export of a development network's shard state in the format of `anvil_dumpState`."""

from __future__ import annotations

import gzip
import sys
from collections.abc import Sequence

import msgspec
import rlp

from primitives.errors import InvalidQuery, QueryReason
from shard.engine.interface import AccountState, Meter, NodeReader
from shard.engine.origin import ERASED, MARK_KEY
from shard.engine.trie import Trie
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader, require_block
from shard.executor.store.schema import StateReader
from shard.operations import is_protected
from shard.views import BlockSelector

DUMP_BYTES_MAX = 16 * 1024 * 1024
"""Size limit of a state dump before compression."""
ACCOUNT_BYTES = 160
WORD_BYTES = 140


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

        Raises:
            InvalidQuery: UNKNOWN_BLOCK, OVER_LIMIT, or NO_PREIMAGE if the state's addresses and slots are not stored.
            Interrupted: raised by `meter`.
        """
        if not self._executor.parameters.developer_controls:
            why = "only a development chain stores the addresses that a dump needs: use shardnet dev, or up --nodes 1 in another --data-dir"
            raise InvalidQuery(QueryReason.NO_PREIMAGE, why)
        header = require_block(self._reader.header(selector))
        root = require_block(self._reader.state_root(selector))
        size_max = DUMP_BYTES_MAX if is_limited else sys.maxsize
        accounts = dict[str, object]()
        size = 0
        for key, account in self._executor.engine.iterate_accounts(root):
            meter()
            address = self._preimage(key)
            if is_protected(address, self._executor.parameters.rules):
                continue
            entry = self._dump_account(root, address, account, meter, size_max - size)
            size += ACCOUNT_BYTES + len(str(entry["code"])) + WORD_BYTES * len(entry["storage"])  # type: ignore[arg-type]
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

    def _dump_account(self, root: bytes, address: bytes, account: AccountState, meter: Meter, left: int) -> dict[str, object]:
        storage: dict[str, str] = {}
        for key, encoded in Trie(self._read, account.storage_root).items():
            meter()
            if key == MARK_KEY:
                continue
            storage["0x" + self._preimage(key).hex()] = "0x" + (b"" if encoded == ERASED else rlp.decode(encoded)).rjust(32, b"\0").hex()
            if WORD_BYTES * len(storage) > left:
                raise _too_large()
        code = self._executor.engine.code(root, address)
        return {"nonce": account.nonce, "balance": hex(account.balance), "code": "0x" + code.hex(), "storage": storage}

    def _preimage(self, key: bytes) -> bytes:
        found = self._read(key) or next(filter(None, (other.get(key) for other in self._others)), None)
        if found is None:
            why = "this node lacks the addresses of state that an older release wrote or a peer sent: use evm_snapshot, or a new --data-dir"
            raise InvalidQuery(QueryReason.NO_PREIMAGE, why)
        return found


def _too_large() -> InvalidQuery:
    return InvalidQuery(QueryReason.OVER_LIMIT, f"the state is over {DUMP_BYTES_MAX} bytes: use evm_snapshot instead")
