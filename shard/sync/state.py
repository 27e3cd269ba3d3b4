"""Downloads a state trie from untrusted peers. Each node is verified against the hash in its parent.

A node is stored only after its whole subtree, so a restarted download can skip every stored node.
An attacker could deploy contract code with the same bytes as a trie node, to make the download skip that node's subtree.
To prevent this, requests distinguish code from nodes, and the database marks any code that could be mistaken for a node.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from primitives.errors import BlockReason, EncodingReason, InvalidBlock, InvalidEncoding
from primitives.hashing import keccak256
from shard.database import Database, Item
from shard.executor.store.schema import CODE_TABLE, STATE_TABLE
from shard.sync.nodes import NODE_BYTES_MAX, Kind, Part, parts_below

PARTS_PER_REQUEST_MAX = 32
"""Maximum number of subtrees to request from one peer at a time.

Only a few fit in one response. The others in the request would sit idle, although other peers could serve them meanwhile.
"""
ALONE_PER_REQUEST_MAX = 256


@dataclass(slots=True)
class _Missing:
    share: float
    """Estimated fraction of all accounts that lie below this trie node. It is used to report progress."""
    is_requested: bool = False


@dataclass(slots=True)
class _Open:
    """A downloaded trie node whose subtree is still incomplete."""

    data: bytes
    missing: int


class TrieSync:
    """The download of one state trie into a database."""

    def __init__(self, database: Database, root: bytes, has_older: bool = False) -> None:
        """Start downloading the state trie `root`. Set `has_older` if the database already has a complete earlier state."""
        self._database = database
        self._has_older = has_older
        self._missing: dict[Part, _Missing] = {}
        """Trie nodes and code still to download. They are requested depth first, so that few subtrees are incomplete at a time."""
        self._open: dict[Part, _Open] = {}
        self._above: dict[Part, list[Part]] = {}
        """Maps each incomplete trie node or missing code to the downloaded parent nodes that wait for it."""
        self._marked: set[bytes] = set()
        """Hashes that are stored as contract code. A trie node with such a hash looks downloaded, but its subtree may be missing."""
        self.nodes = 0
        """Number of trie nodes and code entries received from peers so far."""
        self.share = 0.0
        """Estimated fraction of all accounts downloaded so far."""
        top = (int(Kind.ACCOUNTS), root)
        if self._is_stored(top):
            self.share = 1.0
        else:
            self._missing[top] = _Missing(1.0)

    @property
    def is_whole(self) -> bool:
        return not self._missing and not self._open

    def reset_requests(self) -> None:
        """Forget all outstanding requests, so that their trie nodes and code are requested again."""
        for wanted in self._missing.values():
            wanted.is_requested = False

    def next_requests(self, requests: int) -> list[tuple[Part, ...]]:
        """Return the trie nodes and code to request next, split into at most `requests` batches."""
        free = [part for part, wanted in reversed(self._missing.items()) if not wanted.is_requested]
        most = ALONE_PER_REQUEST_MAX if self._has_older else PARTS_PER_REQUEST_MAX
        size = min(most, max(1, -(-len(free) // max(1, requests))))
        chosen = free[: requests * size]
        for part in chosen:
            self._missing[part].is_requested = True
        return [tuple(map(self._requested_as, chosen[at : at + size])) for at in range(0, len(chosen), size)]

    def _requested_as(self, part: Part) -> Part:
        """Return the (kind, hash) under which to request a trie node or contract code from a peer.

        Peers send a trie node with its whole subtree, but code on its own. If an older state is stored, most subtrees are already here.
        To get an account trie node without its subtree, we then request it as code.
        """
        kind, key = part
        return (int(Kind.CODE), key) if self._has_older and kind == Kind.ACCOUNTS else part

    def receive(self, requested: Sequence[Part], nodes: Sequence[bytes]) -> None:
        """Store the trie nodes and code from a peer's response. Missing ones are requested again later.

        Raises:
            InvalidEncoding: a trie node was not requested. The nodes before it are still stored.
            InvalidBlock: BAD_STATE_ROOT: the state itself refers to data that is not a trie node. The peer is not at fault.
        """
        writes: dict[Part, bytes] = {}
        try:
            if nodes and keccak256(nodes[0]) not in {key for _, key in requested}:
                raise InvalidEncoding(EncodingReason.MALFORMED, "the first item in the peer's state sync response was not requested")
            for data in nodes:
                self._receive_one(data, writes)
        finally:
            for _, key in requested:
                for kind in Kind:
                    if (int(kind), key) in self._missing:
                        self._missing[int(kind), key].is_requested = False
            self._database.write_batch(self._items(writes), sync=False)

    def _items(self, writes: dict[Part, bytes]) -> list[Item]:
        items: list[Item] = []
        whole = {key for kind, key in writes if kind != Kind.CODE}
        for (kind, key), data in writes.items():
            items.append((STATE_TABLE + key, data))
            if kind != Kind.CODE and key in self._marked:
                self._marked.discard(key)
                items.append((CODE_TABLE + key, None))
            elif kind == Kind.CODE and len(data) <= NODE_BYTES_MAX and key not in whole and not self._is_stored((Kind.ACCOUNTS, key)):
                self._marked.add(key)
                items.append((CODE_TABLE + key, b""))
        return items

    def _receive_one(self, data: bytes, writes: dict[Part, bytes]) -> None:
        key = keccak256(data)
        parts = [(int(kind), key) for kind in Kind]
        wanted = [part for part in parts if part in self._missing]
        if wanted:
            self.nodes += 1
            for part in wanted:
                self._receive_part(part, data, writes)
        elif not any(part in self._open or part in writes or self._is_stored(part) for part in parts):
            raise InvalidEncoding(EncodingReason.MALFORMED, f"the response has trie node 0x{key.hex()}, which was not requested")
        # Otherwise it already arrived in another response.

    def _receive_part(self, part: Part, data: bytes, writes: dict[Part, bytes]) -> None:
        try:
            below = list(dict.fromkeys(parts_below(part[0], data)))
        except InvalidEncoding as error:
            raise InvalidBlock(BlockReason.BAD_STATE_ROOT, error.message) from error
        wanted = self._missing.pop(part)
        accounts = sum(kind == Kind.ACCOUNTS for kind, _ in below)
        missing = 0
        for child in reversed(below):
            share = wanted.share / accounts if child[0] == Kind.ACCOUNTS else 0.0
            if child in writes or self._is_stored(child):
                self.share += share
                continue
            missing += 1
            self._above.setdefault(child, []).append(part)
            if child not in self._open and child not in self._missing:
                self._missing[child] = _Missing(share)
        if not accounts:
            self.share += wanted.share
        if missing:
            self._open[part] = _Open(data, missing)
        else:
            self._close(part, data, writes)

    def _close(self, part: Part, data: bytes, writes: dict[Part, bytes]) -> None:
        """Store a trie node whose subtree is fully downloaded. Also store any ancestors that are now complete."""
        whole = [(part, data)]
        while whole:
            part, data = whole.pop()
            writes[part] = data
            for above in self._above.pop(part, ()):
                held = self._open[above]
                held.missing -= 1
                if not held.missing:
                    del self._open[above]
                    whole.append((above, held.data))

    def _is_stored(self, part: Part) -> bool:
        """Return whether a trie node or contract code is stored, together with everything below it."""
        kind, key = part
        if self._database.get(STATE_TABLE + key) is None:
            return False
        if kind != Kind.CODE and self._database.get(CODE_TABLE + key) is not None:
            self._marked.add(key)
            return False
        return True
