"""Limits how often a proposer tries to activate ("open") a contract that has moved here from another shard.

A malicious source shard may give the contract's storage to one validator only. If that validator's block activates the contract, nobody
else can execute the block, so it fails. Without a limit, the validator would retry in every block, and all its proposals would fail.
"""

from __future__ import annotations

from collections.abc import Callable

from shard.results import BlockResult

PAUSE_BLOCKS = 16
"""Retry delay in blocks. It applies when this node's block activates a contract from another shard, but is not finalized."""


class OpeningThrottle:
    """Limits how often this node tries to activate a contract that has moved here from another shard."""

    def __init__(self, is_whole: Callable[[bytes, bytes], bool]) -> None:
        """Create the throttle. `is_whole(storage_root, code_hash)` returns whether a moved contract is fully downloaded."""
        self._is_whole = is_whole
        self._opening: set[bytes] = set()
        """Storage roots of the contracts that the block being built activates, after their move from another shard."""
        self._proposed: dict[bytes, BlockResult] = {}
        """Unfinalized blocks in which this node tried to activate a moved contract, keyed by the contract's storage root."""

    def begin(self, height: int) -> Callable[[bytes, bytes], bool]:
        """Start a new block. Return a function of (storage root, code hash) that says whether a moved contract may be activated."""
        self._opening = set()
        self._proposed = {root: block for root, block in self._proposed.items() if height < block.number + PAUSE_BLOCKS}

        def may_open(storage_root: bytes, code_hash: bytes) -> bool:
            if storage_root in self._proposed or not self._is_whole(storage_root, code_hash):
                return False
            self._opening.add(storage_root)
            return True

        return may_open

    def seal(self, block: BlockResult) -> None:
        """Record that this node proposed `block`. If it activates moved contracts, do not try those again for `PAUSE_BLOCKS` blocks."""
        self._proposed |= dict.fromkeys(self._opening, block)

    def accept(self, block_hash: bytes) -> None:
        """Note that a block is final. Any moved contracts that it activated no longer need a retry delay."""
        self._proposed = {root: block for root, block in self._proposed.items() if block.hash != block_hash}
