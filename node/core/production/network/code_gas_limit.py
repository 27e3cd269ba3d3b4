"""Limits a leader's blocks to the work that slower validators can execute in time (docs/contributing/decisions/slow-transactions.md).

The leader's CPU time says little about theirs, because engines differ a thousandfold on some code. So the limit is in gas.
"""

from __future__ import annotations

from dataclasses import dataclass

from primitives.parameters import Parameters
from shard.time_limits import LIGHT_GAS

TIMEOUT_DIVISOR = 8
"""After a block's view has timed out, the limit is at most that block's code gas divided by this number."""
GROWTH_FACTOR = 4
"""A quick block raises the limit to at most this multiple of its code gas. It is below `TIMEOUT_DIVISOR`, so most views succeed."""
SLOWER_FACTOR = 4
"""A quorum counts as slower only if it took this many times the leader's CPU time. `ExecutionBudget` covers smaller differences."""
LAPSE_BLOCKS = 32
"""Number of this node's blocks in a row without a sign of slower validators, after which the limit is lifted."""


@dataclass(frozen=True, slots=True)
class ProposedBlock:
    """A block that this node has proposed in the current view."""

    hash: bytes
    code_gas: int
    worked_ms: float
    """CPU time that the block's transactions took on this node."""
    at_ms: int
    """Monotonic time of the proposal."""
    delta_ms: int
    """The assumed network delay in that view."""
    size_bytes: int = 0


class CodeGasLimit:
    """Adaptive limit on the code gas of this node's blocks. It follows the time from each proposal to the end of its view.

    Only certificates end a view. So the evidence comes from a quorum, and a minority cannot lower the limit.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._budget_ms = parameters.execution_budget_ms
        self._target_ms = parameters.execution_budget_ms + parameters.delta_ms
        self._gas_min = max(LIGHT_GAS, parameters.inbound_call_gas_max)
        """The lowest limit. Every validator must be able to execute that much, because calls from other shards can require it."""
        self.gas_max: int | None = None
        """Code gas allowed in an ordinary block, or None while there is no sign of slower validators."""
        self._blocks_left = 0
        self._proposed: ProposedBlock | None = None

    def extra_gas(self, cpu_limit_ms: int) -> int:
        """Return the further code gas of a long view: as much as a quorum executes in `cpu_limit_ms`. It is 0 without a limit."""
        return (self.gas_max or 0) * cpu_limit_ms // self._target_ms

    def on_proposed(self, block: ProposedBlock) -> None:
        """Remember a proposal until its view ends."""
        self._proposed = block

    def on_view(self, notarized: bytes, now_ms: int) -> None:
        """Adjust the limit if the view that has just ended had a proposal of this node. `notarized` is the newest notarized block."""
        block = self._proposed
        if block is None:
            return
        self._proposed = None
        took_ms = max(1, now_ms - block.at_ms)
        target_ms = self._budget_ms + block.delta_ms
        fitting_gas = block.code_gas * target_ms // took_ms
        is_slower = block.code_gas > self._gas_min and took_ms > SLOWER_FACTOR * block.worked_ms
        if notarized != block.hash:
            # A view that ends sooner was not skipped for the block's execution time.
            if is_slower and took_ms >= self._budget_ms:
                self._lower(block.code_gas // TIMEOUT_DIVISOR)
        elif is_slower and took_ms > (2 * target_ms if self.gas_max is None else target_ms):
            self._lower(fitting_gas)
        elif self.gas_max is not None:
            self.gas_max = max(self.gas_max, min(fitting_gas, GROWTH_FACTOR * block.code_gas))
            self._blocks_left = LAPSE_BLOCKS if is_slower and 2 * took_ms > target_ms else self._blocks_left - 1
            if not self._blocks_left:
                self.gas_max = None

    def _lower(self, gas: int) -> None:
        self.gas_max = max(self._gas_min, min(gas, self.gas_max or gas))
        self._blocks_left = LAPSE_BLOCKS
