"""Detects when an application's stored data no longer matches the chain, such as after a reset or a reorg.

The chain id cannot show this, because a reset network keeps its id. So two more values are saved: the genesis, and the hash of the newest
block that the data depends on.
"""

from __future__ import annotations

import threading
from collections.abc import Callable

import msgspec

from primitives.errors import UserError
from primitives.support.stored_values import from_json
from shardnet.client.api.parameters import get_genesis_root
from shardnet.client.blocks import Block, block_at
from shardnet.client.rpc import ShardClient, suppress_pruned, suppress_unless_busy


class OtherChain(UserError):
    """Raised when locally saved data refers to a block that is not on the connected node's chain."""


class BlockMissing(OtherChain):
    """Raised when stored data depends on a block above the node's head. Either the block was reverted, or the node is behind."""


class Mark(msgspec.Struct, frozen=True):
    """A chain's identity and the hash of one of its blocks, saved in order to recognize the chain later."""

    chain_id: int
    genesis: str
    """The genesis root of a shardnet network. It is empty for other chains, where the block's hash suffices."""
    number: int
    hash: str


class ChainBinding:
    """Checks that an app's saved data belongs to the node's current chain, which a reset may have replaced. Thread-safe."""

    def __init__(self, rpc: ShardClient, stored: bytes | None, save: Callable[[bytes], None], *, subject: str, remedy: str) -> None:
        """Create the checker. `stored` is the encoded `Mark` that `save` last wrote, if any. `subject` and `remedy` are for error texts."""
        self._rpc = rpc
        self._save = save
        self._subject = subject
        self._remedy = remedy
        self._lock = threading.RLock()
        try:
            self._mark = None if stored is None else from_json(stored, Mark)
        except ValueError as error:
            raise UserError(f"{subject} is damaged, so its chain cannot be identified: {remedy}") from error
        self._is_checked = False
        """Whether the chain id and the genesis were compared. From then on, the hash of the block is proof enough."""

    @property
    def is_bound(self) -> bool:
        return self._mark is not None

    def check(self) -> None:
        """Raise OtherChain if the application's stored data does not come from the node's current chain."""
        with self._lock:
            mark = self._mark
            if mark is None:
                return
            found = self._hash_at(mark.number)
            if self._is_checked and found == mark.hash:
                return
            if self._identity() != (mark.chain_id, mark.genesis):
                raise OtherChain(f"{self._subject} belongs to another network: {self._remedy}")
            self._require(mark.number, mark.hash, found)
            self._is_checked = True

    def remember(self, block: Block) -> None:
        """Record that the app's data depends on `block`, to detect a later reorg or reset. Call this before using the data.

        Raise OtherChain if a previously recorded block has left the chain. Raise UserError if only `block` has; the caller may then retry.
        """
        with self._lock:
            self.check()
            mark = self._mark
            if mark is not None and (block.number, block.hash) == (mark.number, mark.hash):
                return
            if self._hash_at(block.number) not in (block.hash, ""):
                raise UserError(f"block {block.number} was undone while it was being read: try again")
            if mark is None or block.number > mark.number:
                identity = self._identity() if mark is None else (mark.chain_id, mark.genesis)
                mark = Mark(*identity, block.number, block.hash)
                self._save(msgspec.json.encode(mark))
                self._mark = mark
                self._is_checked = True

    def _require(self, number: int, hash: str, found: str | None) -> None:
        if found is None:
            problem = f"{self._subject} depends on block {number}, which the chain does not have"
            raise BlockMissing(f"{problem}. If the node is behind, wait. If the chain was reset or reverted, {self._remedy}")
        if found not in (hash, ""):
            raise OtherChain(f"{self._subject} depends on block {number}, which a reset or revert of the chain has undone: {self._remedy}")

    def _hash_at(self, number: int) -> str | None:
        """Return the hash of block `number`. Return None if the block does not exist yet, and "" if the node has pruned it."""
        with suppress_pruned():
            block = block_at(self._rpc, number)
            return None if block is None else block.hash
        return ""  # A pruned block is always final, so callers accept it as a match.

    def _identity(self) -> tuple[int, str]:
        chain_id = int(self._rpc.call("eth_chainId"), 16)
        with suppress_unless_busy():
            return chain_id, get_genesis_root(self._rpc)
        return chain_id, ""
