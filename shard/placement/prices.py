"""What placement costs, in gas. Gas with a limit of its own counts by its share of that limit (docs/guide/placement.md)."""

from __future__ import annotations

from typing import NamedTuple

from primitives.parameters import Parameters

CREDIT_SENT, CREDIT_TAKEN = 50_000, 21_000
CALL_SENT, CALL_TAKEN, RESULT_TAKEN = 100_000, 21_000, 50_000
SWITCH_GAS = CREDIT_SENT + CREDIT_TAKEN
"""Of a user who changes to a contract on another shard and sends coins ahead."""


class Limits(NamedTuple):
    """Gas that a block can hold."""

    gas: int
    inbound: int
    """Of that, receipts of other shards."""
    calls: int
    """Of that, calls of other shards."""

    @classmethod
    def of(cls, parameters: Parameters) -> Limits:
        """The limits of a network."""
        return cls(parameters.gas_limit, parameters.inbound_gas_max, parameters.inbound_call_gas_max)

    def price_of_calls(self, calls: float, gas: float) -> float:
        """Of calls between contracts on two shards, which use so much gas."""
        return calls * CALL_SENT + ((CALL_TAKEN + RESULT_TAKEN) * calls + gas) * self.gas / self.calls
