"""Decides which outbid transactions keep a shard at its block time (docs/reference/protocol/consensus.md#pacing).

A transaction is *outbid* while its fee cap is below the base fee. Only blocks lower that fee, so empty ones are useful work for it. Each
lowers the fee by an eighth, and only paid gas raises it again. So nobody can keep a shard busy for free, even by replacing transactions.
"""

from __future__ import annotations

OUTBID_FACTOR_MAX = 100
"""A transaction is no work while the base fee is over this many times its fee cap. Such a gap takes 35 empty blocks to close."""
BASE_FEE_FLOOR_WEI = 7
"""The base fee falls no further, because an eighth of it rounds down to 0."""


def reachable_fee(base_fee: int) -> int:
    """Return the lowest fee cap that is worth lowering `base_fee` for, in wei per gas."""
    return min(base_fee, max(BASE_FEE_FLOOR_WEI, base_fee // OUTBID_FACTOR_MAX))
