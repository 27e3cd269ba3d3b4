"""Keeps a backlog from raising the base fee above what its calls and callbacks have prepaid (docs/decisions/crossing-costs.md).

Under rules 4, deliveries can use the whole gas target of EIP-1559, so any other traffic then raises the fee in every block. Under rules 3,
a call fills the block by the gas that it reserves, and its unused gas lets the fee fall. A leader therefore keeps to the pace of rules 3,
unless the backlog would arrive in time even if every block from now on were full. It goes slower only to let the fee fall for a call that
is about to be skipped.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt
from shard.executor.blocks.runner import BlockRunner
from shard.executor.blocks.terms import BASE_FEE_CHANGE_DENOMINATOR, ELASTICITY, HeaderTerms, adjusted_base_fee
from shard.inbound_budget import InboundBudget, is_call
from shard.placement.record import Gas
from shard.prices import PRICE_FLOOR_QUOTIENT
from shard.results import WaitingCall
from shard.views import small

MARGIN_BLOCKS = 2
"""A call is about to be skipped once this many full blocks would raise the base fee too far for it."""
RECENT_BLOCKS = 4
"""Number of blocks from which the traffic is estimated."""
SPARE_TARGET_DIVISOR = 8
"""Calls wait for a lower base fee only if other traffic leaves the gas target divided by this number. Otherwise the fee hardly falls."""
PAUSE_BLOCKS_MAX = 100
"""A channel pauses only for a call that this many blocks can save. Otherwise one very cheap call could block it for far longer."""
_FULL_BLOCK_FEE_FACTOR = 1 + (ELASTICITY - 1) / BASE_FEE_CHANGE_DENOMINATOR


class Outlook(NamedTuple):
    """A leader's estimate of the backlog and the traffic. The default limits no call, as under rules 1 to 3, which have no samples."""

    blocks_per_receipt: float = math.inf
    """The most blocks that a delivery may take on average, if every waiting call is to arrive in time although all blocks are full."""
    recent_receipt_gas: float = 0
    """The mean gas of a delivery in the recent blocks."""
    paused_sources: frozenset[int] = frozenset()
    """The sources whose calls wait for the base fee to fall."""
    pause_gas: float = math.inf
    """The gas of all deliveries at which the calls of other sources stop meanwhile, so that the fee does fall."""


def read_outlook(runner: BlockRunner, parent_hash: bytes, root: bytes, terms: HeaderTerms, waiting: Sequence[WaitingCall]) -> Outlook:
    """Return the outlook for a child of `parent_hash`, whose state starts at `root`."""
    prices = [(each, runner.callback_price(root, each.call_id) if each.call_id else small(each.price)) for each in waiting]
    # No fall of the fee saves a call without a price, and a base fee of zero skips no call.
    deadlines = [(each, _blocks_left(price, terms.base_fee)) for each, price in prices if price and terms.base_fee]
    if not deadlines:
        return Outlook()
    recent = runner.recent_gas(parent_hash, RECENT_BLOCKS)
    blocks_per_receipt = min(blocks / each.place for each, blocks in deadlines)
    receipt_gas = sum(gas.calls + gas.credits for gas, _ in recent) / max(1, sum(count for _, count in recent))

    pause = _plan_pause(terms, max((gas for gas, _ in recent), key=lambda gas: gas.users + gas.credits, default=Gas()))
    if pause is not None and (savable := frozenset(each.source for each, blocks in deadlines if -pause.gained_blocks <= blocks < 0)):
        return Outlook(blocks_per_receipt, receipt_gas, savable, pause.delivery_gas)
    return Outlook(blocks_per_receipt, receipt_gas)


class _Pause(NamedTuple):
    """The effect of a pause, if the traffic stays as it is."""

    delivery_gas: int
    """The gas that deliveries may use meanwhile: that of the credits, and half of what other traffic leaves of the target."""
    gained_blocks: float
    """The number of full blocks whose rise of the base fee the longest pause undoes."""


def _plan_pause(terms: HeaderTerms, traffic: Gas) -> _Pause | None:
    """Return the effect of a pause beside the users and credits of `traffic`. Return None if it would hardly lower the base fee."""
    target = terms.gas_limit // ELASTICITY
    other_gas = traffic.users + traffic.credits
    spare_gas = target - other_gas
    next_fee = adjusted_base_fee(terms.base_fee, other_gas + spare_gas // 2, terms.gas_limit)
    # The fall of a fee of a few wei is rounded to zero.
    if next_fee >= terms.base_fee or spare_gas < target // SPARE_TARGET_DIVISOR:
        return None
    return _Pause(traffic.credits + spare_gas // 2, PAUSE_BLOCKS_MAX * math.log(terms.base_fee / next_fee, _FULL_BLOCK_FEE_FACTOR))


def _blocks_left(price: int, base_fee: int) -> float:
    """Return after how many full blocks a call with this gas price would be about to be skipped. The result is negative if it is now."""
    return math.log(PRICE_FLOOR_QUOTIENT * price / base_fee, _FULL_BLOCK_FEE_FACTOR) - MARGIN_BLOCKS


class FeeGuard:
    """Decides which optional calls and callbacks one block takes. It never refuses another kind of receipt."""

    def __init__(self, parameters: Parameters, required: Sequence[CrossShardReceipt], outlook: Outlook) -> None:
        """Start with a block that has delivered exactly `required`."""
        self._outlook = outlook
        self._delivered = len(required)
        self._unreserved = InboundBudget.of(parameters)
        """The gas and bytes that the block would have left under rules 3, where a call counts its whole gas limit."""
        self._unreserved.call_gas = self._unreserved.gas
        for receipt in required:
            self._unreserved.take(receipt)

    def admit(self, receipt: CrossShardReceipt, gas_used: int, share: int) -> bool:
        """Return whether to deliver this receipt next, and if so count it. Deliveries have used `gas_used` of their `share` of gas."""
        outlook = self._outlook
        if is_call(receipt) and (receipt.source in outlook.paused_sources or gas_used >= outlook.pause_gas):
            return False
        is_admitted = self._unreserved.take(receipt) or not is_call(receipt) or self._is_full_speed_safe(receipt, gas_used, share)
        self._delivered += is_admitted
        return is_admitted

    def _is_full_speed_safe(self, call: CrossShardReceipt, gas_used: int, share: int) -> bool:
        """Return whether all waiting calls would arrive in time at full speed, even if every block were full."""
        receipt_gas = max(gas_used / max(1, self._delivered), self._outlook.recent_receipt_gas)
        # A block's last call needs room for its whole gas limit, so that much of the share may stay unused.
        block_gas = max(1, share - self._unreserved.gas_of(call))
        return receipt_gas / block_gas <= self._outlook.blocks_per_receipt
