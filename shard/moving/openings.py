"""Limits how often a proposer tries to open a contract that moved here from another shard.

A corrupted shard may give the storage to one validator only. Nobody else could validate its blocks, so it would lose every turn.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.results import BlockResult

PAUSE_BLOCKS = 16
"""Number of blocks that a proposer waits before it retries opening a moved contract, if its first block did not become final."""


class OpeningThrottle:
    """Throttles one executor's attempts to open moved contracts. The executor builds one block at a time."""

    def __init__(self, is_whole: Callable[[bytes, bytes], bool]) -> None:
        """`is_whole(storage_root, code_hash)` returns whether a contract's storage and code are completely stored here."""
        self._is_whole = is_whole
        self._opening: set[bytes] = set()
        """Storage roots of the contracts that the block being built opens."""
        self._proposed: dict[bytes, BlockResult] = {}
        """This node's last proposed block that opened each storage root, until that block is final."""

    def begin(self, height: int) -> Callable[[bytes, bytes], bool]:
        """Start a new block at `height`. Return a predicate for whether it may open a contract, given storage root and code hash."""
        self._opening = set()
        self._proposed = {root: block for root, block in self._proposed.items() if height < block.number + PAUSE_BLOCKS}

        def may_open(storage_root: bytes, code_hash: bytes) -> bool:
            if storage_root in self._proposed or not self._is_whole(storage_root, code_hash):
                return False
            self._opening.add(storage_root)
            return True

        return may_open

    def seal(self, block: BlockResult) -> None:
        """Record that the block being built was proposed, which pauses further attempts to open the same storage."""
        self._proposed |= dict.fromkeys(self._opening, block)

    def accept(self, block_hash: bytes) -> None:
        """Lift the pause on the storage that a now final block opened. Other nodes evidently have that storage."""
        self._proposed = {root: block for root, block in self._proposed.items() if block.hash != block_hash}
