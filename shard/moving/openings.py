"""Limits how often a proposer includes the transaction that activates ("opens") a contract that moved here from another shard.

A malicious source shard may give the contract's storage to one validator only. No other validator could then execute a block that opens the
contract. Without a limit, that validator would keep proposing such blocks, and none of its proposals would succeed.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.results import BlockResult

PAUSE_BLOCKS = 16
"""Number of blocks that a proposer waits before it proposes again to make a moved contract callable, if its last try was not finalized."""


class OpeningThrottle:
    """Limits how often this node proposes a `Mover.open` call, which makes a contract that moved to this shard callable."""

    def __init__(self, is_whole: Callable[[bytes, bytes], bool]) -> None:
        """Create the throttle. `is_whole(storage_root, code_hash)` returns whether this node has a contract's storage and code."""
        self._is_whole = is_whole
        self._opening: set[bytes] = set()
        """Storage roots of the moved contracts that the block under construction makes callable."""
        self._proposed: dict[bytes, BlockResult] = {}
        """Maps a moved contract's storage root to the last block in which this node proposed to make it callable. Removed on finality."""

    def begin(self, height: int) -> Callable[[bytes, bytes], bool]:
        """Start a new block. Return a predicate on (storage root, code hash): whether the block may make that moved contract callable."""
        self._opening = set()
        self._proposed = {root: block for root, block in self._proposed.items() if height < block.number + PAUSE_BLOCKS}

        def may_open(storage_root: bytes, code_hash: bytes) -> bool:
            if storage_root in self._proposed or not self._is_whole(storage_root, code_hash):
                return False
            self._opening.add(storage_root)
            return True

        return may_open

    def seal(self, block: BlockResult) -> None:
        """Record that `block` was proposed. The moved contracts that it makes callable are not tried again for `PAUSE_BLOCKS` blocks."""
        self._proposed |= dict.fromkeys(self._opening, block)

    def accept(self, block_hash: bytes) -> None:
        """End the retry delay for the moved contracts that a final block made callable. Other validators evidently have their storage."""
        self._proposed = {root: block for root, block in self._proposed.items() if block.hash != block_hash}
