"""The gas costs of cross-shard traffic, for comparing placements of contracts (docs/guide/placement.md).

Incoming cross-shard calls may use only part of a block, so their gas is scarcer. If that part is 1/4, their gas counts four times.
All prices are estimates at Osaka's prices.
"""

from __future__ import annotations

from typing import NamedTuple

from primitives.parameters import Parameters
from primitives.prices import OSAKA_PRICES
from primitives.rules import BlockRules
from shard.prices import DELIVERY_GAS, CrossingGas, sending_rebate

CALL_SENT = 100_000
"""Gas to send a call with a callback, before the rebate."""
CALL_TAKEN = DELIVERY_GAS
RESULT_TAKEN = 50_000


def rebate_of(rules: BlockRules) -> int:
    """Return the gas that a user's transaction saves once, if it sends any messages."""
    return sending_rebate(rules, OSAKA_PRICES)


class Limits(NamedTuple):
    """The gas limits of a shard block, and the rules that price its messages."""

    gas: int
    inbound: int
    """The part of a block's gas limit available to receipts from other shards."""
    required_calls: int
    """Gas that a block must reserve for waiting calls from other shards. It is a part of the `inbound` limit."""
    rules: BlockRules

    @classmethod
    def of(cls, parameters: Parameters, version: int) -> Limits:
        """Return the limits of a block with a known block version."""
        return cls(parameters.gas_limit, parameters.inbound_gas_max, parameters.inbound_call_gas_max, parameters.block_rules(version))

    @property
    def calls(self) -> int:
        """Gas per block available to calls from other shards. Calls that count their used gas can really fill the inbound share."""
        return self.inbound if self.rules.counts_actual_usage else self.required_calls

    @property
    def switch_gas(self) -> int:
        """Gas that a user spends on switching to a contract on another shard: one cross-shard transfer, to have coins there."""
        return sum(CrossingGas.of(self.rules))

    def price_of_calls(self, calls: float, gas: float) -> float:
        """Return the cost in gas of `calls` cross-shard calls that use `gas` in total. Each is taken to have a transaction of its own."""
        return calls * (CALL_SENT - rebate_of(self.rules)) + ((CALL_TAKEN + RESULT_TAKEN) * calls + gas) * self.gas / self.calls
