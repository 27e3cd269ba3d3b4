"""The gas costs of cross-shard traffic, for comparing placements of contracts (docs/guide/placement.md).

Incoming cross-shard calls may use only part of a block, so their gas is scarcer. If that part is 1/4, their gas counts four times.
"""

from __future__ import annotations

from typing import NamedTuple

from primitives.parameters import Parameters

CREDIT_SENT = 50_000
CREDIT_TAKEN = 21_000
CALL_SENT = 100_000
CALL_TAKEN = 21_000
RESULT_TAKEN = 50_000
SWITCH_GAS = CREDIT_SENT + CREDIT_TAKEN
"""Gas that a user spends on switching to a contract on another shard: one cross-shard transfer, to have coins there."""


class Limits(NamedTuple):
    """The gas limits of a shard block."""

    gas: int
    inbound: int
    """The part of a block's gas limit available to receipts from other shards."""
    calls: int
    """Gas per block available to calls from other shards. It is a part of the `inbound` limit."""

    @classmethod
    def of(cls, parameters: Parameters) -> Limits:
        return cls(parameters.gas_limit, parameters.inbound_gas_max, parameters.inbound_call_gas_max)

    def price_of_calls(self, calls: float, gas: float) -> float:
        """Return the cost in gas of `calls` cross-shard calls that use `gas` in total."""
        return calls * CALL_SENT + ((CALL_TAKEN + RESULT_TAKEN) * calls + gas) * self.gas / self.calls
