"""How often a proposer tries to open a contract from another shard.

A corrupted shard may give the storage to one validator alone. All others could not judge its blocks, and it would lose each of its turns.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.results import BlockResult

PAUSE_BLOCKS = 16
"""After a block of one's own that opens a contract, unless the block becomes final."""


class OpeningThrottle:
    """Of one executor, which puts one block together at a time."""

    def __init__(self, is_whole: Callable[[bytes, bytes], bool]) -> None:
        """`is_whole` says whether all of a storage root and of a code hash is here."""
        self._is_whole = is_whole
        self._opening: set[bytes] = set()
        """Storage roots that the block under way opens."""
        self._proposed: dict[bytes, BlockResult] = {}
        """The last block of one's own that opened a storage root, as long as it is not final."""

    def begin(self, height: int) -> Callable[[bytes, bytes], bool]:
        """What a new block at `height` asks instead of `is_whole`."""
        self._opening = set()
        self._proposed = {root: block for root, block in self._proposed.items() if height < block.number + PAUSE_BLOCKS}

        def may_open(storage_root: bytes, code_hash: bytes) -> bool:
            if storage_root in self._proposed or not self._is_whole(storage_root, code_hash):
                return False
            self._opening.add(storage_root)
            return True

        return may_open

    def seal(self, block: BlockResult) -> None:
        """The block under way is proposed."""
        self._proposed |= dict.fromkeys(self._opening, block)

    def accept(self, block_hash: bytes) -> None:
        """A block is final. So the others have the storage that it opened, and other contracts with the same storage can open."""
        self._proposed = {root: block for root, block in self._proposed.items() if block.hash != block_hash}
