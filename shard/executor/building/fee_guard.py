"""Keeps a backlog from raising the base fee above what its calls and callbacks have prepaid (docs/decisions/crossing-costs.md).

Deliveries can use the whole gas target of EIP-1559, so any other traffic then raises the fee in every block. A leader lets that happen
until the fee comes close to skipping a waiting call. It then gives calls only the part of the target that recent blocks' other traffic
has left, until the rest of the backlog can arrive in time at full speed.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from shard.executor.blocks.runner import BlockRunner
from shard.executor.blocks.terms import BASE_FEE_CHANGE_DENOMINATOR, ELASTICITY, HeaderTerms
from shard.executor.building.delivery_room import delivery_share
from shard.prices import PRICE_FLOOR_QUOTIENT
from shard.results import WaitingCall
from shard.views import small

FEE_MARGIN = 2
"""A call can be in danger once this multiple of the base fee would skip it. That leaves about six full blocks for wrong estimates."""
RECENT_BLOCKS = 8
"""Number of blocks from which the traffic is estimated."""
LEAST_SHARE_DIVISOR = 16
"""Calls always get the gas target divided by this number, so that a backlog keeps moving."""


def call_gas_limit(runner: BlockRunner, parent_hash: bytes, root: bytes, terms: HeaderTerms, waiting: Sequence[WaitingCall]) -> int | None:
    """Return the gas that calls and callbacks should use in a child of `parent_hash`, whose state starts at `root`.

    Return None if no waiting one is in danger, or if a limit would not help.
    """
    skipping_fees = [(each.place, PRICE_FLOOR_QUOTIENT * _price(runner, root, each)) for each in waiting]
    close = [(place, fee) for place, fee in skipping_fees if terms.base_fee <= fee < FEE_MARGIN * terms.base_fee]
    recent = runner.recent_gas(parent_hash, RECENT_BLOCKS) if close else []
    delivered = sum(count for _, count in recent)
    if not delivered:
        return None
    target = terms.gas_limit // ELASTICITY
    others = [gas.users + gas.credits for gas, _ in recent]
    least = target // LEAST_SHARE_DIVISOR
    if sum(others) >= target * len(others) and others[0] >= target - least:
        return None  # Other traffic still fills the target. The fee rises even without calls, so full speed saves the most.

    share = delivery_share(runner.parameters, terms.gas_limit)
    receipts_per_block = share * delivered / max(1, sum(gas.calls + gas.credits for gas, _ in recent))
    full_speed_gas = min(share + _expected([gas.users for gas, _ in recent]), terms.gas_limit)
    growth = math.log1p((full_speed_gas - target) / target / BASE_FEE_CHANGE_DENOMINATOR)
    if not any(place > receipts_per_block and growth * place > receipts_per_block * math.log(fee / terms.base_fee) for place, fee in close):
        return None
    return max(target - _expected(others), least)


def _price(runner: BlockRunner, root: bytes, waiting: WaitingCall) -> int:
    return runner.callback_price(root, waiting.call_id) if waiting.call_id else small(waiting.price)


def _expected(newest_first: Sequence[int]) -> int:
    """Return the gas to expect in the next block. It follows a rise at once, and a fall slowly."""
    return max(newest_first[0], sum(newest_first) // len(newest_first))
