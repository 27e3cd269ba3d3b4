"""Limits a leader's blocks to the size that its links carry to a quorum in time (docs/contributing/decisions/slow-links.md)."""

from __future__ import annotations

from consensus.simplex.pacing import advance_timeout_ms
from node.core.production.network.code_gas_limit import ProposedBlock
from p2p.transfers import BULK_BYTES_MIN
from primitives.parameters import Parameters

BYTES_MIN = 4 * 1024
"""The lowest limit. A link of 1 Mbit/s sends such a block to six peers within the default network delay."""
BYTES_AFTER_FAILURE_MAX = 64 * 1024
"""The highest limit after a failed view. Trying the sizes above it one by one would cost a view each."""
STEP_FACTOR = 4
"""A failed view divides the limit by this number. A quick block raises it to at most this multiple of its size."""
LAPSE_BLOCKS = 16
"""Number of this node's blocks in a row that use under half of the limit, after which it is lifted."""


class SizeLimit:
    """Adaptive limit on the bytes of this node's blocks. It follows the time from each of its proposals to the end of the view.

    Only certificates end a view, and the blocks of other leaders do not count. So a minority's votes cannot lower the limit.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._block_bytes_max = parameters.block_bytes_max
        self._target_ms = advance_timeout_ms(parameters, parameters.delta_ms) * 2 // 3
        self.bytes_max: int | None = None
        """The size at which a block is full, or None while links do not limit it."""
        self._blocks_left = 0
        self._proposed: ProposedBlock | None = None

    def on_proposed(self, block: ProposedBlock) -> None:
        """Remember a proposal until its view ends."""
        self._proposed = block

    def on_view(self, notarized: bytes, now_ms: int, *, has_slow_links: bool) -> None:
        """Adjust the limit if the view that has just ended had a proposal of this node. `notarized` is the newest notarized block."""
        block = self._proposed
        if block is None:
            return
        self._proposed = None
        took_ms = max(1, now_ms - block.at_ms)
        # Longer timeouts allow larger blocks. But they shrink again only after views that take less than their network delay.
        target_ms = max(self._target_ms, block.delta_ms * 3 // 4)
        fitting_bytes = min(block.size_bytes * target_ms // took_ms, STEP_FACTOR * block.size_bytes)
        blames_links = has_slow_links and block.size_bytes >= BULK_BYTES_MIN and took_ms > 2 * block.worked_ms
        if notarized != block.hash:
            if blames_links:
                self._set(min(BYTES_AFTER_FAILURE_MAX, (self.bytes_max or self._block_bytes_max) // STEP_FACTOR))
        elif self.bytes_max is None:
            if blames_links and took_ms > 2 * target_ms:
                self._set(fitting_bytes)
        elif 2 * block.size_bytes >= self.bytes_max:
            self._set(fitting_bytes if has_slow_links else STEP_FACTOR * block.size_bytes)
        else:
            self._blocks_left -= 1
            if not self._blocks_left:
                self.bytes_max = None

    def _set(self, size_bytes: int) -> None:
        self.bytes_max = max(BYTES_MIN, size_bytes) if size_bytes < self._block_bytes_max else None
        self._blocks_left = LAPSE_BLOCKS
