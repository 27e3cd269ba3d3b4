"""The gas and fees of cross-shard messages (docs/reference/protocol/receipts.md). Engines, quotes and estimates all read them here."""

from __future__ import annotations

from typing import NamedTuple

from primitives.rules import BlockRules

DELIVERY_GAS = 21_000
"""Gas of a message that is not executed. It is also the least gas of a call, and what a required credit reserves in a block."""
CALLBACK_INTRINSIC_GAS = 21_000
"""The part of a callback's gas that its code does not get."""
MOVE_GAS = 100_000
"""Gas charged to a block for each contract that moves in from another shard, at most `receipt_gas_max`. The work takes up to 10 ms."""
FEE_FACTOR = 2
"""Outbox prices the gas of a call at this factor times the destination's last known base fee."""
PRICE_FLOOR_QUOTIENT = 8
"""A cross-shard call or callback does not run if its gas price is below the base fee divided by this number."""
_SENDING_GAS = 50_000


class CrossingGas(NamedTuple):
    """The gas of a transfer of coins to another shard, for estimates at Osaka's prices."""

    sending: int
    """On the source, rounded up."""
    credit: int
    """On the destination."""

    @classmethod
    def of(cls, rules: BlockRules) -> CrossingGas:
        return cls(_SENDING_GAS, rules.credit_gas)
