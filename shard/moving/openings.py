"""Limits how often a proposer includes the transaction that activates ("opens") a contract that moved here from another shard.

A malicious source shard may give the contract's storage to one validator only. No other validator could then execute a block that opens the
contract. Without a limit, that validator would keep proposing such blocks, and none of its proposals would succeed.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.results import BlockResult

PAUSE_BLOCKS = 16
"""Number of blocks that a proposer waits before it retries activating a moved contract. It applies if the last try is not final."""


class OpeningThrottle:
    """Limits how often this node proposes to activate a contract that moved to this shard. It tracks one block in progress at a time."""

    def __init__(self, is_whole: Callable[[bytes, bytes], bool]) -> None:
        """`is_whole(storage_root, code_hash)` returns whether a contract's storage and code are completely stored here."""
        self._is_whole = is_whole
        self._opening: set[bytes] = set()
        """Storage roots of the moved contracts that are activated in the block under construction."""
        self._proposed: dict[bytes, BlockResult] = {}
        """Maps a moved contract's storage root to this node's last proposal that activated it, until that block is final."""

    def begin(self, height: int) -> Callable[[bytes, bytes], bool]:
        """Start a new block. Return a function of (storage root, code hash) that says whether the block may activate a moved contract."""
        self._opening = set()
        self._proposed = {root: block for root, block in self._proposed.items() if height < block.number + PAUSE_BLOCKS}

        def may_open(storage_root: bytes, code_hash: bytes) -> bool:
            if storage_root in self._proposed or not self._is_whole(storage_root, code_hash):
                return False
            self._opening.add(storage_root)
            return True

        return may_open

    def seal(self, block: BlockResult) -> None:
        """Record that `block` was proposed. The moved contracts that it activates are not tried again for `PAUSE_BLOCKS` blocks."""
        self._proposed |= dict.fromkeys(self._opening, block)

    def accept(self, block_hash: bytes) -> None:
        """Lift the retry delay for the moved contracts that a final block activated. Finality shows that others have their storage."""
        self._proposed = {root: block for root, block in self._proposed.items() if block.hash != block_hash}
