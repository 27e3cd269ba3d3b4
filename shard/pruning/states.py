"""Mark-and-sweep garbage collection of a shard's trie nodes and code. The marks are on disk, to bound memory use.

A mark is the last block height at which an entry was needed (`shard.executor.store.stamps`).
The mark phase updates this height for every reachable entry. The sweep phase deletes the entries with old heights.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.database import Database, Item
from shard.database.interface import prefix_end
from shard.engine.trie import HASH_BYTES, Nibbles, expand, split_node
from shard.executor.store.schema import CODE_TABLE, ROUND_KEY, STAMP_TABLE, STATE_TABLE, WHOLE_TABLE
from shard.executor.store.stamps import STAMP_BYTES, encode_stamp, stamp_of
from shard.moving.stubs import decode_stub
from shard.sync.nodes import Kind, Part, parts_below

MARKED_PER_STEP_MAX = 128
"""Number of trie nodes that one step of marking visits. They take about 2 ms."""
SWEPT_PER_STEP_MAX = 512
"""Number of trie nodes that one step of the sweep examines. They take about 2 ms."""


class PreimageFinder:
    """Lists the hashed keys in a trie, so that pruning can keep their preimages (addresses and slots). State dumps need those."""

    def __init__(self) -> None:
        self._paths: dict[bytes, Nibbles] = {}

    def take_path(self, node_hash: bytes) -> Nibbles:
        """Remove and return the remembered path from the trie's root to a node."""
        return self._paths.pop(node_hash, b"")

    def keys_in(self, node: bytes, path: Nibbles) -> Iterator[bytes]:
        """Yield the full key of each leaf in a trie node. Also record the paths of its children, for when they are visited."""
        items = split_node(node)
        if len(items) == 17:
            children = [(child, path + bytes((nibble,))) for nibble, child in enumerate(items[:16]) if child]
        else:
            rest, is_leaf = expand(items[0])
            path += rest
            children = [] if is_leaf else [(items[1], path)]
            if is_leaf:
                yield bytes(high << 4 | low for high, low in zip(path[::2], path[1::2], strict=False))
        for child, below in children:
            if len(child) == HASH_BYTES:
                self._paths[child] = below
            else:
                yield from self.keys_in(child, below)


class Collector:
    """One round of garbage collection. It deletes the trie nodes and code that only old, pruned states use."""

    def __init__(self, database: Database, base: int, stamp: int, *, has_preimages: bool = False) -> None:
        """Start a garbage collection that deletes the trie nodes which no block above height `base` needs.

        Nodes that must survive are tagged with the height `stamp`, which must be above `base`. Set `has_preimages` if the database
        also stores the addresses and slots behind hashed trie keys, as on a development chain. Those still in use are then kept too.
        """
        assert stamp > base, "a marked node survives the sweep"
        self._database = database
        self._base = base
        self._stamp = stamp
        self._preimages = PreimageFinder() if has_preimages else None
        self._round = encode_stamp(stamp_of(database.get(ROUND_KEY)) + 1)
        database.write_batch([(ROUND_KEY, self._round)], sync=False)

    def mark(self, kind: Kind, root: bytes) -> Iterator[None]:
        """Protect a trie and all that it refers to from garbage collection. Yield regularly, so that the caller can pause."""
        waiting: list[Part] = [] if root == EMPTY_TRIE_ROOT else [(int(kind), root)]
        while waiting:
            marks: dict[bytes, bytes] = {}
            for _ in range(MARKED_PER_STEP_MAX):
                if waiting:
                    waiting += self._visit(waiting.pop(), marks)
            self._database.write_batch(marks.items(), sync=False)
            yield

    def _visit(self, part: Part, marks: dict[bytes, bytes]) -> list[Part]:
        """Mark a trie node as in use, so that pruning keeps it.

        Return its children, or an empty list if the node is missing or already marked.
        """
        kind, key = part
        path = b"" if self._preimages is None or kind == Kind.CODE else self._preimages.take_path(key)
        before = marks.get(STAMP_TABLE + key) or self._database.get(STAMP_TABLE + key) or b""
        kinds = before[-1] if before[STAMP_BYTES:-1] == self._round else 0
        data = None if kinds >> kind & 1 else self._database.get(STATE_TABLE + key)
        if data is None:
            return []
        # A mark holds the height, the pruning round and one bit per kind visited, because the same bytes can be both code and a node.
        marks[STAMP_TABLE + key] = encode_stamp(max(stamp_of(before), self._stamp)) + self._round + bytes((kinds | 1 << kind,))
        stub = decode_stub(data) if kind == Kind.CODE else None
        if stub is not None and stub.behind:
            # The contract is moving. Nodes of the target shard request its original code by hash.
            return [(int(Kind.CODE), keccak256(stub.behind))]
        below = parts_below(kind, data)
        if self._preimages is not None and kind != Kind.CODE:
            below += [(int(Kind.CODE), trie_key) for trie_key in self._preimages.keys_in(data, path)]
        return below

    def mark_imports(self) -> Iterator[None]:
        """Keep pruning from deleting the recently downloaded storage of contracts that are moving to this shard.

        Call `sweep` immediately afterwards. A download that finishes between the two calls is not protected.
        """
        done: set[bytes] = set()
        while new := [key for key, _ in self._database.iterate(WHOLE_TABLE, prefix_end(WHOLE_TABLE)) if key not in done]:
            for key in new:
                if stamp_of(self._database.get(key)) > self._base:
                    done.add(key)
                    yield from self.mark(Kind.STORAGE, key[1:])
                else:
                    self._database.write_batch([(key, None)], sync=False)

    def sweep(self, *, is_all_stamped: bool = False) -> Iterator[None]:
        """Delete the trie nodes and code that only the pruned blocks used. Yield regularly, so that the caller can pause.

        Set `is_all_stamped` if the database records the height of last use for every trie node. The sweep then takes half the time.
        """
        first = b""
        base = encode_stamp(self._base)
        while entries := list(islice(self._from(STAMP_TABLE if is_all_stamped else STATE_TABLE, first), SWEPT_PER_STEP_MAX)):
            end = entries[-1][0][1:] + b"\0"
            if not is_all_stamped:
                stamps = dict(self._database.iterate(STAMP_TABLE + first, STAMP_TABLE + end))
                entries = [(key, stamps.get(STAMP_TABLE + key[1:], b"")) for key, _ in entries]
            expired = [key[1:] for key, stamp in entries if stamp[:STAMP_BYTES] <= base]
            code = {key[1:] for key, _ in self._database.iterate(CODE_TABLE + first, CODE_TABLE + end)}
            items: list[Item] = [(table + key, None) for table in (STATE_TABLE, STAMP_TABLE) for key in expired]
            items += [(CODE_TABLE + key, None) for key in expired if key in code]
            if items:
                self._database.write_batch(items, sync=False)
            first = end
            yield

    def _from(self, table: bytes, first: bytes) -> Iterable[tuple[bytes, bytes]]:
        return self._database.iterate(table + first, prefix_end(table))
