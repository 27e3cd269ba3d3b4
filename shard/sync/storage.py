"""The storage and code of a contract that moves here: by hash, from anybody who has them.

All nodes are looked through from the top. What is here already is read, and the rest is asked for. So it goes on after a crash, and what
changes while the contract is still at home costs only what differs. Code that somebody deployed here may equal a node. So a node that is
stored says nothing about those below it, and a mark says that all are here.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.errors import EncodingReason, InvalidEncoding
from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.database import Database, Item
from shard.executor.schema import STATE_TABLE, WHOLE_TABLE
from shard.results import CopyState, CopyStep
from shard.sync.canonical import ROOT, nodes_below
from shard.sync.nodes import EMPTY_CODE_HASH, Kind, Part

CODE_BYTES_MAX = 24_576
"""EIP-170."""
STORAGE_NODES_MAX = 6 * 65_536
"""A trie has 1.4 nodes for each slot, so this is four times what a move may take along."""
NODES_PER_STEP_MAX = 1_024
"""Nodes that are here and looked through between two answers: some 10 ms."""
PARTS_PER_REQUEST_MAX = 32


def is_whole(database: Database, storage_root: bytes, code_hash: bytes) -> bool:
    """Whether a contract can run here: its code and all of its storage are stored."""
    has_code = code_hash == EMPTY_CODE_HASH or database.get(STATE_TABLE + code_hash) is not None
    return has_code and (storage_root == EMPTY_TRIE_ROOT or database.get(WHOLE_TABLE + storage_root) is not None)


class StorageCopy:
    """One contract on its way into a database."""

    def __init__(self, database: Database, storage_root: bytes, code_hash: bytes, before: StorageCopy | None = None) -> None:
        """`before` is a finished copy of the same contract as it was earlier."""
        self._database, self._root = database, storage_root
        self._known: dict[bytes, int] = {} if before is None else before._whole()
        """Nodes that are here with all below them, as `_name` calls them, and the place of each (`shard.sync.canonical`)."""
        self._seen: dict[bytes, int] = {}
        self._unread: dict[Part, None] = {}
        """Parts that may be here. The newest are read first."""
        self._missing: dict[Part, bool] = {}
        """Parts that are not, and whether they were asked for. The newest are asked for first, so that few are open at a time."""
        self._is_refused = self.is_done = False
        self.nodes = 0
        """Nodes and code that came from elsewhere."""
        if storage_root != EMPTY_TRIE_ROOT and database.get(WHOLE_TABLE + storage_root) is None:
            self._find((int(Kind.STORAGE), storage_root))
        if code_hash != EMPTY_CODE_HASH:
            self._find((int(Kind.CODE), code_hash))

    def _whole(self) -> dict[bytes, int]:
        """What the next copy of the same contract need not look through again."""
        found = self._known | self._seen
        return found if self.is_done and len(found) <= STORAGE_NODES_MAX // 2 else {}

    def reset_requests(self) -> None:
        """No answer comes any more to what was asked for."""
        self._missing = dict.fromkeys(self._missing, False)

    def end_request(self, requested: Sequence[Part]) -> None:
        """A request has ended. The next `step` asks again for what did not come."""
        self._missing |= {part: False for part in requested if part in self._missing}

    def step(self, requested: Sequence[Part], nodes: Sequence[bytes], requests: int) -> CopyStep:
        """Takes in an answer, and says what to ask for next.

        Args:
            requested: what the answer is for; empty: there is none.
            nodes: the answer; empty: whoever was asked does not have it.
            requests: how many more may be sent.

        Raises:
            InvalidEncoding: the answer has something that nobody asked for. All before it is kept.
        """
        try:
            if nodes and keccak256(nodes[0]) not in {key for _, key in requested}:
                raise InvalidEncoding(EncodingReason.MALFORMED, "the answer does not begin with what was asked for")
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
        self.is_done = True
        return CopyStep((), self.nodes, CopyState.DONE)

    def _next_requests(self, requests: int) -> list[tuple[Part, ...]]:
        free = [part for part, is_requested in reversed(self._missing.items()) if not is_requested]
        size = min(PARTS_PER_REQUEST_MAX, max(1, -(-len(free) // max(1, requests))))
        chosen = free[: requests * size]
        self._missing |= dict.fromkeys(chosen, True)
        return [tuple(chosen[at : at + size]) for at in range(0, len(chosen), size)]

    def _receive(self, nodes: Sequence[bytes]) -> None:
        writes: list[Item] = []
        try:
            for data in nodes:
                key = keccak256(data)
                parts = [(int(kind), key) for kind in (Kind.STORAGE, Kind.CODE)]
                missing = [part for part in parts if part in self._missing or part in self._unread]
                if not missing and not any(_name(part) in self._seen or _name(part) in self._known for part in parts):
                    raise InvalidEncoding(EncodingReason.MALFORMED, f"nobody asked for node 0x{key.hex()}")
                for part in missing:
                    self._missing.pop(part, None)
                    self._unread.pop(part, None)
                    self._open(part, data)
                if self._is_refused:
                    return
                self.nodes += bool(missing)
                writes.append((STATE_TABLE + key, data))
        finally:
            self._database.write_batch(writes, sync=False)

    def _read_local(self) -> None:
        """Reads some of the nodes that may be here."""
        for _ in range(NODES_PER_STEP_MAX):
            if not self._unread or self._is_refused:
                return
            part, _ = self._unread.popitem()
            data = self._database.get(STATE_TABLE + part[1])
            if data is None:
                self._missing[part] = False
            else:
                self._open(part, data)

    def _open(self, part: Part, data: bytes) -> None:
        """Finds what is below a node. What its hash proves and no storage has comes from a corrupted source, not from whoever sent it."""
        if part[0] == Kind.CODE:
            self._is_refused |= len(data) > CODE_BYTES_MAX
            return
        try:
            below = nodes_below(data, self._seen[_name(part)])
        except InvalidEncoding:
            self._is_refused = True
            return
        for key, place in reversed(below):
            self._find((int(Kind.STORAGE), key), place)

    def _find(self, part: Part, place: int = ROOT) -> None:
        """A part that belongs to the contract."""
        name = _name(part)
        known = self._seen.get(name, self._known.get(name))
        if known is not None:
            if known in (place, place | 1):
                return
            # The same node below another number of nibbles has keys of another length. At the same one it may have to be a branch now.
            self._is_refused |= known | 1 != place
        self._seen[name] = place
        if part not in self._missing:
            self._unread[part] = None
        self._is_refused |= len(self._seen) + len(self._known) > STORAGE_NODES_MAX


def _name(part: Part) -> bytes:
    """Code may equal a node."""
    return part[1] + b"c" if part[0] == Kind.CODE else part[1]
