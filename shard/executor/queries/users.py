"""Searches a shard's state for contracts that depend on given addresses. Accounts are scanned in the order of their address hashes."""

from __future__ import annotations

from itertools import islice

import rlp

from primitives.economy import STAKING
from primitives.hashing import keccak256
from shard.contracts import INBOX, MOVER, OUTBOX
from shard.engine.interface import Meter
from shard.engine.trie import Trie
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader, require_block
from shard.placement.delegation import ADDRESS_MASK, BEACON_SLOT, IMPLEMENTATION, IMPLEMENTATION_SLOTS, Origin, Slot, search_delegation
from shard.views import UsersPage

PAGE_READS_MAX = 4_000
"""A page of the search ends once it has read this many accounts and storage words."""
CODE_BYTES_PER_READ = 32
STEPS_PER_READ = 100
SMALL_STORAGE_WORDS_MAX = 64
"""Maximum storage words searched in a contract whose DELEGATECALL targets are known. That suffices for proxy beacons and factories."""
TABLE_STORAGE_WORDS_MAX = 4_000
"""Maximum storage words searched in a contract with unknown DELEGATECALL targets. A larger contract is assumed to use every address."""


class UserSearch:
    """Searches page by page for contracts that depend on given addresses, through DELEGATECALL, code or storage."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader) -> None:
        self._executor = executor
        self._reader = reader
        self._read = executor.nodes.get

    def page(self, group: tuple[bytes, ...], after: bytes | None, meter: Meter) -> UsersPage:
        """Find the addresses in `group` that other contracts may DELEGATECALL, or hold in their code or storage.

        Each call scans one page of the latest state. To scan the next page, pass the result's `last` as `after`.
        """
        root = require_block(self._reader.state_root("latest"))
        skipped = {keccak256(address) for address in (*group, INBOX, MOVER, OUTBOX, STAKING)}
        delegated = set[bytes]()
        mentioned = set[bytes]()
        reads = 0
        last = None
        for key, account in self._executor.engine.iterate_accounts(root, after or b""):
            meter()
            code = b"" if key in skipped else self._read(account.code_hash) or b""
            if code:
                reads += self._search(code, Trie(self._read, account.storage_root), group, delegated, mentioned)
            reads += 1 + len(code) // CODE_BYTES_PER_READ
            if reads >= PAGE_READS_MAX:
                last = key
                break
        return UsersPage(tuple(sorted(delegated)), tuple(sorted(mentioned | delegated)), last)

    def _search(self, code: bytes, storage: Trie, group: tuple[bytes, ...], delegated: set[bytes], mentioned: set[bytes]) -> int:
        """Find the addresses in `group` that a contract with this code and storage may depend on. Return the cost, in database reads.

        Add the addresses that may occur in the code or storage to `mentioned`. Add possible DELEGATECALL targets to `delegated`.
        """
        origins, steps = search_delegation(code)
        has_table = Origin.UNKNOWN in origins
        limit = TABLE_STORAGE_WORDS_MAX if has_table else SMALL_STORAGE_WORDS_MAX
        words = [rlp.decode(encoded).rjust(32, b"\0") for _, encoded in islice(storage.items(), limit)]
        found = {address for address in group if address in code or any(address in word for word in words)}
        mentioned.update(group if has_table and len(words) == limit else found)
        if has_table or IMPLEMENTATION in code:
            delegated |= found
        targets = {origin for origin in origins if isinstance(origin, int)}
        standard = map(Slot, (*IMPLEMENTATION_SLOTS, BEACON_SLOT) if origins else ())
        for slot in (*standard, *(origin for origin in origins if isinstance(origin, Slot))):
            encoded = storage.get(keccak256(slot.number.to_bytes(32)))
            targets.add(int.from_bytes(rlp.decode(encoded)) >> slot.shift if encoded else 0)
        delegated.update({(target & ADDRESS_MASK).to_bytes(20) for target in targets}.intersection(group))
        return len(words) + len(origins) + steps // STEPS_PER_READ
