"""Downloads the storage and code of a contract that is moving to this shard, by hash, from any peer.

The download walks the trie from the root and requests only the nodes that are not stored locally. So it resumes after a crash, and after a
storage change it fetches only the difference. A stored node does not prove that its children are stored, because it may be contract code
with the same bytes. So the walk visits every node, and finally writes a marker that the trie is complete.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.errors import EncodingReason, InvalidEncoding
from primitives.forks import FORKS
from primitives.hashing import keccak256
from primitives.headers import EMPTY_CODE_HASH, EMPTY_TRIE_ROOT
from shard.database import Database
from shard.executor.store.schema import STATE_TABLE, WHOLE_TABLE
from shard.executor.store.stamps import Stamps
from shard.results import CopyState, CopyStep
from shard.sync.canonical import ROOT, nodes_below
from shard.sync.nodes import Kind, Part

CODE_BYTES_MAX = max(fork.prices.code_bytes_max for fork in FORKS)
"""Maximum size of a contract's code in any fork (EIP-170, EIP-7954)."""
STORAGE_NODES_MAX = 6 * 65_536
"""Maximum number of trie nodes to download for one contract that is moving to this shard.

This is about four times what the largest movable contract needs, at 1.4 nodes per storage slot.
"""
NODES_PER_STEP_MAX = 1_024
"""Maximum number of trie nodes that one step of a storage download reads from the local database. They take about 10 ms."""
PARTS_PER_REQUEST_MAX = 32


class StorageCopy:
    """The download of one contract's storage and code into a database."""

    def __init__(
        self,
        database: Database,
        storage_root: bytes,
        code_hash: bytes,
        before: StorageCopy | None = None,
        stamps: Stamps | None = None,
        code_bytes_max: int = CODE_BYTES_MAX,
    ) -> None:
        """Start the download. If `before` is an earlier, finished download of the same contract, its trie nodes are reused."""
        self._database = database
        self._root = storage_root
        self._code_bytes_max = code_bytes_max
        self._stamps = stamps or Stamps(database)
        self.stamp: int = before.stamp if before is not None else self._stamps.now if self._stamps.is_on else 0
        """Lower bound on the height stamps of this download's trie nodes. Pruning up to this height invalidates the download."""
        self._known: dict[bytes, int] = {} if before is None else before._whole()
        """Trie nodes that an earlier download of this contract verified, so they can be skipped. Maps hash to position in the trie."""
        self._seen: dict[bytes, int] = {}
        self._unread: dict[Part, None] = {}
        """Stack of the trie nodes and code that are still to be looked up in the local database."""
        self._missing: dict[Part, bool] = {}
        """Trie nodes and code still to download, in order of discovery. The value is True while a request for it is outstanding."""
        self._is_refused = False
        self.is_done = False
        self.nodes = 0
        """Number of trie nodes and code blobs received from peers."""
        if database.get(WHOLE_TABLE + storage_root) is not None:
            self._stamps.renew((), storage_root)  # The trie must outlast the download of the code.
        elif storage_root != EMPTY_TRIE_ROOT:
            self._find((int(Kind.STORAGE), storage_root))
        if code_hash != EMPTY_CODE_HASH:
            self._find((int(Kind.CODE), code_hash))

    def _whole(self) -> dict[bytes, int]:
        """Return the verified trie nodes, so that a later download can skip them. Return {} if this download is unfinished or too large."""
        found = self._known | self._seen
        return found if self.is_done and len(found) <= STORAGE_NODES_MAX // 2 else {}

    def reset_requests(self) -> None:
        """Forget all outstanding requests, so that their trie nodes and code are requested again."""
        self._missing = dict.fromkeys(self._missing, False)

    def has_found(self, parts: Sequence[Part]) -> bool:
        """Return whether all `parts` belong to this download. This detects late responses to an earlier, abandoned download."""
        return all(_name(part) in self._seen or _name(part) in self._known for part in parts)

    def end_request(self, requested: Sequence[Part]) -> None:
        """Mark a request as no longer in flight. Any of its trie nodes that are still missing will be requested again."""
        self._missing |= {part: False for part in requested if part in self._missing}

    def step(self, requested: Sequence[Part], nodes: Sequence[bytes], requests: int) -> CopyStep:
        """Store the trie nodes that a peer sent, and return the next download requests.

        `requested` lists the nodes that we asked the peer for, and `requests` is the maximum number of new requests.

        Raises:
            InvalidEncoding: the peer sent a node that we did not request. The nodes before it are still stored.
        """
        try:
            if nodes and keccak256(nodes[0]) not in {key for _, key in requested}:
                raise InvalidEncoding(EncodingReason.MALFORMED, "the first trie node in the peer's storage response was not requested")
            self._receive(nodes)
        finally:
            self.end_request(requested)
        self._read_local()
        if self._is_refused:
            return CopyStep((), self.nodes, CopyState.REFUSED)
        if self._missing or self._unread:
            return CopyStep(tuple(self._next_requests(requests)), self.nodes, CopyState.UNDER_WAY)
        if not self.is_done and self._root != EMPTY_TRIE_ROOT:
            self._database.write_batch([(WHOLE_TABLE + self._root, b"")], sync=False)
            self._stamps.renew((), self._root)
        self.is_done = True
        return CopyStep((), self.nodes, CopyState.DONE)

    def _next_requests(self, requests: int) -> list[tuple[Part, ...]]:
        free = [part for part, is_requested in reversed(self._missing.items()) if not is_requested]
        size = min(PARTS_PER_REQUEST_MAX, max(1, -(-len(free) // max(1, requests))))
        chosen = free[: requests * size]
        self._missing |= dict.fromkeys(chosen, True)
        return [tuple(chosen[at : at + size]) for at in range(0, len(chosen), size)]

    def _receive(self, nodes: Sequence[bytes]) -> None:
        writes: list[tuple[bytes, bytes]] = []
        try:
            for data in nodes:
                key = keccak256(data)
                parts = [(int(kind), key) for kind in (Kind.STORAGE, Kind.CODE)]
                missing = [part for part in parts if part in self._missing or part in self._unread]
                if not missing and not any(_name(part) in self._seen or _name(part) in self._known for part in parts):
                    raise InvalidEncoding(EncodingReason.MALFORMED, f"the response has trie node 0x{key.hex()}, which was not requested")
                for part in missing:
                    self._missing.pop(part, None)
                    self._unread.pop(part, None)
                    self._open(part, data)
                if self._is_refused:
                    return
                self.nodes += bool(missing)
                writes.append((key, data))
        finally:
            self._database.write_batch(self._stamps.items(writes), sync=False)

    def _read_local(self) -> None:
        """Look up a batch of trie nodes and code in the local database, and mark the absent ones for download."""
        found: list[bytes] = []
        for _ in range(NODES_PER_STEP_MAX):
            if not self._unread or self._is_refused:
                break
            part, _ = self._unread.popitem()
            data = self._database.get(STATE_TABLE + part[1])
            if data is None:
                self._missing[part] = False
            else:
                found.append(part[1])
                self._open(part, data)
        self._stamps.renew(found)

    def _open(self, part: Part, data: bytes) -> None:
        """Queue a trie node's children for download. Give up if the node is malformed, because a retry would get the same bytes."""
        if part[0] == Kind.CODE:
            self._is_refused |= len(data) > self._code_bytes_max
            return
        try:
            below = nodes_below(data, self._seen[_name(part)])
        except InvalidEncoding:
            self._is_refused = True
            return
        for key, place in reversed(below):
            self._find((int(Kind.STORAGE), key), place)

    def _find(self, part: Part, place: int = ROOT) -> None:
        """Queue a lookup of a trie node or contract code in the local database, unless it would be a duplicate."""
        name = _name(part)
        known = self._seen.get(name, self._known.get(name))
        if known is not None:
            if known in (place, place | 1):
                return
            # The same node at another depth would give keys of another length. At the same depth, it may now have to be a branch.
            self._is_refused |= known | 1 != place
        self._seen[name] = place
        if part not in self._missing:
            self._unread[part] = None
        self._is_refused |= len(self._seen) + len(self._known) > STORAGE_NODES_MAX


def _name(part: Part) -> bytes:
    """Return a unique key for a trie node or a contract's code. Code gets a suffix, since a node may have the same hash."""
    return part[1] + b"c" if part[0] == Kind.CODE else part[1]
